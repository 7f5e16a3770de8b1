/**
 * Every restore point can be restored, and stays for as long as it may hold the last good data.
 *
 * @module
 */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { restorePointsOf } from "../../../src/api/restore_points.ts";
import { copy } from "../../../src/plugin/commands/copy.ts";
import { move } from "../../../src/plugin/commands/move.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { status } from "../../../src/plugin/commands/status.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { SILVER } from "../../support/accounts.ts";
import { HOUR, MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { type Origin, ORIGINS, originTests } from "../../support/origins.ts";
import { runPlugin } from "../../support/plugin.ts";
import { leftBehindIn } from "../../support/points.ts";
import { followSkipAdvice } from "../../support/skips.ts";
import { requestTransfer } from "../../support/transfers/requests.ts";
import { backUp } from "../../support/transfers/server_backup.ts";
import { inWorld, type World } from "../../support/world.ts";
import { setUpTransfer } from "./transfer_rig.ts";

const WEEK = 7 * 24 * HOUR;
const SPEC = { connectionSecretRef: {} };
/** The operator does not recreate a database that `spec.providerId` names. */
const RECREATE = { onMissing: "Recreate", providerId: undefined } as const;

/** Provisions `orders`, whose data is marked by the row that `mark` writes. */
async function setUp(world: World, origin?: Origin) {
  const rig = await setUpTransfer(world, "Move", origin);
  rig.edit({ onMissing: "Report" }); // The default on real servers.
  const { storage, oracle } = rig.transfers;
  const live = (name = "orders") => storage.read(world.get(name)!.status!.providerId!);
  const command = async (verb: typeof move, args: string, name = "orders") => {
    await runPlugin(world, verb, `${name} ${args} --yes`.replace("  ", " "));
    await world.available(name);
  };
  return {
    ...rig,
    live,
    command,
    /** Writes a row, and returns a function that tells whether a resource's database has it. */
    mark(): (name?: string) => boolean {
      oracle.write();
      const row = live().data.rows.at(-1)!;
      return (name) => live(name).data.rows.includes(row);
    },
    points: (name = "orders") => restorePointsOf(world.get(name)!, world.cluster.all()),
    copyOrders: (name: string) => provision(world, name, { restoreFrom: { database: { name: "orders" } } }),
    /** Moves the database, and returns its old ID. */
    async move(): Promise<string> {
      const old = rig.id();
      await command(move, "");
      return old;
    },
    /** Drops the live database, and waits until the operator has noticed. */
    async drop(): Promise<void> {
      world.cloud.remove(rig.id());
      await world.run(2 * POLL_INTERVAL);
    },
    /** Lets the default window of all restore points end. */
    async expire(): Promise<void> {
      rig.transfers.age(WEEK - HOUR / 2);
      await world.run(2 * HOUR);
    },
    /** Runs the first command of a message, which must be a restore. */
    async follow(message: string): Promise<void> {
      const [, name, from] = /^[^`]*?kubectl edb restore (\S+) (--from=\S+) -n default"/.exec(message) ?? [];
      assert(name && from, message);
      await command(restore, from, name);
    },
  };
}

type Rig = Awaited<ReturnType<typeof setUp>>;

function pointsTest(
  name: string,
  body: (rig: Rig) => Promise<void>,
  origins: readonly Origin[] = ORIGINS,
): void {
  originTests(
    name,
    origins,
    (origin) => inWorld({ undelete: true }, async (world) => await body(await setUp(world, origin))),
  );
}

/** Defines a test that expects a purge. The operator never purges an import. */
function purgeTest(name: string, body: (rig: Rig) => Promise<void>): void {
  pointsTest(name, body, ["created"]);
}

function warningsOf({ world }: Rig): number {
  return world.logged("OldDatabaseOpen").length;
}

pointsTest("after two restores, the listed name of the original data restores it", async (rig) => {
  await rig.copyOrders("first");
  await rig.copyOrders("second");
  const hasRow = rig.mark();
  for (const name of ["first", "second"]) await rig.command(restore, `--from=${name}`);
  const original = rig.points().findLast(({ kind }) => kind === "Replaced")!.name;
  assertStringIncludes(await runPlugin(rig.world, status, "orders"), original);
  assert(!hasRow());
  await rig.command(restore, `--from=${original}`);
  assert(hasRow());
});

pointsTest("the list follows a move, after which an undo still works", async (rig) => {
  await rig.copyOrders("nightly");
  const hasRow = rig.mark();
  await rig.command(restore, "--from=nightly");
  await rig.move();
  assertEquals(rig.points().map(({ kind }) => kind), ["Moved", "Replaced", "Copy"]);
  await rig.command(restore, "--undo");
  assert(hasRow());
});

pointsTest("replaced data keeps its name in a move, and only then can be copied", async (rig) => {
  const hasRow = rig.mark();
  await rig.command(restore, "--from=source");
  const { name } = rig.points()[0]!;
  await assertRejects(() => runPlugin(rig.world, copy, `orders early --from=${name}`), Error, "in place");
  await rig.move();
  await runPlugin(rig.world, copy, `orders opened --from=${name}`);
  assert(hasRow("opened"));
});

pointsTest("the list follows a rename", async (rig) => {
  const { world } = rig;
  await rig.copyOrders("nightly");
  const hasRow = rig.mark();
  await rig.move();
  const providerId = rig.id();
  await world.delete("orders");
  await provision(world, "shop", { ...SPEC, providerId });
  assertEquals(rig.points("shop").map(({ kind }) => kind), ["Moved", "Copy"]);
  await rig.command(restore, "--from=nightly", "shop");
  assert(!hasRow("shop"));
  await rig.command(
    restore,
    `--from=${rig.points("shop").find(({ kind }) => kind === "Moved")!.name}`,
    "shop",
  );
  assert(hasRow("shop"));
});

pointsTest("another resource cannot restore what a move has left behind", async (rig) => {
  const { world, transfers } = rig;
  await rig.move();
  // A status is no proof of ownership.
  world.editStatus("source", { restorePoints: leftBehindIn(world.get("orders")!.status) });
  requestTransfer(transfers, "source", rig.points()[0]!.intent);
  await world.run(MINUTE);
  assertEquals([world.get("source")!.status!.transfer?.phase, transfers.oracle.commits.length], [
    "Refused",
    1,
  ]);
});

pointsTest("an old database cannot be adopted, even if it is retained", async (rig) => {
  const { world } = rig;
  rig.edit({ deletionPolicy: "Retain" });
  const old = await rig.move();
  await world.delete("orders");
  world.cluster.create("default", "shop", { providerId: old });
  await world.run(POLL_INTERVAL);
  assertEquals([world.condition("shop", "Synced"), world.get("shop")!.status!.providerId], [
    "False/Conflict",
    undefined,
  ]);
});

pointsTest("the advice for a moved database that is lost restores the old one, however late", async (rig) => {
  await rig.copyOrders("older");
  const hasRow = rig.mark();
  await rig.move();
  await rig.drop();
  await rig.expire();
  await rig.follow(rig.world.message("orders", "Ready"));
  assert(hasRow());
});

pointsTest("an old database stays, and can be restored, after onMissing has started empty", async (rig) => {
  const hasRow = rig.mark();
  const old = await rig.move();
  rig.edit(RECREATE);
  await rig.drop();
  await rig.world.until(
    "a new database",
    () => rig.world.condition("orders", "Ready") === "True/Available",
    HOUR,
  );
  await rig.expire();
  assertEquals([rig.world.cloud.get(old)?.state, rig.points()[0]?.expiresAt], ["Locked", undefined]);
  await rig.follow(rig.world.events.find(({ reason }) => reason === "DatabaseReplaced")!.note);
  assert(hasRow());
});

pointsTest(
  "the database that onMissing made is undeleted after a deletion, with the old one as a restore point",
  async (rig) => {
    const { world } = rig;
    const hasRow = rig.mark();
    await rig.move();
    rig.edit(RECREATE);
    await rig.drop();
    await world.until("a new database", () => world.condition("orders", "Ready") === "True/Available", HOUR);
    const id = rig.id();
    await world.delete("orders");
    assertEquals(await provision(world, "orders", SPEC), id);
    await rig.expire();
    await rig.command(restore, `--from=${rig.points()[0]!.name}`);
    assert(hasRow());
  },
);

pointsTest("onMissing does not start empty beside replaced data, which stays", async (rig) => {
  await rig.copyOrders("nightly");
  const hasRow = rig.mark();
  await rig.command(restore, "--from=nightly");
  rig.edit(RECREATE);
  await rig.drop();
  await rig.expire();
  assertEquals(rig.world.condition("orders", "Ready"), "False/ExternalMissing");
  await rig.follow(rig.world.message("orders"));
  assert(hasRow());
});

for (const kind of ["Moved", "Replaced"]) {
  pointsTest(
    `a restore point of the kind ${kind} stays after someone has recreated the database`,
    async (rig) => {
      const hasRow = rig.mark();
      await (kind === "Moved" ? rig.move() : rig.command(restore, "--from=source"));
      rig.transfers.recreate(rig.id());
      await rig.world.run(POLL_INTERVAL + MINUTE);
      await rig.expire();
      assertEquals(rig.points().map((each) => [each.kind, each.expiresAt]), [[kind, undefined]]);
      await rig.command(restore, `--from=${rig.points()[0]!.name}`);
      assert(hasRow());
    },
  );
}

purgeTest("the status stops listing an old database once that is purged", async (rig) => {
  const old = await rig.move();
  await rig.expire();
  assertEquals([rig.world.cloud.get(old), rig.points()], [undefined, []]);
});

purgeTest("after a deletion, an old database goes with the purge of the new one", async (rig) => {
  const { world } = rig;
  const old = await rig.move();
  const ids = [old, rig.id()];
  rig.edit({ recoveryWindow: "4h" });
  await world.delete("orders");
  await rig.expire();
  assertEquals(ids.map((id) => world.cloud.get(id)?.state), ["Locked", "Locked"]);
  await world.run(3 * HOUR);
  assertEquals(ids.map((id) => world.cloud.get(id)), [undefined, undefined]);
});

for (const recoveryWindow of ["0s", "10m"]) {
  purgeTest(`a deletion with a window of ${recoveryWindow} also erases the old database`, async (rig) => {
    await rig.move();
    rig.edit({ recoveryWindow });
    await rig.world.delete("orders");
    await rig.world.run(HOUR);
    assertEquals(rig.world.cloud.databases().map(({ name }) => name), ["source"]);
  });

  purgeTest(`a deletion with a window of ${recoveryWindow} awaits an unpolled old server`, async (rig) => {
    const { world } = rig;
    const server = rig.transfers.servers.of(await rig.move())!;
    rig.edit({ recoveryWindow });
    await rig.process.stop();
    server.stop();
    world.cluster.delete("default", "orders");
    rig.start();
    await world.run(HOUR / 2);
    server.start();
    await world.run(HOUR / 2);
    assertEquals(world.cloud.databases().map(({ name }) => name), ["source"]);
  });

  purgeTest(`a deletion with a window of ${recoveryWindow} ignores an empty old server`, async (rig) => {
    const old = await rig.move();
    await rig.expire();
    rig.transfers.servers.of(old)!.stop();
    rig.edit({ recoveryWindow });
    await rig.world.delete("orders");
    await rig.world.run(HOUR);
    assertEquals(rig.world.cloud.databases().map(({ name }) => name), ["source"]);
  });
}

purgeTest("a deletion leaves the old database on a server that was removed from the class", async (rig) => {
  const old = await rig.move();
  rig.transfers.servers.of(old)!.lose();
  rig.edit({ recoveryWindow: "0s" });
  await rig.world.run(2 * POLL_INTERVAL);
  await rig.world.delete("orders");
  assertEquals(rig.world.cloud.databases().filter(({ name }) => name === "orders").map(({ id }) => id), [
    old,
  ]);
});

pointsTest("a deletion without a window keeps replaced data that a move has left behind", async (rig) => {
  await rig.command(restore, "--from=source");
  const old = await rig.move();
  rig.edit({ recoveryWindow: "0s" });
  await rig.world.delete("orders");
  await rig.world.run(HOUR);
  assertEquals(rig.transfers.storage.read(old).replaced.length, 1);
});

pointsTest("a deletion without a window keeps replaced data that no poll has shown yet", async (rig) => {
  const { world } = rig;
  await rig.command(restore, "--from=source");
  const old = await rig.move();
  const ids = [old, rig.id()];
  rig.edit({ recoveryWindow: "0s" });
  await rig.process.stop();
  world.cloud.faults.add({ verbs: ["list"], times: 5, fault: { response: API_ERRORS.unavailable } });
  rig.start();
  await world.delete("orders");
  await world.run(HOUR);
  assertEquals(ids.map((id) => world.cloud.get(id)?.state), ["Locked", "Locked"]);
  assertEquals(rig.transfers.storage.read(old).replaced.length, 1);
});

pointsTest("a deletion keeps replaced data that a move has left without an expiry", async (rig) => {
  await rig.command(restore, "--from=source");
  rig.edit({ deletionProtection: true });
  await rig.world.run(MINUTE);
  const old = await rig.move();
  rig.edit({ deletionProtection: false, recoveryWindow: "0s" });
  await rig.world.delete("orders");
  await rig.world.run(HOUR);
  assertEquals(rig.transfers.storage.read(old).replaced.length, 1);
});

pointsTest(
  "an old database keeps a same-named resource from starting empty, until that is asked for",
  async (rig) => {
    const { world } = rig;
    const hasRow = rig.mark();
    const old = await rig.move();
    await rig.drop();
    await world.delete("orders");
    world.cluster.create("default", "orders", SPEC);
    await rig.expire();
    assertEquals([world.condition("orders", "Ready"), world.cloud.get(old)?.state], [
      "False/DatabaseExists",
      "Locked",
    ]);
    const message = world.message("orders", "Ready");
    assertStringIncludes(message, "b.db.example:5432");
    await followSkipAdvice(world);
    await world.available("orders");
    await rig.expire();
    await rig.follow(world.events.find(({ reason }) => reason === "DatabaseSkipped")!.note);
    assert(hasRow());
  },
);

pointsTest("skipping another tenant's old database does not make it a restore point", async (rig) => {
  const { world } = rig;
  await rig.move();
  await rig.drop();
  for (const { metadata } of world.cluster.all()) await world.delete(metadata.name);
  world.kube.recreateNamespace("default");
  world.cluster.create("default", "orders");
  await followSkipAdvice(world);
  await world.available("orders");
  assertEquals(leftBehindIn(world.get("orders")!.status), undefined);
});

purgeTest("an old database whose data nobody wants is purged, although the new one is lost", async (rig) => {
  const old = await rig.move();
  await rig.drop();
  await rig.world.delete("orders");
  await rig.expire();
  assertEquals(rig.world.cloud.get(old), undefined);
});

pointsTest("an old database that a server's backup has reopened is locked, with one Warning", async (rig) => {
  const goBack = backUp(rig.transfers, "a");
  const old = await rig.move();
  goBack();
  assertEquals(rig.writable(), ["a", "b"]);
  await rig.world.run(4 * POLL_INTERVAL);
  assertEquals([rig.writable(), warningsOf(rig)], [["b"], 1]);
  assertEquals(leftBehindIn(rig.world.get("orders")!.status)?.map(({ providerId }) => providerId), [old]);
  assert(rig.world.events.some(({ type, reason }) => type === "Warning" && reason === "OldDatabaseOpen"));
  await rig.world.available("orders");
});

pointsTest("a reopened old database still belongs to its resource, despite a grant", async (rig) => {
  const { world, transfers } = rig;
  const goBack = backUp(transfers, "a");
  const providerId = await rig.move();
  const adoption = [{ namespace: "other", providerIds: [providerId] }];
  rig.classes.apply("gold", { ...rig.classes.get("gold")!.spec, adoption }, { isDefault: true });
  transfers.servers.of("b")!.stop();
  goBack();
  world.cluster.create("other", "taker", { providerId });
  await world.run(POLL_INTERVAL);
  transfers.servers.of("b")!.start();
  await world.run(4 * POLL_INTERVAL);
  assertEquals([world.get("other/taker")!.status!.providerId, rig.writable()], [undefined, ["b"]]);
});

const DOUBTS: Record<string, (rig: Rig) => unknown> = {
  "the new one is lost": (rig) => rig.world.cloud.remove(rig.id()),
  "the new one was recreated": (rig) => rig.transfers.recreate(rig.id()),
  "the new server is down": ({ transfers }) => transfers.servers.of("b")!.stop(),
  "its resource is paused": ({ edit }) => edit({ paused: true }),
};
for (const [what, change] of Object.entries(DOUBTS)) {
  pointsTest(`a reopened old database only gets a Warning if ${what}`, async (rig) => {
    const goBack = backUp(rig.transfers, "a");
    await rig.move();
    change(rig);
    goBack();
    await rig.world.run(4 * POLL_INTERVAL);
    assertEquals([rig.writable()[0], warningsOf(rig)], ["a", 1]);
  });
}

pointsTest(
  "if the new server goes back to before the move, the advice leads to the old data",
  async (rig) => {
    const { world } = rig;
    const goBack = backUp(rig.transfers, "b");
    const hasRow = rig.mark();
    await rig.move();
    goBack();
    await rig.expire();
    const advice = world.message("orders", "Ready");
    await rig.follow(advice);
    assert(hasRow());
  },
);

pointsTest(
  "if the new server goes back to the middle of the move, the advice restores the old data",
  async (rig) => {
    const { world } = rig;
    const hasRow = rig.mark();
    rig.begin();
    await rig.reach("Filling");
    const goBack = backUp(rig.transfers, "b");
    await rig.reach("Complete");
    await world.available("orders");
    goBack();
    await rig.expire();
    assertEquals(rig.writable(), []);
    await rig.follow(world.message("orders", "Ready"));
    assert(hasRow());
  },
);

pointsTest(
  "a same-named resource does not start empty because another class still lists the lost database",
  async (rig) => {
    const { world } = rig;
    await rig.move();
    rig.classes.apply("silver", { ...SILVER, defaults: { pollInterval: "1h" } });
    await world.run(MINUTE);
    await rig.drop();
    await world.delete("orders");
    world.cluster.create("default", "orders", SPEC);
    await world.reaches("orders", "Ready", "False/DatabaseExists");
  },
);

Deno.test("a move says that a deletion can end the old database's window early, and it does", () =>
  inWorld({ undelete: true, provisionMs: 100, modifyMs: 100 }, async (world) => {
    const rig = await setUp(world);
    const old = rig.id();
    assertStringIncludes(await runPlugin(world, move, "orders --yes"), "If you delete the resource");
    rig.edit({ recoveryWindow: "1h" });
    await world.delete("orders");
    await world.run(2 * HOUR);
    assertEquals(world.database(old), undefined);
  }));
