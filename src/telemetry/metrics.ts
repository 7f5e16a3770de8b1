/**
 * The interface for recording metrics. `prometheus.ts` implements it.
 *
 * Current values, such as queue lengths, are collected at scrape time instead. See `samples.ts`.
 *
 * @module
 */

/** Result of an actor's operation, using the names from controller-runtime. */
export type ReconcileResult = "success" | "error" | "requeue" | "requeue_after";

/** Result of authenticating and authorizing an HTTP request. */
export type AccessOutcome = "allowed" | "denied" | "unauthenticated" | "limited" | "failed";

/** Identifies the provider account that receives a call. */
export interface AccountLabels {
  readonly provider: string;
  readonly databaseClass: string;
}

/** Records counters and histograms. Durations are in seconds. */
export interface Metrics {
  /** Records a completed operation of an actor, such as creating a database. */
  reconcile(result: ReconcileResult, seconds: number, operation: string): void;
  /**
   * Records a transition between top-level states, such as Creating to Available. `from` is undefined when an
   * actor starts, and `to` is undefined when it stops.
   */
  transition(from: string | undefined, to: string | undefined): void;
  /**
   * Records a completed provider call. `outcome` is `ok`, `notSent` or a kind of error, such as `throttled`.
   */
  cloudCall(account: AccountLabels, verb: string, outcome: string, seconds: number): void;
  /** Records how long a provider call waited in the rate limiter. */
  queued(databaseClass: string, priority: string, seconds: number): void;
  /** Records a completed Kubernetes request. `code` is the HTTP status or an error kind. */
  kubeRequest(verb: string, code: string, seconds: number): void;
  /**
   * Records whether an actor reused its cached copy of a database (`hit`) or had to read it from the
   * provider.
   */
  cache(hit: boolean): void;
  watchRestart(cause: string): void;
  retry(errorClass: string, operation: string): void;
  /** Records that a resource was deleted without deleting its database. */
  released(cause: "retain" | "abandon" | "observeOnly" | "crdDeleted"): void;
  /** Records the age of a resource when it first becomes Ready. */
  ready(databaseClass: string, seconds: number): void;
  /** Records that drift was detected or corrected. Spec changes do not count as drift. */
  drift(what: "found" | "repaired", reason: string): void;
  crash(): void;
  /** Records a failure to add a transition or call to an actor's history. */
  historyFailed(): void;
  /** Records that an Event was not written, because its queue was full or the request failed. */
  eventDropped(type: "Normal" | "Warning"): void;
}

/** A {@linkcode Metrics} implementation that does nothing. */
export const noMetrics: Metrics = {
  reconcile: () => {},
  transition: () => {},
  cloudCall: () => {},
  queued: () => {},
  kubeRequest: () => {},
  cache: () => {},
  watchRestart: () => {},
  retry: () => {},
  released: () => {},
  ready: () => {},
  drift: () => {},
  crash: () => {},
  historyFailed: () => {},
  eventDropped: () => {},
};
