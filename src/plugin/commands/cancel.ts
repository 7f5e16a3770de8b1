/**
 * `kubectl edb cancel` withdraws the request for a restore, a move or a backup, and reports what became of it.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { isCommitted, isOpen, requestIdOf, type TransferKind } from "../../api/transfer.ts";
import type { Invocation } from "../invocation.ts";
import { reach } from "../waiting/follow.ts";
import { unreadiness } from "../cluster/resource.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { annotate } from "../transfer/transfer.ts";
import {
  annotationOf,
  type Answer,
  answerTo,
  isClosedByMove,
  isEnding,
  nounOf,
  outageOf,
  requestIn,
} from "../cluster/transfer_status.ts";
import { progressOf } from "../transfer/progress.ts";
import { howToRetry } from "../transfer/retry.ts";

/** Throws if the transfer has committed, is a copy, or cannot be ended now. */
export async function cancel(invocation: Invocation): Promise<void> {
  const { kubectl, name, print } = invocation;
  const before = await kubectl.database(name);
  const { transfer } = before.status ?? {};
  if (isOpen(transfer)) requireUncommitted(invocation, transfer);
  if (isBeingCopied(before)) {
    throw new Error(`${name} is a copy that is not complete. To cancel it, delete its resource.`);
  }
  const annotation = annotationOf(before);
  const database = annotation === undefined ? before : await annotate(invocation, before, null);
  // Only the status at the moment of the withdrawal shows whether the operator had accepted the request.
  const current = database.status?.transfer;
  if (isOpen(current)) {
    await awaitEnd(invocation, database, current.request);
    if (requestIdOf(annotation ?? "") === current.request) print(howToRetry(invocation, requestIn(before)));
    return;
  }
  if (annotation === undefined) return print(nothingToCancel(database));
  const answer = answerTo(requestIdOf(annotation), database);
  if (answer === undefined) {
    return print(`The request is withdrawn. The operator had not started it, so ${name} is unchanged.`);
  }
  requireUncommitted(invocation, answer);
  print(nothingToCancel(database));
  if (answer.phase === "Failed") print(howToRetry(invocation, requestIn(before)));
}

/** A copy can wait for its source before it has a transfer, and on RDS it never has one. */
function isBeingCopied({ spec, status = {} }: ExternalDatabase): boolean {
  if (isOpen(status.transfer)) return status.transfer.kind === "Copy";
  const hasData = status.endpoint !== undefined || status.copiedFrom?.time !== undefined;
  return spec.restoreFrom?.database !== undefined && !hasData;
}

function nothingToCancel({ metadata, status }: ExternalDatabase): string {
  const [last] = status?.transferHistory ?? [];
  const result = last &&
    ` Its last ${nounOf(last.kind)} ended at ${last.time} with the result ${last.phase}.`;
  return `${metadata.name} has nothing to cancel.${result ?? ""}`;
}

async function awaitEnd(invocation: Invocation, withdrawn: ExternalDatabase, request: string): Promise<void> {
  const { name, print } = invocation;
  const advice =
    "The request is withdrawn, and the operator cancels it as soon as it can, unless it has committed. " +
    `Check "${kubectlCommand(invocation, `edb status ${name}`)}".`;
  invocation.ifStopped(advice);
  const ended = await reach(invocation, withdrawn, {
    advice,
    despite: "any",
    isUnanswered: (each) => {
      const answer = answerTo(request, each);
      return isOpen(answer) && !isEnding(answer) && outageOf(each) === undefined;
    },
    remaining(each) {
      const answer = answerTo(request, each);
      if (answer === undefined) throw new Error(`The status no longer shows the transfer. ${advice}`);
      requireUncommitted(invocation, answer);
      if (!isOpen(answer)) return isClosedByMove(each) ? "Waiting for the database to open." : undefined;
      const outage = answer.phase === "Aborting" ? outageOf(each) : undefined;
      if (outage === undefined) return progressOf(each);
      throw new Error(`The operator cannot reach the server of ${name}. ${outage} ${advice}`);
    },
  });
  const { kind, phase, message } = answerTo(request, ended)!;
  const result = phase === "Canceled" ? "is canceled." : `had already failed. ${message}`;
  print(`The ${nounOf(kind)} of ${name} ${result}`);
  const problem = unreadiness(ended);
  if (problem !== undefined) print(`Its data is unchanged, but it is not ready. ${problem}`);
  else if (kind === "Move") print(`It is open at ${ended.status?.endpoint}, with the same Secrets.`);
  else print("Its data is unchanged.");
}

function requireUncommitted(invocation: Invocation, transfer: Answer): void {
  const isFinishing = isOpen(transfer) && isCommitted(transfer);
  if (!isFinishing && transfer.phase !== "Complete") return;
  const { name } = invocation;
  const state = isFinishing ? "has committed, and the operator is finishing it" : "is complete";
  const undoCommand = kubectlCommand(invocation, `edb restore ${name} --undo`);
  const undo = `To go back${isFinishing ? " afterward" : ""}, run: ${undoCommand}`;
  const next: Partial<Record<TransferKind, string>> = {
    Copy: "The copy stays until you delete its resource.",
    Restore: undo,
    Undo: undo,
    Move: "Restart its applications when it is ready, so that they read their Secrets again.",
  };
  const advice = next[transfer.kind] ?? "Its data is unchanged.";
  throw new Error(
    `It is too late to cancel: the ${nounOf(transfer.kind)} of ${name} ${state}. ${advice}`,
  );
}
