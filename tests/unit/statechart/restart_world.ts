/**
 * A test world that can restart the operator or one actor in a given state.
 *
 * @module
 */
import type { Database, ProviderInfo } from "../../../src/providers/provider.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import { statePathOf } from "../../../src/statechart/snapshot.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { FakeClasses } from "../../support/kube/classes.ts";
import { SimulatedRepairs } from "../../support/repairs.ts";
import { SimulatedTransfers } from "../../support/transfers/transfers.ts";
import { type Process, World } from "../../support/world.ts";
import { takingChosenPasswords } from "../../support/overlay.ts";
import { aroundChanges } from "../../support/provider_calls.ts";

/**
 * A test world whose cloud lists new databases late and does not deduplicate creates, so that only the
 * statechart prevents duplicate databases.
 */
export class RestartWorld extends World {
  /** Setting this renames every database. */
  identifierSuffix = "";
  /** What the provider reports as its servers. */
  servers: ProviderInfo["servers"];
  readonly transfers: SimulatedTransfers;
  readonly repairs = new SimulatedRepairs();
  #classes: FakeClasses | undefined;
  #process: Process | undefined;
  #afterStep: (() => void) | undefined;

  constructor(servers?: readonly string[]) {
    super({ clientTokens: false, readLagMs: 5_000 });
    this.transfers = new SimulatedTransfers(this, { random: seededRandom(1), fail: this.fail, servers });
    this.cluster.latencyMs = 10;
    this.restartProcess();
  }

  get #runner() {
    return [...this.#process!.operator.supervisor.runners].find((r) => r.object.metadata.name === "orders");
  }

  /** Restarts the operator with a default class that has backups. */
  useBucket(): void {
    const backups = { url: "s3://bucket/prefix", secretRef: { name: "bucket" } };
    this.#classes = new FakeClasses(this.clock);
    this.#classes.apply("gold", { provider: "postgres", backups }, { isDefault: true });
    this.#classes.writeSecret("operator", "bucket", { ageIdentity: "key" });
    this.restartProcess();
  }

  /** Kills the operator and starts a new one. */
  restartProcess(): void {
    const provider = this.repairs.wrap(
      this.transfers.wrap(takingChosenPasswords(createSimulatedProvider(this.cloud, { clock: this.clock }))),
    );
    const named = (database: Database) => ({
      ...database,
      identifier: database.id + this.identifierSuffix,
      updates: { retiredFrom: this.identifierSuffix === "-old1" ? database.id : undefined },
    });
    this.#process?.crash();
    this.#process = this.start({
      allowAdoption: true,
      jobs: this.transfers.jobs,
      pollIntervalMs: 20_000,
      missingGraceMs: 10_000,
      inspect: ({ type }) => {
        if (type === "@xstate.snapshot" && this.#afterStep) {
          this.clock.setTimeout(() => this.#afterStep?.(), 1);
        }
      },
      provider: {
        ...provider,
        info: async (call) => ({
          ...await provider.info(call),
          ...(this.servers && { servers: this.servers }),
        }),
        get: (...args) => provider.get(...args).then(named),
        create: (...args) => provider.create(...args).then(named),
        ...aroundChanges(provider, (send) => send().then(named)),
        list: (...args) => provider.list(...args).then((page) => ({ ...page, items: page.items.map(named) })),
      },
      ...(this.#classes &&
        {
          provider: undefined,
          classes: {
            port: this.#classes,
            ownNamespace: "operator",
            createProvider: () => provider,
            openBucket: this.transfers.bucket.open,
          },
        }),
    });
  }

  /** Restarts the actor of `orders`. The runner first waits for any mutation in flight. */
  restartActor(): void {
    this.#runner!.stores.resource.actorCrashed();
    this.#runner!.resync();
  }

  /** Calls `action` once, a millisecond after `orders` enters `state`. The state's first request is then in flight. */
  onceIn(state: string, action: () => void): void {
    this.#afterStep = () => {
      const snapshot = this.#runner?.snapshot;
      if (snapshot === undefined || !`${statePathOf(snapshot)}.`.startsWith(`${state}.`)) return;
      this.#afterStep = undefined;
      action();
    };
  }
}
