/**
 * Options shared by the parts of a reflector.
 *
 * @module
 */
import { CRD_NAME } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Services } from "../../telemetry/services.ts";
import type { Metrics } from "../../telemetry/metrics.ts";
import { messageOf } from "../../util/text.ts";
import { PAGE_SIZE } from "../list_all.ts";
import { KubeError, type KubeErrorKind, type Source, type Watched } from "../port.ts";
import type { RewindGuard } from "./rewind.ts";
import type { ReflectorStore } from "./store.ts";

/** The default settings of a reflector. */
export const DEFAULT_TUNING = {
  /** Objects per list page. */
  pageSize: PAGE_SIZE,
  /** The server ends a watch after this many seconds. Some proxies close connections after 300 s. */
  watchTimeoutSeconds: 290,
  /** A watch is considered dead after being silent for its timeout plus this margin. */
  idleMarginMs: 5_000,
  /** If the server sends bookmarks, normally every minute, a watch is considered dead after this much silence. */
  bookmarkLimitMs: 150_000,
  /** Maximum backoff. This matches client-go. */
  backoffCapMs: 30_000,
};

/** After this much silence, in milliseconds, the cache is outdated. Even an idle watch gets a bookmark every minute. */
export const CONTACT_LIMIT_MS = 180_000;

/** Overrides of {@linkcode DEFAULT_TUNING}. */
export type ReflectorTuning = Partial<typeof DEFAULT_TUNING>;

/** Receives changes from a reflector. Errors that it throws are logged and ignored. */
export interface ReflectorHandler<T = ExternalDatabase> {
  onUpsert(object: T): void;
  /** Called with the last known state of a deleted object. */
  onGone(lastKnown: T): void;
  /**
   * Called when all namespaces have been listed, and again after recovering from a missing CRD or permission.
   */
  onSynced(): void;
  /** Called after each complete list of one namespace, or of all namespaces if `namespace` is undefined. */
  onListed?(namespace: string | undefined): void;
}

/** Options for a `Reflector`. */
export interface ReflectorOptions<T extends Watched = ExternalDatabase> extends ReflectorTuning, Services {
  readonly cluster: Source<T>;
  /** Names the watched objects in logs. @default "ExternalDatabases" */
  readonly description?: string;
  readonly metrics: Metrics;
  /** Namespaces to watch. @default all */
  readonly namespaces?: readonly string[] | undefined;
  /** Set if the operator also works without the permission to list. A refusal is then logged only once. */
  readonly isOptional?: boolean;
  readonly handler: ReflectorHandler<T>;
  /**
   * Returns the handler's own version of an object, if it has one. That version can be newer than the reflector's,
   * because the handler receives the responses to its writes before the watch delivers them.
   */
  readonly latest?: (uid: string) => T | undefined;
  /** Decides whether a response that contradicts the cache is stale, or etcd was restored. */
  readonly rewinds: RewindGuard;
}

/** The options of one list-and-watch loop. Its handler never throws. */
export type LoopOptions<T extends Watched> = ReflectorOptions<T> & Required<ReflectorTuning> & {
  readonly description: string;
  readonly store: ReflectorStore<T>;
  readonly namespace: string | undefined;
  /** Called when the loop's `synced` changes. */
  readonly onReadiness: () => void;
};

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
