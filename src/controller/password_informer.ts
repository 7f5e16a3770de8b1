/**
 * Watches the Secrets that `passwordSecretRef` may name. It keeps only their versions, so the cache holds no
 * passwords.
 *
 * @module
 */
import { keyText, type ObjectKey } from "../api/schema.ts";
import type { Source, Watched } from "../kube/port.ts";
import type { ReflectorOptions } from "../kube/reflector/options.ts";
import { Reflector } from "../kube/reflector/reflector.ts";
import type { StoredSecret } from "../kube/secrets_port.ts";
import { summarized } from "../kube/summarized_source.ts";
import { aborted } from "../util/wait.ts";

/** Options for a {@linkcode PasswordInformer}. */
export interface PasswordInformerOptions
  extends Omit<ReflectorOptions<Watched>, "cluster" | "handler" | "latest" | "description"> {
  readonly secrets: Source<StoredSecret>;
  readonly onChange: (secret: ObjectKey) => void;
}

/** The watch starts only when a resource has a `passwordSecretRef`. */
export class PasswordInformer {
  readonly #versions = new Map<string, Watched["metadata"]>();
  readonly #reflector: Reflector<Watched>;
  readonly #enabled = Promise.withResolvers<void>();

  constructor({ secrets, onChange, ...options }: PasswordInformerOptions) {
    this.#reflector = new Reflector<Watched>({
      ...options,
      cluster: summarized(secrets, ({ metadata: { name, namespace, uid, resourceVersion } }) => ({
        metadata: { name, namespace, uid, resourceVersion },
      })),
      description: "password Secrets",
      isOptional: true,
      handler: {
        onUpsert: ({ metadata }) => {
          this.#versions.set(keyText(metadata), metadata);
          onChange(metadata);
        },
        onGone: ({ metadata }) => {
          // The Secret may have been created again under the same name. The new Secret's version must stay.
          if (this.#versions.get(keyText(metadata))?.uid === metadata.uid) {
            this.#versions.delete(keyText(metadata));
          }
          onChange(metadata);
        },
        onSynced: () => {},
      },
    });
  }

  /** False while the operator may not watch Secrets, or has not listed them yet. */
  get listed(): boolean {
    return this.#reflector.synced;
  }

  /** Returns a Secret's resourceVersion, or `undefined` if no such Secret has the label. */
  versionOf(namespace: string, name: string): string | undefined {
    return this.#versions.get(keyText({ namespace, name }))?.resourceVersion;
  }

  /** Lets the watch start. */
  enable(): void {
    this.#enabled.resolve();
  }

  /** Waits for {@linkcode enable}, then watches until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.race([this.#enabled.promise, aborted(signal)]);
    if (!signal.aborted) await this.#reflector.run(signal);
  }
}
