/**
 * Watches a Secret that a class refers to.
 *
 * @module
 */
import type { ClassSpec } from "../../api/class_schema.ts";
import { keyText, type ObjectKey } from "../../api/schema.ts";
import type { ClassesPort } from "../../kube/class_port.ts";
import type { ReflectorOptions, ReflectorTuning } from "../../kube/reflector/options.ts";
import { Reflector } from "../../kube/reflector/reflector.ts";
import { secretTexts, type StoredSecret } from "../../kube/secrets_port.ts";
import { noCredentials } from "../../providers/provider.ts";
import type { Metrics } from "../../telemetry/metrics.ts";
import type { Services } from "../../telemetry/services.ts";
import { equal } from "../../util/equal.ts";

/** Options for a {@linkcode SecretWatch}. */
export interface SecretWatchOptions extends Services {
  /** The name of the class. */
  readonly name: string;
  readonly classes: { readonly port: ClassesPort; readonly ownNamespace: string };
  readonly metrics: Metrics;
  readonly reflector: ReflectorTuning & Pick<ReflectorOptions, "rewinds">;
  readonly isClassDeleted: () => boolean;
  /** Called when the Secret is first read, and when it changes. */
  readonly onChange: (watch: SecretWatch) => void;
  /** Called for each version of the Secret, even if its data is the same, and when it is deleted. */
  readonly onSecretEvent: () => void;
}

/** One Secret and its latest data. */
export class SecretWatch {
  readonly key: ObjectKey;
  /** Whether the Secret has been read, or has failed to be. */
  loaded = false;
  resourceVersion: string | undefined;
  readonly #reflector: Reflector<StoredSecret>;
  readonly #stop = new AbortController();
  #data: StoredSecret["data"] | undefined;
  /** The last data, even if the Secret has been deleted since. */
  #lastData: StoredSecret["data"] | undefined;

  constructor(
    ref: NonNullable<ClassSpec["credentialsSecretRef"]>,
    private readonly options: SecretWatchOptions,
  ) {
    const { name, classes: { port, ownNamespace }, clock, random, log, metrics, reflector } = options;
    this.key = { namespace: ref.namespace ?? ownNamespace, name: ref.name };
    this.#reflector = new Reflector<StoredSecret>({
      ...reflector,
      cluster: port.secret(this.key),
      description: `the credentials Secret of class "${name}"`,
      clock,
      random,
      log,
      metrics,
      handler: {
        onUpsert: (secret) => {
          this.resourceVersion = secret.metadata.resourceVersion;
          this.#apply(secret.data);
        },
        onGone: () => this.#apply(undefined),
        onSynced: () => {
          this.loaded = true;
          this.#notify();
        },
      },
    });
  }

  /** Whether a request for the Secret has succeeded. */
  get synced(): boolean {
    return this.#reflector.synced;
  }

  get exists(): boolean {
    return this.#data !== undefined;
  }

  /** Why there is no data, once that is known. */
  get problem(): string | undefined {
    if (this.#usable !== undefined) return undefined;
    const name = `Secret ${keyText(this.key)} of class "${this.options.name}"`;
    if (this.#reflector.synced) return `${name} does not exist`;
    const { failure } = this.#reflector;
    return failure === undefined ? undefined : `${name} cannot be read: ${failure}`;
  }

  /** Returns the decoded data. Throws if there is none. */
  texts(): Readonly<Record<string, string>> {
    if (this.#usable !== undefined) return secretTexts(this.#usable);
    throw noCredentials(this.problem ?? "The class's credentials Secret has not been read yet");
  }

  start(signal: AbortSignal): void {
    void this.#reflector.run(AbortSignal.any([signal, this.#stop.signal]));
  }

  stop(): void {
    this.#stop.abort(new Error("The class refers to a different Secret"));
  }

  /** Stops waiting for a Secret that cannot be read. Returns whether it has just done so. */
  giveUpIfFailing(): boolean {
    if (this.loaded || this.#reflector.failure === undefined) return false;
    this.loaded = true;
    return true;
  }

  /**
   * A class and its Secret are often deleted together, in any order. The class's resources still need the credentials
   * to finish their own deletion, so a class that is being deleted keeps the Secret's last data.
   */
  get #usable(): StoredSecret["data"] | undefined {
    return this.options.isClassDeleted() ? this.#lastData : this.#data;
  }

  #apply(data: StoredSecret["data"] | undefined): void {
    this.options.onSecretEvent();
    if (equal(this.#data, data)) return;
    this.#data = data;
    this.#lastData = data ?? this.#lastData;
    this.#notify();
  }

  #notify(): void {
    if (this.loaded && !this.#stop.signal.aborted) this.options.onChange(this);
  }
}
