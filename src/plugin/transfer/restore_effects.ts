/**
 * Decides whether applications need a restart after a restore.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import type { CheckedTransfer } from "../../api/transfer.ts";
import type { Invocation } from "../invocation.ts";
import { announceRestart, type Applications, findApplications } from "./restart.ts";

/** Returns the applications to restart after the restore, or `undefined` if that is neither needed nor requested. */
export async function planRestart(
  invocation: Invocation,
  target: ExternalDatabase,
  { changedTypes }: Pick<CheckedTransfer, "changedTypes"> = {},
): Promise<Applications | undefined> {
  if (changedTypes === undefined && !invocation.restart) return undefined;
  const applications = await findApplications(invocation, target);
  if (changedTypes !== undefined) {
    const types = changedTypes.join(", ");
    invocation.warn(
      `Types such as ${types} can get new OIDs, which some drivers cache for as long as their process runs. ` +
        "A restart of the applications is recommended.",
    );
  }
  announceRestart(invocation, applications);
  return applications;
}
