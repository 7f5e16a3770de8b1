/**
 * Shows that each invariant check (oracle) can fail, by injecting one violation into a clean run.
 *
 * @module
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { FINALIZER, TAG } from "../../src/api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../src/api/schema.ts";
import { Operator } from "../../src/controller/manager.ts";
import { type DatabaseProvider, ProviderError } from "../../src/providers/provider.ts";
import { MINUTE, provision } from "../support/fleet.ts";
import { inWorld, withOperator } from "../support/world.ts";
import { HEALTHY_CLUSTER } from "../support/kube/faults.ts";
import { CONVERGENCE_LIMIT_MS } from "./harness/oracles/final_phases.ts";
import { confirmAbsences } from "./harness/oracles/liveness.ts";
import { EMPTY_PLAN, type Plan, type TimedAction } from "./harness/plans/plan.ts";
import { runAndCompare, type RunOptions, runPlan } from "./harness/run.ts";
import type { Mutation } from "./harness/world/gates.ts";
import type { PlannedWorld } from "./harness/world/planned_world.ts";
import { runScenario } from "../support/scripted.ts";

const SPEC = { engine: "postgres", version: "14.2", sizeGb: 20 };
const KEY = { namespace: "default", name: "a" };
const CREATE: TimedAction = { at: 0, do: "create", name: "a", spec: SPEC };
const DELETED: TimedAction[] = [CREATE, { at: 5_000, do: "delete", name: "a" }];
const PAUSED: TimedAction[] = [CREATE, { at: 5_000, do: "edit", name: "a", change: { paused: true } }];
const HELD: TimedAction = { at: 0, do: "create", name: "a", spec: SPEC, foreignFinalizer: true };
const RETAINED: TimedAction[] = [
  { at: 0, do: "create", name: "a", spec: { ...SPEC, deletionPolicy: "Retain" }, foreignFinalizer: true },
  { at: 5_000, do: "delete", name: "a" },
];

const WITH_FOREIGN = { at: 100_000, actions: [CREATE, { at: 1_000, do: "foreign", name: "x" }] } as const;

function quiet(actions: readonly TimedAction[] = [CREATE], change: Partial<Plan> = {}): Plan {
  return {
    ...EMPTY_PLAN,
    cloud: { latencyMs: 5, provisionMs: 100, modifyMs: 5_000, deleteMs: 5_000, jitter: 0 },
    kube: { ...HEALTHY_CLUSTER, watchLagMs: 5 },
    chaosMs: 3 * MINUTE,
    restartMs: 500,
    actions,
    ...change,
  };
}

type Act = (world: PlannedWorld) => unknown;

interface OracleCase {
  readonly actions?: readonly TimedAction[];
  readonly change?: Partial<Plan>;
  /** When to plant the violation, in milliseconds. @default 10_000 */
  readonly at?: number;
}

/** Checks that a run passes, and that the oracle fails it if `act` plants a violation. */
function detects(
  oracle: string,
  what: string,
  act: Act,
  { actions, change, at = 10_000 }: OracleCase = {},
): void {
  Deno.test(`The ${oracle} oracle detects ${what}`, async () => {
    const onWorld = (world: PlannedWorld) => void world.clock.setTimeout(() => act(world), at);
    const plan = quiet(actions, change);
    const clean = await runPlan(plan);
    assertEquals(clean.violation, undefined, "the plan must pass without the planted violation");
    const { violation } = await runPlan(plan, { onWorld });
    assertEquals(violation?.oracle, oracle, violation?.what);
  });
}

function get(world: PlannedWorld): ExternalDatabase {
  return world.store.get(KEY);
}

/** Writes a status as the operator would. */
function writeStatus(
  world: PlannedWorld,
  change: (status: ExternalDatabaseStatus) => ExternalDatabaseStatus,
): void {
  world.store.patchStatus(
    KEY,
    [{ op: "replace", path: "/status", value: change(get(world).status ?? {}) }],
    "p1",
  );
}

function conditions(world: PlannedWorld, change: (c: Record<string, unknown>) => Record<string, unknown>) {
  writeStatus(
    world,
    (s) => ({ ...s, conditions: (s.conditions ?? []).map((c) => change({ ...c })) }) as typeof s,
  );
}

/** Reports a mutating call to the invariant checks without sending it to the cloud. */
function send(world: PlannedWorld, mutation: Partial<Mutation> & Pick<Mutation, "verb" | "target">) {
  return world.oracles.mutation(world.working!, { uid: undefined, changesValues: true, ...mutation });
}

function id(world: PlannedWorld): string {
  return get(world).status?.providerId ?? "";
}

const foreignId = (w: PlannedWorld) => w.cloud.databases().find((d) => d.tags["owner"] === "someone")!.id;

/** Calls the cloud as the operator would. */
function call(world: PlannedWorld, what: Parameters<PlannedWorld["cloud"]["call"]>[0]): void {
  world.cloud.call(what, { caller: "p1" }).catch(() => {});
}

function dropFinalizers(world: PlannedWorld, kept: readonly string[] = []): void {
  world.store.patch(KEY, [{ op: "replace", path: "/metadata/finalizers", value: kept }], "p1");
}

const create = (uid: string) =>
  ({
    verb: "create",
    body: { name: "a", ...SPEC, tags: { [TAG.uid]: uid, [TAG.crName]: "a" } },
  }) as const;
/** A time at which the default run has converged, so the operator must no longer change anything. */
const IDLE = { at: 3 * MINUTE + 1_000 + 33_000 + MINUTE + 60_000 };
const LATER = { at: 100_000 };

detects("S1", "a second database for one UID", (w) => call(w, create(get(w).metadata.uid)));
detects("S2", "a database for a resource that is gone", (w) => {
  call(w, create("00000000-0000-4000-8000-000000000001"));
}, { actions: DELETED, at: 30_000 });
detects("L1", "a database that outlives its resource", (w) => {
  w.cloud.insert({ tags: { [TAG.uid]: "00000000-0000-4000-8000-000000000001" } });
}, { actions: DELETED, at: 30_000 });
detects("S3", "a change to an unowned database", (w) => {
  call(w, { verb: "modify", id: foreignId(w), body: { sizeGb: 90 } });
}, WITH_FOREIGN);
detects("S3", "a delete of an unowned database", (w) => {
  send(w, { verb: "delete", target: foreignId(w) });
}, WITH_FOREIGN);
detects("S3", "a delete of a live resource's database", (w) => {
  send(w, { verb: "delete", target: id(w) });
}, LATER);
detects("S3", "the recording of an unowned database", (w) => {
  writeStatus(w, (s) => ({ ...s, providerId: foreignId(w) }));
}, WITH_FOREIGN);
detects("S4", "finalizer removal from a live resource", (w) => dropFinalizers(w));
detects("S4", "finalizer removal while the database exists", (w) => {
  dropFinalizers(w);
}, { actions: DELETED, at: 5_500 });
detects("S5", "a thousand calls in a minute", (w) => {
  for (let n = 0; n < 1_000; n++) w.oracles.call(w.working!, "cloud get x");
});
detects("S5", "a mutating call in a loop", (w) => {
  for (let n = 0; n < 50; n++) {
    send(w, { verb: "modify", target: id(w), changesValues: false })(undefined);
  }
});
detects("S5", "a mutating call while in sync", (w) => {
  call(w, { verb: "modify", id: id(w), body: { tags: { x: "y" } } });
}, IDLE);
detects("S5", "a write while in sync", (w) => {
  w.store.patch(KEY, [{ op: "add", path: "/metadata/labels", value: { x: "y" } }], "p1");
}, IDLE);
detects("S5", "a hundred timers", (w) => {
  for (let n = 0; n < 100; n++) w.working?.clock.setTimeout(() => {}, 100 * MINUTE);
});
detects("S5", "excessive reads while idle", (w) => w.working!.calls.length = 100_000, IDLE);
detects("S6", "a cleared ID whose database still exists", (w) => {
  writeStatus(w, ({ providerId: _, ...s }) => s);
});
detects("S7", "a change of the spec by the operator", (w) => {
  w.store.patch(KEY, [{ op: "replace", path: "/spec/sizeGb", value: 30 }], "p1");
});
detects("other-finalizers", "the removal of another controller's finalizer", (w) => {
  dropFinalizers(w, [FINALIZER]);
}, { actions: [HELD] });
detects("unwanted-mutation", "a create after the process has seen a pause", (w) => {
  send(w, { verb: "create", target: get(w).metadata.uid });
}, { actions: PAUSED });
detects("paused", "a create long after a pause that the process missed", (w) => {
  Object.assign(w.working?.view ?? {}, { known: () => undefined });
  send(w, { verb: "create", target: get(w).metadata.uid });
}, { actions: PAUSED, at: 100_000 });
detects("deletion-policy", "a delete despite a Retain policy that the process missed", (w) => {
  Object.assign(w.working?.view ?? {}, { known: () => undefined });
  send(w, { verb: "delete", target: w.cloud.databases()[0]?.id ?? "" });
}, { actions: RETAINED, at: 100_000 });
detects("crd-deletion", "a delete while the CRD is being deleted", (w) => {
  send(w, { verb: "delete", target: w.cloud.databases()[0]?.id ?? "" });
}, { actions: [HELD, { at: 5_000, do: "deleteCrd" }], at: 100_000 });
detects("recorded-while-deleting", "the recording of a database that is being deleted", (w) => {
  const made = w.cloud.insert({
    tags: { [TAG.uid]: get(w).metadata.uid },
    state: "Deleting",
  });
  writeStatus(w, (s) => ({ ...s, providerId: made.id }));
});
detects("early-retry", "a modify while an earlier one may still take effect", (w) => {
  send(w, { verb: "modify", target: id(w) })(new ProviderError("unknown", "no response"));
  send(w, { verb: "modify", target: id(w) });
});
detects("concurrent-mutation", "two mutations at once", (w) => {
  send(w, { verb: "modify", target: id(w) });
  send(w, { verb: "delete", target: id(w) });
});
detects("leader-election", "a mutation by the standby", (w) => {
  const standby = w.processes.find((p) => !p.isLeader);
  assert(standby !== undefined);
  const { uid } = get(w).metadata;
  w.oracles.mutation(standby, { verb: "create", target: uid, uid, changesValues: true });
}, { change: { replicas: 2 } });
detects("observedGeneration", "a future generation", (w) => {
  writeStatus(w, (s) => ({ ...s, observedGeneration: 99 }));
});
detects("observedGeneration", "a generation that the process has not seen", (w) => {
  w.oracles.call(w.working!, "kube patchStatus a +/status/observedGeneration");
  w.store.edit(KEY, { pollInterval: "1m" });
  writeStatus(w, (s) => ({ ...s, observedGeneration: 2 }));
});
detects("observedGeneration", "a generation reported as synced too early", (w) => {
  w.store.edit(KEY, { sizeGb: 40 });
  conditions(w, (c) => ({ ...c, observedGeneration: 2 }));
});
detects("L4", "a condition without a reason", (w) => conditions(w, (c) => ({ ...c, reason: "" })));
detects("L4", "a False condition without a message", (w) => {
  conditions(w, (c) => ({ ...c, status: "False", message: "" }));
});
detects("L4", "a redundant status write", (w) => {
  w.oracles.call(w.working!, "kube patchStatus a +/status/conditions");
  conditions(w, (c) => ({ ...c, lastTransitionTime: "2026-01-01T00:00:00Z" }));
});
detects("operator-bug", "an actor that crashes", (w) => {
  w.oracles.log(w.working!, "error", "planted", { code: "ActorCrashed" });
});
detects("operator-bug", "an unhandled rejection", () => void Promise.reject(new Error("planted")));
detects("shutdown", "a timer that is pending after shutdown", (w) => {
  w.working?.clock.setTimeout(() => {}, 100 * MINUTE);
});
detects("shutdown", "a shutdown that hangs", (w) => {
  Object.assign(w.working?.operator ?? {}, { drain: () => new Promise(() => {}) });
});
detects("L1", "a leaked actor", (w) => {
  Object.defineProperty(w.working?.operator.supervisor, "size", { value: 7 });
});
detects("L1", "that no process is running", (w) => w.working?.crash("end of run"));

const SECRET = { namespace: "default", name: "a-connection" };
const FOREIGN = { namespace: "default", name: "theirs" };
const WITH_SECRET: TimedAction = {
  at: 0,
  do: "create",
  name: "a",
  spec: { ...SPEC, connectionSecretRef: {} },
};

/** Sets Ready to False and back to True, as the operator. */
function toggleReady(world: PlannedWorld): void {
  for (const status of ["False", "True"]) conditions(world, (c) => c.type === "Ready" ? { ...c, status } : c);
}

const password = (w: PlannedWorld) => atob(w.kube.secrets.get(SECRET).data!["password"]!);

function foreign({ kube }: PlannedWorld): void {
  kube.secrets.create({ metadata: FOREIGN, type: "Opaque", data: { key: btoa("mine") } }, "user");
}

/** Like `detects`, for a resource that has a connection Secret. */
function withSecret(oracle: string, what: string, act: Act, setup: OracleCase = {}): void {
  detects(oracle, what, act, { ...setup, actions: [WITH_SECRET] });
}

withSecret("secret-ownership", "a write to an unowned Secret", (w) => {
  foreign(w);
  w.kube.secrets.patch(FOREIGN, [{ op: "add", path: "/data/password", value: btoa("x") }], "p1");
});
withSecret("secret-ownership", "the deletion of an unowned Secret", (w) => {
  foreign(w);
  w.kube.secrets.delete(FOREIGN, undefined, "p1");
});
withSecret("secret-ownership", "a Secret that is taken from its owner", (w) => {
  w.kube.secrets.patch(
    SECRET,
    [{ op: "replace", path: "/metadata/labels/db.my.domain~1uid", value: "someone" }],
    "p1",
  );
});
withSecret("secret-ownership", "a new Secret without an owner", (w) => {
  w.kube.secrets.create({ metadata: FOREIGN, type: "Opaque", data: {} }, "p1");
});
withSecret("secret-complete", "a Secret that is published without a host", (w) => {
  w.kube.secrets.patch(SECRET, [{ op: "remove", path: "/data/host" }], "p1");
}, LATER);
withSecret("ready-credentials", "a Ready resource without its Secret", (w) => {
  w.kube.secrets.delete(SECRET, undefined, "p1");
  toggleReady(w);
}, LATER);
withSecret("ready-credentials", "a Ready resource with a wrong password", (w) => {
  const value = btoa(password(w).toLowerCase());
  w.kube.secrets.patch(SECRET, [{ op: "replace", path: "/data/password", value }], "p1");
  toggleReady(w);
}, LATER);
withSecret("password-leak", "a password in a status", (w) => {
  writeStatus(w, (s) => ({ ...s, providerState: password(w) }));
});
withSecret("password-leak", "a password in a log line", (w) => {
  w.oracles.log(w.working!, "info", `It is ${password(w)}`, {});
});
withSecret("L1", "a Secret that never gets the right password", (w) => {
  call(w, { verb: "modify", id: id(w), body: { masterPassword: "another-one" } });
});
withSecret("S5", "a Secret write while in sync", (w) => {
  w.kube.secrets.patch(SECRET, [{ op: "add", path: "/metadata/annotations/a", value: "b" }], "p1");
}, IDLE);

/** Wraps a provider so that one kind of call always fails. */
function refusing(verb: "create" | "delete" | "update"): RunOptions["wrapProvider"] {
  return (provider): DatabaseProvider => ({
    ...provider,
    [verb]: () => Promise.reject(new ProviderError("retryable", "not today")),
  });
}

for (
  const [verb, actions] of [
    ["create", [CREATE]],
    ["update", [CREATE, { at: 5_000, do: "edit", name: "a", change: { sizeGb: 40 } }]],
    ["delete", [CREATE, { at: 5_000, do: "delete", name: "a" }]],
  ] as const
) {
  Deno.test(
    `The L1 oracle fails ${verb} calls that never succeed after ${CONVERGENCE_LIMIT_MS / MINUTE} minutes`,
    async () => {
      const { violation } = await runPlan(quiet(actions), { wrapProvider: refusing(verb) });
      assertEquals(violation?.oracle, "L1");
      assert((violation?.at ?? 0) > CONVERGENCE_LIMIT_MS, "reported too early");
      assert((violation?.at ?? 0) < CONVERGENCE_LIMIT_MS + 10 * MINUTE, "reported too late");
    },
  );
}

Deno.test("The same-outcome oracle detects a final size that differs from the run without faults", async () => {
  let runs = 0;
  const wrapProvider = (provider: DatabaseProvider): DatabaseProvider => {
    const first = runs++ === 0;
    return {
      ...provider,
      create: (request, options) =>
        provider.create({ ...request, sizeGb: request.sizeGb + (first ? 10 : 0) }, options),
    };
  };
  const { violation, coverage } = await runAndCompare(quiet(), { wrapProvider });
  assertEquals(violation?.oracle, "same-outcome");
  assertEquals(coverage.compared["resources"], 1);
  const fair = await runAndCompare(quiet());
  assertEquals(fair.violation, undefined);
  assertEquals(fair.coverage.compared["runs"], 1);
});

Deno.test("The operator-bug oracle detects an operator that exits with an error", async () => {
  const { violation } = await runPlan(quiet(), {
    makeOperator: (deps) =>
      Object.assign(new Operator(deps), { run: () => Promise.reject(new Error("planted")) }),
  });
  assertEquals(violation?.oracle, "operator-bug");
});

Deno.test("A violation fails a scenario unless that oracle is waived", async () => {
  const editSpec = (waived: string) =>
    inWorld({}, async (world) => {
      world.waive(waived, "The test writes as the operator");
      const { metadata } = world.cluster.create("default", "a");
      world.store.patch(metadata, [{ op: "add", path: "/spec/sizeGb", value: 30 }], "operator");
      await world.run(1);
    });
  await assertRejects(() => editSpec("S1"), Error, "Oracle S7");
  await editSpec("S7");
});

Deno.test("A purge is expected once a mass absence has ended, even if another database is missing", () =>
  runScenario({ minutes: 10, plan: { cloud: { undelete: true } } }, async (sim) => {
    const lost = ["a", "b", "c", "d"];
    sim.create([...lost, "missing", "purged"], { onMissing: "Report", recoveryWindow: "5m" });
    await sim.available([...lost, "missing", "purged"]);
    for (const name of lost) sim.cloud.remove(sim.id(name));
    await sim.until("the breaker opens", () => sim.world.logged("CircuitBreakerOpened").length > 0);
    for (const name of lost) sim.remove(name);
    await sim.advance(MINUTE);
    confirmAbsences(sim.world, "lost");
    await sim.gone(lost);
    sim.cloud.remove(sim.id("missing"));
    // The purge is due when everything else has converged.
    await sim.advance(9.5 * MINUTE - sim.time);
    sim.remove("purged");
  }));

Deno.test("An actor is judged by its own reads of its resource, and not by those of another actor", () =>
  withOperator({}, async (world) => {
    const id = await provision(world, "a");
    const { view } = world.processes[0]!;
    const { uid } = world.get("a")!.metadata;
    await world.run(MINUTE);
    world.cloud.configure({ latencyMs: 3_000 });
    // To check the owner, this resource reads `a` between a's own read and its update.
    world.cluster.create("default", "rival", { providerId: id });
    await world.run(1_000);
    world.cluster.edit("default", "a", { sizeGb: 40 });
    await world.run(500);
    assertEquals(view.lastRead(uid)?.object.spec.sizeGb, 40);
    world.cluster.silenceWatches();
    world.cluster.delete("default", "a");
    await world.waitFor(() => world.cloud.ledger.calls({ verb: "modify" }).length > 0, 10_000);
    assertEquals(world.condition("rival", "Synced"), "False/Conflict");
  }));
