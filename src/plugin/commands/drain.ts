/**
 * `kubectl edb drain` moves the databases of a cordoned server, one at a time.
 *
 * It keeps no state of its own, so it can be repeated.
 *
 * @module
 */
import type { ClassServer, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { MAX_HELD } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { isOpen, type SqlFix } from "../../api/transfer.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { messageOf } from "../../util/text.ts";
import { namedServer } from "../admin/named_server.ts";
import type { Invocation } from "../invocation.ts";
import { runBatch } from "../transfer/batch.ts";
import { KubectlFailed } from "../cluster/kubectl.ts";
import { TransferFailed } from "../transfer/transfer.ts";
import { finishMove, type StartedMove, startMove } from "./move.ts";
import { poll, watchedClass } from "../waiting/poll.ts";
import { withoutResource } from "../transfer/remaining.ts";
import { nameOf } from "../cluster/resource.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { isBusy } from "../cluster/transfer_status.ts";

const STOPPED = "The drain starts no further move. To continue it, repeat the command.";

/** How long the operator has to list the databases of a server that was just cordoned, in milliseconds. */
const LIST_TIMEOUT_MS = 30_000;

/** Returns the exit code, which is 0 only if the server holds nothing but what moves have left behind. */
export async function drain(invocation: Invocation): Promise<number> {
  const { kubectl, name: className, print } = invocation;
  const databaseClass = await kubectl.databaseClass(className);
  const { address, identity } = cordonedServer(invocation, databaseClass);
  const isOnServer = ({ status }: ExternalDatabase) =>
    status?.providerId?.startsWith(`${identity}/`) === true;
  const resources = (await kubectl.listAll()).filter(isOnServer);

  const reasons = new Map<string, string>();
  const fixes: SqlFix[] = [];
  let hasFailed = false;
  invocation.ifStopped(STOPPED);
  resources.sort((a, b) => turnOf(a) - turnOf(b));
  await runBatch(invocation, { resources, width: 1, phase: "Running" }, async (each, resource) => {
    const outcome = hasFailed ? undefined : await moveOne(each, className, isOnServer);
    if (outcome === undefined) return;
    print(`${nameOf(resource)}: ${outcome.reason}`);
    reasons.set(nameOf(resource), outcome.reason);
    fixes.push(...outcome.fixes ?? []);
    hasFailed = outcome.hasFailed;
  });

  const drained = await kubectl.databaseClass(className);
  const server = await poll(invocation, {
    read: async () => cordonedServer(invocation, await watchedClass(invocation, drained)),
    isDone: ({ held, reachable }) => held !== undefined || !reachable,
    limitMs: LIST_TIMEOUT_MS,
  });
  const all = await kubectl.listAll();
  const remaining = all.filter(isOnServer);
  const untried = hasFailed ? "It was not tried, because an earlier move failed." : "It is new. Drain again.";
  print("");
  print(
    remaining.length === 0
      ? `No resource uses ${address} any more.`
      : `These resources remain on ${address}:`,
  );
  for (const name of remaining.map(nameOf)) print(`  ${name}: ${reasons.get(name) ?? untried}`);
  const hasOtherData = reportOthers(invocation, server, all);
  printFixes(invocation, fixes);
  return hasFailed || remaining.length > 0 || hasOtherData ? 1 : 0;
}

/** Prints one script for each server. Several databases can need the same role. */
function printFixes({ print }: Invocation, fixes: readonly SqlFix[]): void {
  if (fixes.length === 0) return;
  print("");
  print(
    "The imports need the SQL below. Unlike the advice for an import, it takes access from the logins that it keeps out.",
  );
  print(
    "First give their applications a connection Secret, and also those of a superuser, who cannot be kept out.",
  );
  for (const [server, ofServer] of Map.groupBy(fixes, (fix) => fix.server)) {
    print("");
    print(`-- Run this on ${server}, in the database postgres, and then drain again.`);
    for (const [effect, alike] of Map.groupBy(ofServer, (fix) => fix.effect)) {
      print(`-- ${effect}`);
      for (const sql of new Set(alike.map((fix) => fix.sql))) print(`${sql};`);
    }
  }
}

/** Names the databases that no resource uses. Returns whether the server may have the only copy of one's data. */
function reportOthers({ print }: Invocation, server: ClassServer, all: readonly ExternalDatabase[]): boolean {
  const { address, held, databases = 0 } = server;
  if (held === undefined) {
    print(
      `The operator has not read ${address}, so other databases may remain. Check the class, and drain again.`,
    );
    return true;
  }
  const others = withoutResource(held, all);
  if (others.length > 0) print(`These databases remain on ${address} without a resource:`);
  for (const { name, advice } of others) print(`  ${name}: ${advice}`);
  // Only a list that was cut before its first moved database can hide one that has not moved.
  const isCut = held.length === MAX_HELD && databases > MAX_HELD;
  const mayHideData = isCut && held.at(-1)!.state !== "Moved";
  if (isCut) {
    print(`The class lists only ${MAX_HELD} of ${databases} databases. Those that have moved come last.`);
  }
  print("Databases that the operator never managed are not listed.");
  return mayHideData || others.some(({ mayBeNeeded }) => mayBeNeeded);
}

/** Why a database has not moved. Unless its move `hasFailed`, its applications noticed nothing. */
interface Outcome {
  readonly reason: string;
  readonly hasFailed: boolean;
  readonly fixes?: readonly SqlFix[];
}

async function moveOne(
  invocation: Invocation,
  drainedClass: string,
  isOnServer: (resource: ExternalDatabase) => boolean,
): Promise<Outcome | undefined> {
  // Earlier moves can take hours.
  const resource = await invocation.kubectl.find(invocation.name);
  if (resource === undefined || !isOnServer(resource)) return undefined;
  const { className } = resource.status!;
  if (className !== drainedClass) {
    return { reason: `It belongs to the class ${className}. Drain that class too.`, hasFailed: false };
  }
  let started: StartedMove | undefined;
  try {
    await requireRestorable(invocation, resource);
    started = await startMove(invocation, resource);
    await finishMove(invocation, started);
    return undefined;
  } catch (error) {
    if (error instanceof TransferFailed && error.fixes !== undefined) {
      return {
        reason: "It is an import that needs the SQL at the end.",
        hasFailed: false,
        fixes: error.fixes,
      };
    }
    // If kubectl has failed, the request may have been made all the same.
    return { reason: messageOf(error), hasFailed: started !== undefined || error instanceof KubectlFailed };
  }
}

/** Throws if a newer version would keep a copy from being restored into its source. */
async function requireRestorable(invocation: Invocation, resource: ExternalDatabase): Promise<void> {
  const { kubectl, version } = invocation;
  const name = sourceOf(resource);
  if (name === undefined || isBusy(resource)) return;
  const running = Number.parseInt((await kubectl.find(name))?.status?.observed?.version ?? "");
  if (running < Number(version)) {
    throw new Error(
      `It is a copy of ${name}, which runs PostgreSQL ${running} and could not be restored from a newer version. ` +
        `Move ${name} first, or delete this copy.`,
    );
  }
}

/** Returns the name of the resource that `kubectl edb copy` made this one from, if it did. */
function sourceOf(resource: ExternalDatabase): string | undefined {
  return copyRequestOf(resource) && resource.spec.restoreFrom?.database?.name;
}

/** Returns the server that the command names. Throws unless it is cordoned. */
function cordonedServer(
  invocation: Invocation,
  { metadata, spec, status }: ExternalDatabaseClass,
): ClassServer {
  if (spec.provider !== "postgres") throw new Error(`The provider ${spec.provider} cannot move databases.`);
  const server = namedServer(metadata.name, status?.servers ?? [], invocation.server!);
  if (!server.cordoned) {
    const cordon = kubectlCommand(invocation, `edb server cordon ${metadata.name} ${server.address}`);
    throw new Error(`${server.address} is not cordoned, so it would get new databases. Run "${cordon}".`);
  }
  if (server.identity === undefined) {
    throw new Error(`${server.address} has never responded. ${server.message ?? ""}`);
  }
  return server;
}

/**
 * A move that an interrupted run has started comes first, so that only one application is down at a time. Those that
 * have failed come last, by the time of that failure, so that none of them holds up the others in every run.
 * Copies follow even those, because a copy must not get a newer version than its source.
 */
function turnOf(resource: ExternalDatabase): number {
  const { transfer, transferHistory = [] } = resource.status ?? {};
  if (isOpen(transfer) && transfer.kind === "Move") return -1;
  if (sourceOf(resource) !== undefined) return Number.MAX_SAFE_INTEGER;
  const [last] = transferHistory;
  return last?.kind === "Move" && last.phase !== "Complete" ? Date.parse(last.time) : 0;
}
