import { assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../../src/api/constants.ts";
import type { UpdateAttempt } from "../../../../src/api/schema.ts";
import {
  pendingAttempts,
  permittedChange,
  UPDATE_RETRY_MS,
} from "../../../../src/statechart/model/update_attempts.ts";
import {
  availableStatus,
  buildContext,
  buildResource,
  type ResourceOverrides,
  WALL_TIME,
} from "../../../support/builders.ts";

const at = (ms: number) => new Date(WALL_TIME + ms).toISOString();
const size = (attempts: number, lastMs = -1_000, wanted = "50"): UpdateAttempt => ({
  field: "sizeGb",
  desired: wanted,
  attempts,
  lastAttemptTime: at(lastMs),
});

function contextWith(updateAttempts: UpdateAttempt[], overrides: ResourceOverrides = {}) {
  return buildContext(
    buildResource({
      ...overrides,
      status: availableStatus({ ...overrides.status, internal: { updateAttempts } }),
    }),
  );
}

Deno.test("the attempt limit applies to each field separately", () => {
  const both = { sizeGb: 50, version: "15" };
  assertEquals(permittedChange(contextWith([size(3)]), both).change, { version: "15" });
  const version: UpdateAttempt = {
    field: "version",
    desired: "15",
    attempts: 3,
    lastAttemptTime: at(-60_000),
  };
  assertEquals(permittedChange(contextWith([version]), both).change, { sizeGb: 50 });
  assertEquals(permittedChange(contextWith([version, size(3)]), both), {
    change: {},
    retryInMs: UPDATE_RETRY_MS - 60_000, // The earlier of the two retries.
  });
});

Deno.test("the retry delay, a spec edit, a reconcile request or a new value allows another attempt", () => {
  const allowed = (attempts: UpdateAttempt[], overrides: ResourceOverrides = {}) =>
    permittedChange(contextWith(attempts, overrides), { sizeGb: 50 }).change.sizeGb;
  assertEquals(allowed([size(3, -UPDATE_RETRY_MS)]), 50);
  assertEquals(allowed([size(3, 1 - UPDATE_RETRY_MS)]), undefined);
  assertEquals(allowed([size(3)], { meta: { generation: 2 } }), 50);
  assertEquals(allowed([size(3)], { meta: { annotations: { [ANNOTATION.reconcile]: "x" } } }), 50);
  assertEquals(
    allowed([size(3)], {
      meta: { annotations: { [ANNOTATION.reconcile]: "x" } },
      status: availableStatus({ lastHandledReconcile: "x" }),
    }),
    undefined,
  );
  assertEquals(allowed([size(3)], { meta: { annotations: { other: "x" } } }), undefined);
  assertEquals(allowed([size(3, -1_000, "49")]), 50);
});

Deno.test("a future or invalid timestamp does not block updates", () => {
  const allowed = (attempts: UpdateAttempt) => permittedChange(contextWith([attempts]), { sizeGb: 50 });
  assertEquals(allowed(size(3, 365 * 86_400_000)).change, { sizeGb: 50 });
  assertEquals(allowed({ ...size(3), lastAttemptTime: "yesterday" }).change, { sizeGb: 50 });
});

Deno.test("the count is dropped when a field is in sync or has a new desired value", () => {
  assertEquals(pendingAttempts([size(2)], { sizeGb: 50 }), [size(2)]);
  assertEquals(pendingAttempts([size(2)], {}), []);
  assertEquals(pendingAttempts([size(2)], { sizeGb: 60 }), []);
  assertEquals(pendingAttempts([size(2)], { version: "50" }), []);
});
