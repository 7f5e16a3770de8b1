/**
 * The operator's injected dependencies.
 *
 * @module
 */
import type { Services } from "../telemetry/services.ts";
import type { Metrics } from "../telemetry/metrics.ts";
import type { Entropy } from "../util/passwords.ts";
import type { Tracing } from "../telemetry/tracing.ts";
import type { Jobs } from "../kube/jobs_port.ts";
import type { Cluster, EventRecorder } from "../kube/port.ts";
import type { Secrets } from "../kube/secrets_port.ts";
import type { DatabaseProvider } from "../providers/provider.ts";
import type { ActorHistory } from "../actor/history/history.ts";
import type { RunnerEnv, Transition } from "../actor/runner.ts";
import type { ReflectorTuning } from "../kube/reflector/options.ts";
import type { ClassesDeps } from "./classes/runtime.ts";

/** The settings that a command chooses. Times are in milliseconds. */
export interface OperatorSettings {
  /** The provider of the shorthand class, which is named after it. The operator never closes it. */
  readonly provider?: DatabaseProvider | undefined;
  /** Namespaces to watch. @default all */
  readonly namespaces?: readonly string[] | undefined;
  /** Interval between polls, each of which lists all databases in a provider account. @default 300_000 */
  readonly pollIntervalMs?: number;
  /** How long an actor can reuse its last read of a database. @default 300_000 */
  readonly cacheTtlMs?: number;
  /** How long a database must be missing before the operator treats it as lost. @default 300_000 */
  readonly missingGraceMs?: number | undefined;
  /** Maximum number of concurrent provider calls. @default 64 */
  readonly concurrency?: number;
  /** Maximum provider calls per second, or 0 for no limit. @default 0 */
  readonly ratePerSecond?: number;
  /** Timeout of one provider call. @default 30_000 */
  readonly callTimeoutMs?: number;
  /** The cluster ID. @default the UID of the kube-system namespace */
  readonly clusterId?: string | undefined;
}

/** The operator's dependencies and settings. Times are in milliseconds. */
export interface OperatorDeps extends OperatorSettings, Services {
  readonly cluster: Cluster;
  readonly secrets: Secrets;
  /** Runs the Jobs that transfer PostgreSQL data. Without it, resources that request a copy report an error. */
  readonly jobs?: Jobs | undefined;
  /** Source of random bytes for passwords. @default the platform's cryptographic source */
  readonly entropy?: Entropy | undefined;
  readonly classes: ClassesDeps;
  readonly recorder: EventRecorder;
  readonly metrics: Metrics;
  /** Traces reconciles, operations and calls. @default no tracing */
  readonly tracing?: Tracing | undefined;
  /** Throws if this process is not the leader. */
  readonly fence?: (() => void) | undefined;
  /** Idle time after which an actor is stopped until something changes. @default 5_000 */
  readonly hibernateAfterMs?: number;
  readonly onTransition?: (transition: Transition) => void;
  readonly inspect?: RunnerEnv["inspect"];
  /** Records each actor's transitions and calls. @default no history */
  readonly history?: ActorHistory | undefined;
  readonly reflector?: ReflectorTuning;
}
