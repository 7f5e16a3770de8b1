import { assert, assertEquals } from "@std/assert";
import { classifyHttpError, printable, retryAfterMs, VERBS } from "../../../src/providers/classify.ts";
import { toState } from "../../../src/providers/states.ts";

/**
 * An HTTP status, an error code, and the expected error classes of info, get, list, create, modify and
 * delete.
 */
const TABLE: [number, string | undefined, string][] = [
  [400, "InvalidParameter", "rejected rejected rejected rejected rejected rejected"],
  [401, undefined, "unauthorized unauthorized unauthorized unauthorized unauthorized unauthorized"],
  [403, "Forbidden", "unauthorized unauthorized unauthorized unauthorized unauthorized unauthorized"],
  [403, "QuotaExceeded", "rejected rejected rejected rejected rejected rejected"],
  [404, "NotFound", "retryable absent retryable retryable absent absent"],
  [404, undefined, "retryable retryable retryable retryable retryable retryable"],
  [410, "NotFound", "retryable absent retryable retryable absent absent"],
  [410, "Gone", "retryable absent retryable retryable absent absent"],
  [410, undefined, "retryable retryable retryable retryable retryable retryable"],
  [408, undefined, "retryable retryable retryable unknown unknown unknown"],
  [409, "InvalidState", "busy busy busy busy busy busy"],
  [409, "IdempotencyMismatch", "exists exists exists exists exists exists"],
  [409, "TokenUsed", "exists exists exists exists exists exists"],
  [409, "AlreadyExists", "exists exists exists exists exists exists"],
  [409, "SnapshotExists", "rejected rejected rejected rejected rejected rejected"],
  [409, "SnapshotFailed", "rejected rejected rejected rejected rejected rejected"],
  [409, "DeletionProtected", "rejected rejected rejected rejected rejected rejected"],
  [409, "SomethingNew", "busy busy busy unknown busy busy"],
  [409, undefined, "busy busy busy unknown busy busy"],
  [422, undefined, "rejected rejected rejected rejected rejected rejected"],
  [429, undefined, "throttled throttled throttled throttled throttled throttled"],
  [500, "InternalError", "retryable retryable retryable unknown unknown unknown"],
  [503, "Unavailable", "retryable retryable retryable unknown unknown unknown"],
  [504, undefined, "retryable retryable retryable unknown unknown unknown"],
  [307, undefined, "retryable retryable retryable retryable retryable retryable"],
];

for (const [status, code, expected] of TABLE) {
  Deno.test(`classifies HTTP ${status} ${code ?? "without a code"} for each call`, () => {
    assertEquals(VERBS.map((verb) => classifyHttpError({ verb, status, code })).join(" "), expected);
  });
}

Deno.test("Retry-After accepts seconds or a date and is clamped", () => {
  const now = Date.UTC(2026, 0, 1);
  const cases: [string | null | undefined, number][] = [
    ["7", 7_000],
    ["2.5", 2_500],
    ["0", 1_000],
    ["301", 300_000],
    ["9".repeat(400), 300_000],
    [new Date(now + 30_000).toUTCString(), 30_000],
    [new Date(now - 30_000).toUTCString(), 1_000],
    [new Date(now + 9_000_000).toUTCString(), 300_000],
    [undefined, 1_000],
    [null, 1_000],
    ["", 1_000],
    ["soon", 1_000],
    ["-5", 1_000],
    ["NaN", 1_000],
  ];
  for (const [header, expected] of cases) assertEquals(retryAfterMs(header, now), expected, String(header));
});

Deno.test("printable truncates text and escapes control characters", () => {
  assertEquals(printable("a\u001b[31mb\nc\u202ed\u0000"), "a\\u001b[31mb\\u000ac\\u202ed\\u0000");
  assertEquals(printable("\n".repeat(1_000)).length, 300);
  assertEquals(printable("Größe ≥ 3"), "Größe ≥ 3");
  for (const pad of [0, 1]) {
    const text = printable("x".repeat(pad) + "😀".repeat(200));
    assert(text.isWellFormed() && text.length <= 300, "a surrogate pair was split");
  }
});

Deno.test("an unrecognized status never maps to Failed or Deleting", () => {
  assertEquals(toState("stopped"), { state: "Modifying", problem: { kind: "Stopped" } });
  for (
    const word of [
      "",
      "inaccessible-encryption-credentials",
      "failing over",
      "not failed",
      "undeleting",
    ]
  ) {
    assertEquals(toState(word), { state: "Modifying", problem: { kind: "UnknownState" } }, word);
  }
  for (const word of ["Provisioning", "Available", "Modifying", "Deleting", "Failed"] as const) {
    assertEquals(toState(word), { state: word });
  }
  for (const word of ["backing-up", "Maintenance", "configuring-log-exports", "storage_initialization"]) {
    assertEquals(toState(word), { state: "Modifying" }, `${word} should be recognized`);
  }
});
