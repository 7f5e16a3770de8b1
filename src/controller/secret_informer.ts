/**
 * Watches connection Secrets and notifies the actors of changes. Each Secret is reduced to a summary on
 * arrival, so the cache holds no passwords.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import { ownerUid, summarizeSecret } from "../actor/connection_secret/secret.ts";
import type { ObservedSecret, OwnSecret } from "../resource/model/connection_secret.ts";
import type { Watched } from "../kube/port.ts";
import { Reflector } from "../kube/reflector/reflector.ts";
import type { Secrets, StoredSecret } from "../kube/secrets_port.ts";
import { summarized } from "../kube/summarized_source.ts";
import { aborted } from "../util/wait.ts";
import type { SecretEvent } from "../resource/stores/secret_store.ts";
import type { ReflectorOptions } from "../kube/reflector/options.ts";

/**
 * Identifies the resource that owns a Secret. The namespace is included so that a copy of the Secret in
 * another namespace matches no resource.
 */
export type SecretOwner = Pick<ExternalDatabase["metadata"], "namespace" | "uid">;

/** A Secret without its password. */
interface Summary extends Watched {
  readonly spec: {
    readonly owner: string | undefined;
    readonly seen: OwnSecret;
  };
}

/** Options for a {@linkcode SecretInformer}. */
export interface SecretInformerOptions
  extends Omit<ReflectorOptions<Summary>, "cluster" | "handler" | "latest" | "description"> {
  readonly secrets: Secrets;
  readonly onChange: (owner: SecretOwner, event: SecretEvent) => void;
  /** Called after a complete list of one namespace, or of all namespaces if `namespace` is undefined. */
  readonly onListed: (namespace: string | undefined) => void;
}

/** Caches connection Secrets. The watch starts only when a resource needs a Secret. */
export class SecretInformer {
  /** Secrets by the `namespace/uid` of the resource that owns them, then by their own UID. */
  readonly #secrets = new Map<string, Map<string, ObservedSecret>>();
  /** Maps each Secret's UID to the UID of the resource that owns it. */
  readonly #owners = new Map<string, string>();
  readonly #reflector: Reflector<Summary>;
  readonly #enabled = Promise.withResolvers<void>();

  constructor(options: SecretInformerOptions) {
    const { secrets, onChange, onListed, ...rest } = options;
    this.#reflector = new Reflector<Summary>({
      ...rest,
      cluster: summarized(secrets, summaryOf),
      description: "connection Secrets",
      isOptional: true,
      handler: {
        onUpsert: ({ metadata: { namespace, uid }, spec: { owner, seen } }) => {
          const before = this.#owners.get(uid);
          // Someone changed or removed the Secret's owner. For the previous owner, the Secret is gone.
          if (before !== undefined && before !== owner) {
            this.#forget({ namespace, uid: before }, uid);
            onChange({ namespace, uid: before }, { gone: uid });
          }
          if (owner === undefined) return;
          this.#owners.set(uid, owner);
          const key = keyOf({ namespace, uid: owner });
          const known = this.#secrets.get(key) ?? new Map<string, ObservedSecret>();
          this.#secrets.set(key, known.set(uid, seen));
          onChange({ namespace, uid: owner }, { secret: seen });
        },
        onGone: ({ metadata: { namespace, uid }, spec: { owner } }) => {
          if (owner === undefined) return;
          this.#forget({ namespace, uid: owner }, uid);
          onChange({ namespace, uid: owner }, { gone: uid });
        },
        onSynced: () => onListed(undefined),
        onListed,
      },
    });
  }

  get listed(): boolean {
    return this.#reflector.synced;
  }

  of(owner: SecretOwner): readonly ObservedSecret[] {
    return [...this.#secrets.get(keyOf(owner))?.values() ?? []];
  }

  /** Lets the watch start. Call when a resource has or requests a Secret. */
  enable(): void {
    this.#enabled.resolve();
  }

  /** Waits for {@linkcode enable}, then watches until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.race([this.#enabled.promise, aborted(signal)]);
    if (!signal.aborted) await this.#reflector.run(signal);
  }

  #forget(owner: SecretOwner, uid: string): void {
    this.#owners.delete(uid);
    const key = keyOf(owner);
    const known = this.#secrets.get(key);
    known?.delete(uid);
    if (known?.size === 0) this.#secrets.delete(key);
  }
}

function keyOf({ namespace, uid }: SecretOwner): string {
  return `${namespace}/${uid}`;
}

function summaryOf(secret: StoredSecret): Summary {
  const { name, namespace, uid, resourceVersion } = secret.metadata;
  return {
    metadata: { name, namespace, uid, resourceVersion },
    spec: { owner: ownerUid(secret), seen: summarizeSecret(secret) },
  };
}
