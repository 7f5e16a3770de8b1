/**
 * Sends the requests of a restore, a move or a backup, and waits for their answers.
 *
 * A restore or a move takes two requests in one annotation. The first only checks, so that the user sees what will
 * differ before answering. The operator finishes the second even if this program ends. A backup needs no check.
 *
 * @module
 */
import { LATEST_BACKUP } from "../../api/backups.ts";
import { ANNOTATION } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import {
  type CheckedTransfer,
  isOpen,
  requestIdOf,
  type SqlFix,
  type TransferHistoryEntry,
} from "../../api/transfer.ts";
import type { TransferIntent, TransferRequest } from "../../api/transfer_request.ts";
import type { Invocation } from "../invocation.ts";
import { reach } from "../waiting/follow.ts";
import { isLost, problemOf } from "../cluster/resource.ts";
import { DetailedError } from "../terminal/detailed_error.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import {
  annotationOf,
  type Answer,
  answerTo,
  isBusy,
  nounOf,
  outageOf,
  requestIn,
} from "../cluster/transfer_status.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { progressOf } from "./progress.ts";
import { howToRetry } from "./retry.ts";

/** How long the operator has to answer a check, in milliseconds. It retries one for five minutes, and then refuses. */
const CHECK_TIMEOUT_MS = 360_000;

/** A complete transfer. */
export interface Finished extends TransferHistoryEntry {
  /** How long the command has waited for it, such as `72s`. */
  readonly elapsed: string;
}

/** A request that was refused, failed or was canceled. */
export class TransferFailed extends DetailedError {
  constructor(message: string, details: readonly string[], readonly fixes?: readonly SqlFix[]) {
    super(message, details);
  }
}

/** Has the operator check a request, and returns its answer. Throws if the request cannot work. */
export async function check(
  invocation: Invocation,
  database: ExternalDatabase,
  intent: TransferIntent,
): Promise<CheckedTransfer> {
  const advice = `Nothing was changed in ${invocation.name}.`;
  invocation.ifStopped(advice);
  requireReachable(invocation, database);
  if (isOpen(database.status?.transfer)) {
    invocation.print(`This cancels the running backup of ${invocation.name}.`);
  }
  const checking = { ...invocation, timeoutMs: Math.min(invocation.timeoutMs, CHECK_TIMEOUT_MS) };
  const requested = await send(invocation, database, requestFor(invocation, database, intent));
  const { answer, answered } = await awaitAnswer(checking, requested, advice);
  // Remove the check's annotation when the command ends, unless the actual request has replaced it by then.
  invocation.atEnd(() => removeRequest(invocation, answered, answer));
  if (answer.phase === "Checked") return answer;
  throw failure(invocation, requestIn(requested), answered, answer);
}

/** Makes the request that was `checked` or needs no check, and returns the resource with it. */
export async function start(
  invocation: Invocation,
  database: ExternalDatabase,
  intent: TransferIntent,
  checked?: CheckedTransfer,
): Promise<ExternalDatabase> {
  // The user's answer can take hours, and a new request would cancel one that someone made meanwhile.
  const current = await invocation.databases.read(database);
  if (current === undefined) throw new Error(`${invocation.name} was deleted.`);
  if (isBusy(current)) throw overtaken(invocation);
  invocation.ifStopped(`The ${nounOf(intent.kind)} may have started. ${howToCancel(invocation)}`);
  return await send(invocation, current, requestFor(invocation, database, intent, checked?.generation));
}

/**
 * Waits until the resource's request is complete, and prints the notices that its check lacked. Throws if it fails.
 *
 * @param reminder What the user must do if the command ends before the transfer does.
 */
export async function finish(
  invocation: Invocation,
  requested: ExternalDatabase,
  reminder?: string,
): Promise<Finished> {
  const { name, clock, warn, ifStopped } = invocation;
  const startedAt = clock.monotonic();
  const { kind } = requestIn(requested);
  const subject = `${nounOf(kind)} of ${name}`;
  const downtime = kind === "Move" ? " Its applications are down while the data is copied." : "";
  const afterward = reminder === undefined ? "" : ` ${reminder}`;
  const advice = `The operator goes on with the ${subject}.${downtime}${afterward}`;
  ifStopped(`${advice} ${howToCancel(invocation)}`);
  const status = kubectlCommand(invocation, `edb status ${name}`);
  const { answer, answered } = await awaitAnswer(invocation, requested, `${advice} Check "${status}".`);
  ifStopped(`The ${subject} has ended.${afterward} To see its result, run: ${status}`);
  await removeRequest(invocation, answered, answer);
  if (answer.phase !== "Complete") throw failure(invocation, requestIn(requested), answered, answer);
  for (const notice of answer.notices ?? []) warn(notice);
  return { ...answer, elapsed: formatDuration(clock.monotonic() - startedAt) };
}

/** Returns the error for a resource whose open request is not the one that the user asks for. */
export function otherRequest(invocation: Invocation): Error {
  return new Error(
    `Another transfer of ${invocation.name} has not ended. Wait for it. ${howToCancel(invocation)}`,
  );
}

/** Sets the request or, with `null`, withdraws it. Returns the resource as it was at that moment. */
export function annotate(
  { kubectl }: Invocation,
  database: ExternalDatabase,
  value: string | null,
): Promise<ExternalDatabase> {
  return kubectl.patch(database, { metadata: { annotations: { [ANNOTATION.transfer]: value } } });
}

function requestFor(
  invocation: Invocation,
  database: ExternalDatabase,
  intent: TransferIntent,
  generation?: number,
): TransferRequest {
  const { metadata: { uid }, status } = database;
  if (intent.kind !== "Recovery" && isLost(database)) throw new Error(problemOf(database));
  const time = new Date(invocation.clock.now()).toISOString();
  const consent = invocation.allowOwnerChange && { allowOwnerChange: true };
  return { ...intent, ...consent, uid, providerId: status!.providerId!, generation, time };
}

/**
 * Writes the request to the transfer annotation. `database` can be stale, so an existing annotation is
 * replaced only if it still has the value in `database`.
 */
async function send(
  invocation: Invocation,
  database: ExternalDatabase,
  request: TransferRequest,
): Promise<ExternalDatabase> {
  const value = JSON.stringify(request);
  const requested = annotationOf(database) === undefined
    ? await annotate(invocation, database, value)
    : await invocation.kubectl.replaceAnnotation(database, ANNOTATION.transfer, value);
  if (requested === undefined) throw overtaken(invocation);
  invocation.databases.record(requested);
  return requested;
}

function overtaken({ name }: Invocation): Error {
  return new Error(`Someone else has made a request for ${name} meanwhile. Nothing was changed.`);
}

/** Waits until the request in the annotation has its last answer. */
async function awaitAnswer(
  invocation: Invocation,
  requested: ExternalDatabase,
  advice: string,
): Promise<{ answer: Answer; answered: ExternalDatabase }> {
  const annotation = annotationOf(requested)!;
  const { kind, generation } = requestIn(requested);
  const request = requestIdOf(annotation);
  const answered = await reach(invocation, requested, {
    advice,
    despite: "any",
    isUnanswered: (each) => answerTo(request, each) === undefined && progressOf(each).detail === undefined,
    remaining(each) {
      const answer = answerTo(request, each);
      if (answer !== undefined) return isOpen(answer) ? progressOf(each) : undefined;
      if (annotationOf(each) !== annotation) {
        const status = kubectlCommand(invocation, `edb status ${invocation.name}`);
        throw new DetailedError(
          `Someone withdrew or replaced the request before it was accepted. Check "${status}".`,
          [howToRetry(invocation, requestIn(requested))],
        );
      }
      if (generation === undefined) requireReachable(invocation, each);
      const isCheck = generation === undefined && kind !== "Backup";
      return { phase: isCheck ? "Checking" : "Starting", detail: progressOf(each).detail };
    },
  });
  return { answer: answerTo(request, answered)!, answered };
}

/** Removes the annotation, unless it already holds another request. */
async function removeRequest(
  { kubectl, databases }: Invocation,
  answered: ExternalDatabase,
  { request }: Answer,
): Promise<void> {
  const current = databases.lastKnown(answered);
  if (requestIdOf(annotationOf(current) ?? "") !== request) return;
  const removed = await kubectl.replaceAnnotation(current, ANNOTATION.transfer, null);
  if (removed !== undefined) databases.record(removed);
}

function failure(
  invocation: Invocation,
  request: TransferRequest,
  database: ExternalDatabase,
  answer: Answer,
): Error {
  const { kind, phase, message } = answer;
  const result = phase === "Failed" ? "failed" : `was ${phase.toLowerCase()}`;
  const instead = outageOf(database) === undefined ? "" : withoutServer(invocation);
  const text = `The ${nounOf(kind)} of ${invocation.name} ${result}. ${message}${instead}`;
  if (answer.phase !== "Refused") return new TransferFailed(text, [howToRetry(invocation, request)]);

  // The same command would be refused again. But `latest` can change while the user follows the refusal's advice.
  const details = invocation.from === LATEST_BACKUP && "point" in request
    ? [`${LATEST_BACKUP} can change, so use --from=${request.point} for this backup from now on.`]
    : [];
  return new TransferFailed(text, details, answer.fixes);
}

/** Throws if the status says that the database's server is down. */
export function requireReachable(invocation: Invocation, database: ExternalDatabase): void {
  const outage = outageOf(database);
  if (outage === undefined) return;
  throw new Error(`${outage} This needs the server of ${invocation.name}.${withoutServer(invocation)}`);
}

/** Returns a sentence, after a space, on how to restore a point without the server. Empty for other commands. */
function withoutServer({ from }: Invocation): string {
  return from === undefined
    ? ""
    : " If the server is lost, ask an administrator to remove it from the class, and repeat this command.";
}

function howToCancel(invocation: Invocation): string {
  return `To cancel it, run: ${kubectlCommand(invocation, `edb cancel ${invocation.name}`)}`;
}
