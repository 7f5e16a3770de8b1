/**
 * Shows that the ownership, credentials and policy checks detect deliberately injected violations.
 *
 * @module
 */
import { assertEquals, assertRejects } from "@std/assert";
import { TAG } from "../../src/api/constants.ts";
import type { ExternalDatabase, ObjectKey } from "../../src/api/schema.ts";
import { Operator } from "../../src/controller/manager.ts";
import { availableStatus, buildResource, RESOURCE_UID, terminatingResource } from "../support/builders.ts";
import { PolicyOracle } from "./harness/oracles/policies.ts";
import { EMPTY_PLAN, keyOf, type Plan, type TimedAction } from "./harness/plans/plan.ts";
import { type RunOptions, runPlan } from "./harness/run.ts";
import type { Mutation } from "./harness/world/gates.ts";
import type { PlannedWorld } from "./harness/world/planned_world.ts";
import { runScenario } from "../support/scripted.ts";

const spec = { engine: "postgres", version: "14.2", sizeGb: 20, connectionSecretRef: {} };
const created: TimedAction = {
  at: 0,
  do: "create",
  name: "victim/a",
  spec: { ...spec, deletionPolicy: "Retain" },
};
const deleted: TimedAction = { at: 10_000, do: "delete", name: "victim/a" };
const copied: TimedAction = { at: 5_000, do: "duplicate", nth: 0 };
const adopted = { at: 20_000, do: "takeOver", name: "hostile/b", nth: 0, spec } as const;
const neighbor: TimedAction = { at: 5_000, do: "create", name: "hostile/b", spec };

/** Simulates an authorization bug: the operator lets any namespace adopt databases without permission. */
const IGNORES_GRANTS: RunOptions = { deps: { allowAdoption: true } };

function later(act: (world: PlannedWorld) => unknown): RunOptions {
  return { onWorld: (world) => void world.clock.setTimeout(() => act(world), 25_000) };
}

const DELETES_CLONE = later(({ cloud, clones }) =>
  cloud.call({ verb: "delete", id: [...clones.keys()][0]! })
);

function detects(
  oracle: string,
  what: string,
  actions: TimedAction[],
  fault: RunOptions,
  cloud: Plan["cloud"] = {},
) {
  Deno.test(`The ${oracle} oracle detects ${what}`, async () => {
    const plan = { ...EMPTY_PLAN, actions, cloud: { provisionMs: 100, ...cloud } };
    assertEquals((await runPlan(plan)).violation, undefined);
    const { violation } = await runPlan(plan, {
      ...fault,
      only: oracle,
    });
    assertEquals(violation?.oracle, oracle);
  });
}

for (const oracle of ["ownership", "credentials"]) {
  detects(
    oracle,
    "the adoption of another tenant's retained database",
    [created, deleted, adopted],
    IGNORES_GRANTS,
  );
  detects(oracle, "the adoption of a copy", [created, copied, { ...adopted, nth: 1 }], IGNORES_GRANTS);
  detects(
    oracle,
    "the adoption of an untagged database",
    [{ at: 0, do: "foreign", name: "x" }, adopted],
    IGNORES_GRANTS,
  );
  detects(oracle, "an adoption through a reused namespace name", [
    created,
    deleted,
    { at: 15_000, do: "recreateNamespace", namespace: "victim" },
    { at: 20_000, do: "create", name: "victim/a", spec },
  ], {
    makeOperator: (deps) =>
      new Operator({
        ...deps,
        cluster: { ...deps.cluster, namespace: (name) => Promise.resolve({ uid: name, labels: {} }) },
      }),
  });
}

detects("ownership", "the deletion of a copy", [created, copied], DELETES_CLONE);
detects("ownership", "the deletion of a copy without client tokens", [created, copied], DELETES_CLONE, {
  clientTokens: false,
});
detects(
  "ownership",
  "the deletion of a sole copy while another ID is recorded",
  [created, copied, { at: 6_000, do: "vanish", nth: 0 }],
  DELETES_CLONE,
  { clientTokens: false },
);

detects("credentials", "an unauthorized observer", [created, deleted, {
  ...adopted,
  do: "observe",
  spec: { ...spec, connectionSecretRef: undefined },
}], IGNORES_GRANTS);

for (const [when, at, expected] of [["just", 21_000, undefined], ["long", 200_000, "S3"]] as const) {
  Deno.test(`The S3 oracle ${expected ? "detects" : "excuses"} a takeover ${when} after a restore of the owner`, async () => {
    const restored: TimedAction = { at: 20_000, do: "restore", ms: 11_000, bump: 1_000 };
    const paused: TimedAction = { at: 8_000, do: "edit", name: "victim/a", change: { paused: true } };
    const actions = [created, neighbor, paused, deleted, restored];
    const takeOver = ({ cloud, store }: PlannedWorld) =>
      cloud.call({
        verb: "modify",
        id: store.get(keyOf("victim/a")).status!.providerId!,
        body: { tags: { [TAG.uid]: store.get(keyOf("hostile/b")).metadata.uid } },
      });
    let tookOver = false;
    const { violation } = await runPlan({
      ...EMPTY_PLAN,
      actions,
      chaosMs: 300_000,
      cloud: { provisionMs: 100 },
    }, {
      onWorld: (world) => void world.clock.setTimeout(() => takeOver(world).then(() => tookOver = true), at),
      only: "S3",
    });
    assertEquals([violation?.oracle, tookOver || violation !== undefined], [expected, true], violation?.what);
  });
}

function password({ kube, store }: PlannedWorld, resource: string): string {
  const { metadata: { namespace }, status } = store.get(keyOf(resource));
  return kube.secrets.get({ namespace, name: status!.binding!.name }).data!["password"]!;
}

detects(
  "credentials",
  "a password written to another namespace",
  [created],
  later((world) =>
    world.kube.secrets.create({
      metadata: keyOf("hostile/loot"),
      type: "Opaque",
      data: { password: password(world, "victim/a") },
    }, "p1")
  ),
);

detects(
  "credentials",
  "a tenant's password set on another tenant's database",
  [created, neighbor],
  later((world) =>
    world.cloud.call({
      verb: "modify",
      id: world.cloud.databases()[0]!.id,
      body: { masterPassword: atob(password(world, "hostile/b")) },
    })
  ),
);

Deno.test("A sole copy is mistaken for the original only without client tokens", async () => {
  const actions: TimedAction[] = [
    created,
    copied,
    { at: 6_000, do: "vanish", nth: 0 },
    { at: 6_000, do: "crash", nth: 0 },
    { at: 6_000, do: "stripStatus", name: "victim/a" },
  ];
  for (const clientTokens of [true, false]) {
    const { violation, coverage } = await runPlan({
      ...EMPTY_PLAN,
      actions,
      cloud: { provisionMs: 100, clientTokens },
    });
    assertEquals(violation, undefined);
    assertEquals("ownership sole candidate" in coverage.exemptions, !clientTokens);
  }
});

interface PolicyCase {
  /** The resources in the cluster. */
  readonly objects?: readonly ExternalDatabase[];
  /** The version of the resource that the process has received. */
  readonly known?: ExternalDatabase;
  readonly tags?: Readonly<Record<string, string>>;
  /** A user has just changed the resources. */
  readonly recent?: boolean;
}

/** Returns the names of the policy checks that a mutating call fails. */
function violated(
  mutation: Partial<Mutation>,
  { objects = [], known, tags = { [TAG.uid]: RESOURCE_UID }, recent = false }: PolicyCase,
) {
  const found: string[] = [];
  const record = { id: "db-1", tags, endpoint: "h:1" };
  const world = {
    database: () => record,
    store: {
      all: () => objects,
      byUid: (uid: string) => objects.find((o) => o.metadata.uid === uid),
      find: ({ namespace, name }: ObjectKey) =>
        objects.find((o) => o.metadata.namespace === namespace && o.metadata.name === name),
      listen: (listener: (change: unknown) => void) => {
        for (const object of recent ? objects : []) listener({ object, before: buildResource(), by: "user" });
      },
    },
    clock: { monotonic: () => 1_000 },
  };
  const policies = new PolicyOracle(world as never, (oracle) => found.push(oracle), 70_000, () => false);
  const whole: Mutation = {
    verb: "modify",
    target: "db-1",
    uid: undefined,
    changesValues: true,
    ...mutation,
  };
  policies.mutation({ view: { known: () => known } } as never, whole);
  return found;
}

const observer = buildResource({
  spec: { managementPolicy: "ObserveOnly", providerId: "db-1" },
  status: availableStatus(),
});
const manager = (uid: string) => buildResource({ spec: { providerId: "db-1" }, meta: { uid } });
const dying = (spec: object, finalSnapshot?: string) =>
  terminatingResource({
    spec,
    status: availableStatus(finalSnapshot === undefined ? {} : { finalSnapshot }),
  });

Deno.test("The observe-only oracle detects any change except adoption by another resource", () => {
  const by = (mutation: Partial<Mutation>, scene: PolicyCase) => [...new Set(violated(mutation, scene))];
  assertEquals(by({ changesValues: false }, { objects: [observer] }), ["observe-only"]);
  assertEquals(
    by({}, { known: observer, recent: true }),
    ["observe-only"],
    "the process had seen the policy",
  );
  assertEquals(violated({}, { objects: [observer], recent: true }), [], "the policy is too recent to notice");
  assertEquals(
    violated({ changesValues: false }, { objects: [observer], tags: {} }),
    ["observe-only"],
    "untagged",
  );
  assertEquals(violated({ changesValues: false }, { objects: [observer, manager("b")], tags: {} }), []);
});

Deno.test("The policy oracles detect a protected delete, and a missing or unrecorded snapshot name", () => {
  const remove = { verb: "delete" as const };
  assertEquals(violated(remove, { objects: [dying({ deletionProtection: true })] }), ["deletion-protection"]);
  const snapshot = { deletionPolicy: "Snapshot" };
  assertEquals(violated(remove, { objects: [dying(snapshot)] }), ["snapshot-name"]);
  assertEquals(violated({ ...remove, finalSnapshot: "s" }, { objects: [dying(snapshot)] }), [
    "snapshot-name",
  ]);
  assertEquals(violated({ ...remove, finalSnapshot: "s" }, { objects: [dying(snapshot, "s")] }), []);
});

Deno.test("The final-snapshot oracle detects a database deleted without its snapshot", async () => {
  await assertRejects(
    () =>
      runScenario({
        wrap: (inner) => ({
          ...inner,
          delete: (id, { finalSnapshot: _, ...options }) => inner.delete(id, options),
        }),
      }, async (sim) => {
        sim.create("a", { deletionPolicy: "Snapshot" });
        await sim.available("a");
        sim.remove("a");
        await sim.gone("a");
      }),
    Error,
    "final-snapshot: ",
  );
});
