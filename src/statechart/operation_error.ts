/**
 * Operation errors and their retry delays.
 *
 * @module
 */
import { backoffMs, type BackoffPolicy, exponentialMs } from "../util/backoff.ts";
import type { Random } from "../util/random.ts";
import type { OperationResult } from "./operation_result.ts";
import type { Operation } from "./vocabulary.ts";

/**
 * The category of an operation error.
 *
 * Adds four classes to the provider's: `taken` (the database or Secret has another owner), `conflict` (a
 * Kubernetes write conflict), `kubernetes` (any other failed Kubernetes request) and `bug` (an unexpected
 * exception).
 */
export type OperationErrorClass =
  | "absent"
  | "throttled"
  | "busy"
  | "exists"
  | "unauthorized"
  | "retryable"
  | "unknown"
  | "rejected"
  | "taken"
  | "conflict"
  | "kubernetes"
  | "bug";

/** The error that an operation throws. It carries any partial result obtained before the failure. */
export class OperationError extends Error {
  override readonly name = "OperationError";
  readonly code: string | undefined;
  readonly retryAfterMs: number | undefined;
  readonly result: OperationResult;
  constructor(
    readonly errorClass: OperationErrorClass,
    message: string,
    options: {
      readonly code?: string | undefined;
      readonly retryAfterMs?: number | undefined;
      readonly result?: OperationResult | undefined;
      readonly cause?: unknown;
    } = {},
  ) {
    super(message, { cause: options.cause });
    this.code = options.code;
    this.retryAfterMs = options.retryAfterMs;
    this.result = options.result ?? {};
  }

  /** Returns a copy of this error with a different partial result. */
  withResult(result: OperationResult): OperationError {
    return this.#with({ result });
  }

  /** Returns a copy of this error with a different code. */
  withCode(code: string): OperationError {
    return this.#with({ code });
  }

  #with(change: { readonly result?: OperationResult; readonly code?: string }): OperationError {
    const { code, retryAfterMs, result } = this;
    return new OperationError(this.errorClass, this.message, {
      code,
      retryAfterMs,
      result,
      ...change,
      cause: this,
    });
  }
}

const SECOND = 1_000;
/** Backoff for reads and deletes. */
const READ: BackoffPolicy = { baseMs: SECOND, capMs: 30 * SECOND };
/** Backoff for creates and updates. */
const WRITE: BackoffPolicy = { baseMs: SECOND, capMs: 60 * SECOND };
/** Backoff for an update blocked by other work on the database, which can take hours. */
const BUSY: BackoffPolicy = { baseMs: SECOND, capMs: 240 * SECOND };
/** Backoff for errors that usually need user action. */
const REJECTED: BackoffPolicy = { baseMs: 15 * SECOND, capMs: 600 * SECOND };
/** Backoff for write conflicts, where the next attempt usually succeeds. */
const CONFLICT: BackoffPolicy = { baseMs: 50, capMs: 30 * SECOND };
/** Maximum `Retry-After` delay that the operator honors. */
export const RETRY_AFTER_CAP_MS = 300 * SECOND;
/**
 * Consecutive failures after which backoff applies as well, so that a short `Retry-After` cannot cause a hot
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

/** The attempt from which the status reports the maximum backoff and stops changing. */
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
    case "rejected":
    case "taken":
      return REJECTED;
    case "conflict":
      return CONFLICT;
    case "bug":
      return WRITE;
    case "busy":
      if (operation === "modify") return BUSY;
  }
  return operation === "create" || operation === "modify" || operation === "adopt" ||
      operation === "setPassword"
    ? WRITE
    : READ;
}
