/**
 * Extends a test world with ExternalDatabaseClasses, each of which can use its own simulated cloud account.
 *
 * @module
 */
import type { ClassSpec } from "../../src/api/class_schema.ts";
import { noBuckets } from "../../src/backups/open_bucket.ts";
import { seededRandom } from "../../src/util/random.ts";
import { ClassError, type ClassRequest } from "../../src/providers/definition.ts";
import {
  type CallOptions,
  type Database,
  type DatabaseProvider,
  ProviderError,
  type ProviderInfo,
} from "../../src/providers/provider.ts";
import { SimulatedCloud } from "../../src/providers/simulated/cloud.ts";
import { createSimulatedProvider } from "../../src/providers/simulated/provider.ts";
import { provision } from "./fleet.ts";
import { FakeClasses } from "./kube/classes.ts";
import { withFields } from "./overlay.ts";
import { type Process, type ProcessDeps, World } from "./world.ts";
import { aroundChanges } from "./provider_calls.ts";

/** The default namespace for class credentials. */
export const OWN_NAMESPACE = "operator-system";

/** A test world with several simulated cloud accounts. A class selects one by name in `parameters.cloud`. */
export class Accounts {
  readonly world = new World();
  readonly classes = new FakeClasses(this.world.clock);
  readonly clouds = new Map<string, SimulatedCloud>();
  /** The token that each account requires. Accounts without an entry accept any token. */
  readonly tokens = new Map<string, string>();
  /** Overrides what each account reports about itself. */
  readonly infos = new Map<string, Partial<ProviderInfo>>();
  /** Overrides what the accounts report about each database, by ID. */
  readonly fields = new Map<string, Partial<Database>>();
  /** The account name of each provider that the operator opened, in order. */
  readonly opened: string[] = [];

  /** Returns the named account, creating it on first use. */
  cloud(name: string): SimulatedCloud {
    let cloud = this.clouds.get(name);
    if (cloud === undefined) {
      cloud = new SimulatedCloud({
        clock: this.world.clock,
        random: seededRandom(7 + this.world.clouds.length),
        jitter: 0,
        account: `account-${name}`,
        provisionMs: 2_000,
      });
      this.clouds.set(name, cloud);
      this.world.clouds.push(cloud);
    }
    return cloud;
  }

  /** Starts the operator with classes. */
  start(deps: ProcessDeps = {}, instance?: string): Process {
    return this.world.start({
      ...deps,
      classes: {
        port: this.classes,
        instance,
        ownNamespace: OWN_NAMESPACE,
        openBucket: noBuckets,
        createProvider: (request) => this.#provide(request),
      },
    });
  }

  /** Returns the sorted names of an account's databases. */
  names(cloud: string): readonly string[] {
    return this.cloud(cloud).databases().map((d) => d.name).toSorted();
  }

  #provide({ parameters, credentials }: ClassRequest): DatabaseProvider {
    const { cloud: name } = parameters;
    if (typeof name !== "string") throw new ClassError("parameters.cloud is missing");
    this.opened.push(name);
    const simulated = createSimulatedProvider(this.cloud(name), { clock: this.world.clock });
    const inner = withFields(simulated, this.fields);
    const allowed = async () => {
      const wanted = this.tokens.get(name);
      if (wanted === undefined) return;
      const given = (await credentials?.().catch(() => undefined))?.["token"];
      if (given !== wanted) throw new ProviderError("unauthorized", `The token of "${name}" is refused`);
    };
    const guarded = <A extends unknown[], R>(call: (...args: A) => Promise<R>) => async (...args: A) => {
      await allowed();
      return await call(...args);
    };
    const changes = aroundChanges(inner, guarded((send) => send()));
    return {
      name: "simulated",
      info: guarded(async (o: CallOptions) => ({ ...await inner.info(o), ...this.infos.get(name) })),
      get: guarded(inner.get),
      list: guarded(inner.list),
      create: guarded(inner.create),
      ...changes,
      delete: guarded(inner.delete),
      undelete: {
        ...changes.undelete!,
        lock: guarded(inner.undelete!.lock),
        purge: guarded(inner.undelete!.purge),
      },
    };
  }
}

/** Runs a test with several accounts and stops all operators afterward. */
export async function withAccounts(
  test: (accounts: Accounts, world: World, classes: FakeClasses) => Promise<void>,
): Promise<void> {
  const accounts = new Accounts();
  try {
    await test(accounts, accounts.world, accounts.classes);
  } finally {
    accounts.world.end();
  }
}

/** The class of the account "gold". */
export const GOLD = { provider: "simulated", parameters: { cloud: "gold" } } as const;
/** The class of the account "silver". */
export const SILVER = { provider: "simulated", parameters: { cloud: "silver" } } as const;

/** Starts an operator and provisions `orders` in the class "gold", to which `more` adds fields. */
export async function ordersInGold(accounts: Accounts, more: Partial<ClassSpec> = {}): Promise<Process> {
  accounts.classes.apply("gold", { ...GOLD, ...more });
  const process = accounts.start();
  await provision(accounts.world, "orders", { className: "gold" });
  return process;
}
