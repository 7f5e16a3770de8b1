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
import { inWorld } from "../support/world.ts";
import { HEALTHY_CLUSTER } from "../support/kube/faults.ts";
import { CONVERGENCE_LIMIT_MS } from "./harness/oracles/final_phases.ts";
import { EMPTY_PLAN, type Plan, type TimedAction } from "./harness/plans/plan.ts";
import { runAndCompare, type RunOptions, runPlan } from "./harness/run.ts";
import type { Mutation } from "./harness/world/gates.ts";
import type { PlannedWorld } from "./harness/world/planned_world.ts";

const SPEC = { engine: "postgres", version: "14.2", sizeGb: 20 };
const KEY = { namespace: "default", name: "a" };
const CREATE: TimedAction = { at: 0, do: "create", name: "a", spec: SPEC };
const DELETED: TimedAction[] = [CREATE, { at: 5_000, do: "delete", name: "a" }];

const WITH_FOREIGN = { at: 100_000, actions: [CREATE, { at: 1_000, do: "foreign", name: "x" }] } as const;
const MINUTE = 60_000;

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

interface PlantedViolation {
  readonly oracle: string;
  readonly what: string;
  readonly actions?: readonly TimedAction[];
  readonly change?: Partial<Plan>;
  /** When to plant the violation, in milliseconds. @default 10_000 */
  readonly at?: number;
  readonly act: (world: PlannedWorld) => void;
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
const IDLE_AT = 3 * MINUTE + 1_000 + 33_000 + MINUTE + 60_000;

const VIOLATIONS: readonly PlantedViolation[] = [
  { oracle: "S1", what: "a second database for one UID", act: (w) => call(w, create(get(w).metadata.uid)) },
  {
    oracle: "S2",
    what: "a database for a resource that is gone",
    actions: DELETED,
    at: 30_000,
    act: (w) => call(w, create("00000000-0000-4000-8000-000000000001")),
  },
  {
    oracle: "L1",
    what: "a database that outlives its resource",
    actions: DELETED,
    at: 30_000,
    act: (w) => void w.cloud.insert({ tags: { [TAG.uid]: "00000000-0000-4000-8000-000000000001" } }),
  },
  {
    oracle: "S3",
    what: "a change to an unowned database",
    ...WITH_FOREIGN,
    act: (w) => call(w, { verb: "modify", id: foreignId(w), body: { sizeGb: 90 } }),
  },
  {
    oracle: "S3",
    what: "a delete of an unowned database",
    ...WITH_FOREIGN,
    act: (w) => send(w, { verb: "delete", target: foreignId(w) }),
  },
  {
    oracle: "S3",
    what: "a delete of a live resource's database",
    at: 100_000,
    act: (w) => void send(w, { verb: "delete", target: id(w) }),
  },
  {
    oracle: "S3",
    what: "the recording of an unowned database",
    ...WITH_FOREIGN,
    act: (w) => writeStatus(w, (s) => ({ ...s, providerId: foreignId(w) })),
  },
  { oracle: "S4", what: "finalizer removal from a live resource", act: (w) => dropFinalizers(w) },
  {
    oracle: "S4",
    what: "finalizer removal while the database exists",
    actions: DELETED,
    at: 5_500,
    act: (w) => dropFinalizers(w),
  },
  {
    oracle: "S5",
    what: "a thousand calls in a minute",
    act: (w) => {
      for (let n = 0; n < 1_000; n++) w.oracles.call(w.working!, "cloud get x");
    },
  },
  {
    oracle: "S5",
    what: "a mutating call in a loop",
    act: (w) => {
      for (let n = 0; n < 50; n++) {
        send(w, { verb: "modify", target: id(w), changesValues: false })(undefined);
      }
    },
  },
  {
    oracle: "S5",
    what: "a mutating call while in sync",
    at: IDLE_AT,
    act: (w) => call(w, { verb: "modify", id: id(w), body: { tags: { x: "y" } } }),
  },
  {
    oracle: "S5",
    what: "a write while in sync",
    at: IDLE_AT,
    act: (w) => void w.store.patch(KEY, [{ op: "add", path: "/metadata/labels", value: { x: "y" } }], "p1"),
  },
  {
    oracle: "S5",
    what: "a hundred timers",
    act: (w) => {
      for (let n = 0; n < 100; n++) w.working?.clock.setTimeout(() => {}, 100 * MINUTE);
    },
  },
  {
    oracle: "S5",
    what: "excessive reads while idle",
    at: IDLE_AT,
    act: (w) => w.working!.calls.length = 100_000,
  },
  {
    oracle: "S6",
    what: "a cleared ID whose database still exists",
    act: (w) => writeStatus(w, ({ providerId: _, ...s }) => s),
  },
  {
    oracle: "S7",
    what: "a change of the spec by the operator",
    act: (w) => void w.store.patch(KEY, [{ op: "replace", path: "/spec/sizeGb", value: 30 }], "p1"),
  },
  {
    oracle: "other-finalizers",
    what: "the removal of another controller's finalizer",
    actions: [{ ...CREATE, foreignFinalizer: true } as TimedAction],
    act: (w) => dropFinalizers(w, [FINALIZER]),
  },
  {
    oracle: "unwanted-mutation",
    what: "a create after the process has seen a pause",
    actions: [CREATE, { at: 5_000, do: "edit", name: "a", change: { paused: true } }],
    act: (w) => void send(w, { verb: "create", target: get(w).metadata.uid }),
  },
  {
    oracle: "paused",
    what: "a create long after a pause that the process missed",
    actions: [CREATE, { at: 5_000, do: "edit", name: "a", change: { paused: true } }],
    at: 100_000,
    act: (w) => {
      Object.assign(w.working?.view ?? {}, { known: () => undefined });
      send(w, { verb: "create", target: get(w).metadata.uid });
    },
  },
  {
    oracle: "deletion-policy",
    what: "a delete despite a Retain policy that the process missed",
    actions: [
      { ...CREATE, spec: { ...SPEC, deletionPolicy: "Retain" }, foreignFinalizer: true } as TimedAction,
      { at: 5_000, do: "delete", name: "a" },
    ],
    at: 100_000,
    act: (w) => {
      Object.assign(w.working?.view ?? {}, { known: () => undefined });
      send(w, { verb: "delete", target: w.cloud.databases()[0]?.id ?? "" });
    },
  },
  {
    oracle: "crd-deletion",
    what: "a delete while the CRD is being deleted",
    actions: [{ ...CREATE, foreignFinalizer: true } as TimedAction, { at: 5_000, do: "deleteCrd" }],
    at: 100_000,
    act: (w) => void send(w, { verb: "delete", target: w.cloud.databases()[0]?.id ?? "" }),
  },
  {
    oracle: "recorded-while-deleting",
    what: "the recording of a database that is being deleted",
    actions: [CREATE],
    act: (w) => {
      const made = w.cloud.insert({
        tags: { [TAG.uid]: get(w).metadata.uid },
        state: "Deleting",
      });
      writeStatus(w, (s) => ({ ...s, providerId: made.id }));
    },
  },
  {
    oracle: "early-retry",
    what: "a modify while an earlier one may still take effect",
    act: (w) => {
      send(w, { verb: "modify", target: id(w) })(new ProviderError("unknown", "no response"));
      send(w, { verb: "modify", target: id(w) });
    },
  },
  {
    oracle: "concurrent-mutation",
    what: "two mutations at once",
    act: (w) => {
      send(w, { verb: "modify", target: id(w) });
      send(w, { verb: "delete", target: id(w) });
    },
  },
  {
    oracle: "leader-election",
    what: "a mutation by the standby",
    change: { replicas: 2 },
    act: (w) => {
      const standby = w.processes.find((p) => !p.isLeader);
      assert(standby !== undefined);
      const { uid } = get(w).metadata;
      w.oracles.mutation(standby, { verb: "create", target: uid, uid, changesValues: true });
    },
  },
  {
    oracle: "observedGeneration",
    what: "a future generation",
    act: (w) => writeStatus(w, (s) => ({ ...s, observedGeneration: 99 })),
  },
  {
    oracle: "observedGeneration",
    what: "a generation that the process has not seen",
    act: (w) => {
      w.oracles.call(w.working!, "kube patchStatus a +/status/observedGeneration");
      w.store.edit(KEY, { pollInterval: "1m" });
      writeStatus(w, (s) => ({ ...s, observedGeneration: 2 }));
    },
  },
  {
    oracle: "observedGeneration",
    what: "a generation reported as synced too early",
    act: (w) => {
      w.store.edit(KEY, { sizeGb: 40 });
      conditions(w, (c) => ({ ...c, observedGeneration: 2 }));
    },
  },
  {
    oracle: "L4",
    what: "a condition without a reason",
    act: (w) => conditions(w, (c) => ({ ...c, reason: "" })),
  },
  {
    oracle: "L4",
    what: "a False condition without a message",
    act: (w) => conditions(w, (c) => ({ ...c, status: "False", message: "" })),
  },
  {
    oracle: "L4",
    what: "a redundant status write",
    act: (w) => {
      w.oracles.call(w.working!, "kube patchStatus a +/status/conditions");
      conditions(w, (c) => ({ ...c, lastTransitionTime: "2026-01-01T00:00:00Z" }));
    },
  },
  {
    oracle: "operator-bug",
    what: "an actor that crashes",
    act: (w) => w.oracles.log(w.working!, "error", "planted", { code: "ActorCrashed" }),
  },
  {
    oracle: "operator-bug",
    what: "an unhandled rejection",
    act: () => void Promise.reject(new Error("planted")),
  },
  {
    oracle: "shutdown",
    what: "a timer that is pending after shutdown",
    act: (w) => void w.working?.clock.setTimeout(() => {}, 100 * MINUTE),
  },
  {
    oracle: "shutdown",
    what: "a shutdown that hangs",
    act: (w) => {
      Object.assign(w.working?.operator ?? {}, { drain: () => new Promise(() => {}) });
    },
  },
  {
    oracle: "L1",
    what: "a leaked actor",
    act: (w) => {
      Object.defineProperty(w.working?.operator.supervisor, "size", { value: 7 });
    },
  },
  { oracle: "L1", what: "that no process is running", act: (w) => w.working?.crash("end of run") },
];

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

const SECRET_VIOLATIONS: readonly PlantedViolation[] = [
  {
    oracle: "secret-ownership",
    what: "a write to an unowned Secret",
    act: (w) => {
      foreign(w);
      w.kube.secrets.patch(FOREIGN, [{ op: "add", path: "/data/password", value: btoa("x") }], "p1");
    },
  },
  {
    oracle: "secret-ownership",
    what: "the deletion of an unowned Secret",
    act: (w) => {
      foreign(w);
      w.kube.secrets.delete(FOREIGN, undefined, "p1");
    },
  },
  {
    oracle: "secret-ownership",
    what: "a Secret that is taken from its owner",
    act: (w) =>
      void w.kube.secrets.patch(
        SECRET,
        [{ op: "replace", path: "/metadata/labels/db.my.domain~1uid", value: "someone" }],
        "p1",
      ),
  },
  {
    oracle: "secret-ownership",
    what: "a new Secret without an owner",
    act: (w) => void w.kube.secrets.create({ metadata: FOREIGN, type: "Opaque", data: {} }, "p1"),
  },
  {
    oracle: "secret-complete",
    what: "a Secret that is published without a host",
    at: 100_000,
    act: (w) => void w.kube.secrets.patch(SECRET, [{ op: "remove", path: "/data/host" }], "p1"),
  },
  {
    oracle: "ready-credentials",
    what: "a Ready resource without its Secret",
    at: 100_000,
    act: (w) => {
      w.kube.secrets.delete(SECRET, undefined, "p1");
      toggleReady(w);
    },
  },
  {
    oracle: "ready-credentials",
    what: "a Ready resource with a wrong password",
    at: 100_000,
    act: (w) => {
      const value = btoa(password(w).toLowerCase());
      w.kube.secrets.patch(SECRET, [{ op: "replace", path: "/data/password", value }], "p1");
      toggleReady(w);
    },
  },
  {
    oracle: "password-leak",
    what: "a password in a status",
    act: (w) => writeStatus(w, (s) => ({ ...s, providerState: password(w) })),
  },
  {
    oracle: "password-leak",
    what: "a password in a log line",
    act: (w) => w.oracles.log(w.working!, "info", `It is ${password(w)}`, {}),
  },
  {
    oracle: "L1",
    what: "a Secret that never gets the right password",
    act: (w) => call(w, { verb: "modify", id: id(w), body: { masterPassword: "another-one" } }),
  },
  {
    oracle: "S5",
    what: "a Secret write while in sync",
    at: IDLE_AT,
    act: (w) =>
      void w.kube.secrets.patch(SECRET, [{ op: "add", path: "/metadata/annotations/a", value: "b" }], "p1"),
  },
];

const ALL_VIOLATIONS = [
  ...VIOLATIONS,
  ...SECRET_VIOLATIONS.map((planted) => ({ ...planted, actions: [WITH_SECRET] })),
];

for (const { oracle, what, actions, change, at = 10_000, act } of ALL_VIOLATIONS) {
  Deno.test(`The ${oracle} oracle detects ${what}`, async () => {
    const onWorld = (world: PlannedWorld) => void world.clock.setTimeout(() => act(world), at);
    const plan = quiet(actions, change);
    const clean = await runPlan(plan);
    assertEquals(clean.violation, undefined, "the plan must pass without the planted violation");
    const { violation } = await runPlan(plan, { onWorld });
    assertEquals(violation?.oracle, oracle, violation?.what);
  });
}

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
  Deno.test(`The L1 oracle fails ${verb} calls that never succeed after ${CONVERGENCE_LIMIT_MS / MINUTE} minutes`, async () => {
    const { violation } = await runPlan(quiet(actions), { wrapProvider: refusing(verb) });
    assertEquals(violation?.oracle, "L1");
    assert((violation?.at ?? 0) > CONVERGENCE_LIMIT_MS, "reported too early");
    assert((violation?.at ?? 0) < CONVERGENCE_LIMIT_MS + 10 * MINUTE, "reported too late");
  });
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
