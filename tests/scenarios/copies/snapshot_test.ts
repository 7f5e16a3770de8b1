/**
 * A resource can restore only a snapshot that it is authorized to read and that fits its spec and class.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { noBuckets } from "../../../src/backups/open_bucket.ts";
import type { DatabaseProvider, Snapshot } from "../../../src/providers/provider.ts";
import { GOLD, OWN_NAMESPACE } from "../../support/accounts.ts";
import { databaseOf, MINUTE, provision } from "../../support/fleet.ts";
import { FakeClasses } from "../../support/kube/classes.ts";
import { inWorld, type World } from "../../support/world.ts";

/** Starts an operator whose provider supports snapshots, and provisions a database to take them from. */
async function start(world: World) {
  const cloud = world.provider();
  const snapshots = new Map<string, Snapshot>();
  const restored: string[] = [];
  const provider: DatabaseProvider = {
    ...cloud,
    info: async (call) => ({ ...await cloud.info(call), fields: ["restoreFrom.snapshot"] }),
    snapshots: { get: (name) => Promise.resolve(snapshots.get(name)) },
    create: ({ restoreFrom, ...request }, call) => {
      if (restoreFrom !== undefined) restored.push(restoreFrom.id);
      return cloud.create(request, call);
    },
  };
  const classes = new FakeClasses(world.clock);
  classes.apply("gold", { ...GOLD, allowed: { sizeGb: { max: 20 } } }, { isDefault: true });
  world.start({
    classes: {
      port: classes,
      ownNamespace: OWN_NAMESPACE,
      openBucket: noBuckets,
      createProvider: () => provider,
    },
  });
  await provision(world, "source");
  const { engine, version, sizeGb, tags } = databaseOf(world, "source");
  /** Creates a resource that restores the snapshot of the same name. Without `change`, there is no snapshot. */
  function restore(id: string, change?: Partial<Snapshot>): void {
    const source = { id, engine, version, sizeGb, original: true };
    if (change) snapshots.set(id, { ...source, ...change, tags: { ...tags, ...change.tags } });
    world.cluster.create("default", id, { restoreFrom: { snapshot: id } });
  }
  return { classes, restore, restored };
}

Deno.test("only the namespace's own snapshot is restored, and a refusal does not reveal its cause", () =>
  inWorld({}, async (world) => {
    const { restore, restored } = await start(world);
    const refused = {
      "no-such-snapshot": undefined,
      "other-namespace": { tags: { [TAG.namespaceUid]: "other" } },
      "other-cluster": { tags: { [TAG.cluster]: "other" } },
      "other-class": { tags: { [TAG.className]: "other" } },
      "other-namespace-and-engine": { tags: { [TAG.namespaceUid]: "other" }, engine: "mysql" },
      "of-a-copy": { original: false },
      "of-unknown-origin": { original: undefined },
    };
    const messages = new Set<string>();
    for (const [name, change] of Object.entries(refused)) {
      restore(name, change);
      await world.reaches(name, "Synced", "False/Conflict");
      messages.add(world.message(name).replace(name, ""));
    }
    restore("own", {});
    await world.available("own");
    assertEquals([restored, messages.size], [["own"], 1]);
  }));

Deno.test("a grant in the class authorizes only the snapshot and namespace that it names", () =>
  inWorld({}, async (world) => {
    const { classes, restore, restored } = await start(world);
    for (const name of ["granted", "granted-elsewhere"]) {
      restore(name, { tags: { [TAG.namespaceUid]: "other" } });
      await world.reaches(name, "Synced", "False/Conflict");
    }
    const adoption = [
      { namespace: "default", providerIds: ["granted"] },
      { namespace: "shop", providerIds: ["granted-elsewhere"] },
    ];
    classes.apply("gold", { ...GOLD, adoption }, { isDefault: true });
    await world.run(10 * MINUTE);
    await world.available("granted");
    assertEquals(restored, ["granted"]);
  }));

Deno.test("spec.recovery authorizes the snapshots of a namespace with the same name", () =>
  inWorld({}, async (world) => {
    const { classes, restore, restored } = await start(world);
    classes.apply("gold", { ...GOLD, recovery: { namespaceMatch: "Name", previousClusters: ["west"] } }, {
      isDefault: true,
    });
    restore("earlier-namespace", { tags: { [TAG.namespaceUid]: "earlier" } });
    restore("previous-cluster", { tags: { [TAG.cluster]: "west" } });
    restore("other-cluster", { tags: { [TAG.cluster]: "east" } });
    restore("other-namespace", { tags: { [TAG.cluster]: "west", [TAG.namespace]: "shop" } });
    await world.run(MINUTE);
    assertEquals(restored.sort(), ["earlier-namespace", "previous-cluster"]);
  }));

Deno.test("a snapshot must fit the spec's engine and major version, and the class's size limit", () =>
  inWorld({}, async (world) => {
    const { restore, restored } = await start(world);
    for (
      const [name, change, synced] of [
        ["other-engine", { engine: "mysql", version: "8.0" }, "False/CreateFailed"],
        ["newer-major", { version: "15.1" }, "False/CreateFailed"],
        ["too-large", { sizeGb: 21 }, "False/NotAllowed"],
        ["newer-minor", { version: "14.9" }, "True/Available"],
        ["older-major", { version: "13.4" }, "True/Available"],
      ] as const
    ) {
      restore(name, change);
      await world.reaches(name, "Synced", synced);
    }
    assertEquals(restored, ["newer-minor", "older-major"]);
  }));
