import { assertEquals } from "@std/assert";
import { clonesOf } from "../../../../src/resource/model/ownership.ts";
import { buildDatabase } from "../../../support/builders.ts";

Deno.test("a move's old database is no clone, even if a poll read it before the switch", () => {
  const move = { to: "2/shop", stage: "stopped" } as const;
  const old = buildDatabase({ id: "1/shop", transfers: { generation: 1, replaced: [], move } });
  const others = ["2/shop", "3/shop"].map((id) => buildDatabase({ id }));
  assertEquals(clonesOf("2/shop", [old, ...others]), ["3/shop"]);
});
