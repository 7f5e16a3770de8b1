/**
 * The backoff of each operation. It survives state changes, and a user's change to the resource resets it.
 *
 * @module
 */
import type { ProviderErrorClass } from "../../providers/error_class.ts";
import { backoffMs, type BackoffPolicy, exponentialMs } from "../../util/backoff.ts";
import { LONG_AGO, NOW } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import type { View } from "../view.ts";
import type { Operation } from "../vocabulary.ts";

/**
 * The category of an operation error.
 *
 * Adds four classes to the provider's: `taken` (the database or Secret has another owner), `conflict` (a
 * Kubernetes write conflict), `kubernetes` (any other failed Kubernetes request) and `bug` (an unexpected
 * exception).
 */
export type OperationErrorClass =
  | ProviderErrorClass
  | "taken"
  | "conflict"
  | "kubernetes"
  | "bug";

/** The error with which an operation fails. */
export class OperationError extends Error {
  override readonly name = "OperationError";
  readonly code: string | undefined;
  readonly retryAfterMs: number | undefined;

  constructor(
    readonly errorClass: OperationErrorClass,
    message: string,
    options: { code?: string | undefined; retryAfterMs?: number | undefined; cause?: unknown } = {},
  ) {
    super(message, { cause: options.cause });
    this.code = options.code;
    this.retryAfterMs = options.retryAfterMs;
  }
}

/** The last failure of an operation. Times are monotonic milliseconds. */
export interface Failure extends Pick<OperationError, "errorClass" | "code" | "message" | "retryAfterMs"> {
  readonly operation: Operation;
  /** Number of consecutive failures, starting at 1. */
  readonly attempt: number;
  readonly at: number;
  /** When the operation can run again. */
  readonly until: number;
}

/**
 * Maximum rate of operations for one resource, in case a bug makes them loop. Normal reconciliation stays
 * below this rate.
 */
const MAX_OPERATIONS_PER_SECOND = 20;

/** Determines when each operation of one resource can run. */
export class Backoff {
  /** The last failure of each operation that has not succeeded since. */
  failures: { readonly [O in Operation]?: Failure | undefined } = {};
  /** Number of updates that the provider accepted since a user last changed the resource. */
  acceptedUpdates = 0;
  /** Number of deletes of this database that the provider accepted since a user last changed the resource. */
  acceptedDeletes = 0;
  /** When a scheduled backup was last canceled because it blocked other sessions, such as a schema migration. */
  gaveWayAt = LONG_AGO;
  /** When a request last stopped waiting for a scheduled backup. Its expiry counts from then. */
  requestHeldAt = LONG_AGO;
  /** When the last of the {@linkcode PACING_STEPS} started. */
  transferStepAt = LONG_AGO;
  #resetSinceStart = false;
  #secondStartedAt = LONG_AGO;
  #started = 0;

  /** `resetAt` is the time of the last reset. */
  constructor(public resetAt: number) {}

  /** The last failure to check or accept the current request. A new request clears it, like any change by a user. */
  get answerFailure(): Failure | undefined {
    return this.failures.checkTransfer ?? this.failures.acceptTransfer;
  }

  /** Returns the earliest time at which the operation can run. */
  retryAt(operation: Operation, view: View): number {
    const failure = this.failures[operation];
    return Math.max(
      failure === undefined || mayBeResolved(failure, view) ? NOW : endOf(failure, view),
      this.#started < MAX_OPERATIONS_PER_SECOND ? NOW : this.#secondStartedAt + SECOND,
    );
  }

  start(operation: Operation, now: number): void {
    if (now >= this.#secondStartedAt + SECOND) {
      this.#secondStartedAt = now;
      this.#started = 0;
    }
    this.#started++;
    if (PACING_STEPS.has(operation)) this.transferStepAt = now;
    this.#resetSinceStart = false;
  }

  /** Records that a request has had to wait for a scheduled backup until now. */
  noteHeldRequest(now: number): void {
    this.requestHeldAt = now;
  }

  /** Records that a scheduled dump has given way to lock waits. */
  noteGivingWay(now: number): void {
    this.gaveWayAt = now;
  }

  clear(operation: Operation): void {
    if (this.failures[operation] !== undefined) this.failures = { ...this.failures, [operation]: undefined };
  }

  /** Forgets a failure from before the class last changed, so that the next one starts with a short delay. */
  forgetIfClassChanged(operation: Operation, { class: { changedAt = LONG_AGO } }: View): void {
    const failure = this.failures[operation];
    if (failure !== undefined && !isThrottling(failure) && failure.at < changedAt) this.clear(operation);
  }

  /** Records a failure. If the user changed the resource while the operation ran, it is retried at once. */
  fail(
    operation: Operation,
    { errorClass, code, message, retryAfterMs }: OperationError,
    at: number,
    random: Random,
  ): void {
    const attempt = (this.failures[operation]?.attempt ?? 0) + 1;
    const delayMs = this.#resetSinceStart
      ? 0
      : retryDelayMs(operation, errorClass, attempt, retryAfterMs, random);
    const failure = {
      operation,
      errorClass,
      code,
      message,
      retryAfterMs,
      attempt,
      at,
      until: at + delayMs,
    };
    this.failures = { ...this.failures, [operation]: failure };
  }

  countAcceptedUpdate(): void {
    this.acceptedUpdates++;
  }

  countAcceptedDelete(): void {
    this.acceptedDeletes++;
  }

  /** Forgets the deletes of a database that has been replaced. */
  forgetDatabase(): void {
    this.acceptedDeletes = 0;
  }

  reset(now: number): void {
    this.failures = {};
    this.acceptedUpdates = 0;
    this.acceptedDeletes = 0;
    this.resetAt = now;
    this.#resetSinceStart = true;
  }
}

/**
 * Returns when a failure's delay ends. An ObserveOnly resource that was refused another owner's database retries at
 * least once per poll interval, because no watch shows that the database has changed owners.
 */
function endOf({ operation, errorClass, at, until }: Failure, view: View): number {
  return operation === "observe" && errorClass === "taken" ? Math.min(until, at + view.pollMs) : until;
}

/** Returns whether the class, its credentials or its servers have changed in a way that may resolve a failure. */
function mayBeResolved(failure: Failure, view: View): boolean {
  const { at, errorClass } = failure;
  const { credentialsAt = LONG_AGO, changedAt = LONG_AGO } = view.class;
  const { serversChangedAt = LONG_AGO } = view;
  if (isThrottling(failure)) return false;
  if (changedAt > at) return true;
  if (serversChangedAt > at && errorClass !== "kubernetes") return true;
  return errorClass === "unauthorized" && credentialsAt >= at;
}

/** Returns whether the provider or the API server asked the operator to slow down. */
function isThrottling({ errorClass, code }: Failure): boolean {
  return errorClass === "throttled" || (errorClass === "kubernetes" && code === "throttled");
}

const SECOND = 1_000;

/** A transfer times its next poll from these steps alone, so that other operations cannot postpone the poll. */
const PACING_STEPS: ReadonlySet<Operation> = new Set([
  "prepareTransfer",
  "watchJob",
  "stopWriters",
  "commitTransfer",
]);

/** Backoff for reads, deletes and any other operation without its own policy. */
const READ: BackoffPolicy = { baseMs: SECOND, capMs: 30 * SECOND };

/** Backoff for creates and updates. */
const WRITE: BackoffPolicy = { baseMs: SECOND, capMs: 60 * SECOND };

/** Backoff for a transfer's check that got no response. Its few attempts must outlast a long checkpoint. */
const CHECK: BackoffPolicy = { baseMs: 10 * SECOND, capMs: 30 * SECOND };

/** Backoff for an update blocked by other work on the database, which can take hours. */
const BUSY: BackoffPolicy = { baseMs: SECOND, capMs: 240 * SECOND };

/** Backoff for errors that usually need user action. */
const REJECTED: BackoffPolicy = { baseMs: 15 * SECOND, capMs: 600 * SECOND };

/** Backoff for a Secret that is in the way. No watch shows its deletion, and a retry only reads from Kubernetes. */
const SECRET_TAKEN: BackoffPolicy = { baseMs: 15 * SECOND, capMs: 20 * SECOND };

/** Backoff for write conflicts, where the next attempt usually succeeds. */
const CONFLICT: BackoffPolicy = { baseMs: 50, capMs: 30 * SECOND };

/** Maximum `Retry-After` delay that the operator honors. */
export const RETRY_AFTER_CAP_MS = 300 * SECOND;

/**
 * After this many failures in a row, exponential backoff overrides a shorter `Retry-After`, to prevent a hot
 * loop.
 */
const RETRY_AFTER_ATTEMPTS = 4;

/** Returns the delay before the next retry, in milliseconds. `attempt` starts at 1. */
export function retryDelayMs(
  operation: Operation,
  errorClass: OperationErrorClass,
  attempt: number,
  retryAfterMs: number | undefined,
  random: Random,
): number {
  if (retryAfterMs !== undefined) {
    const asked = Math.min(Math.max(retryAfterMs, 0), RETRY_AFTER_CAP_MS);
    const jittered = asked + random.next() * Math.max(250, asked / 10);
    return attempt <= RETRY_AFTER_ATTEMPTS
      ? jittered
      : Math.max(jittered, backoffMs(policy(operation, errorClass), attempt - RETRY_AFTER_ATTEMPTS, random));
  }
  return backoffMs(policy(operation, errorClass), attempt - 1, random);
}

/**
 * From this attempt on, the retry message in the status stays the same, so that retries cause no more writes.
 */
export const LAST_STEP = 9;

/**
 * Returns the upper bound of the retry delay in milliseconds, or `undefined` if the server can set the delay.
 */
export function longestDelayMs(
  operation: Operation,
  errorClass: string,
  attempt: number,
): number | undefined {
  if (errorClass === "throttled" || errorClass === "kubernetes" || errorClass === "conflict") {
    return undefined;
  }
  const { baseMs, capMs } = policy(operation, errorClass as OperationErrorClass);
  return attempt >= LAST_STEP ? capMs : exponentialMs({ baseMs, capMs }, attempt - 1);
}

function policy(operation: Operation, errorClass: OperationErrorClass): BackoffPolicy {
  switch (errorClass) {
    case "taken":
      return operation === "writeSecret" ? SECRET_TAKEN : REJECTED;
    case "rejected":
      return REJECTED;
    case "conflict":
      return CONFLICT;
    case "retryable":
    case "unknown":
      if (operation === "checkTransfer") return CHECK;
      break;
    case "busy":
      if (operation === "modify") return BUSY;
  }
  return operation === "create" || operation === "modify" || operation === "adopt" ||
      operation === "setPassword"
    ? WRITE
    : READ;
}
