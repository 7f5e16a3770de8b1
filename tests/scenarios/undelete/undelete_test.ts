/**
 * A deletion locks the database, applying the resource again undeletes it, and it is purged otherwise.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { CLASS_KIND, FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { keptRows } from "../../../src/dashboard/server/operator/rows.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { GOLD, withAccounts } from "../../support/accounts.ts";
import { applyFromBackup, fleet, HOUR, MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { followSkipAdvice, provisionSkipping, removeSkip, skipping } from "../../support/skips.ts";
import {
  type Change,
  DEPARTURES,
  ONE_HOUR,
  restart,
  type Spec,
  type UndeleteRig,
  undeleteTest,
} from "./undelete_rig.ts";

const retag = (tags: Record<string, string>): Change => ({ cloud, id }) =>
  cloud.edit(id, { tags: { ...cloud.get(id)!.tags, ...tags } });

const tagRetained: Change = (s) => retag({ [TAG.retained]: s.cloud.get(s.id)!.tags[TAG.uid]! })(s);

undeleteTest("a deletion locks the database for seven days by default, and removes its Secret", {
  connectionSecretRef: {},
}, async (s) => {
  assertNotEquals(s.world.secrets.read("orders-connection"), undefined);
  s.cloud.configure({ latencyMs: 5 });
  await s.world.delete("orders", 200, 10); // The deletion waits for no timer.
  assertEquals([s.state(), s.minutesLeft()], ["Locked", 7 * 24 * 60]);
  assertEquals(s.world.secrets.read("orders-connection"), undefined);
  assert(s.reasons().includes("Locked") && !s.reasons().includes("Deleted"));
  await s.world.run(3 * POLL_INTERVAL);
  assertEquals(s.process.operator.orphans.orphans, []);
  const rows = [...s.process.operator.accounts()].flatMap(keptRows);
  assertEquals(rows.map((row) => [row.providerId, row.class, row.name, row.state]), [[
    s.id,
    "gold",
    "orders",
    "Locked",
  ]]);
});

undeleteTest(
  "applying the manifest again undeletes the database as a created one",
  ONE_HOUR,
  async (s) => {
    await s.world.delete("orders");
    await provision(s.world, "orders", { ...ONE_HOUR, sizeGb: 30 });
    const { status } = s.world.get("orders")!;
    assertEquals([status?.providerId, status?.adopted, s.cloud.get(s.id)?.sizeGb], [s.id, undefined, 30]);
    assert(s.reasons().includes("Undeleted") && !s.reasons().includes("Adopted"));
    await s.world.run(2 * HOUR);
    assertEquals(s.state(), "Available");
    await s.world.delete("orders");
    assertEquals([s.state(), s.minutesLeft(), s.cloud.databases().length], ["Locked", 60, 1]);
  },
);

const MISFITS: Record<string, (setup: UndeleteRig) => Spec> = {
  "another major version": () => ({ version: "15" }),
  "another engine": () => ({ engine: "mysql" }),
  "a recreated namespace": (s) => {
    retag({ [TAG.namespaceUid]: "earlier" })(s);
    return {};
  },
  "another class": ({ accounts }) => {
    accounts.classes.apply("silver", GOLD);
    return { className: "silver" };
  },
};
for (const [name, misfit] of Object.entries(MISFITS)) {
  undeleteTest(
    `a resource with ${name} undeletes nothing, and the purge waits for it`,
    ONE_HOUR,
    async (s) => {
      await s.world.delete("orders");
      const spec = misfit(s);
      await s.world.run(2 * POLL_INTERVAL);
      s.world.cluster.create("default", "orders", spec);
      await s.world.reaches("orders", "Synced", "False/DatabaseExists");
      assertStringIncludes(s.world.message("orders"), new Date(s.cloud.get(s.id)!.purgeAt!).toISOString());
      await s.world.run(3 * HOUR);
      assertEquals([s.state(), s.cloud.databases().length], ["Locked", 1]);
      const warnings = s.world.events.filter((e) => e.reason === "PurgeBlocked");
      assertEquals(warnings.map(({ regarding }) => [regarding.kind, regarding.metadata.name]), [[
        CLASS_KIND,
        "gold",
      ]]);
      await s.world.delete("orders");
      await s.world.run(2 * POLL_INTERVAL);
      assertEquals(s.state(), "gone");
    },
  );
}

undeleteTest(
  "a waiting resource can be deleted and applied again after the window has ended",
  ONE_HOUR,
  async (s) => {
    await s.world.delete("orders");
    s.world.cluster.create("default", "orders", { version: "15" });
    await s.world.run(2 * HOUR);
    await s.world.delete("orders");
    await s.world.run(POLL_INTERVAL - 5_000);
    await provision(s.world);
    assertEquals(s.world.get("orders")?.status?.providerId, s.id);
  },
);

undeleteTest(
  "a resource that skips its database starts empty, and the locked database is still purged",
  ONE_HOUR,
  async (s) => {
    await s.world.delete("orders");
    await provisionSkipping(s.world, s.id);
    assertNotEquals(s.world.get("orders")?.status?.providerId, s.id);
    await s.world.run(HOUR + MINUTE);
    assertEquals([s.state(), s.cloud.databases().length], ["gone", 1]);
  },
);

undeleteTest(
  "of two locked databases neither is undeleted until spec.providerId selects one",
  ONE_HOUR,
  async (s) => {
    await s.world.delete("orders");
    const second = await provisionSkipping(s.world, s.id);
    await s.world.delete("orders");
    const { [TAG.skipped]: _, ...tags } = s.cloud.get(second)!.tags;
    s.cloud.edit(second, { tags });
    await s.world.run(2 * POLL_INTERVAL);
    s.world.cluster.create("default", "orders");
    await s.world.reaches("orders", "Synced", "False/DatabaseExists");
    s.world.cluster.edit("default", "orders", { providerId: s.id });
    await s.world.available("orders");
    assertEquals([s.state(), s.world.get("orders")?.status?.adopted], ["Available", undefined]);
  },
);

undeleteTest("a database that a repoint replaced is no match, and returns only by its ID", {}, async (s) => {
  const providerId = s.cloud.insert().id;
  await s.editClass({ adoption: [{ namespace: "default", providerIds: [providerId] }] });
  s.world.cluster.edit("default", "orders", { providerId, deletionPolicy: "Delete", recoveryWindow: "0s" });
  await s.world.waitFor(() => s.world.get("orders")?.status?.providerId === providerId);
  for (const spec of [{}, { providerId: s.id }]) {
    await s.world.delete("orders");
    await provision(s.world, "orders", spec);
    assertEquals(s.world.get("orders")?.status?.providerId === s.id, "providerId" in spec);
  }
  assertEquals(s.cloud.get(s.id)?.tags[TAG.superseded], undefined);
});

for (const [how, depart] of Object.entries(DEPARTURES)) {
  undeleteTest(
    `a database that was ${how} returns with its class and policies`,
    { driftPolicy: "Report" },
    async (s) => {
      await depart(s);
      await s.editClass({ defaults: { recoveryWindow: "1m" } });
      s.accounts.cloud("gold").faults.add({ verbs: ["list"], times: 1, fault: { delayMs: 20_000 } });
      await restart(s);
      await provision(s.world, "orders", { onMissing: "Recreate" });
      const { providerId, adopted, policies } = s.world.get("orders")!.status!;
      const deletion = how === "retained"
        ? { deletionPolicy: "Retain" }
        : { deletionPolicy: "Delete", recoveryWindow: "9d" };
      assertEquals([providerId, adopted, s.accounts.names("silver")], [s.id, undefined, []]);
      assertEquals<unknown>(policies, { ...deletion, onMissing: "Recreate", driftPolicy: "Report" });
    },
    { defaults: { recoveryWindow: "9d", onMissing: "Report" } },
  );

  undeleteTest(
    `a recreated namespace ${how === "left in use" ? "waits for" : "gets"} a database that was ${how}`,
    {},
    async (s) => {
      await depart(s);
      s.world.kube.recreateNamespace("default");
      await restart(s);
      s.world.cluster.create("default", "orders");
      await s.world.reaches("orders", "Synced", "False/DatabaseExists");
      s.accounts.classes.apply("gold", { ...GOLD, recovery: { namespaceMatch: "Name" } });
      await s.world.run(2 * MINUTE);
      assertEquals(s.world.get("orders")?.status?.providerId, how === "left in use" ? undefined : s.id);
    },
  );
}

undeleteTest("an imported database stays adopted when it returns", {}, async (s) => {
  const providerId = s.cloud.insert().id;
  await s.editClass({ adoption: [{ namespace: "default", providerIds: [providerId] }] });
  await provision(s.world, "legacy", { providerId, deletionPolicy: "Delete" });
  await s.world.delete("legacy");
  await s.editClass({});
  await provision(s.world, "legacy");
  const { status } = s.world.get("legacy")!;
  assertEquals([status?.providerId, status?.adopted], [providerId, true]);
});

undeleteTest("a resource waits if its earlier class no longer allows its namespace", {}, async (s) => {
  await s.world.delete("orders");
  await s.editClass({ allowed: { namespaceSelector: { matchLabels: { team: "other" } } } });
  await restart(s);
  s.world.cluster.create("default", "orders");
  await s.world.reaches("orders", "Synced", "False/DatabaseExists");
  assertStringIncludes(s.world.message("orders"), "gold");
  await followSkipAdvice(s.world);
  await s.world.available("orders");
  assertEquals([s.state(), s.accounts.names("silver")], ["Locked", ["orders"]]);
});

undeleteTest(
  "a database that a failing class hid is reported, and kept until the resource declines it",
  ONE_HOUR,
  async (s) => {
    s.world.waive("undelete", "A failed class blocks no other");
    await s.world.delete("orders");
    s.accounts.tokens.set("gold", "another");
    await restart(s);
    await provision(s.world);
    s.accounts.tokens.clear();
    await s.world.run(2 * HOUR);
    assertEquals([s.state(), s.world.condition("orders", "Synced")], ["Locked", "False/DatabaseExists"]);
    await followSkipAdvice(s.world);
    await s.world.available("orders");
    removeSkip(s.world);
    await s.world.run(2 * POLL_INTERVAL);
    assertEquals([s.state(), s.world.condition("orders", "Synced")], ["gone", "True/Available"]);
  },
);

undeleteTest(
  "a previous cluster's locked database gets one more full window, and its others stay",
  ONE_HOUR,
  async (s) => {
    await provision(s.world, "unlisted");
    await s.world.delete("orders");
    s.process.crash();
    s.world.cluster.vanish("default", "unlisted");
    await s.world.run(50 * MINUTE);
    await s.editClass({ recovery: { previousClusters: [s.cloud.get(s.id)!.tags[TAG.cluster]!] } });
    const first = s.accounts.start({ clusterId: "next" });
    await s.world.run(30 * MINUTE);
    first.crash();
    const { operator } = s.accounts.start({ clusterId: "next" });
    await s.world.run(29 * MINUTE);
    assertEquals(s.state(), "Locked");
    await s.world.run(2 * MINUTE);
    assertEquals([s.accounts.names("gold"), operator.orphans.orphans.length], [["unlisted"], 1]);
  },
);

undeleteTest(
  "a database is purged when its window ends, even if another namespace asks for it",
  ONE_HOUR,
  async (s) => {
    await s.world.delete("orders");
    s.world.cluster.create("hostile", "orders", { providerId: s.id });
    await s.world.run(59 * MINUTE);
    assertEquals(s.state(), "Locked");
    await s.world.run(2 * MINUTE);
    assertEquals([s.state(), s.cloud.ledger.calls({ verb: "purge" }).length], ["gone", 1]);
  },
);

undeleteTest("a resource that observes a locked database keeps it from being purged", ONE_HOUR, async (s) => {
  await s.world.delete("orders");
  s.world.cluster.create("default", "viewer", { providerId: s.id, managementPolicy: "ObserveOnly" });
  await s.world.run(2 * HOUR);
  assertEquals([s.state(), s.world.condition("viewer", "Ready")], ["Locked", "False/Conflict"]);
});

undeleteTest("a cluster restore that undoes a deletion undeletes the database", ONE_HOUR, async (s) => {
  await s.world.run(MINUTE);
  const before = s.world.clock.monotonic();
  await s.world.run(MINUTE);
  await s.world.delete("orders");
  s.process.crash();
  s.world.cluster.restore(before, 1_000_000);
  s.accounts.start();
  await s.world.run(2 * HOUR);
  assertEquals([s.state(), s.world.condition("orders", "Ready")], ["Available", "True/Available"]);
});

undeleteTest(
  "a recorded database that another cluster has locked is reported, not undeleted",
  {},
  async (s) => {
    s.cloud.edit(s.id, { state: "Locked", purgeAt: s.world.clock.now() + HOUR });
    retag({ [TAG.cluster]: "elsewhere" })(s);
    await s.world.run(2 * HOUR);
    assertEquals([s.state(), s.world.condition("orders", "Synced")], ["Locked", "False/Conflict"]);
  },
);

undeleteTest("the leftovers of a dropped database are removed before it is recreated", {}, async (s) => {
  s.cloud.remove(s.id);
  await s.world.run(HOUR);
  assertEquals(s.cloud.ledger.mutatingCalls().map(({ verb }) => verb), ["create", "purge", "create"]);
});

for (const [downtimeMinutes, expected] of [[100, "gone"], [200, "Locked"]] as const) {
  undeleteTest(
    `after ${downtimeMinutes} minutes without an operator, a database that was locked for 60 is ${expected}`,
    ONE_HOUR,
    async (s) => {
      await s.world.delete("orders");
      s.process.crash();
      await s.world.run(downtimeMinutes * MINUTE);
      s.accounts.start();
      await s.world.run(MINUTE);
      assertEquals([s.state(), s.reasons().includes("PurgePostponed")], [expected, expected === "Locked"]);
      if (expected === "gone") return;
      assertEquals(s.minutesLeft(), 24 * 60 - 1);
      await s.world.run(24 * HOUR);
      assertEquals(s.state(), "gone");
    },
  );
}

/** Creates a paused resource, which keeps the status that it is given. */
function claim({ world }: UndeleteRig, key: string, spec: Spec, status: ExternalDatabaseStatus = {}): void {
  const [namespace, name] = key.split("/") as [string, string];
  world.cluster.create(namespace, name, { ...spec, paused: true }, { finalizers: [FINALIZER] });
  world.cluster.setStatus(namespace, name, status);
}

const NO_RESPONSE = new KubeError("timeout", "no response");
const NAMED_SHOP = { databaseName: "shop" };

/** What happens to a locked database named "shop" just before its purge, and whether it is then kept. */
const LAST_MOMENT: Record<string, [Change, "kept" | "purged"]> = {
  "it turns out to be a copy": [retag({ [TAG.original]: "another" }), "kept"],
  "it is tagged as retained": [tagRetained, "kept"],
  "it is tagged with another cluster": [retag({ [TAG.cluster]: "elsewhere" }), "kept"],
  "it is tagged with another class": [retag({ [TAG.className]: "silver" }), "kept"],
  "it is tagged with an unwatched namespace": [retag({ [TAG.namespace]: "unwatched" }), "kept"],
  "it is unlocked": [(s) => s.cloud.edit(s.id, { state: "Available", purgeAt: undefined }), "kept"],
  "it gets a later purge time": [(s) => s.cloud.edit(s.id, { purgeAt: s.world.clock.now() + HOUR }), "kept"],
  "the server's clock falls behind": [({ accounts, cloud, id }) => {
    const purgeAt = new Date(cloud.get(id)!.purgeAt!).toISOString();
    accounts.fields.set(id, { lock: { purgeAt, remainingSeconds: 600, otherLogins: [] } });
  }, "kept"],
  "the resources cannot be listed": [(s) => s.world.refuse("list", NO_RESPONSE), "kept"],
  "a resource waits for its databaseName": [(s) => claim(s, "default/new", NAMED_SHOP), "kept"],
  "a resource that waits for its databaseName skips it": [(s) => {
    claim(s, "default/orders", NAMED_SHOP);
    s.world.cluster.annotate("default", "orders", skipping(s.id).annotations);
  }, "purged"],
  "a resource asks to adopt it": [(s) => claim(s, "default/new", { providerId: s.id }), "kept"],
  "another namespace records it": [(s) => claim(s, "other/new", {}, { providerId: s.id }), "kept"],
  "another namespace is switching to it": [
    (s) => claim(s, "other/new", {}, { providerId: "old", internal: { repointingTo: s.id } }),
    "kept",
  ],
  "another namespace asks for its names": [(s) => claim(s, "other/orders", NAMED_SHOP), "purged"],
  "a resource waits for another databaseName": [
    (s) => claim(s, "default/new", { databaseName: "b" }),
    "purged",
  ],
  "it is recorded by a resource that the operator has released": [(s) => {
    claim(s, "default/new", {}, { providerId: s.id });
    s.world.cluster.meta("default", "new", { finalizers: ["example.com/other"] });
    s.world.cluster.delete("default", "new");
  }, "purged"],
  "a resource with its name got a database without seeing it": [
    (s) => claim(s, "default/orders", {}, { providerId: "b" }),
    "kept",
  ],
  "a resource with its name chose another database": [
    (s) =>
      claim(s, "default/orders", NAMED_SHOP, { providerId: "b", internal: { ignoresPredecessors: true } }),
    "purged",
  ],
};
for (const [name, [change, outcome]] of Object.entries(LAST_MOMENT)) {
  undeleteTest(`a database that is due is ${outcome} if ${name}`, { recoveryWindow: "2m" }, async (s) => {
    s.accounts.fields.set(s.id, NAMED_SHOP);
    await s.process.stop();
    s.accounts.start({ namespaces: ["default", "other"] });
    await s.world.delete("orders");
    await s.world.run(2 * MINUTE - 5_000);
    change(s);
    await s.world.run(2 * POLL_INTERVAL);
    // The provider may refuse too, but the operator must not rely on that.
    assertEquals(s.cloud.ledger.calls({ verb: "purge" }).length, outcome === "kept" ? 0 : 1);
  });
}

for (const [namespace, delayMs] of [["other", 0], ["default", 9_000]] as const) {
  undeleteTest(
    `the list for one purge is not reused ${delayMs} ms later in namespace ${namespace}`,
    {},
    async (s) => {
      const { world, cloud } = s;
      world.cluster.create(namespace, "second");
      await world.run(MINUTE);
      const { id } = cloud.databases().find((d) => d.id !== s.id)!;
      await world.delete("orders");
      world.cluster.delete(namespace, "second");
      await world.run(MINUTE);
      world.waive("purge-early", "The scenario makes both purges due at the same time");
      const purgeAt = world.clock.now() + POLL_INTERVAL + MINUTE;
      cloud.edit(s.id, { purgeAt });
      cloud.edit(id, { purgeAt: purgeAt + 500 });
      cloud.faults.add({ verbs: ["purge"], times: 1, fault: { delayMs: 1_000 + delayMs } });
      await world.waitFor(() => cloud.ledger.calls({ verb: "purge" }).length > 0, 2 * POLL_INTERVAL, 500);
      world.cluster.silenceWatches();
      claim(s, `${namespace}/second`, {});
      await world.run(MINUTE);
      assertEquals([s.state(), cloud.get(id)?.state], ["gone", "Locked"]);
    },
  );
}

undeleteTest(
  "nothing is purged until the resources of all namespaces have been listed",
  ONE_HOUR,
  async (s) => {
    await s.world.delete("orders");
    s.process.crash();
    claim(s, "other/new", {}, { providerId: s.id });
    const { list } = s.world.cluster;
    s.world.cluster.list = (request) => request.namespace ? list(request) : Promise.reject(NO_RESPONSE);
    s.accounts.start();
    await s.world.run(HOUR + POLL_INTERVAL);
    assertEquals(s.state(), "Locked");
  },
);

undeleteTest(
  "nothing is purged until a poll has shown whether other databases are missing",
  ONE_HOUR,
  async (s) => {
    await s.process.stop();
    s.cloud.faults.add({ verbs: ["list"], fault: { response: "lost" } });
    s.accounts.start();
    await s.world.delete("orders");
    await s.world.run(HOUR + POLL_INTERVAL);
    assertEquals(s.state(), "Locked");
  },
);

undeleteTest(
  "a retained tag from an earlier policy does not keep a deleted database",
  ONE_HOUR,
  async (s) => {
    tagRetained(s);
    await s.world.delete("orders");
    await s.world.run(HOUR + MINUTE);
    assertEquals(s.state(), "gone");
  },
);

undeleteTest(
  "policy Retain unlocks a database that already has the retained tag",
  { deletionPolicy: "Retain" },
  async (s) => {
    tagRetained(s);
    s.cloud.edit(s.id, { state: "Locked", purgeAt: s.world.clock.now() + HOUR });
    await s.world.delete("orders");
    assertEquals(s.state(), "Available");
  },
);

undeleteTest("nothing is purged while the circuit breaker is open", ONE_HOUR, async (s) => {
  await s.world.delete("orders");
  const names = await fleet(s.world, 4);
  for (const name of names) s.cloud.remove(s.world.get(name)!.status!.providerId!);
  await s.world.run(2 * HOUR);
  assertEquals([s.state(), s.world.condition(names[0]!, "Synced")], ["Locked", "False/MassAbsence"]);
});

undeleteTest(
  "other logins are named when the database is locked, and their session delays the purge",
  ONE_HOUR,
  async (s) => {
    s.cloud.edit(s.id, { otherLogins: ["backup"], purgeRefusal: "backup has a session" });
    await s.world.delete("orders");
    assertStringIncludes(
      s.world.events.find((e) => e.reason === "LoginsKeepAccess" && e.type === "Warning")!.note,
      "backup",
    );
    await s.world.run(3 * HOUR);
    assertEquals(s.state(), "Locked");
    assertEquals(s.reasons().filter((reason) => reason === "PurgeBlocked").length, 1);
    s.cloud.edit(s.id, { purgeRefusal: undefined });
    await s.world.run(2 * POLL_INTERVAL);
    assertEquals(s.state(), "gone");
  },
);

undeleteTest(
  "changing the policy to Retain after a lock with a lost response keeps the database",
  ONE_HOUR,
  async (s) => {
    s.cloud.faults.loseResponse("lock", 1_000);
    s.world.cluster.delete("default", "orders");
    await s.world.waitFor(() => s.state() === "Locked");
    s.world.cluster.edit("default", "orders", { deletionPolicy: "Retain" });
    await s.world.gone("orders", 10 * MINUTE);
    await s.world.run(2 * HOUR);
    assertEquals(s.state(), "Available");
  },
);

undeleteTest(
  "changing the policy to Retain just before the finalizer is removed keeps the database",
  ONE_HOUR,
  async (s) => {
    const { cluster } = s.world;
    const patch = cluster.patch;
    cluster.patch = (...args) => {
      cluster.patch = patch;
      cluster.edit("default", "orders", { deletionPolicy: "Retain" });
      return patch.apply(cluster, args);
    };
    await s.world.delete("orders");
    await s.world.run(2 * HOUR);
    assertEquals(s.state(), "Available");
  },
);

undeleteTest(
  "an observer that is set to Full just before its finalizer is removed is not released",
  {},
  async (s) => {
    const { cluster } = s.world;
    cluster.edit("default", "orders", { managementPolicy: "ObserveOnly" });
    await s.world.run(MINUTE);
    const patch = cluster.patch;
    cluster.patch = (...args) => {
      cluster.patch = patch;
      cluster.edit("default", "orders", { managementPolicy: "Full" });
      return patch.apply(cluster, args);
    };
    await s.world.delete("orders");
    assertEquals(s.state(), "Locked");
  },
);

undeleteTest(
  "a lock is not sent if the class forbids the deletion meanwhile",
  { deletionPolicy: "Delete" },
  async (s) => {
    s.cloud.faults.add({ verbs: ["get"], times: 1, fault: { delayMs: 5_000 } });
    s.world.cluster.delete("default", "orders");
    await s.world.run(1_000);
    await s.editClass({ allowed: { deletionPolicies: ["Retain"] } });
    await s.world.run(MINUTE);
    assertEquals(s.state(), "Available");
  },
);

undeleteTest("deleting the CRD locks nothing", ONE_HOUR, async (s) => {
  s.world.cluster.crd = "terminating";
  await s.world.delete("orders");
  assertEquals(s.state(), "Available");
});

undeleteTest(
  "a database with another owner on its server is reported, and its deletion waits",
  ONE_HOUR,
  async (s) => {
    s.cloud.edit(s.id, { conflict: "The role dba owns the database." });
    await s.world.reaches("orders", "Synced", "False/Conflict", 2 * POLL_INTERVAL);
    s.world.cluster.delete("default", "orders");
    await s.world.run(HOUR);
    assertStringIncludes(s.world.message("orders"), "dba");
    s.cloud.edit(s.id, { conflict: undefined });
    await s.world.gone("orders", 10 * MINUTE);
    assertEquals(s.state(), "Locked");
  },
);

const RANGE = { allowed: { recoveryWindow: { min: "2h", max: "3h" } } };
for (
  const [recoveryWindow, minutes, limits] of [["0s", 120, RANGE], ["1d", 180, RANGE], [
    "31d",
    30 * 24 * 60,
    {},
  ]] as const
) {
  undeleteTest(
    `a recovery window of ${recoveryWindow} outside the class's range is reported, and the nearest applies`,
    { recoveryWindow },
    async (s) => {
      await s.world.reaches("orders", "Synced", "False/NotAllowed");
      await s.world.delete("orders");
      assertEquals(s.minutesLeft(), minutes);
    },
    limits,
  );
}

undeleteTest(
  "editing the class's default does not shorten the window of an existing database",
  {},
  async (s) => {
    await s.editClass({ defaults: { recoveryWindow: "0s" } });
    s.process.restart();
    await s.world.delete("orders");
    assertEquals(s.minutesLeft(), 40 * 24 * 60);
  },
  { defaults: { recoveryWindow: "40d" } },
);

undeleteTest("lowering the class's maximum does not shorten the window of an existing database", {
  recoveryWindow: "5h",
}, async (s) => {
  await s.editClass(RANGE);
  await s.world.delete("orders");
  assertEquals(s.minutesLeft(), 300);
});

undeleteTest("a former observer's window overrides the one that its database had", ONE_HOUR, async (s) => {
  const { world } = s;
  await world.delete("orders");
  world.cluster.create("default", "next", {
    managementPolicy: "ObserveOnly",
    providerId: s.id,
    recoveryWindow: "10m",
  });
  await world.run(MINUTE);
  world.cluster.edit("default", "next", { managementPolicy: "Full", deletionPolicy: "Delete" });
  await world.available("next");
  await world.delete("next");
  assertEquals([s.state(), s.minutesLeft()], ["Locked", 10]);
});

undeleteTest("editing the spec shortens the window", {}, async (s) => {
  s.world.cluster.edit("default", "orders", { recoveryWindow: "0s" });
  await s.world.delete("orders");
  assertEquals(s.state(), "gone");
});

undeleteTest(
  "editing the class does not turn onMissing of an existing database to Recreate",
  {},
  async (s) => {
    await s.editClass({ defaults: { onMissing: "Recreate" } });
    s.cloud.remove(s.id);
    await s.world.run(HOUR);
    assertEquals([s.cloud.databases(), s.world.condition("orders", "Ready")], [[], "False/ExternalMissing"]);
  },
  { defaults: { onMissing: "Report" } },
);

undeleteTest(
  "a provider's default of Report prevents an empty replacement, and deletion removes the leftovers",
  {},
  async (s) => {
    s.accounts.infos.set("gold", { defaultOnMissing: "Report" });
    await s.world.run(2 * MINUTE);
    s.cloud.remove(s.id);
    await s.world.run(HOUR);
    assertEquals([s.cloud.databases(), s.world.condition("orders", "Ready")], [[], "False/ExternalMissing"]);
    await s.world.delete("orders", HOUR);
    assertEquals(s.cloud.ledger.calls({ verb: "purge" }).length, 1);
  },
);

undeleteTest("a retained database that its successor adopts is repaired, and retained again", {
  deletionPolicy: "Retain",
}, async (s) => {
  await s.world.delete("orders");
  await provision(s.world, "orders", { providerId: s.id });
  s.world.cluster.edit("default", "orders", { sizeGb: 50 });
  await s.world.waitFor(() => s.cloud.get(s.id)?.sizeGb === 50);
  await s.world.available("orders");
  await s.world.delete("orders");
  assertEquals(s.state(), "Available");
});

undeleteTest("a rotation interval below the class's minimum is reported, and the minimum applies", {
  connectionSecretRef: {},
  rotation: { interval: "1s" },
}, async (s) => {
  const password = () => s.world.secrets.read("orders-connection")?.["password"];
  const first = password();
  await s.world.run(59 * MINUTE);
  assertEquals([password(), s.world.condition("orders", "Synced")], [first, "False/NotAllowed"]);
  await s.world.run(2 * MINUTE);
  assertNotEquals(password(), first);
});

Deno.test("a class reports a recovery window that its provider does not support", () =>
  withAccounts(async (accounts, world, classes) => {
    accounts.cloud("silver").configure({ undelete: true });
    classes.apply("default", { ...GOLD, defaults: ONE_HOUR });
    classes.apply("minimum", { ...GOLD, allowed: { recoveryWindow: { min: "1h" } } });
    classes.apply("unset", GOLD);
    classes.apply("supported", { ...GOLD, parameters: { cloud: "silver" }, defaults: ONE_HOUR });
    accounts.start();
    await world.run(MINUTE);
    assertEquals(
      ["default", "minimum", "unset", "supported"].map((name) => classes.condition(name, "Configured")),
      ["False/Warning", "False/Warning", "none", "none"],
    );
    classes.apply("default", GOLD);
    await world.run(MINUTE);
    assertNotEquals(classes.condition("default", "Configured"), "False/Warning");
  }));

const DROP = "DROP DATABASE legacy;";

for (const recoveryWindow of ["0s", "1h"]) {
  undeleteTest(
    `a database that the operator did not create stays locked after ${recoveryWindow}, and is reported once`,
    { recoveryWindow },
    async (s) => {
      s.accounts.fields.set(s.id, { dropAdvice: DROP });
      await s.world.delete("orders");
      await s.world.run(3 * HOUR);
      s.process.restart();
      await s.world.run(3 * HOUR);
      const warnings = s.world.events.filter(({ type }) => type === "Warning");
      assertEquals([s.state(), warnings.map(({ note }) => note.endsWith(DROP))], ["Locked", [true]]);

      assertEquals(await provision(s.world, "orders", { recoveryWindow }), s.id);
      await s.world.delete("orders");
      await s.world.run(2 * HOUR);
      assertEquals(s.world.events.filter(({ note }) => note.endsWith(DROP)).length, 2);
    },
  );
}

undeleteTest("nobody is told to drop a database that a resource waits for", ONE_HOUR, async (s) => {
  s.accounts.fields.set(s.id, { dropAdvice: DROP });
  await s.world.delete("orders");
  s.world.cluster.create("default", "orders", { version: "15" });
  await s.world.run(3 * HOUR);
  assertEquals(s.world.events.filter(({ note }) => note.includes(DROP)), []);
});

for (const withStatus of [false, true]) {
  for (const [when, spec] of [["in sync", {}], ["drifted", { version: "13" }]] as const) {
    undeleteTest(
      `a policy that was set while ${when} survives the cluster (backup with status: ${withStatus})`,
      {},
      async (s) => {
        const saved = s.world.get("orders")!;
        s.world.cluster.edit("default", "orders", { ...spec, deletionPolicy: "Retain" });
        await s.world.run(MINUTE);
        s.process.crash();
        s.world.cluster.vanish("default", "orders");
        await s.editClass({ recovery: { previousClusters: [s.cloud.get(s.id)!.tags[TAG.cluster]!] } });
        applyFromBackup(s.world, saved, withStatus);
        s.accounts.start({ clusterId: "next" });
        await s.world.run(2 * POLL_INTERVAL);
        await s.world.available("orders");
        const { providerId, policies } = s.world.get("orders")!.status!;
        assertEquals([providerId, policies?.deletionPolicy], [s.id, "Retain"]);
      },
    );
  }
}

undeleteTest(
  "a provider that ignores the policies tag is reported, and asked again with backoff",
  {},
  async (s) => {
    s.accounts.fields.set(s.id, { tags: { ...s.cloud.get(s.id)!.tags } });
    s.world.cluster.edit("default", "orders", { deletionPolicy: "Retain" });
    await s.world.run(10 * MINUTE);
    assertEquals([s.world.condition("orders", "Ready"), s.world.condition("orders", "Synced")], [
      "True/Available",
      "False/UpdateFailed",
    ]);
    assert(s.cloud.ledger.calls({ verb: "modify" }).length < 10);
  },
);
