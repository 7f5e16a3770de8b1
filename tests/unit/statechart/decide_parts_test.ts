/** Pieces that several decisions share, each alone. */
import { assertEquals } from "@std/assert";
import { lookAgain } from "../../../src/statechart/decide_account.ts";
import { every } from "../../../src/statechart/decide_removal.ts";
import { no } from "../../../src/statechart/conditions.ts";
import { ACCOUNT_WAIT_MS } from "../../../src/statechart/view.ts";
import { absent, cr, inStep, known, NOW, view } from "./support.ts";

const verdict = no("Deleting", "It goes");
const said = { state: "Deleting", ready: verdict, synced: verdict } as const;

Deno.test("A2: what was seen is looked at again once the account has said its name since, and what is said stays", () => {
  const k = known(cr({ status: inStep() }), { observation: absent() });
  assertEquals(lookAgain(k, view({ accountAt: NOW }), NOW, said), { ...said, step: "confirm" });
  assertEquals(lookAgain(k, view({ accountAt: NOW }), NOW, said, "lookup"), { ...said, step: "lookup" });
  assertEquals(lookAgain(k, view({ accountAt: NOW - 1 }), NOW, said), {
    ...said,
    step: "wait",
    waitMs: ACCOUNT_WAIT_MS,
  });
});

Deno.test("rule 5: a step is repeated in its time, once more when the settle window ends, and only that is settling", () => {
  const step = (last: number | undefined, settled: number | undefined) =>
    every(last, 2_000, settled, view(), said, "lookup");
  assertEquals(step(undefined, undefined), { ...said, step: "lookup" });
  assertEquals(step(NOW - 2_000, undefined), { ...said, step: "lookup" });
  const rests = (waitMs: number, settling: boolean) => ({ ...said, step: "wait" as const, waitMs, settling });
  assertEquals(step(NOW - 1_999, undefined), rests(1, false));
  assertEquals(step(NOW - 500, NOW + 10_000), rests(1_500, true));
  assertEquals(step(NOW - 500, NOW + 300), rests(300, true));
  assertEquals(step(NOW - 500, NOW), { ...said, step: "lookup" }, "the window has ended since the last");
  assertEquals(step(NOW - 500, NOW - 500), rests(1_500, true), "the last was past the window");
});
