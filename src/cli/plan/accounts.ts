/**
 * Connects to the provider accounts, such as AWS accounts, that the `plan` command reads. The `--provider`
 * flags configure one account, and each ExternalDatabaseClass in use configures another.
 *
 * @module
 */
import type { ClassSpec, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { checkClass } from "../../api/class_validate.ts";
import { IS_DEFAULT_CLASS } from "../../api/constants.ts";
import { type ExternalDatabase, keyText } from "../../api/schema.ts";
import type { Clock } from "../../util/clock.ts";
import { noMetrics } from "../../telemetry/metrics.ts";
import { messageOf } from "../../util/text.ts";
import type { ClassesPort } from "../../kube/class_port.ts";
import { KubeError } from "../../kube/port.ts";
import type { ClassAccount } from "../../actor/env.ts";
import { CircuitBreaker } from "../../account/circuit_breaker.ts";
import { ProviderClient } from "../../account/client.ts";
import { RateLimiter } from "../../account/rate_limiter.ts";
import { secretTexts } from "../../kube/secrets_port.ts";
import type { ClassRequest } from "../../providers/definition.ts";
import { type DatabaseProvider, ProviderError, type ProviderInfo } from "../../providers/provider.ts";
import type { ClassView } from "../../statechart/view.ts";
import { NO_PROVIDER } from "../../providers/none.ts";
import { ForecastProvider } from "./forecast_provider.ts";
import type { PlannedAction } from "./types.ts";
import { Inventory } from "../../account/inventory.ts";
import { classNameOf } from "../../statechart/model/class.ts";
import { PROVIDERS } from "../../providers/index.ts";

/** A provider account that is open for reading. */
export interface Account {
  readonly provider: ForecastProvider;
  readonly client: ProviderClient;
  readonly breaker: CircuitBreaker;
  readonly inventory: Inventory;
  /** Undefined if the provider could not be reached; see `error`. */
  readonly info: ProviderInfo | undefined;
  readonly error: ProviderError | undefined;
  /**
   * The number of databases that should exist in this provider account. If too many of them are missing at
   * once, the circuit breaker suspects a provider fault and stops the operator from recreating them.
   */
  expectedCount: number;
  /** Closes the underlying provider. */
  close(): Promise<void>;
}

/** Options of {@linkcode Accounts}. */
export interface AccountsOptions {
  readonly clock: Clock;
  readonly provider: DatabaseProvider;
  /** Creates the provider of a class. Throws if its parameters are invalid. */
  readonly provide: (request: ClassRequest) => DatabaseProvider;
  /** Undefined when planning without a cluster. */
  readonly classes?: ClassesPort | undefined;
  /** Returns the operator's namespace, which is the default for a class's credentials Secret. */
  readonly ownNamespace: () => Promise<string>;
  readonly callTimeoutMs: number;
  readonly concurrency: number;
  readonly ratePerSecond: number;
  readonly record: (action: PlannedAction) => void;
  readonly signal: AbortSignal;
}

const PAGE_SIZE = 500;

const NO_CLASS: ClassView = {
  name: "",
  missing:
    "the resource has no class. Run plan with the same --provider flags as the operator, or set spec.className.",
};

/** Finds the provider account that each resource uses, and opens each account on first use. */
export class Accounts {
  readonly #options: AccountsOptions;
  readonly #classes = new Map<string, ExternalDatabaseClass>();
  readonly #accounts = new Map<string, Promise<Account | string>>();
  #default: string | undefined;

  constructor(options: AccountsOptions) {
    this.#options = options;
  }

  /** Reads all classes. A missing class CRD is treated as an empty list. */
  async readClasses(): Promise<void> {
    const { classes, signal } = this.#options;
    if (classes === undefined) return;
    let continueToken: string | undefined;
    try {
      do {
        const page = await classes.classes.list({ signal, limit: PAGE_SIZE, continueToken });
        for (const each of page.items) this.#classes.set(each.metadata.name, each);
        continueToken = page.continueToken;
      } while (continueToken !== undefined);
    } catch (error) {
      if (!(error instanceof KubeError) || error.kind !== "notFound") throw error;
    }
    const marked = [...this.#classes.values()].filter((c) =>
      c.metadata.annotations?.[IS_DEFAULT_CLASS] === "true"
    );
    // If several classes are marked as the default, the newest wins, as with StorageClass.
    this.#default = marked.toSorted((a, b) =>
      (b.metadata.creationTimestamp ?? "").localeCompare(a.metadata.creationTimestamp ?? "") ||
      a.metadata.name.localeCompare(b.metadata.name)
    )[0]?.metadata.name;
  }

  /**
   * Returns the name of a resource's class, or "" if it uses the provider account that `--provider`
   * configures.
   */
  classNameOf(object: ExternalDatabase): string {
    return classNameOf(object, this.#default);
  }

  /** Returns the provider account and class settings of a resource. */
  async resolve(
    object: ExternalDatabase,
  ): Promise<{ readonly account: Account; readonly class: ClassView | undefined }> {
    const name = this.classNameOf(object);
    const flagAccount = await this.flagAccount();
    if (name === "") {
      return {
        account: flagAccount,
        class: flagAccount.provider.name === NO_PROVIDER ? NO_CLASS : undefined,
      };
    }
    const known = this.#classes.get(name);
    if (known === undefined) {
      return {
        account: flagAccount,
        class: { name, missing: `ExternalDatabaseClass "${name}" does not exist` },
      };
    }
    const { spec, problem } = checkClass(known.spec, PROVIDERS);
    const unusable = (why: string) => `ExternalDatabaseClass "${name}" is invalid: ${why}`;
    if (spec === undefined) {
      return { account: flagAccount, class: { name, missing: unusable(problem ?? "") } };
    }
    const opened = await this.#account(name, () => this.#providerOf(spec));
    const { allowed, defaults, tags, adoption } = spec;
    if (typeof opened === "string") {
      return {
        account: flagAccount,
        class: { name, missing: unusable(problem ?? opened), allowed, defaults, adoption },
      };
    }
    return {
      account: opened,
      class: { name, missing: problem && unusable(problem), allowed, defaults, tags, adoption },
    };
  }

  /** Returns the account of the class of a copy's source, if it can be opened. */
  async named(name: string): Promise<ClassAccount | undefined> {
    const known = this.#classes.get(name);
    const spec = known && checkClass(known.spec, PROVIDERS).spec;
    const opened = name === ""
      ? await this.flagAccount()
      : spec && await this.#account(name, () => this.#providerOf(spec));
    return typeof opened === "object"
      ? { client: opened.client, id: opened.info?.account, spec: () => spec }
      : undefined;
  }

  /** Returns the provider account that `--provider` and its related flags configure. */
  async flagAccount(): Promise<Account> {
    const opened = await this.#account("", () => this.#options.provider);
    if (typeof opened === "string") throw new Error(opened);
    return opened;
  }

  /** Closes all providers. */
  async close(): Promise<void> {
    for (const opened of this.#accounts.values()) {
      const account = await opened;
      if (typeof account !== "string") await account.close();
    }
  }

  #account(name: string, provide: () => DatabaseProvider): Promise<Account | string> {
    let opened = this.#accounts.get(name);
    if (opened === undefined) this.#accounts.set(name, opened = this.#open(provide));
    return opened;
  }

  async #open(provide: () => DatabaseProvider): Promise<Account | string> {
    const { clock, record, signal, callTimeoutMs, concurrency, ratePerSecond } = this.#options;
    let real: DatabaseProvider;
    try {
      real = provide();
    } catch (error) {
      return messageOf(error);
    }
    const provider = new ForecastProvider(real, record);
    const inventory = new Inventory();
    const client = new ProviderClient({
      inventory,
      provider,
      limiter: new RateLimiter({ clock, concurrency, ratePerSecond }),
      clock,
      metrics: noMetrics,
      callTimeoutMs,
      fence: () => {},
    });
    let info: ProviderInfo | undefined;
    let error: ProviderError | undefined;
    try {
      if (real.name !== NO_PROVIDER) {
        info = await client.info(signal);
        inventory.replace(await provider.prefetch({ signal }), clock.monotonic());
      }
    } catch (cause) {
      signal.throwIfAborted();
      error = cause instanceof ProviderError
        ? cause
        : new ProviderError("retryable", String(cause), { cause });
    }
    const account: Account = {
      provider,
      client,
      info,
      error,
      inventory,
      expectedCount: 0,
      breaker: new CircuitBreaker({
        clock,
        periodMs: Number.MAX_SAFE_INTEGER,
        expectedCount: () => account.expectedCount,
        onChange: () => {},
      }),
      close: async () => await real.close?.(),
    };
    return account;
  }

  #providerOf(spec: ClassSpec): DatabaseProvider {
    const { provide, classes, ownNamespace, signal } = this.#options;
    const ref = spec.credentialsSecretRef;
    const credentials = ref && (async () => {
      const key = { namespace: ref.namespace ?? await ownNamespace(), name: ref.name };
      const secret = await classes?.secret(key).get(key, { signal }).catch((cause: unknown) => {
        const hint = ref.namespace === undefined
          ? ". If the operator runs in another namespace, set --operator-namespace"
          : "";
        throw new ProviderError(
          "unauthorized",
          `Cannot read Secret ${keyText(key)}: ${messageOf(cause)}${hint}`,
        );
      });
      return secretTexts(secret?.data);
    });
    return provide({ provider: spec.provider, parameters: spec.parameters ?? {}, credentials });
  }
}
