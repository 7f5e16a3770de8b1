/**
 * What a cluster may do with the databases of another cluster or an earlier namespace, under `spec.recovery` or
 * a grant. `tests/e2e/docs/get_data_back_test.ts` has the main cases with real sessions.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { SECRET_ANNOTATION, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { noBuckets } from "../../../src/backups/open_bucket.ts";
import {
  type DatabaseProvider,
  type EnabledLogin,
  MAIN_LOGIN,
  patched,
} from "../../../src/providers/provider.ts";
import { changesHands, checkNoClients } from "../../../src/providers/sql/requests.ts";
import { lostByTag } from "../../../src/resource/model/tenancy.ts";
import { sleep } from "../../../src/util/wait.ts";
import { OWN_NAMESPACE } from "../../support/accounts.ts";
import { HOUR, MINUTE, provision } from "../../support/fleet.ts";
import { FakeClasses } from "../../support/kube/classes.ts";
import { showing } from "../../support/overlay.ts";
import { inWorld, type Process, type World } from "../../support/world.ts";

const SECRET = { namespace: "default", name: "orders-connection" };
const REPLACES_WEST = { recovery: { previousClusters: ["west"] } };

/** Clusters that take turns, and one database that has an application's session, as on a database server. */
class Clusters {
  readonly classes: FakeClasses;
  id = "";
  hasSession = true;
  /** Whether the password has changed since the Secret was saved. */
  wasRotated = false;
  logins: EnabledLogin[] | undefined = [{ ...MAIN_LOGIN, username: "app" }];
  /** Called when the operator starts to test a password. */
  onLogin = () => {};
  #process: Process | undefined;

  constructor(readonly world: World) {
    this.classes = new FakeClasses(world.clock);
  }

  get tags() {
    return this.world.cloud.get(this.id)!.tags;
  }

  retag(tags: Record<string, string | null>): void {
    this.world.cloud.edit(this.id, { tags: patched(this.tags, tags) });
  }

  editClass(spec: Partial<ClassSpec>): void {
    this.classes.apply("gold", { provider: "simulated", ...spec }, { isDefault: true });
  }

  /** Loses the cluster's resources but not its Secrets, and starts the operator of the cluster with this ID. */
  switchTo(clusterId: string, spec: Partial<ClassSpec> = {}): void {
    const { world } = this;
    this.#process?.crash();
    for (const { metadata } of world.cluster.all()) world.cluster.vanish(metadata.namespace, metadata.name);
    this.editClass(spec);
    const classes = {
      port: this.classes,
      ownNamespace: OWN_NAMESPACE,
      openBucket: noBuckets,
      createProvider: () => this.#provider(),
    };
    this.#process = world.start({ clusterId, classes, provider: undefined });
  }

  /** Creates a resource, and returns whether it gets the database. */
  async takes(spec: Partial<ExternalDatabaseSpec> = {}, name = "orders"): Promise<boolean> {
    const { metadata } = this.world.cluster.create("default", name, spec);
    await this.world.run(5 * MINUTE);
    return this.tags[TAG.uid] === metadata.uid;
  }

  grant(): Partial<ClassSpec> {
    return { adoption: [{ namespace: "default", providerIds: [this.id] }] };
  }

  async release(deletionPolicy: "Retain" | "Delete"): Promise<void> {
    this.world.cluster.edit("default", "orders", { deletionPolicy });
    await this.world.delete("orders");
  }

  loseSecret(): void {
    this.world.secrets.store.delete(SECRET, undefined, "user");
  }

  #provider(): DatabaseProvider {
    const { world } = this;
    const inner = showing(
      world.provider(),
      (database) => ({
        ...database,
        access: { type: "postgresql", username: "app", ...(this.logins && { logins: this.logins }) },
      }),
    );
    return {
      ...inner,
      tag: async (id, tags, call) => {
        if (call.handover?.unlessInUse && this.hasSession) checkNoClients(["app"]);
        if (changesHands(this.tags, patched(this.tags, tags), { handover: call.handover })) {
          this.hasSession = false;
        }
        return await inner.tag(id, tags, call);
      },
      logins: {
        ...inner.logins!,
        test: async () => {
          this.onLogin();
          await sleep(world.clock, 2_000);
          return this.wasRotated ? "wrong password" : undefined;
        },
      },
    };
  }
}

/** Runs a test that starts with the resource `orders` in the cluster "west". */
function test(name: string, body: (clusters: Clusters, world: World) => Promise<void>): void {
  Deno.test(name, () =>
    inWorld({ undelete: true, passwords: "always" }, async (world) => {
      const clusters = new Clusters(world);
      clusters.switchTo("west");
      clusters.id = await provision(world, "orders", { recoveryWindow: "1h" });
      await body(clusters, world);
    }));
}

type Changes = Record<string, (clusters: Clusters) => unknown>;

const annotateSecret = (key: string, value: string) => ({ world }: Clusters) => {
  const path = `/metadata/annotations/${key.replace("/", "~1")}`;
  world.secrets.store.patch(SECRET, [{ op: "add", path, value }], "user");
};

const USELESS_SECRETS: Changes = {
  "the Secret is lost": (c) => c.loseSecret(),
  "the Secret's password is outdated": (c) => c.wasRotated = true,
  "the Secret was edited": annotateSecret(SECRET_ANNOTATION.checksum, "0"),
  "the Secret is for another database": annotateSecret(SECRET_ANNOTATION.providerId, "db-other"),
  "the Secret's login is disabled": (c) => c.logins = [],
  "the provider cannot test the Secret": (c) => c.logins = undefined,
};

test("a working Secret takes a previous cluster's database from under a session", async (c) => {
  c.switchTo("east", REPLACES_WEST);
  assertEquals([await c.takes(), c.hasSession], [true, true]);
});

for (const [what, change] of Object.entries(USELESS_SECRETS)) {
  test(`a previous cluster's database with a session is not taken if ${what}`, async (c, world) => {
    c.switchTo("east", REPLACES_WEST);
    change(c);
    assertEquals([await c.takes(), world.condition("orders", "Synced")], [false, "False/DatabaseExists"]);
  });
}

test("a session does not hold up the return of a retained database", async (c) => {
  await c.release("Retain");
  c.switchTo("east", REPLACES_WEST);
  c.loseSecret();
  assertEquals([await c.takes(), c.hasSession], [true, true]);
});

test(
  "a database is not taken if its cluster is removed from the list at the last moment",
  async (c, world) => {
    c.switchTo("east", REPLACES_WEST);
    c.onLogin = () => c.editClass({});
    assertEquals([await c.takes({ providerId: c.id }), world.condition("orders", "Synced")], [
      false,
      "False/Conflict",
    ]);
  },
);

test(
  "a database is not taken if namespaceMatch is removed while its last owner is looked up",
  async (c, world) => {
    await c.release("Retain");
    c.switchTo("west", { recovery: { namespaceMatch: "Name" } });
    world.kube.recreateNamespace("default");
    world.cluster.fault = async ({ verb, key }) => {
      if (verb !== "get" || key?.name !== "orders") return;
      c.editClass({});
      await sleep(world.clock, 2_000);
    };
    assertEquals(await c.takes({ providerId: c.id }, "sales"), false);
  },
);

test("a locked database gets a full window in each cluster that inherits it", async (c, world) => {
  await c.release("Delete");
  await world.run(50 * MINUTE);
  for (const cluster of ["east", "north"]) {
    c.switchTo(cluster, REPLACES_WEST);
    await world.run(50 * MINUTE);
    assertEquals(world.cloud.get(c.id)?.state, "Locked", cluster);
  }
});

const NOT_INHERITED: Changes = {
  "its cluster is not listed": (c) => c.retag({ [TAG.cluster]: "north" }),
  "its class is another": (c) => c.retag({ [TAG.className]: "silver" }),
  "it was taken from this cluster": (c) => c.retag(lostByTag({ [TAG.cluster]: "east" }, "west", true)),
};

for (const [what, change] of Object.entries(NOT_INHERITED)) {
  test(
    `another cluster's database is neither taken nor reported as an orphan if ${what}`,
    async (c, world) => {
      c.switchTo("east", REPLACES_WEST);
      change(c);
      assertEquals(await c.takes({ providerId: c.id }), false);
      await world.run(HOUR);
      assertEquals(world.logged("OrphanFound"), []);
    },
  );

  test(`another cluster's locked database is not purged if ${what}`, async (c, world) => {
    await c.release("Delete");
    c.switchTo("east", REPLACES_WEST);
    change(c);
    await world.run(3 * HOUR);
    assertEquals(world.cloud.get(c.id)?.state, "Locked");
  });
}

test("a copy of a previous cluster's database is not taken", async (c, world) => {
  c.switchTo("east", REPLACES_WEST);
  c.hasSession = false;
  c.id = world.clone(c.id);
  assertEquals(await c.takes({ providerId: c.id }), false);
});

test("a previous cluster's database is not taken from a resource that still records it", async (c, world) => {
  world.cluster.edit("default", "orders", { paused: true });
  await world.reaches("orders", "Synced", "False/Paused");
  c.retag({ [TAG.cluster]: "north" });
  c.editClass({ recovery: { previousClusters: ["north"] } });
  c.hasSession = false;
  assertEquals(await c.takes({ providerId: c.id }, "rival"), false);
});

test("a database does not return to any cluster that lost it", async (c) => {
  const recovery = { previousClusters: ["west", "east", "north"] };
  for (
    const [cluster, returns] of [["east", true], ["north", true], ["east", false], ["west", false]] as const
  ) {
    c.switchTo(cluster, { recovery });
    assertEquals(await c.takes(), returns, cluster);
  }
});

test("two clusters with the same ID do not take a database back and forth", async (c, world) => {
  const original = world.kube.namespaceUid("default");
  for (const [namespaceUid, returns] of [["another", true], [original, false]] as const) {
    c.switchTo("west", REPLACES_WEST);
    world.kube.namespaceUid = () => namespaceUid;
    assertEquals(await c.takes(), returns, namespaceUid);
  }
});

for (
  const [what, cluster, namespaceMatch, retained, returns] of [
    ["returns an earlier namespace's retained database", "west", "Name", true, true],
    ["does not return an earlier namespace's retained database", "west", "UID", true, false],
    ["does not return a database that was left in use", "west", "Name", false, false],
    ["does not return another cluster's database", "east", "Name", true, false],
  ] as const
) {
  test(`namespaceMatch: ${namespaceMatch} ${what}`, async (c, world) => {
    if (retained) await c.release("Retain");
    c.switchTo(cluster, { recovery: { namespaceMatch } });
    world.kube.recreateNamespace("default");
    if (!returns) {
      await c.takes({ providerId: c.id, managementPolicy: "ObserveOnly" }, "viewer");
      assertEquals(world.condition("viewer", "Synced"), "False/Conflict");
    }
    assertEquals(await c.takes({ providerId: c.id }), returns);
  });
}

test("a migration with a grant keeps the session", async (c, world) => {
  await c.release("Retain");
  c.switchTo("east", c.grant());
  assertEquals([await c.takes({ providerId: c.id }), c.hasSession], [true, true]);
  assertEquals(world.get("orders")?.status?.policies?.driftPolicy, "Repair");
});

const NOT_A_MIGRATION: Changes = {
  ...USELESS_SECRETS,
  "the database was not retained": (c) => c.retag({ [TAG.retained]: null }),
  "the namespace has another name": (c) => c.retag({ [TAG.namespace]: "shop" }),
  "the resource has another name": (c) => c.retag({ [TAG.crName]: "sales" }),
  "the class has another name": (c) => c.retag({ [TAG.className]: "silver" }),
  "the namespace was created again": (c) => c.retag({ [TAG.cluster]: "east", [TAG.namespaceUid]: "earlier" }),
};

for (const [what, change] of Object.entries(NOT_A_MIGRATION)) {
  test(`an adoption with a grant ends the former access if ${what}`, async (c) => {
    await c.release("Retain");
    c.switchTo("east", c.grant());
    change(c);
    assertEquals([await c.takes({ providerId: c.id }), c.hasSession], [true, false]);
  });
}
