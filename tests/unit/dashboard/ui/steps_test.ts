import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { detailText, historyText, moveSelection } from "../../../../src/dashboard/ui/database/steps.ts";
import { timelineOf } from "../../../../src/dashboard/ui/database/timeline.ts";
import { sampleDetail, sampleHistory } from "./sample_database.ts";
import { NOW } from "./samples.ts";

Deno.test("history navigation stops at the oldest entry and at the current state", () => {
  const entries = sampleHistory();
  const seen: (number | undefined)[] = [];
  let at: number | undefined;
  for (let i = 0; i < entries.length + 2; i++) seen.push(at = moveSelection(entries, at, -1));
  assertEquals(seen, [9, 8, 7, 6, 5, 4, 3, 2, 1, 1, 1]);
  assertEquals(moveSelection(entries, 8, 1), 9);
  assertEquals(moveSelection(entries, 9, 1), undefined);
  assertEquals(moveSelection(entries, undefined, 1), undefined);
  assertEquals(moveSelection([], undefined, -1), undefined);
  // If the selected entry is no longer in the history, the selection moves relative to the oldest entry.
  assertEquals(moveSelection(entries.slice(4), 2, 1), 6);
});

Deno.test("the timeline folds each step into the next Event or change, newest first", () => {
  assertEquals(timelineOf(sampleHistory()).map(({ title, entries }) => [title, entries.map(({ n }) => n)]), [
    ["Change noticed", [8, 9]],
    ["Update requested", [7]],
    ["Change noticed", [3, 4, 5, 6]],
    ["Created", [1, 2]],
  ]);
});

Deno.test("the copied text includes fields, conditions, steps and calls", () => {
  const detail = sampleDetail();
  const text = detailText(detail, NOW);
  for (const entry of detail.history.entries) {
    assertStringIncludes(text, entry.cause);
    for (const call of entry.results.flatMap(({ calls }) => calls)) {
      assertStringIncludes(text, `${call.to} ${call.verb}: ${call.outcome}`);
    }
  }
  for (
    const part of [
      "sizeGb: desired 40, observed 20 (differs)",
      "Synced=False Updating",
      "generation 2",
      "in 42 s",
      "×10",
      "database.unrecorded [mayCreate]",
    ]
  ) {
    assertStringIncludes(text, part);
  }
  assertStringIncludes(
    text,
    "Available.inSync → Drifted.spec.updating after 58 s",
  );
});

Deno.test("provider messages cannot inject lines or control characters into the copied text", () => {
  const [entry] = sampleHistory();
  assert(entry);
  const evil = "a\nfake line\u202e\u0007";
  const text = historyText({
    namespace: "shop",
    name: "orders",
    uid: "u",
    dropped: 3,
    entries: [{
      ...entry,
      cause: evil,
      results: [{
        operation: "observe",
        outcome: "ok",
        detail: evil,
        calls: [{ to: "cloud", verb: "read", outcome: "ok", detail: evil, durationMs: 1 }],
      }],
    }],
  });
  assert(!text.split("\n").some((line) => line.startsWith("fake line")));
  assert(!text.includes("\u202e") && !text.includes("\u0007"));
  assertStringIncludes(text, "(3 ");
});

Deno.test("the timeline counts equal milestones in a row", () => {
  const crash = { ...sampleHistory()[0]!, event: "actor.crashed", cause: "one" };
  const entries = [crash, { ...crash, repeated: 2 }, { ...crash, cause: "another" }];
  assertEquals(timelineOf(entries).map(({ times }) => times), [1, 4]);
});

Deno.test("the timeline names a lasting problem once", () => {
  const waiting = { ...sampleHistory()[0]!, synced: "AwaitingRecovery", cause: "", results: [] };
  const events = [{ reason: "AwaitingRecovery", warning: "The server is lost." }];
  const reported = { ...waiting, results: [{ operation: "writeStatus", outcome: "ok", calls: [], events }] };
  assertEquals(timelineOf([reported, waiting]).map(({ title }) => /recovery/.test(title)), [false, true]);
});
