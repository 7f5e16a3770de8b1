/**
 * One class at work: its provider made from what it says and from its Secret, its site started, tuned and stopped.
 *
 * A class that is gone, or cannot be used, stops its site: nothing is begun or changed there any more. What is under way
 * ends by itself, and what was known of the account stays, so that a class that comes back goes on where it was.
 *
 * @module
 */
import type { ClassSpec, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { checkClass, type ClassCheck } from "../../api/class_validate.ts";
import type { ObjectKey } from "../../api/schema.ts";
import type { Clock } from "../../util/clock.ts";
import { equal } from "../../util/equal.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { Metrics } from "../../telemetry/metrics.ts";
import type { Random } from "../../util/random.ts";
import { messageOf } from "../../util/text.ts";
import { sleep } from "../../util/wait.ts";
import type { ClassesPort } from "../../kube/class_port.ts";
import { Reflector, type ReflectorOptions } from "../../kube/reflector.ts";
import { secretTexts, type StoredSecret } from "../../kube/secrets_port.ts";
import type { ClassRequest } from "../../providers/from_class.ts";
import { createNoProvider } from "../../providers/none.ts";
import type { DatabaseProvider } from "../../providers/provider.ts";
import type { ClassFacts } from "./status.ts";
import type { ProviderAccount, SiteTuning } from "../../account/account.ts";

/** What a {@linkcode ClassRuntime} takes. */
export interface ClassRuntimeOptions {
  readonly name: string;
  readonly makeSite: (provider: DatabaseProvider) => ProviderAccount;
  /** Makes the provider; throws an Error that names the field at fault. */
  readonly provide: (request: ClassRequest, name: string) => DatabaseProvider;
  readonly port: Pick<ClassesPort, "secret">;
  /** Where a Secret is when the class does not say. */
  readonly ownNamespace: string;
  /** What holds where the class says nothing. */
  readonly tuning: SiteTuning;
  readonly callTimeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly reflector?: Partial<ReflectorOptions<StoredSecret>> | undefined;
  /** Told when its resources must decide anew. */
  readonly onChange: () => void;
}

/** What is known of a class's Secret: whether it was heard of, and what it holds. */
interface SecretWatch {
  readonly key: ObjectKey;
  readonly reflector: Reflector<StoredSecret>;
  readonly abort: AbortController;
  heard: boolean;
  data: Readonly<Record<string, string>> | undefined;
}

/** One class. */
export class ClassRuntime {
  readonly name: string;
  readonly site: ProviderAccount;
  /** When the spec last changed, in monotonic milliseconds. */
  changedAt: number = Number.NEGATIVE_INFINITY;
  readonly #o: ClassRuntimeOptions;
  #object: ExternalDatabaseClass | undefined;
  #check: ClassCheck = {};
  /** Why no provider can be made of it. */
  #refused: string | undefined;
  #secret: SecretWatch | undefined;
  #provider: DatabaseProvider | undefined;
  #running: { readonly abort: AbortController; readonly done: Promise<unknown> } | undefined;
  /** The operator's own end; sites run only between {@linkcode begin} and that. */
  #signal: AbortSignal | undefined;
  #rotatedAt = Number.NEGATIVE_INFINITY;

  constructor(options: ClassRuntimeOptions) {
    this.#o = options;
    this.name = options.name;
    this.site = options.makeSite(
      createNoProvider(`The ExternalDatabaseClass "${options.name}" is not there`),
    );
  }

  /** The class as the cluster has it; `undefined` when it is not there. */
  get object(): ExternalDatabaseClass | undefined {
    return this.#object;
  }

  /** Why nothing can be begun under it. */
  get missing(): string | undefined {
    if (this.#object === undefined) return `the ExternalDatabaseClass "${this.name}" is not there`;
    const problem = this.#problem;
    return problem && `the ExternalDatabaseClass "${this.name}" cannot be used: ${problem}`;
  }

  /** What of its spec can be used. */
  get spec(): ClassSpec | undefined {
    return this.#check.spec;
  }

  get #problem(): string | undefined {
    return this.#check.problem ?? this.#refused;
  }

  /** When its credentials changed last, monotonic milliseconds. */
  get credentialsAt(): number {
    return this.#rotatedAt;
  }

  /** Nothing runs for it. */
  get idle(): boolean {
    return this.#object === undefined && this.#running === undefined &&
      this.site.gateway.mutationsInFlight === 0;
  }

  /** From now on it may run, until the signal aborts. */
  begin(signal: AbortSignal): void {
    this.#signal = signal;
    if (this.#secret !== undefined) this.#watch(this.#secret);
    this.#update();
  }

  /** Closes it, and resolves once all that ran has ended: after the signal aborted, or when nothing runs for it any more. */
  async ended(): Promise<void> {
    await this.#running?.done;
    await this.#provider?.close?.().catch(() => {}); // what it held goes with the process
  }

  /** The class is new, changed, or gone. */
  take(object: ExternalDatabaseClass | undefined): void {
    const before = this.#object;
    this.#object = object;
    const remade = object !== undefined && before?.metadata.uid !== object.metadata.uid;
    // Only its status changed, most often by our own word, or a label: that is nothing to its resources (S5).
    if (before !== undefined && object !== undefined && !remade && equal(before.spec, object.spec)) return;
    this.changedAt = this.#o.clock.monotonic();
    const { spec: was, pollMs } = this.#check;
    this.#check = object === undefined ? {} : checkClass(object.spec);
    const { spec, problem } = this.#check;
    if (problem !== undefined) {
      this.#o.log.log("warn", "A class cannot be used", {
        code: "ClassUnusable",
        databaseClass: this.name,
        error: problem,
      });
    }
    if (!equal(spec?.credentialsSecretRef, was?.credentialsSecretRef)) {
      this.#follow(spec?.credentialsSecretRef);
    }
    if (object !== undefined) this.site.tune(this.#tuning());
    if (spec !== undefined) {
      const other = remade || this.#provider === undefined || was === undefined ||
        !equal(was.parameters, spec.parameters) ||
        (was.credentialsSecretRef === undefined) !== (spec.credentialsSecretRef === undefined);
      if (other) this.#remake(spec);
    }
    if (pollMs !== this.#check.pollMs) this.#stop(); // and begins anew with the other period
    this.#update();
    this.#o.onChange();
  }

  /** What its status is to say. */
  facts(defaults: Pick<ClassFacts, "isDefault" | "newerDefault">): ClassFacts {
    const { info, error, errorClass } = this.site.account;
    return {
      ...defaults,
      refused: this.#problem,
      clamped: this.#check.clamped,
      credentials: this.#secretProblem(),
      account: info && { name: info.account },
      error: error === undefined ? undefined : { message: error, errorClass },
    };
  }

  #tuning(): SiteTuning {
    const { tuning } = this.#o;
    const { spec, pollMs } = this.#check;
    return {
      periodMs: pollMs ?? tuning.periodMs,
      concurrency: spec?.rateLimit?.concurrency ?? tuning.concurrency,
      ratePerSecond: spec?.rateLimit?.perSecond ?? tuning.ratePerSecond,
    };
  }

  #remake(spec: ClassSpec): void {
    const { provide, log } = this.#o;
    try {
      const provider = provide({
        provider: spec.provider,
        parameters: spec.parameters ?? {},
        credentials: spec.credentialsSecretRef && (() => this.#credentials()),
      }, this.name);
      this.#refused = undefined;
      const before = this.#provider;
      this.#provider = provider;
      this.site.replace(provider);
      if (before !== undefined) void this.#closeLater(before);
      this.#stop();
    } catch (error) {
      this.#refused = messageOf(error);
      log.log("warn", "A class cannot be used", {
        code: "ClassUnusable",
        databaseClass: this.name,
        error: this.#refused,
      });
    }
  }

  /** A provider that was replaced still answers what it was sent. */
  async #closeLater(provider: DatabaseProvider): Promise<void> {
    const { clock, callTimeoutMs, log } = this.#o;
    try {
      await sleep(clock, 2 * callTimeoutMs, this.#signal).catch(() => {}); // at the end at once
      await provider.close?.();
    } catch (error) {
      log.log("warn", "Failed to close a provider that was replaced", {
        code: "ProviderCloseFailed",
        databaseClass: this.name,
        error: messageOf(error),
      });
    }
  }

  /** Starts or stops the site, as is due. */
  #update(): void {
    this.site.barred = this.missing;
    // A field that means nothing bars changes; what is there is read all the same, if it is known where.
    const readable = this.#check.spec !== undefined && this.#refused === undefined;
    const due = this.#signal !== undefined && !this.#signal.aborted && readable &&
      (this.#secret === undefined || this.#secret.heard);
    if (!due) return this.#stop();
    if (this.#running !== undefined || this.#signal === undefined) return;
    const abort = new AbortController();
    const signal = AbortSignal.any([this.#signal, abort.signal]);
    this.#running = { abort, done: Promise.allSettled([this.site.run(signal)]) };
  }

  #stop(): void {
    this.#running?.abort.abort(new Error("The class has changed"));
    this.#running = undefined;
  }

  #follow(ref: ExternalDatabaseClass["spec"]["credentialsSecretRef"]): void {
    this.#secret?.abort.abort(new Error("The class names another Secret"));
    this.#secret = undefined;
    if (ref === undefined) return;
    const { port, clock, random, log, metrics, ownNamespace, reflector } = this.#o;
    const key = { namespace: ref.namespace ?? ownNamespace, name: ref.name };
    const take = (data: StoredSecret["data"] | undefined) => {
      if (equal(watch.data, data)) return;
      watch.data = data;
      if (watch.heard) this.#rotated(watch);
    };
    const watch: SecretWatch = {
      key,
      abort: new AbortController(),
      heard: false,
      data: undefined,
      reflector: new Reflector<StoredSecret>({
        ...reflector,
        cluster: port.secret(key),
        what: `the Secret of the class "${this.name}"`,
        clock,
        random,
        log,
        metrics,
        handler: {
          onUpsert: (secret) => take(secret.data),
          onGone: () => take(undefined),
          onSynced: () => {
            watch.heard = true;
            this.#rotated(watch);
          },
        },
      }),
    };
    this.#secret = watch;
    if (this.#signal !== undefined) this.#watch(watch);
  }

  #watch(watch: SecretWatch): void {
    if (this.#signal === undefined) return;
    void watch.reflector.run(AbortSignal.any([this.#signal, watch.abort.signal]));
  }

  /** The Secret's word came, or another one: what was refused or missing is tried at once. */
  #rotated(watch: SecretWatch): void {
    if (watch !== this.#secret) return;
    this.#o.log.log("info", "The credentials of a class were read", {
      code: "ClassCredentialsLoaded",
      databaseClass: this.name,
      secret: `${watch.key.namespace}/${watch.key.name}`,
      there: watch.data !== undefined,
    });
    this.#rotatedAt = this.#o.clock.monotonic();
    this.#stop(); // no back-off is to keep good ones waiting
    this.#update();
    this.#o.onChange();
  }

  /** A Secret that cannot be read is told by the account that then has no credentials. */
  tick(): void {
    const watch = this.#secret;
    if (watch === undefined || watch.heard || watch.reflector.failure === undefined) return;
    watch.heard = true;
    this.#update();
  }

  #secretProblem(): string | undefined {
    const watch = this.#secret;
    if (watch === undefined || watch.data !== undefined) return undefined;
    const name = `The Secret ${watch.key.namespace}/${watch.key.name}`;
    if (watch.reflector.synced) return `${name} is not there`;
    const { failure } = watch.reflector;
    return failure === undefined ? undefined : `${name} cannot be read: ${failure}`;
  }

  // deno-lint-ignore require-await -- what it throws is to be a rejection
  async #credentials(): Promise<Readonly<Record<string, string>>> {
    const problem = this.#secretProblem();
    const data = this.#secret?.data;
    if (data === undefined) throw new Error(problem ?? "The class's Secret has not been read yet");
    return secretTexts(data);
  }
}
