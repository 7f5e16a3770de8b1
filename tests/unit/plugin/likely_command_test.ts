/** A mistaken command line is refused with the command that was probably meant. @module */
import { assertEquals, assertThrows } from "@std/assert";
import { parseCommand } from "../../../src/plugin/arguments.ts";

const LIKELY = {
  "restore orders friday -n shop": "restore orders --from=friday -n shop",
  "restore orders backup/latest --token abc": "restore orders --from=backup/latest --token HIDDEN",
  "restore orders --to friday -y": "restore orders --from friday --yes",
  "restore orders undo": "restore orders --undo",
  "undo orders": "restore --undo orders",
  "copy orders backup/latest": "copy orders --from=backup/latest",
  "move orders 18": "move orders --version=18",
  "drain postgres db1 18": "drain postgres db1 --version=18",
  "recover postgres 18": "recover postgres --version=18",
  "connect orders -c SELECT(1) -n shop": "connect orders -n shop -- -c 'SELECT(1)'",
  "connect shop -Nse COMMIT": "connect shop -- -Nse COMMIT",
  "connect orders -U reports": "connect orders --db-user reports",
  "connect orders reports": "connect orders --db-user=reports",
  "status edb orders": "status orders",
  "orders backup": "backup orders",
  "connect -c COMMIT orders": undefined,
  "copy orders --to friday": undefined,
  "restore orders": undefined,
  "rotate orders reports": undefined,
};

Deno.test("the plugin suggests a command only if it is valid and keeps the meaning", () => {
  for (const [typed, likely] of Object.entries(LIKELY)) {
    const { message } = assertThrows(() => parseCommand(typed.split(" ")), Error);
    assertEquals(message.split(": kubectl edb ")[1], likely, typed);
  }
});
