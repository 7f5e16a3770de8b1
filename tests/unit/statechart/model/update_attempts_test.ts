import { assertEquals } from "@std/assert";
import type { UpdateAttempt } from "../../../../src/api/schema.ts";
import { permittedChange } from "../../../../src/statechart/model/update_attempts.ts";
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

Deno.test("a future or invalid timestamp does not block updates", () => {
  const allowed = (attempts: UpdateAttempt) => permittedChange(contextWith([attempts]), { sizeGb: 50 });
  assertEquals(allowed(size(3, 365 * 86_400_000)).change, { sizeGb: 50 });
  assertEquals(allowed({ ...size(3), lastAttemptTime: "yesterday" }).change, { sizeGb: 50 });
});
