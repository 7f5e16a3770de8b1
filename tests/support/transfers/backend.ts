/**
 * What the simulated sources and targets share. They follow `src/providers/postgres/`, and
 * `tests/contract/provider/capabilities/transfers.ts` keeps the two alike.
 *
 * @module
 */
import { committedGeneration } from "../../../src/providers/database.ts";
import { TAG } from "../../../src/api/constants.ts";
import type {
  CallOptions,
  Source,
  Target,
  TemporaryLogin,
  TransferOutcome,
  TransferProgram,
  TransferRef,
  Transfers,
} from "../../../src/providers/provider.ts";
import type { BackupOracle } from "../../simulation/harness/oracles/backups.ts";
import type { DataOracle } from "../../simulation/harness/oracles/data.ts";
import type { LossOracle } from "../../simulation/harness/oracles/loss.ts";
import type { Observed } from "../../simulation/harness/oracles/observed.ts";
import type { FakeBucket } from "./bucket.ts";
import type { Servers } from "./servers.ts";
import { isInService, type Ledger, rejected, type Storage, type Stored } from "./storage.ts";

/** The name of a method of a source or a target. */
export type Method =
  | keyof Source
  | keyof Target
  | Exclude<keyof Transfers, "source" | "backupSource" | "target">;

export interface Backend {
  readonly world: Observed;
  readonly storage: Storage;
  readonly servers: Servers;
  readonly bucket: FakeBucket;
  readonly oracle: DataOracle;
  readonly backupOracle: BackupOracle;
  readonly lossOracle: LossOracle;
  /** What every check and every attempt reports. */
  readonly notices: readonly string[];
  /** What every trial finds that a restore would lack. */
  readonly finding: string | undefined;
  /** Runs one transaction of a method on the server of the database `id`. It can fail, or take effect late. */
  step<T>(method: Method, id: string, options: CallOptions, apply: () => T): Promise<T>;
}

/** How a program logs in. */
export interface Connection {
  readonly id: string;
  readonly login: string;
  readonly password: string;
  /** The restore point to read, if a move has left the database behind. */
  readonly point?: string | undefined;
}

type Side = "source" | "target";

function loginOf({ source, target, owner }: TransferRef, side: Side): Omit<Connection, "password"> {
  const id = side === "source" ? source.id : target;
  return { id, login: `${id} ${side} ${owner}` };
}

/** Creates a temporary login, in place of an earlier attempt's. */
export function admit(
  { storage }: Backend,
  transfer: TransferRef,
  side: Side,
  { password }: TemporaryLogin,
): Connection {
  const connection = { ...loginOf(transfer, side), password };
  storage.logins.set(connection.login, password);
  return connection;
}

export function dropLogin({ storage }: Backend, transfer: TransferRef, side: Side): void {
  storage.logins.delete(loginOf(transfer, side).login);
}

/** Returns the program that `jobs.ts` runs. The bucket takes the place of a missing end. */
export function programOf(
  { kind, trial }: TransferRef,
  source: Connection | undefined,
  target: Connection | undefined,
): TransferProgram {
  return {
    major: 17,
    command: [kind],
    env: { ENDS: JSON.stringify({ source, target, trial }) },
  };
}

export function outcomeOf({ ledger }: Stored, { request }: TransferRef): TransferOutcome {
  return ledger?.last.request === request ? ledger.last.outcome : "aborted";
}

export function requireOpen(stored: Stored, transfer: TransferRef): Ledger {
  if (outcomeOf(stored, transfer) === "open") return stored.ledger!;
  throw rejected("The server has ended this request, or has accepted a later one.");
}

/** Throws `rejected` unless the request is open, and the attempt is higher than its last. */
export function requireNewAttempt(stored: Stored, transfer: TransferRef): Ledger {
  const ledger = requireOpen(stored, transfer);
  if (transfer.attempt <= ledger.last.attempt) {
    throw rejected(`Attempt ${ledger.last.attempt} has already begun.`);
  }
  return ledger;
}

export function requireInService(stored: Stored): Stored {
  if (!isInService(stored)) throw rejected("The database is not in service. Resolve that first.");
  return stored;
}

/** Like {@linkcode requireInService}, but the database may be incomplete. */
export function requireRestorable(stored: Stored): Stored {
  requireInService({ ...stored, copy: undefined });
  return stored;
}

/** Implements `Target.accept` on the database whose record decides. */
export function accept(
  stored: Stored,
  { request, kind, target }: TransferRef,
  generation: number,
): Ledger["last"] {
  if (stored.ledger?.last.request === request) return stored.ledger.last;
  if ((stored.ledger?.generation ?? 0) !== generation) {
    throw rejected("Another restore or move was accepted after this one was requested.");
  }
  (kind === "Move" ? requireInService(stored) : requireRestorable(stored)).ledger = {
    completedMoves: stored.ledger?.completedMoves,
    recreatedAt: stored.ledger?.recreatedAt,
    generation: generation + 1,
    earlierCommit: committedGeneration(stored.ledger),
    last: { request, outcome: "open", attempt: 0 },
    move: kind === "Move" ? { to: target, stage: "accepted" } : undefined,
  };
  return stored.ledger!.last;
}

/** Ends an open request without a commit, which lets stopped writers back in. */
export function endRequest({ oracle }: Backend, ledger: Ledger): "aborted" {
  ledger.last = { ...ledger.last, outcome: "aborted" };
  ledger.move = undefined;
  oracle.aborted(ledger.last.request);
  return "aborted";
}

/** Completes an incomplete database, and gives it these tags. */
export function putIntoService({ world }: Backend, stored: Stored, tags: Stored["cloud"]["tags"]): void {
  const { id } = stored.cloud;
  const from = stored.copy?.move?.from;
  stored.copy = undefined;
  if (from === undefined) return;
  world.cloud.edit(id, { tags: tags[TAG.original] === from ? { ...tags, [TAG.original]: id } : tags });
  world.sidelined.delete(id);
}
