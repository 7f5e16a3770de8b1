/**
 * Shows that the ownership and credentials oracles can fail. Each plan passes as written and fails with a planted fault.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { createOperator } from "../../src/controller/manager.ts";
import { type Action, keyOf, PLAIN_PLAN, type Plan } from "./harness/plan.ts";
import { type RunOptions, runPlan } from "./harness/run.ts";
import type { World } from "./harness/world.ts";

const spec = { engine: "postgres", version: "14.2", sizeGb: 20, connectionSecretRef: {} };
const created: Action = {
  at: 0,
  do: "create",
  name: "victim/a",
  spec: { ...spec, deletionPolicy: "Retain" },
};
const deleted: Action = { at: 10_000, do: "delete", name: "victim/a" };
const copied: Action = { at: 5_000, do: "duplicate", nth: 0 };
const adopted = { at: 20_000, do: "takeOver", name: "hostile/b", nth: 0, spec } as const;
const neighbor: Action = { at: 5_000, do: "create", name: "hostile/b", spec };

/** The operator behaves as if everything were granted. */
const IGNORES_GRANTS: RunOptions = { deps: { allowAdoption: true } };

function later(act: (world: World) => unknown): RunOptions {
  return { onWorld: (world) => void world.clock.setTimeout(() => act(world), 25_000) };
}

const DELETES_COPY = later(({ cloud, copies }) => cloud.call({ verb: "delete", id: [...copies.keys()][0]! }));

function detects(
  oracle: string,
  what: string,
  actions: Action[],
  fault: RunOptions,
  cloud: Plan["cloud"] = {},
) {
  Deno.test(`The ${oracle} oracle detects ${what}`, async () => {
    const plan = { ...PLAIN_PLAN, actions, cloud: { provisionMs: 100, ...cloud } };
    assertEquals((await runPlan(plan)).violation, undefined);
    const { violation } = await runPlan(plan, { ...fault, promises: new Set([oracle]), judge: () => [] });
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
    { at: 20_000, do: "create", name: "victim/a", spec: { ...spec, ifExists: "Adopt" } },
  ], {
    subject: (deps) =>
      createOperator({
        ...deps,
        cluster: { ...deps.cluster, namespace: (name) => Promise.resolve({ uid: name, labels: {} }) },
      }),
  });
}

detects("ownership", "the deletion of a copy", [created, copied], DELETES_COPY);
detects("ownership", "the deletion of a copy without client tokens", [created, copied], DELETES_COPY, {
  clientTokens: false,
});
detects(
  "ownership",
  "the deletion of a sole copy while another ID is recorded",
  [created, copied, { at: 6_000, do: "vanish", nth: 0 }],
  DELETES_COPY,
  { clientTokens: false },
);

detects("credentials", "an unauthorized observer", [created, deleted, {
  ...adopted,
  do: "observe",
  spec: { ...spec, connectionSecretRef: undefined },
}], IGNORES_GRANTS);

function password({ kube, store }: World, resource: string): string {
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
  const actions: Action[] = [
    created,
    copied,
    { at: 6_000, do: "vanish", nth: 0 },
    { at: 6_000, do: "crash", nth: 0 },
    { at: 6_000, do: "stripStatus", name: "victim/a" },
  ];
  for (const clientTokens of [true, false]) {
    const { violation, coverage } = await runPlan({
      ...PLAIN_PLAN,
      actions,
      cloud: { provisionMs: 100, clientTokens },
    });
    assertEquals(violation, undefined);
    assertEquals("ownership sole candidate" in coverage.excused, !clientTokens);
  }
});
