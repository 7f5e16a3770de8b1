/**
 * Options shared by the parts of a reflector.
 *
 * @module
 */
import { CRD_NAME } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { Metrics } from "../../telemetry/metrics.ts";
import type { Random } from "../../util/random.ts";
import { messageOf } from "../../util/text.ts";
import { KubeError, type KubeErrorKind, type Source, type Watched } from "../port.ts";
import type { RestoreGuard } from "./restore.ts";
import type { ReflectorStore } from "./store.ts";

/** Timing settings of a reflector. */
export interface ReflectorTimes {
  /** The server ends a watch after this many seconds. @default 290 */
  readonly watchTimeoutSeconds: number;
  /** A watch is considered dead after being silent for its timeout plus this margin. @default 5_000 */
  readonly idleMarginMs: number;
  /** If the server sends bookmarks, a watch is considered dead after this much silence. @default 150_000 */
  readonly bookmarkLimitMs: number;
  /** Initial backoff. @default 800 */
  readonly backoffBaseMs: number;
  /** Maximum backoff. @default 30_000 */
  readonly backoffCapMs: number;
  /** The backoff resets after this long without a failure. @default 120_000 */
  readonly healthyMs: number;
  /** Interval between periodic relists. @default 1_800_000 */
  readonly relistMs: number;
}

/**
 * The options of one list-and-watch loop. See `ReflectorOptions` and `ReflectorHandler` for their meaning.
 */
export interface LoopOptions<T extends Watched = ExternalDatabase> {
  readonly cluster: Source<T>;
  readonly description: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly store: ReflectorStore<T>;
  readonly namespace: string | undefined;
  readonly pageSize: number;
  readonly times: ReflectorTimes;
  readonly latest: ((uid: string) => T | undefined) | undefined;
  readonly restores: RestoreGuard;
  onUpsert(object: T): void;
  onGone(object: T): void;
  onListed(): void;
  onReadiness(): void;
}

/** A watch was silent for so long that its connection is probably dead. */
export class SilentWatchError extends Error {
  override readonly name = "SilentWatchError";
}

/** Error kinds that are caused by the request, rather than by an unreachable or busy server. */
const PERSISTENT_KINDS: ReadonlySet<KubeErrorKind> = new Set(["server", "badRequest", "invalid", "tooLarge"]);

/** Returns whether repeating the same watch request would probably fail again. */
export function isPersistent(error: unknown): boolean {
  return error instanceof KubeError && PERSISTENT_KINDS.has(error.kind);
}

/** Instructions for installing the CRDs. */
export const INSTALL_CRDS = "Install the Helm chart, or run: kubectl apply -f crds/";

/** Describes a failure for the readiness probe. */
export function reasonOf(error: unknown, namespace: string | undefined): string {
  const message = messageOf(error);
  if (!(error instanceof KubeError)) return message;
  if (error.kind === "notFound") return `the CRD ${CRD_NAME} is not installed. ${INSTALL_CRDS}`;
  if (error.kind === "forbidden") {
    return `forbidden: ${message}${namespace === undefined ? "" : ` (namespace ${namespace})`}`;
  }
  return message;
}
