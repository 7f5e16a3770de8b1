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
  const found = await readOwned(step, owner);
  const replaced = replacedOf(found).find((each) => each.name === name);
  if (replaced === undefined) return;
  if (found.conflict !== undefined) throw cannotRestore(found.conflict);
  if (replaced.windowSeconds === undefined) {
    throw cannotRestore(`The replaced database is kept until someone drops it. See ${DISK_GUIDE}.`);
  }
  if (!found.exists || Date.parse(withRecreation(found)?.recreatedAt ?? "") >= timeOf(name)) {
    throw cannotRestore("The replaced database is kept, because the live one has since been dropped.");
  }
  requireWindowEnded(replaced);
  await regainRoles(step.session, found);
  await dropSibling(step.session, found, replaced);
}
