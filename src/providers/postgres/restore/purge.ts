/**
 * Drops the data that a restore replaced.
 *
 * @module
 */
import { replacedOf, timeOf, withRecreation } from "../catalog/siblings.ts";
import { cannotRestore, DISK_GUIDE } from "../transfer/checks.ts";
import { readOwned } from "../transfer/request.ts";
import type { Step } from "../transfer/step.ts";
import { regainRoles } from "../users/altered_users.ts";
import { dropSibling, requireWindowEnded } from "../lifecycle/siblings.ts";

/** Implements `Transfers.purgeReplaced`. */
export async function purgeReplaced(step: Step, owner: string, name: string): Promise<void> {
  const live = await readOwned(step, owner);
  const replaced = replacedOf(live).find((each) => each.name === name);
  // The data is already gone, as in a repeated call.
  if (replaced === undefined) return;
  if (live.conflict !== undefined) throw cannotRestore(live.conflict);
  // There is no window if the data was retained, or if the record does not prove that the operator created it.
  if (replaced.windowSeconds === undefined) {
    throw cannotRestore(`The replaced database is kept until someone drops it. See ${DISK_GUIDE}.`);
  }
  // The live database was dropped after the restore, and perhaps created again. This may be the last good data.
  if (!live.exists || Date.parse(withRecreation(live)?.recreatedAt ?? "") >= timeOf(name)) {
    throw cannotRestore("The replaced database is kept, because the live one has since been dropped.");
  }
  requireWindowEnded(replaced);
  await regainRoles(step.session, live);
  await dropSibling(step.session, live, replaced);
}
