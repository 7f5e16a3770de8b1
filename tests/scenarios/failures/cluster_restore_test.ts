/**
 * A cluster is restored from a backup, either into a new cluster that shares the cloud account or by rolling
 * back etcd.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION, FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { Operator } from "../../../src/controller/manager.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import type { CloudRecord } from "../../../src/providers/simulated/types.ts";
import { noMetrics } from "../../../src/telemetry/metrics.ts";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { CLUSTER_ID } from "../../support/kube/api.ts";
import { HEALTHY_CLUSTER, SimulatedKube } from "../../support/kube/faults.ts";
import { KubeStore } from "../../support/kube/store.ts";
import { skipping } from "../../support/skips.ts";
import type { World } from "../../support/world.ts";
import { OUTSIDER } from "../../simulation/harness/oracles/provenance.ts";
import { Rng } from "../../simulation/harness/random.ts";
import {
  EXTREMES,
  NAMESPACE,
  runScenario,
  runWithCrashes,
  type Simulation,
  SPEC,
} from "../../support/scripted.ts";
import { NO_CLASS_CRD } from "../../support/kube/classes.ts";
import { sample } from "../../support/sample.ts";

const OLD = "cluster-0";
const NAMES = ["a", "b", "c"];

/** The original cluster, with its own API server and operator. */
class OldCluster {
  readonly store: KubeStore;
  readonly #abort = new AbortController();

  constructor(private readonly sim: Simulation) {
    const { clock } = sim.world;
    this.store = new KubeStore(clock, 900_000);
    const kube = new SimulatedKube(this.store, clock, new Rng(1, "old kube"));
    const cluster = kube.port("old");
    const operator = new Operator({
      classes: NO_CLASS_CRD,
      cluster,
      secrets: kube.secretsPort("old"),
      clusterId: OLD,
      provider: createSimulatedProvider(sim.cloud, { clock, caller: OUTSIDER }),
      recorder: { record: () => {} },
      clock,
      random: new Rng(1, "old"),
      log: { log: () => {} },
      metrics: noMetrics,
      pollIntervalMs: MINUTE,
      cacheTtlMs: MINUTE,
    });
    operator.run(this.#abort.signal).catch(() => {});
    for (const name of NAMES) this.store.create({ namespace: NAMESPACE, name }, SPEC);
  }

  status(name: string): ExternalDatabaseStatus {
    return this.store.get({ namespace: NAMESPACE, name }).status ?? {};
  }

  uid(name: string): string {
    return this.store.get({ namespace: NAMESPACE, name }).metadata.uid;
  }

  async ready(): Promise<void> {
    const isReady = (name: string) => this.status(name).state === "Available";
    await this.sim.until("the first cluster is ready", () => NAMES.every(isReady));
  }

  /** Stops the operator and leaves its databases. */
  stop(): void {
    this.#abort.abort(new Error("the first cluster is gone"));
  }

  databases(): readonly CloudRecord[] {
    return this.sim.cloud.databases().filter((d) => d.tags[TAG.cluster] === OLD);
  }
}

/** Serializes the original cluster's databases, to detect any change. */
function fingerprint(old: OldCluster): string {
  return JSON.stringify(
    old.databases().map(({ id, state, version, sizeGb, tags }) => ({ id, state, version, sizeGb, tags })),
  );
}

const own = (sim: Simulation) => sim.cloud.databases().filter((d) => d.tags[TAG.cluster] === CLUSTER_ID);

for (const running of sample([true, false])) {
  for (const [label, cloud] of Object.entries(EXTREMES)) {
    Deno.test(`A new cluster creates its own databases (original operator running: ${running}, ${label})`, () =>
      runWithCrashes({ minutes: 15, plan: { cloud } }, async (sim) => {
        const old = new OldCluster(sim);
        await old.ready();
        if (!running) old.stop();
        const before = fingerprint(old);
        sim.create(NAMES);
        for (const name of NAMES) skipAll(sim, name, old);
        await sim.available(NAMES, 4 * MINUTE);
        const oldIds = old.databases().map((d) => d.id);
        for (const name of NAMES) {
          assert(!oldIds.includes(sim.id(name)), "a database of the original cluster was taken");
          assertEquals(sim.database(name).tags[TAG.cluster], CLUSTER_ID);
        }
        assertEquals(own(sim).length, NAMES.length);
        sim.edit("a", { sizeGb: 40 });
        sim.remove("b");
        await sim.gone("b", 2 * MINUTE);
        await sim.available(["a", "c"], MINUTE);
        await sim.advance(3 * MINUTE);
        assertEquals(fingerprint(old), before, "a database of the original cluster was changed");
        assertEquals(own(sim).length, 2);
        if (!running) return;
        // The original operator keeps managing only its own databases.
        const mine = JSON.stringify(own(sim));
        old.store.edit({ namespace: NAMESPACE, name: "a" }, { sizeGb: 60 });
        old.store.delete({ namespace: NAMESPACE, name: "c" });
        const sizes = () => old.databases().map((d) => d.sizeGb).toSorted().join();
        await sim.until("the original cluster deletes and resizes", () => sizes() === "20,60", 3 * MINUTE);
        assertEquals(JSON.stringify(own(sim)), mine);
        old.stop();
      }, 3));
  }
}

Deno.test("A new cluster adopts a database of the original cluster only with a grant", () =>
  runWithCrashes({ minutes: 20, plan: { adoption: "class" } }, async (sim) => {
    const old = new OldCluster(sim);
    await old.ready();
    const before = fingerprint(old);
    const id = old.status("a").providerId ?? "";
    sim.create("a", { providerId: id });
    await sim.reports("a", "False/Conflict", 2 * MINUTE);
    assert(sim.message("a").includes(OLD) && !sim.message("a").includes(old.uid("a")), sim.message("a"));
    await sim.advance(3 * MINUTE);
    assertEquals(fingerprint(old), before);
    assertEquals(own(sim), []);
    // Deleting a resource whose adoption was refused must not affect the database that it asked for.
    sim.create("b", { providerId: old.status("b").providerId ?? "", deletionPolicy: "Delete" });
    await sim.reports("b", "False/Conflict", 2 * MINUTE);
    sim.remove("b");
    await sim.gone("b", MINUTE);
    assertEquals(fingerprint(old), before);
    sim.world.grant(NAMESPACE, id);
    await sim.available("a", 2 * MINUTE);
    assertEquals(sim.id("a"), id);
    assertEquals(sim.cloud.get(id)?.tags[TAG.cluster], CLUSTER_ID);
    // The original operator does not take the database back.
    await sim.advance(3 * MINUTE);
    assertEquals(sim.cloud.get(id)?.tags[TAG.uid], sim.get("a").metadata.uid);
    assert(sim.inSync("a"));
    old.stop();
  }, 5));

/** What a backup tool restores besides the spec. */
const RESTORED: Readonly<Record<string, { readonly status?: true; readonly finalizer?: true }>> = {
  "status": { status: true },
  "finalizer": { finalizer: true },
  "status and finalizer": { status: true, finalizer: true },
};

for (const [label, { status, finalizer }] of Object.entries(RESTORED)) {
  Deno.test(`A resource restored with its ${label} and a new UID neither adopts nor deletes the original database`, () =>
    runWithCrashes({ minutes: 20, plan: { cloud: { readLagMs: 2 * SECOND } } }, async (sim) => {
      const old = new OldCluster(sim);
      await old.ready();
      const before = fingerprint(old);
      const key = { namespace: NAMESPACE, name: "a" };
      sim.create("a");
      skipAll(sim, "a", old);
      if (status) sim.world.store.setStatus(key, old.status("a"));
      if (finalizer) sim.world.store.meta(key, { finalizers: [FINALIZER] });
      await sim.until(
        "in sync or in conflict",
        () => sim.inSync("a") || sim.condition("a", "Synced") === "False/Conflict",
        3 * MINUTE,
      );
      await sim.advance(2 * MINUTE);
      assertEquals(fingerprint(old), before);
      if (sim.inSync("a")) assertEquals(sim.database("a").tags[TAG.cluster], CLUSTER_ID);
      sim.remove("a");
      await sim.advance(2 * MINUTE);
      if (sim.find("a") !== undefined) {
        assertEquals(sim.condition("a", "Synced"), "False/Conflict");
        assert(
          sim.message("a").includes(ANNOTATION.abandon),
          "the message must name the abandon annotation",
        );
        sim.do({ do: "abandon", name: "a" });
        await sim.gone("a", 10 * SECOND);
      }
      await sim.advance(MINUTE);
      assertEquals(fingerprint(old), before, "a database of the original cluster was changed");
      assertEquals(own(sim), []);
      old.stop();
    }, 4));
}

const BUMPS: Readonly<Record<string, number>> = {
  "with a revision bump": 1_000_000,
  "without a revision bump": 0,
};

function operatorOf(sim: Simulation): Operator {
  const operator = sim.world.working?.operator;
  assert(operator instanceof Operator);
  return operator;
}

/** Restores etcd to its state of `ms` milliseconds ago. */
function restore(sim: Simulation, ms: number, bump: number): void {
  sim.do({ do: "restore", ms, bump });
}

/** What a restore undoes: whether the backup has the finalizer, its age, and whether the operator restarts too. */
const LOSSES = {
  "the ID": [true, MINUTE, false],
  "the ID and the finalizer during a restart": [false, 2 * MINUTE, true],
  "the ID and the finalizer of a young resource": [false, 10 * SECOND, false],
} as const;

for (const [lost, [hasFinalizer, ageMs, restarts]] of Object.entries(LOSSES)) {
  for (const [label, bump] of sample(Object.entries(BUMPS), lost)) {
    Deno.test(`A restore ${label} that loses ${lost} finds the database by its tags`, () =>
      runScenario({ minutes: 60, plan: { cloud: { clientTokens: false } } }, async (sim) => {
        const finalizers = () => sim.get("a").metadata.finalizers ?? [];
        sim.create("a");
        if (hasFinalizer) await sim.until("the finalizer", () => finalizers().length > 0, MINUTE, 1);
        const at = sim.time;
        await sim.available("a");
        const id = sim.id("a");
        await sim.advance(ageMs);
        if (restarts) sim.do({ do: "crash", nth: 0 });
        restore(sim, sim.time - at, bump);
        assertEquals([sim.id("a"), finalizers().length > 0], ["", hasFinalizer]);
        // Without a bump, only the relist after 30 minutes may show the restore.
        await sim.available("a", (bump === 0 ? 40 : 12) * MINUTE);
        assertEquals([sim.id("a"), sim.effects("create").length], [id, 1]);
      }));
  }
}

for (const [label, bump] of Object.entries(BUMPS)) {
  Deno.test(`A restore ${label} that undoes finalizer removal finishes the deletion again`, () =>
    runScenario({
      minutes: 60,
      plan: { cloud: { deleteMs: 2 * MINUTE }, kube: { ...HEALTHY_CLUSTER, watchLagMs: 30 * SECOND } },
    }, async (sim) => {
      await sim.provision("a");
      sim.remove("a");
      await sim.gone("a", 5 * MINUTE);
      restore(sim, SECOND, bump);
      assert(sim.find("a")?.metadata.finalizers !== undefined, "the resource was not restored");
      await sim.gone("a", 40 * MINUTE);
      assertEquals(sim.world.cloud.databases(), []);
    }));
}

for (const onMissing of ["Recreate", "Report"] as const) {
  for (const [label, bump] of Object.entries(BUMPS)) {
    Deno.test(`A restore ${label} of a resource whose database was deleted follows onMissing ${onMissing}`, () =>
      runScenario({ minutes: 30 }, async (sim) => {
        const id = await sim.provision("a", { onMissing });
        const at = sim.time;
        await sim.advance(MINUTE);
        sim.remove("a");
        await sim.gone("a");
        restore(sim, sim.time - at, bump);
        if (onMissing === "Report") {
          await sim.reports("a", "False/ExternalMissing", 12 * MINUTE);
          await sim.advance(2 * MINUTE);
          assertEquals(sim.effects("create").length, 1);
          return;
        }
        await sim.replaced("a", id, 12 * MINUTE);
        await sim.available("a");
        assertEquals(sim.effects("create").length, 2);
      }));
  }
}

for (const [label, bump] of Object.entries(BUMPS)) {
  Deno.test(`A restore ${label} that loses a resource reports its database as an orphan and keeps it`, () =>
    runScenario({ minutes: 30 }, async (sim) => {
      await sim.provision("a");
      const at = sim.time;
      await sim.advance(MINUTE);
      const id = await sim.provision("b");
      restore(sim, sim.time - at, bump);
      const orphans = () => operatorOf(sim).orphans.orphans.map((d) => d.id);
      await sim.until(
        "reported",
        () => sim.world.working !== undefined && orphans().includes(id),
        12 * MINUTE,
      );
      assertEquals(sim.cloud.get(id)?.tags[TAG.uid] !== undefined, true);
      assertEquals(sim.effects("delete").length, 0);
    }));
}

for (const [label, bump] of Object.entries(BUMPS)) {
  Deno.test(`A restore ${label} that undoes a deletion and a pause deletes nothing`, () =>
    runScenario({ minutes: 30 }, async (sim) => {
      sim.create(["a", "b"]);
      await sim.available(["a", "b"]);
      const at = sim.time;
      sim.cloud.edit(sim.id("a"), { protected: true });
      await sim.advance(MINUTE);
      sim.edit("b", { paused: true });
      await sim.reports("b", "False/Paused");
      sim.remove("a");
      await sim.reports("a", "False/DeletionProtected");
      restore(sim, sim.time - at, bump);
      sim.cloud.edit(sim.id("a"), { protected: false });
      await sim.until(
        "received",
        () => {
          const runners = [...sim.world.working?.operator.supervisor.runners ?? []];
          return runners.length > 0 &&
            runners.every((k) => k.object.metadata.deletionTimestamp === undefined && !k.object.spec.paused);
        },
        12 * MINUTE,
      );
      await sim.available(["a", "b"]);
      await sim.advance(2 * MINUTE);
      assertEquals(sim.effects("delete").length, 0);
      assert(sim.get("a").metadata.finalizers?.length === 1);
    }));
}

Deno.test("After a restore, the leader exits without a clean handover and the standby takes over", () =>
  runScenario({ plan: { replicas: 2 } }, async (sim) => {
    await sim.provision("a");
    await sim.advance(MINUTE);
    sim.edit("a", { paused: true });
    await sim.reports("a", "False/Paused");
    const leader = sim.world.working!;
    const standby = sim.world.processes.find((process) => process !== leader);
    restore(sim, 30 * SECOND, 1_000_000);
    await sim.until("the exit", () => !leader.alive, MINUTE, 1);
    assertEquals([sim.world.logged("ClusterRestored").length, leader.leaseIsClean], [1, false]);
    await sim.until("a new leader", () => sim.world.working !== undefined);
    assertEquals([standby?.alive, operatorOf(sim).view(sim.get("a")).cleanLeaderChange], [true, false]);
    await sim.available("a");
  }));

function skipAll({ world }: { world: World }, name: string, old: OldCluster): void {
  world.store.annotate(
    { namespace: NAMESPACE, name },
    skipping(...old.databases().map(({ id }) => id)).annotations,
  );
}
