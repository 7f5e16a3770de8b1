/**
 * What a restore means besides the swap: what its copy already lacks, and whether applications need a restart.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import type { CheckedTransfer } from "../../api/transfer.ts";
import type { TransferIntent } from "../../api/transfer_request.ts";
import type { Invocation } from "../invocation.ts";
import { announceRestart, type Applications, findApplications } from "./restart.ts";

/** Prints what was left out when the copy was made. The operator's check cannot see that in the copy. */
export async function printCopyGaps({ kubectl, print }: Invocation, intent: TransferIntent): Promise<void> {
  if (!("copy" in intent)) return;
  const { name } = intent.copy;
  const history = (await kubectl.find(name))?.status?.transferHistory;
  const made = history?.find(({ kind, phase }) => kind === "Copy" && phase === "Complete");
  for (const notice of made?.notices ?? []) print(`Warning from when ${name} was made: ${notice}`);
}

/** Returns the applications to restart after the restore, or `undefined` if that is neither needed nor requested. */
export async function planRestart(
  invocation: Invocation,
  target: ExternalDatabase,
  { changedTypes }: Pick<CheckedTransfer, "changedTypes"> = {},
): Promise<Applications | undefined> {
  if (changedTypes === undefined && !invocation.restart) return undefined;
  const applications = await findApplications(invocation, target);
  if (changedTypes !== undefined) {
    invocation.print(
      `Warning: Types such as ${
        changedTypes.join(", ")
      } can get new OIDs, which some drivers cache for as long as ` +
        "their process runs. A restart of the applications is recommended.",
    );
  }
  announceRestart(invocation, applications);
  return applications;
}
