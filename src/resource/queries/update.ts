/**
 * Selects the drift that the next update repairs.
 *
 * @module
 */
import type { Database } from "../../providers/provider.ts";
import type { Context } from "../context.ts";
import { type Change, driftOf, limitIn } from "../model/drift.ts";
import { policiesOf } from "../model/policies.ts";
import { desiredSpec, isObserveOnly } from "../model/spec.ts";
import { permittedChange } from "../model/update_attempts.ts";
import { classLimit } from "./suspension.ts";

/**
 * Returns the change that the policy, the class and the attempt limit allow. A connection limit goes first and
 * alone, so that a tenant cannot hold it back with a change that fails.
 */
export function nextUpdate(ctx: Context, database: Database): Change {
  const { object } = ctx;
  if (isObserveOnly(object)) return {};
  const { change } = permittedChange(ctx, driftOf(desiredSpec(object), database).change);
  const mayRepair = policiesOf(object).drift !== "Report" && classLimit(ctx) === undefined;
  // A connection limit protects the server's other tenants, so it applies even where other drift is only reported.
  return limitIn(change) ?? (mayRepair ? change : {});
}
