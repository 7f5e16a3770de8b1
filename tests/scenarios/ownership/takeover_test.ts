/**
 * An adoption, an undelete or a switch changes no database if its last checks fail.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { sleep } from "../../../src/util/wait.ts";
import { type Accounts, GOLD, withAccounts } from "../../support/accounts.ts";
import { MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { skipping } from "../../support/skips.ts";

/** Provisions `orders` in the default class, which grants its database and a `spare` one to the namespace. */
async function setUp(accounts: Accounts) {
  const { world, classes, fields } = accounts;
  const cloud = accounts.cloud("gold");
  cloud.configure({ undelete: true, clientTokens: false });
  classes.apply("gold", GOLD, { isDefault: true });
  accounts.start();
  await provision(world);
  const [id, spare] = [cloud.databases()[0]!.id, cloud.insert().id];
  const adoption = [{ namespace: "default", providerIds: [id, spare] }];
  const editClass = (spec: Partial<ClassSpec>) => classes.apply("gold", { ...GOLD, adoption, ...spec });
  editClass({});
  await world.run(MINUTE);
  const retag = (target: string, tags: Record<string, string>) =>
    cloud.edit(target, { tags: { ...cloud.get(target)!.tags, ...tags } });
  const adopt = (providerId: string) => world.cluster.create("default", "adopter", { providerId });
  return { world, cloud, fields, id, spare, editClass, retag, adopt };
}

type Setup = Awaited<ReturnType<typeof setUp>>;
type Step = (setup: Setup) => unknown;

function test(name: string, body: (setup: Setup) => Promise<void>): void {
  Deno.test(name, () => withAccounts(async (accounts) => await body(await setUp(accounts))));
}

const TAKEOVERS = {
  adoption: ({ adopt, spare }) => adopt(spare),
  switch: ({ world, spare }) => world.cluster.edit("default", "orders", { providerId: spare }),
  undelete: async ({ world }) => {
    await world.delete("orders");
    world.cluster.create("default", "orders");
  },
  repair: async ({ world, cloud, id }) => {
    cloud.edit(id, { tags: {} });
    await world.reaches("orders", "Synced", "False/Conflict", 2 * POLL_INTERVAL, 5_000);
    world.cluster.edit("default", "orders", { providerId: id });
  },
} satisfies Record<string, Step>;

const overLimit: Step = (s) => s.editClass({ allowed: { sizeGb: { max: 10 } } });
const withdrawn: Step = (s) => s.editClass({ adoption: [] });
/** Edits `status.internal`, and keeps the operator from repairing it. */
const editStatus = ({ world }: Setup, change: ExternalDatabaseStatus["internal"]) => {
  world.editStatus("orders", { internal: { ...world.get("orders")!.status!.internal, ...change } });
  world.refuse("patchStatus", new KubeError("unavailable", "failed"));
};
const OTHER_OWNER = { [TAG.uid]: "another", [TAG.cluster]: "another" };

/** What changes while the takeover reads the database. */
const RACES: [keyof typeof TAKEOVERS, string, Step | undefined][] = [
  ["adoption", "nothing", undefined],
  ["adoption", "the class's limits", overLimit],
  ["adoption", "the grant", withdrawn],
  ["adoption", "its state", (s) => s.cloud.edit(s.spare, { state: "Failed" })],
  [
    "adoption",
    "it into an unfinished copy",
    (s) => s.fields.set(s.spare, { state: "Provisioning", copy: { attempt: 1 } }),
  ],
  ["switch", "nothing", undefined],
  ["switch", "the class's limits", overLimit],
  ["switch", "its engine", (s) => s.cloud.edit(s.spare, { engine: "mysql" })],
  ["switch", "the recorded intent", (s) => editStatus(s, { repointingTo: undefined })],
  ["switch", "the superseded ID", (s) => editStatus(s, { supersededProviderId: s.spare })],
  ["undelete", "nothing", undefined],
  [
    "undelete",
    "what it skips",
    (s) => s.world.store.annotate(s.world.get("orders")!.metadata, skipping(s.id).annotations),
  ],
  ["undelete", "the class's limits", overLimit],
  ["undelete", "its cluster", (s) => s.retag(s.id, OTHER_OWNER)],
  ["repair", "nothing", undefined],
  ["repair", "its owner", (s) => s.retag(s.id, OTHER_OWNER)],
];

for (const [takeover, what, change] of RACES) {
  test(`a database's ${takeover} ${change ? "stops" : "proceeds"} if someone changes ${what} during its read`, async (setup) => {
    const { world, cloud } = setup;
    // The retry of a refused write starts with the read.
    cloud.faults.refuse("modify", { status: 400, code: "InvalidParameter", message: "refused" });
    const writes = () => cloud.ledger.calls({ verb: "modify" }).length;
    await TAKEOVERS[takeover](setup);
    await world.waitFor(() => writes() === 1);
    cloud.faults.add({ verbs: ["get"], times: 1, fault: { delayMs: 5_000 } });
    await world.waitFor(() => cloud.faults.list().every(({ times }) => times === 0));
    change?.(setup);
    await world.run(MINUTE);
    assertEquals(writes() > 1, change === undefined);
  });
}

/** Tags the spare database for a resource whose reads fail. */
function hide({ world, retag, spare }: Setup, kind: KubeError["kind"], tags: Record<string, string>): string {
  world.cluster.fault = ({ key }) => {
    if (key?.namespace === "hidden") throw new KubeError(kind, "failed");
  };
  return retag(spare, { [TAG.uid]: "another", [TAG.namespace]: "hidden", [TAG.crName]: "a", ...tags }).id;
}

/** Tags the spare database for a paused resource with the given status. */
function claim({ world, retag, spare }: Setup, status: ExternalDatabaseStatus): string {
  const { uid } = world.cluster.create("other", "a", { paused: true }, { finalizers: [FINALIZER] }).metadata;
  world.cluster.setStatus("other", "a", status);
  return retag(spare, { [TAG.uid]: uid, [TAG.namespace]: "other", [TAG.crName]: "a" }).id;
}

/** Each step returns the ID of a database that still has an owner, or may have one. */
const OWNED: Record<string, (setup: Setup) => string> = {
  "its resource records it despite another cluster's tag": (s) =>
    s.retag(s.id, { [TAG.cluster]: "another" }).id,
  "its resource may not be read": (s) => hide(s, "forbidden", {}),
  "it is retained, but reading its resource fails": (s) => hide(s, "timeout", { [TAG.retained]: "another" }),
  "its resource has not recorded it yet": (s) => claim(s, {}),
  "its resource is switching to it": (s) =>
    claim(s, { providerId: "old", internal: { repointingTo: s.spare } }),
  "it or another database may be the original": ({ world, cloud, id }) => {
    world.cluster.vanish("default", "orders");
    return cloud.clone(id).id;
  },
  "it may be a copy of a live resource's lost database": ({ cloud, id }) => {
    const copy = cloud.clone(id);
    cloud.remove(id);
    return copy.id;
  },
};

for (const [why, prepare] of Object.entries(OWNED)) {
  test(`a database is not adopted if ${why}`, async (setup) => {
    setup.adopt(prepare(setup));
    await setup.world.run(MINUTE);
    assertEquals(setup.cloud.ledger.calls({ verb: "modify" }), []);
  });
}

test("an adoption stops if its grant is withdrawn while the previous owner is looked up", async ({ world, cloud, spare, editClass, retag, adopt }) => {
  retag(spare, { [TAG.uid]: "deleted", [TAG.namespace]: "other", [TAG.crName]: "a" });
  world.cluster.fault = async ({ key, phase }) => {
    if (key?.namespace !== "other" || phase !== "before") return;
    editClass({ adoption: [] });
    await sleep(world.clock, 1_000);
  };
  adopt(spare);
  await world.reaches("adopter", "Synced", "False/Conflict");
  assertEquals(cloud.ledger.calls({ verb: "modify" }), []);
});

test("an adoption whose tags another writer replaces is not recorded", async ({ world, fields, spare, adopt }) => {
  fields.set(spare, { tags: {} });
  adopt(spare);
  await world.reaches("adopter", "Synced", "False/Conflict");
  assertEquals(world.get("adopter")?.status?.providerId, undefined);
});

test("a switch that waits for its grant survives the loss of the previous database", async ({ world, cloud, id, spare, editClass }) => {
  editClass({ adoption: [] });
  await world.run(1_000);
  world.cluster.edit("default", "orders", { providerId: spare });
  cloud.remove(id);
  await world.run(2 * POLL_INTERVAL);
  editClass({});
  await world.waitFor(() => world.get("orders")?.status?.providerId === spare, 2 * POLL_INTERVAL);
});

for (const target of ["tagged", "copy"]) {
  test(`a deletion during a switch retains the target only if it tagged it (${target})`, async ({ world, cloud, id, spare, editClass, retag }) => {
    const { uid } = world.get("orders")!.metadata;
    const providerId = target === "copy" ? retag(cloud.clone(id).id, { [TAG.original]: id }).id : spare;
    editClass({ adoption: [{ namespace: "default", providerIds: [providerId] }] });
    const effect = target === "copy" ? "none" : "done";
    cloud.faults.add({ verbs: ["modify"], id: providerId, times: 1, fault: { response: "lost", effect } });
    world.cluster.edit("default", "orders", { providerId });
    await world.waitFor(() => cloud.faults.list().every(({ times }) => times === 0), MINUTE, 10);
    await world.delete("orders");
    const retained = [id, providerId].map((each) => cloud.get(each)?.tags[TAG.retained]);
    assertEquals(retained, [uid, target === "copy" ? undefined : uid]);
  });
}
