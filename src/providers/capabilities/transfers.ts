/**
 * The capability to transfer a database's data from a source to a target.
 *
 * | Kind | Source | Target | Commit |
 * | --- | --- | --- | --- |
 * | Copy | another database, or a backup | the resource's new, empty database | mark it complete |
 * | Restore | another database, what a move left behind, or a backup | a staging database | swap the names |
 * | Undo | replaced data | the resource's database, without a program | swap the names |
 * | Move | the resource's database, with its writers stopped | a database on another server | switch |
 * | Recovery | like a restore | like a move or, without a program, the left-behind source itself | open it |
 * | Backup | the resource's database | the bucket | the operator writes the manifest |
 * | Trial | a backup | a staging database | the operator writes the result |
 *
 * Every kind makes the same calls:
 *
 * ```text
 * source:  describe              open              [stopWriters]                            close
 * target:     check    accept       prepare                        commit     finish            discard
 *                                           the program runs          or: abort
 * ```
 *
 * The record of the resource's database alone says whether a transfer may still commit, and whether it has. So every
 * call can be interrupted and repeated, and a late call changes nothing. An error of the class `rejected` is final,
 * and gives the cause and the way forward.
 *
 * A recovery has lost that record, so its target's decides. It opens with no login enabled.
 *
 * A backup or a trial changes no live data, and has no part in the record. The bucket decides it, so of its target's
 * calls, only `prepare` and `discard` do anything. The provider never sees the bucket: its program exchanges the dump
 * with the Job's streamer.
 *
 * @module
 */
import type { TrialKind } from "../../api/backups.ts";
import type { TransferKind } from "../../api/transfer.ts";
import type { Access } from "../../api/users.ts";
import type { CallOptions } from "../call.ts";

/** Names one attempt of a transfer. */
export interface TransferRef {
  readonly kind: TransferKind;
  /** The request's unique ID. */
  readonly request: string;
  /** Counts from 1, and is never reused for a target. It is 0 before the first attempt. */
  readonly attempt: number;
  /** The UID of the resource that the transfer is for. Its database must have that in its owner tag. */
  readonly owner: string;
  readonly source: {
    readonly id: string;
    /** The UID in the source's owner tag. */
    readonly owner: string;
    /** The name of the replaced or left-behind data to read, instead of the database in service. */
    readonly replaced?: string | undefined;
  };
  /** The ID of the database that gets the data. */
  readonly target: string;
  /** A trial loads rows only if this is `Full`. */
  readonly trial?: TrialKind | undefined;
  /** Set for `check` and `prepare` of a recovery. */
  readonly recovery?: RecoveryPlan | undefined;
  /** Whether the user accepts that views and routines bypass row-level security after the load. */
  readonly allowOwnerChange?: boolean | undefined;
  /** Whether a backup's dump ends as soon as other sessions have repeatedly waited for its locks. */
  readonly givesWay?: boolean | undefined;
  /** The end of a move whose server is gone. `finish` and `discard` then do what they can on the other. */
  readonly gone?: "source" | "target" | undefined;
}

/** What a source must know about the transfer that loads it. */
export type LoadRequest = Pick<TransferRef, "kind" | "allowOwnerChange">;

/** What a recovered database must be, whatever its source says. */
export interface RecoveryPlan {
  /** The ID of the lost database. */
  readonly from: string;
  /** Higher than any that the lost database has reached. */
  readonly generation: number;
  /** All of its tags. */
  readonly tags: Readonly<Record<string, string>>;
  readonly sizeGb: number;
  /** The chosen name of the main user. */
  readonly username: string | undefined;
  /** The additional users that the resource has now, each with the username in its Secret, which is untrusted. */
  readonly users: readonly {
    readonly name: string;
    readonly access: Access;
    readonly username?: string | undefined;
  }[];
  /** The roles whose grants may be lost if the server lacks them. */
  readonly withoutRoles?: readonly string[] | undefined;
}

/** Returns whether a transfer puts a left-behind database back into service where it is. */
export function reopens({ kind, source, target }: TransferRef): boolean {
  return kind === "Recovery" && source.replaced !== undefined && source.id === target;
}

/** Returns the ID of the database whose record decides a transfer. */
export function decidingDatabaseOf({ kind, source, target }: TransferRef): string {
  return kind === "Move" ? source.id : target;
}

/** A temporary login that has the rights of one database's owner, and no others. */
export interface TemporaryLogin {
  /** Never logged. */
  readonly password: string;
  /** How long the password works, in seconds from now by the server's clock. */
  readonly seconds: number;
}

/** What a target needs to know about a source. `details` can hold passwords, and is never logged. */
export interface SourceInfo<Details = unknown> {
  readonly bytes: number;
  readonly details: Details;
}

/** The program that joins a source's dump with a target's load. It exits with 0 only if the target is complete. */
export interface TransferProgram {
  /** The image that the class asks for, if it does. */
  readonly image?: string | undefined;
  /** The major version of the client programs. */
  readonly major: number;
  /**
   * Holds no secret. The program creates `$READY_FILE` once it has logged in to both ends. On failure, it writes the
   * cause to `$RESULT_FILE`. On success, it writes there when it read the source, in seconds since the Unix epoch.
   * A backup adds the line {@linkcode WAS_EMPTY} if the database was empty.
   */
  readonly command: readonly string[];
  /** Environment variables, including both passwords. Never logged. */
  readonly env: Readonly<Record<string, string>>;
}

/** A line in the result of a {@linkcode TransferProgram} that has backed up an empty database. */
export const WAS_EMPTY = "empty";

/** A line in the result of a {@linkcode TransferProgram} whose target lacks some of the planner's statistics. */
export const UNANALYZED = "unanalyzed";

/** What is known to stop the load of a complete dump. */
export interface LoadBlocker {
  /** The cause and the fix. */
  readonly message: string;
  /** Whether the operator can never load it. Otherwise, a change to the class or the server can cure it. */
  readonly needsAdministrator: boolean;
}

/** Everything besides the data that a transfer loses or changes. Each notice is complete sentences. */
export interface Differences {
  readonly notices: readonly string[];
}

/** What a target has found in a check that passed. */
export interface CheckResult extends Differences {
  readonly generation: number;
  /** Up to three types whose IDs can change while the applications keep their Secrets. Never empty. */
  readonly changedTypes?: readonly string[] | undefined;
}

/** A target that can be filled. */
export interface Prepared extends Differences {
  readonly program?: TransferProgram | undefined;
  /** Only for a backup: the JSON value to keep beside its dump. It holds no password and no verifier. */
  readonly description?: unknown;
  /** Only for a backup. */
  readonly obstacle?: LoadBlocker | undefined;
  /** Only for a backup: a checksum of what its load needs from the class, which only a trial can check. */
  readonly prerequisites?: string | undefined;
  /** Only for a backup: whether its load needs {@linkcode TransferRef.allowOwnerChange}. */
  readonly changesOwners?: true | undefined;
  /** Only for a trial: what a restore would lack although the load works, and the cure. */
  readonly finding?: string | undefined;
}

/** Whether a transfer can still commit (`open`), has committed, or never will (`aborted`). */
export type TransferOutcome = "open" | "committed" | "aborted";

/** Where a transfer reads its data. It can belong to another instance of the provider than the target. */
export interface Source<Described = unknown, Opened = Described> {
  /** Inspects the source. Fails as `rejected` if it cannot be transferred faithfully. */
  describe(options: CallOptions): Promise<SourceInfo<Described>>;
  /** Like `describe`, but also creates the login that reads the source, in place of an earlier attempt's. */
  open(login: TemporaryLogin, options: CallOptions): Promise<SourceInfo<Opened>>;
  /**
   * Only the source of a move has this. It stops the users' logins, ends their sessions, and then lets the program
   * read. Fails as `rejected` if another login could write. Fails as `busy`, and stops nothing, if the source is no
   * longer as `open` described it, or if the attempt was aborted.
   */
  stopWriters?(options: CallOptions): Promise<void>;
  /** Ends the sessions of the login, and drops it. Succeeds if it or the source is already gone. */
  close(options: CallOptions): Promise<void>;
}

/** Where a transfer writes its data. Until `commit`, no application can reach that data. */
export interface Target<Described = unknown, Opened = Described> {
  /**
   * Tries `prepare`, and leaves nothing behind unless it is interrupted. Fails as `rejected` if the transfer cannot
   * work. Returns the generation that `accept` needs.
   */
  check(source: Described, options: CallOptions): Promise<CheckResult>;
  /**
   * Opens the request and raises the generation. An earlier request can then no longer commit. Changes nothing if
   * this request is the last one, whatever its outcome. Otherwise, fails as `rejected` unless `generation` is the
   * current one. A copy has no generation, and is open until it is complete.
   *
   * @returns The last attempt that was prepared, or 0.
   */
  accept(
    generation: number,
    options: CallOptions,
  ): Promise<{ readonly outcome: TransferOutcome; readonly attempt: number }>;
  /**
   * Makes an empty target in place of an earlier attempt's, and the login that fills it. Fails as `rejected` if
   * `check` would, or if the request is not open. Fails unless the attempt is higher than the last, so a late call
   * never erases data. There is no `program` if nothing must be filled.
   */
  prepare(
    source: Opened,
    login: TemporaryLogin,
    options: CallOptions,
  ): Promise<Prepared>;
  /** Returns the size of the target so far, in bytes, including uncommitted data. Changes nothing. */
  size(options: CallOptions): Promise<number>;
  /**
   * The point of no return: one transaction makes the target's data the live data. Succeeds if that has happened.
   * Fails as `rejected` if the attempt was aborted or may have lost data. Fails as `busy`, naming the blocker and
   * without ending any session, while a session or a prepared transaction is in the way.
   *
   * @param windowSeconds How long the data that was live is kept. Without it, that data is never purged.
   */
  commit(windowSeconds: number | undefined, options: CallOptions): Promise<void>;
  /**
   * Makes sure that the attempt never commits, unless it already has, and returns the request's outcome. The request
   * stays `open` for another attempt only with `mayRetry`, and only if no writers were stopped. The transaction that
   * ends it lets the writers back in. It needs only the server of {@linkcode decidingDatabaseOf}, and works with the last
   * usable list of servers. Fails as `absent` if the record is gone.
   */
  abort(mayRetry: boolean, options: CallOptions): Promise<TransferOutcome>;
  /**
   * Does what remains after `commit` for applications to use the data, and is safe to repeat. For a move, it opens
   * the new database and then releases the old one, which is purged after `windowSeconds` or else retained.
   */
  finish(windowSeconds: number | undefined, options: CallOptions): Promise<void>;
  /**
   * Removes the target's login, and any database that was made for it and has not become live. It keeps a database
   * that can still be committed, or that may hold the last data that is left.
   */
  discard(options: CallOptions): Promise<void>;
}

/** A complete move or recovery, as the new database's record has it. It still counts if the old server forgets the move. */
export interface CompletedMove {
  /** The ID of the old database. */
  readonly from: string;
  readonly request: string;
  /** The generation that the move gave both records. */
  readonly generation: number;
  /** When the move switched, in RFC 3339 format. */
  readonly time: string;
  /** A recovery supersedes the database on any server, if that has a lower generation. */
  readonly isRecovery?: boolean | undefined;
}

/** A request to take a database out of service again, because a move or a recovery has replaced it. */
export interface RetireRequest {
  /** The UID in the database's owner tag. */
  readonly owner: string;
  /** The move, according to the record of the database `to`, whose server has the `address`. */
  readonly completedMove: CompletedMove;
  readonly to: string;
  readonly address: string | undefined;
  /** How long the database is kept. Without it, the database is retained. */
  readonly windowSeconds: number | undefined;
}

/** Offers the sources and targets of transfers, and removes what those have taken out of service. */
export interface Transfers {
  source(transfer: TransferRef): Source;
  /**
   * Returns the source that reads a backup, and needs no server. `description` is what the backup's `prepare` returned,
   * after its way through the bucket. The source fails as `rejected` if that is invalid.
   */
  backupSource(description: unknown, load: LoadRequest): Source;
  target(transfer: TransferRef): Target;
  /** Drops replaced data whose window has ended by the server's clock. Succeeds if it is already gone. */
  purgeReplaced(
    id: string,
    request: { readonly owner: string; readonly name: string },
    options: CallOptions,
  ): Promise<void>;
  /**
   * Drops what a move has left behind, even if it is retained or not due, because its successor is being erased.
   * Otherwise, it fails like `Undelete.purge`. Fails as `absent` if it is already gone.
   */
  purgeLeftBehind(id: string, request: { readonly owner: string }, options: CallOptions): Promise<void>;
  /**
   * Closes and releases a move's old database that is open again, as after its server was restored from a backup. Its
   * data stays as it is. Fails as `rejected` if its record has a later transfer than the move.
   */
  retire(id: string, request: RetireRequest, options: CallOptions): Promise<void>;
}
