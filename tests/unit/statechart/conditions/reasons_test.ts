import { REASONS } from "../../../../src/statechart/vocabulary.ts";
import { REASON_MEANINGS } from "../../../../src/statechart/conditions/reasons.ts";
import { assert, assertEquals } from "@std/assert";

Deno.test("every reason documents its meaning, the operator's behavior and the user's next step", () => {
  assertEquals(Object.keys(REASON_MEANINGS), Object.keys(REASONS));
  for (
    const [reason, { means, operator, user, actionBy, commands = [] }] of Object.entries(REASON_MEANINGS)
  ) {
    for (const text of [means, operator, user]) assert(/^[A-Z`][^\n]+\.$/.test(text), `${reason}: ${text}`);
    if (actionBy === "user") {
      assert(!/^(Nothing|Wait)\./.test(user), `${reason} needs user action, but its advice is: ${user}`);
    }
    for (const command of commands) assert(command.startsWith("kubectl "), `${reason}: ${command}`);
  }
});
