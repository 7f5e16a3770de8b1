/**
 * Exponential backoff with jitter
 * (https://aws.amazon.com/builders-library/timeouts-retries-and-backoff-with-jitter/).
 *
 * @module
 */
import type { Random } from "./random.ts";

/** The bounds of a backoff, in milliseconds. */
export interface BackoffPolicy {
  /** Upper bound of the first wait. */
  readonly baseMs: number;
  /** Upper bound of every later wait. */
  readonly capMs: number;
}

/** Returns `min(capMs, baseMs * 2^attempt)`, without jitter. */
export function exponentialMs({ baseMs, capMs }: BackoffPolicy, attempt: number): number {
  return Math.min(capMs, baseMs * 2 ** Math.min(attempt, 30));
}

/** Returns a random delay between 50% and 100% of {@linkcode exponentialMs}. */
export function backoffMs(policy: BackoffPolicy, attempt: number, random: Random): number {
  const bound = exponentialMs(policy, attempt);
  return bound / 2 + random.next() * (bound / 2);
}
