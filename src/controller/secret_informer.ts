/**
 * Follows the connection Secrets of all resources, and tells their actors what changed. What a Secret holds is reduced
 * to what an actor may know as it arrives: no password is kept.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import { ownerUid, seenOf } from "../actor/connection_secret/secret.ts";
import type { SecretSeen } from "../statechart/model/connection_secret.ts";
import type { Source, Watched, WatchEvent } from "../kube/port.ts";
import { Reflector, type ReflectorOptions } from "../kube/reflector.ts";
import type { Secrets, StoredSecret } from "../kube/secrets_port.ts";
import type { DatabaseEvent } from "../statechart/events.ts";

/**
 * The resource that a Secret is for. An owner is of the Secret's own namespace: what a copy elsewhere says of its owner,
 * which it has from the Secret that it was copied from, is for nobody.
 */
export type BindingOwner = Pick<ExternalDatabase["metadata"], "namespace" | "uid">;

/** A Secret without what it holds. */
interface Summary extends Watched {
  readonly spec: {
    readonly owner: string | undefined;
    readonly seen: SecretSeen & { readonly kind: "ours" };
  };
}

/** An event about the connection Secret of a resource. */
export type BindingEvent = DatabaseEvent & { readonly type: "binding.changed" };

/** What a {@linkcode SecretInformer} takes. */
export interface SecretInformerOptions
  extends Omit<ReflectorOptions<Summary>, "cluster" | "handler" | "held" | "what"> {
  /** Absent: this operator was given no way to Secrets. */
  readonly secrets: Secrets | undefined;
  /** A Secret of this resource changed. */
  readonly onChange: (owner: BindingOwner, event: BindingEvent) => void;
  /** Those of a namespace, or all, are listed: those that are not known are not there. */
  readonly onListed: (namespace: string | undefined) => void;
}

/** Watches once a resource asks for a Secret; a cluster in which none does is spared. */
export class SecretInformer {
  /** By the key of their owner, then by their UID. */
  readonly #secrets = new Map<string, Map<string, SecretSeen>>();
  /** The owner's UID by that of the Secret. */
  readonly #owners = new Map<string, string>();
  readonly #reflector: Reflector<Summary> | undefined;
  readonly #asked = Promise.withResolvers<void>();

  constructor(options: SecretInformerOptions) {
    const { secrets, onChange, onListed, ...rest } = options;
    if (secrets === undefined) return;
    this.#reflector = new Reflector<Summary>({
      ...rest,
      cluster: summaries(secrets),
      what: "the connection Secrets",
      handler: {
        onUpsert: ({ metadata: { namespace, uid }, spec: { owner, seen } }, lost) => {
          const before = this.#owners.get(uid);
          if (before !== undefined && before !== owner) {
            this.#forget({ namespace, uid: before }, uid);
            onChange({ namespace, uid: before }, { type: "binding.changed", gone: uid });
          }
          if (owner === undefined) return;
          this.#owners.set(uid, owner);
          const key = keyOf({ namespace, uid: owner });
          const known = this.#secrets.get(key) ?? new Map<string, SecretSeen>();
          this.#secrets.set(key, known.set(uid, seen));
          onChange({ namespace, uid: owner }, {
            type: "binding.changed",
            secret: seen,
            rewound: lost !== undefined,
          });
        },
        onGone: ({ metadata: { namespace, uid }, spec: { owner } }) => {
          if (owner === undefined) return;
          this.#forget({ namespace, uid: owner }, uid);
          onChange({ namespace, uid: owner }, { type: "binding.changed", gone: uid });
        },
        onSynced: () => onListed(undefined),
        onListed,
      },
    });
  }

  /** All Secrets are listed. */
  get listed(): boolean {
    return this.#reflector?.synced ?? false;
  }

  /** The Secrets of a resource, as last seen. */
  of(owner: BindingOwner): readonly SecretSeen[] {
    return [...this.#secrets.get(keyOf(owner))?.values() ?? []];
  }

  /** A resource asks for a Secret, or has one. */
  ask(): void {
    this.#asked.resolve();
  }

  /** Watches from the first {@linkcode ask} until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const ended = Promise.withResolvers<void>();
    const onAbort = () => ended.resolve();
    signal.addEventListener("abort", onAbort, { once: true });
    if (signal.aborted) onAbort();
    await Promise.race([this.#asked.promise, ended.promise]);
    signal.removeEventListener("abort", onAbort);
    if (!signal.aborted) await this.#reflector?.run(signal);
  }

  #forget(owner: BindingOwner, uid: string): void {
    this.#owners.delete(uid);
    const key = keyOf(owner);
    const known = this.#secrets.get(key);
    known?.delete(uid);
    if (known?.size === 0) this.#secrets.delete(key);
  }
}

function keyOf({ namespace, uid }: BindingOwner): string {
  return `${namespace}/${uid}`;
}

/** Secrets as what may be known of them. */
function summaries(secrets: Secrets): Source<Summary> {
  return {
    get: async (key, options) => summaryOf(await secrets.get(key, options)),
    list: async (request) => {
      const { items, ...page } = await secrets.list(request);
      return { ...page, items: items.map(summaryOf) };
    },
    watch: (request) => summarised(secrets.watch(request)),
  };
}

/** By hand: a generator would hold its end back until the event that it waits for has come. */
function summarised(events: AsyncIterable<WatchEvent<StoredSecret>>): AsyncIterable<WatchEvent<Summary>> {
  return {
    [Symbol.asyncIterator]() {
      const inner = events[Symbol.asyncIterator]();
      return {
        async next(): Promise<IteratorResult<WatchEvent<Summary>>> {
          const next = await inner.next();
          if (next.done) return next;
          const event = next.value;
          return {
            done: false,
            value: event.type === "BOOKMARK" ? event : { ...event, object: summaryOf(event.object) },
          };
        },
      };
    },
  };
}

function summaryOf(secret: StoredSecret): Summary {
  const { name, namespace, uid, resourceVersion } = secret.metadata;
  return {
    metadata: { name, namespace, uid, resourceVersion },
    spec: { owner: ownerUid(secret), seen: seenOf(secret) },
  };
}
