/**
 * What an operator is given.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import type { Logger } from "../telemetry/log.ts";
import type { Metrics } from "../telemetry/metrics.ts";
import type { Entropy } from "../util/passwords.ts";
import type { Random } from "../util/random.ts";
import type { Tracing } from "../telemetry/tracing.ts";
import type { Cluster, EventRecorder } from "../kube/port.ts";
import type { ReflectorOptions } from "../kube/reflector.ts";
import type { Secrets } from "../kube/secrets_port.ts";
import type { DatabaseProvider } from "../providers/provider.ts";
import type { ClassesDeps } from "./classes/registry.ts";
import type { History } from "../actor/history/history.ts";
import type { RunnerEnv, Transition } from "../actor/runner.ts";

/** What the operator is made of and tuned by. Times are in milliseconds. */
export interface OperatorDeps {
  readonly cluster: Cluster;
  /** How long a database must be missing before it counts as gone. @default 300_000 */
  readonly missingGraceMs?: number | undefined;
  /** Lets every namespace adopt any ownerless database in the account of `provider`. @default false */
  readonly allowAdoption?: boolean | undefined;
  readonly provider: DatabaseProvider;
  /** The way to Secrets; absent: a resource that asks for a connection Secret is told that there is none. */
  readonly secrets?: Secrets | undefined;
  /** What passwords are made of. @default the platform's cryptographic source */
  readonly entropy?: Entropy | undefined;
  /** Absent: there are no classes. */
  readonly classes?: ClassesDeps | undefined;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Told of passes, effects and calls. @default nobody is */
  readonly tracing?: Tracing | undefined;
  /** @default all */
  readonly namespaces?: readonly string[] | undefined;
  /** Period of the bulk list. @default 300_000 */
  readonly pollIntervalMs?: number;
  /** @default 300_000 */
  readonly cacheTtlMs?: number;
  /** Calls to the provider at once. @default 64 */
  readonly concurrency?: number;
  /** Calls to the provider a second; 0 means no limit. @default 0 */
  readonly ratePerSecond?: number;
  /** @default 30_000 */
  readonly callTimeoutMs?: number;
  /** Identity of the cluster; absent means the UID of the namespace kube-system. */
  readonly clusterId?: string | undefined;
  /** Throws when this process may not change anything at the provider now (rule 21). */
  readonly fence?: (() => void) | undefined;
  /** @default 600_000 */
  readonly hibernateAfterMs?: number;
  readonly onTransition?: (transition: Transition) => void;
  readonly inspect?: RunnerEnv["inspect"];
  /** Keeps what each actor went through. @default nothing is kept */
  readonly history?: History | undefined;
  readonly reflector?: Partial<ReflectorOptions>;
}
