/** A command reaches all data that the operator keeps, and the last good data is never purged. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { blockWith } from "../../docs/support.ts";
import { LONG, longTest } from "../../support/long.ts";
import { leftBehindIn } from "../../support/points.ts";
import { paste } from "../postgres/paste.ts";
import { leftovers, newServer, OPERATOR, sql, withStore } from "../postgres/support.ts";
import { succeeds } from "../support/helm.ts";
import { REPAIRS } from "../support/managed.ts";
import { Namespace, request, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { concurrently } from "../support/steps.ts";
import {
  backUp,
  classWarns,
  dataOn,
  endWindow,
  follow,
  purgesConsidered,
  purgeTimeOf,
  statusOf,
  unreadyBecause,
} from "./support.ts";
import { advisedSql, App, MOVE, READER, type Rig, startRig } from "../move/rig.ts";

type Story = (rig: Rig) => Promise<void>;

const FLAGS = ["--missing-grace-period=2s"];
const COPY = "kubectl edb copy db saved";
const RESTORE = "kubectl edb restore db --from=saved --yes";
const UNDO = "kubectl edb restore db --undo --yes";

let names = 0;

/** Returns a spec with chosen names and a second user. */
function named(): object {
  const name = `db_shop${++names}`;
  return {
    databaseName: name,
    username: `${name}_owner`,
    users: [{ ...READER, username: `${name}_reader` }],
  };
}

/** Moves a new application. `old` and `moved` are its resource before and after that. */
async function movedApp(rig: Rig, spec: object = {}, before?: (app: App) => Promise<unknown>) {
  const app = await App.create(rig, spec);
  await before?.(app);
  const old = await app.ns.ready("db");
  await succeeds(app.shell(MOVE));
  return { app, old, moved: await app.ns.ready("db"), secret: await app.secret() };
}

/** Leaves a row that only replaced data has. */
async function restoreByMistake(app: App): Promise<void> {
  await succeeds(app.shell(COPY));
  await app.write();
  await succeeds(app.shell(RESTORE));
}

/** Removes a resource and its Secrets while no operator runs, and applies its manifest again. */
async function applyAfterLoss({ ns, spec }: App): Promise<void> {
  await ns.patch("db", { metadata: { finalizers: null } });
  await ns.deleteAll();
  await ns.kubectl("delete secrets --all");
  await ns.apply("db", spec);
}

/** Checks that the application has every row, and so has its reader, if it has one. */
async function assertRestored(app: App, server = app.rig.to): Promise<void> {
  await app.assertOn(server);
  if (!("users" in app.spec)) return;
  const reader = await app.secret("db-reader");
  assertEquals(await app.query("TABLE orders", reader), await app.query("TABLE orders"));
  await assertRejects(() => app.write(reader));
}

const GUIDE = "docs/tasks/developer/copy-and-restore.md";

async function restoreRepeatedly(app: App): Promise<void> {
  await succeeds(app.shell(`${COPY}; kubectl edb copy db other`));
  await app.write();
  await succeeds(app.shell(`${RESTORE}; ${RESTORE.replace("saved", "other")}`));
  const { points } = await statusOf(app);
  assertEquals(points.map(({ kind }) => kind), ["Replaced", "Replaced", "Copy", "Copy"]);
  const fourth = await app.shell(`${RESTORE}; ${RESTORE}`);
  assertEquals(fourth.code, 1);
  const edb = (script: string) =>
    succeeds(app.rig.shell(script.replaceAll(" orders", ` db -n ${app.ns.name}`)));
  const sizes = await edb(await blockWith(GUIDE, "pg_database_size"));
  const names = Array.from(sizes.matchAll(/(db_replaced\w+) .* \d+ [kM]B/g), ([, name]) => name!);
  assertEquals(names, fourth.stderr.match(/db_replaced\w+/g));
  await edb(/kubectl edb connect .*'/.exec(fourth.stderr)![0].replace("<name>", names[1]!));
  await edb(`REPLACED=${names[2]}; ${await blockWith(GUIDE, "DROP DATABASE")}`);
  assertEquals((await statusOf(app)).points, points.slice(1));
  await succeeds(app.shell(`${RESTORE}; kubectl edb restore db --from=${points[1]!.name} --yes`));
  await assertRestored(app, app.rig.from);
}

async function dropAfterMove(rig: Rig, spec: object): Promise<void> {
  const { app, old, secret } = await movedApp(rig, spec);
  await sql(rig.to, `DROP DATABASE ${secret.database} WITH (FORCE)`);
  const isRetained = "deletionPolicy" in spec;
  if (!isRetained) {
    await endWindow(rig.from, old);
    await classWarns(rig, "PurgeBlocked", old);
  }
  await follow(app, await unreadyBecause(app, "ExternalMissing"));
  await assertRestored(app);
  assertEquals(await app.secret(), secret);
  if (isRetained) return;
  await app.ns.waitFor("db", ({ status }) => leftBehindIn(status) === undefined);
  assertEquals(await dataOn(rig.from, old), []);
}

/** `freeNames` follows the advice for chosen names, which the old database still has on its server. */
async function recreateAfterMove(
  rig: Rig,
  spec: object,
  freeNames?: (app: App) => Promise<unknown>,
): Promise<void> {
  const { app, old, secret } = await movedApp(rig, { ...spec, onMissing: "Recreate" });
  await sql(rig.to, `DROP DATABASE ${secret.database} WITH (FORCE)`);
  await app.ns.waitFor("db", ({ status }) => status?.lostProviderId !== undefined);
  if (freeNames !== undefined) {
    assertStringIncludes(await unreadyBecause(app, "Conflict"), "restore point");
    await freeNames(app);
  }
  await app.ns.ready("db");
  await endWindow(rig.from, old);
  await classWarns(rig, "PurgeBlocked", old);
  const events = await app.ns.events("db", "DatabaseReplaced");
  await follow(app, events.find(({ reason }) => reason === "DatabaseReplaced")!.message);
  await assertRestored(app, freeNames ? rig.to : rig.from);
}

/** These share the servers with each other. */
const STORIES: Record<string, Story> = {
  "the original returns by its name after several restores, and after the team has freed the disk": async (
    rig,
  ) => await restoreRepeatedly(await App.create(rig, named())),
  "a moved database is dropped: the old one stays until the advised restore has brought it back": (rig) =>
    dropAfterMove(rig, named()),
  "a moved database is dropped, and onMissing makes an empty one": (rig) => recreateAfterMove(rig, {}),
  async "an administrator frees the disk of what a protected database's move has left"(rig) {
    const { app, old, moved } = await movedApp(rig, { deletionProtection: true }, restoreByMistake);
    const inUse = await succeeds(rig.shell(await blockWith(REPAIRS, "kubectl get edb -A")));
    assertEquals([old, moved].map(({ status }) => inUse.includes(status!.providerId!)), [false, true]);
    assertStringIncludes(inUse, `${old.status!.providerId!.split("/")[0]} 127.0.0.1:${rig.from.port}`);
    for (const orders of await dataOn(rig.from, old)) {
      await paste(rig.from, await blockWith(REPAIRS, "DROP DATABASE", { orders }));
    }
    await app.ns.waitFor("db", ({ status }) => !status!.restorePoints?.length);
    await app.write();
  },
  async "a moved database is dropped, and someone creates it again"(rig) {
    const { app, old, secret: { database, username } } = await movedApp(rig);
    await sql(rig.to, `DROP DATABASE ${database} WITH (FORCE)`);
    await sql(rig.to, `CREATE DATABASE ${database} OWNER ${username}`);
    await app.ns.waitFor("db", ({ status }) => leftBehindIn(status)?.[0]?.expiresAt === undefined);
    await app.ns.ready("db");
    await endWindow(rig.from, old);
    await classWarns(rig, "PurgeBlocked", old);
    const { points: [point] } = await statusOf(app);
    await succeeds(app.shell(`kubectl edb restore db --from=${point!.name} --yes`));
    await assertRestored(app);
  },
  async "the advised restore replaces a database whose DROP was interrupted"(rig) {
    const { app, secret } = await movedApp(rig, { users: [READER] });
    await sql(rig.to, `UPDATE pg_database SET datconnlimit = -2 WHERE datname = '${secret.database}'`);
    await follow(app, await unreadyBecause(app, "DatabaseFailed"));
    await assertRestored(app);
  },
  async "replaced data and the old database go with the purge of a deleted database, as its status says"(
    rig,
  ) {
    const { app, old, moved } = await movedApp(rig, { recoveryWindow: "0s" }, restoreByMistake);
    const { deletion } = await statusOf(app);
    await app.ns.delete("db");
    await app.ns.gone("db");
    const promised = Date.parse(/\d{4}-[\d:T-]+Z/.exec(deletion)![0]);
    const extraMs = await purgeTimeOf(rig.to, moved) - promised;
    assert(extraMs >= 0 && extraMs < 60_000, `${extraMs} ms later than in: ${deletion}`);
    await endWindow(rig.from, old);
    await purgesConsidered(rig);
    assertEquals((await dataOn(rig.from, old)).length, 2);
    await endWindow(rig.to, moved);
    await until("the purge", async () => (await dataOn(rig.to, moved)).length === 0);
    assertEquals(await dataOn(rig.from, old), []);
  },
};

const MORE_STORIES: Record<string, Story> = {
  async "an import's original returns by its name after several restores"(rig) {
    await sql(rig.from, `CREATE ROLE legacy; GRANT legacy TO "${OPERATOR.user}" WITH ADMIN OPTION`);
    await sql(rig.from, "CREATE DATABASE legacy OWNER legacy");
    await sql(rig.from, "REVOKE ALL ON DATABASE legacy FROM PUBLIC");
    const ns = await Namespace.create(rig.kube);
    await rig.configure(undefined, { adoption: [{ namespace: ns.name, providerIds: ["legacy"] }] });
    await restoreRepeatedly(await App.create(rig, { providerId: "legacy" }, ns));
  },
  "a retained database is moved and dropped": (rig) =>
    dropAfterMove(rig, { deletionPolicy: "Retain", users: [READER], rotation: { overlap: "1d" } }),
  "onMissing makes an empty database with chosen names": (rig) =>
    recreateAfterMove(rig, named(), (app) => app.ns.apply("db", { ...app.spec, version: "18" })),
  async "the new server goes back to before a move, and so has no record either"(rig) {
    const goBack = await backUp(rig.to);
    const { app, old } = await movedApp(rig, { users: [READER] });
    await goBack();
    await endWindow(rig.from, old);
    await classWarns(rig, "PurgeBlocked", old);
    const message = await unreadyBecause(app, "ExternalMissing");
    await follow(app, message);
    await assertRestored(app, rig.from);
  },
  async "onMissing makes no empty database beside replaced data"(rig) {
    const app = await App.create(rig, { ...named(), onMissing: "Recreate" });
    await restoreByMistake(app);
    await sql(rig.from, `DROP DATABASE ${(await app.secret()).database} WITH (FORCE)`);
    const isRefused = (message: string) => message.includes("DROP DATABASE");
    const { status } = await app.ns.waitFor(
      "db",
      ({ status }) => status!.conditions!.some(({ message }) => isRefused(message)),
    );
    await follow(app, status!.conditions!.map(({ message }) => message).find(isRefused)!);
    await assertRestored(app, rig.from);
  },
  async "a deletion without a window erases the old database too, as the status says"(rig) {
    const { app, old, moved } = await movedApp(rig, { ...named(), recoveryWindow: "0s" });
    assertMatch((await statusOf(app)).deletion, /no undo.*dropped with it/);
    await app.ns.deleteAll();
    assertEquals([await dataOn(rig.from, old), await dataOn(rig.to, moved)], [[], []]);
  },
  async "a retained old database goes with the purge of a database that is no longer retained"(rig) {
    const { app, old, moved } = await movedApp(rig, { deletionPolicy: "Retain" });
    await app.ns.provision("db", { ...app.spec, deletionPolicy: "Delete" });
    assertNotMatch((await statusOf(app)).deletion, /no undo/);
    await app.ns.deleteAll();
    assertEquals((await dataOn(rig.from, old)).length, 1);
    await endWindow(rig.to, moved);
    await until("the purge", async () => (await dataOn(rig.to, moved)).length === 0);
    assertEquals(await dataOn(rig.from, old), []);
  },
};

/** These change a whole server or the class, so they run one at a time. */
const DISASTERS: Record<string, (rig: Rig, spec: object) => Promise<void>> = {
  async "the old server goes back to before a move: its database is locked once the new one is seen"(
    rig,
    spec,
  ) {
    const app = await App.create(rig, spec);
    const [old, secret] = [await app.ns.ready("db"), await app.secret()];
    const goBack = await backUp(rig.from);
    await app.move();
    await rig.to.halt();
    await goBack();
    await app.ns.events("db", "OldDatabaseOpen");
    await app.query("INSERT INTO orders VALUES (-1)", secret);
    await rig.to.start();
    await until("the lock", () => app.query("SELECT", secret).then(() => false, () => true));
    await classWarns(rig, "OldDatabaseOpen", old);
    const { status } = await app.ns.waitFor(
      "db",
      ({ status }) => !!leftBehindIn(status) && !status?.observed?.related,
    );
    await assertRestored(app);
    await succeeds(app.shell(`kubectl edb restore db --from=${leftBehindIn(status)![0]!.name} --yes`));
    assertEquals(await app.query("TABLE orders ORDER BY 1"), [{ id: -1 }, { id: 1 }]);
  },
  async "the cluster's objects are lost, and the class lacks the new server: nothing starts empty"(
    rig,
    spec,
  ) {
    const { app, old } = await movedApp(rig, spec);
    await rig.configure(undefined, {}, [rig.from]);
    await rig.restart(() => applyAfterLoss(app));
    const before = await leftovers(rig.from);
    assertStringIncludes(await unreadyBecause(app, "DatabaseExists"), `127.0.0.1:${rig.to.port}`);
    await endWindow(rig.from, old);
    await classWarns(rig, "PurgeBlocked", old);
    assertEquals(await leftovers(rig.from), before);
    await rig.configure();
    await assertRestored(app);
  },
};

const MORE_DISASTERS: typeof DISASTERS = {
  async "the new server goes back to during a move: the advised restore replaces its incomplete database"(
    rig,
    spec,
  ) {
    const app = await App.create(rig, spec);
    let goBack = () => Promise.resolve();
    await succeeds(app.duringCopy(async () => goBack = await backUp(rig.to)));
    await goBack();
    await sql(rig.to, "DROP ROLE hold");
    const { status } = await app.ns.waitFor(
      "db",
      ({ status }) => JSON.stringify(status?.conditions).includes("kubectl edb restore"),
    );
    await follow(app, status!.conditions!.find(({ type }) => type === "Ready")!.message);
    await assertRestored(app);
  },
  async "the list follows two moves and a rename, and the statement for a move back cannot hit the live database"(
    rig,
    spec,
  ) {
    await using third = await withStore(await newServer(18));
    const { app } = await movedApp(rig, spec, restoreByMistake);
    const kindsOf = async (name: string) => (await statusOf(app, name)).points.map(({ kind }) => kind);
    const move = "kubectl edb move db --yes";
    await rig.configure(undefined, {}, [rig.from, rig.to, third]);
    await succeeds(app.shell(move));
    assertEquals(await kindsOf("db"), ["Moved", "Moved", "Replaced", "Copy"]);

    const statement = advisedSql((await app.shell(move)).stderr);
    assertStringIncludes(statement, "db_moved__");
    assertEquals(await sql(third, statement).catch(({ code }) => code), "3D000");
    assertEquals(await kindsOf("db"), ["Moved", "Moved", "Replaced", "Copy"]);
    await paste(rig.to, statement);
    await succeeds(app.shell(move));

    const providerId = await app.ns.provision("db", { ...app.spec, deletionPolicy: "Retain" });
    await app.ns.apply("renamed", { ...app.spec, providerId });
    await app.ns.delete("db");
    await app.ns.ready("renamed");
    assertEquals(await kindsOf("renamed"), ["Moved", "Moved", "Replaced", "Copy"]);
    await succeeds(app.shell(UNDO.replace(" db ", " renamed ")));
    const secret = await app.secret("renamed-connection");
    assertEquals([secret.port, await app.query("TABLE orders", secret)], [`${rig.to.port}`, [{ id: 1 }, {
      id: 2,
    }]]);
    await rig.configure();
  },
};

/** Replaces the cluster with one that has another ID, and whose class lacks the new server. */
async function replaceCluster(rig: Rig): Promise<void> {
  const [{ app: listed }, { app: lost }] = await Promise.all([
    movedApp(rig, named()),
    movedApp(rig, { users: [READER] }),
  ]);
  const { body } = await request(rig.kube, "GET", "/api/v1/namespaces/kube-system");
  const spec = { recovery: { previousClusters: [body.metadata.uid] } };
  await rig.configure(undefined, {}, [rig.from]);
  await rig.restart(() => Promise.all([listed, lost].map(applyAfterLoss)), ["--cluster-id=next"]);
  assertStringIncludes(await unreadyBecause(listed, "DatabaseExists"), `127.0.0.1:${rig.to.port}`);

  await rig.configure(undefined, spec, [rig.from]);
  await lost.ns.waitFor("db", (db) => /has moved(?!.*previousClusters)/.test(messageOf(db, "Ready")));
  await lost.ns.followSkipAdvice("db");
  await lost.ns.ready("db");
  const events = await lost.ns.events("db", "DatabaseSkipped");
  await follow(lost, events.find(({ reason }) => reason === "DatabaseSkipped")!.message);
  await assertRestored(lost, rig.from);

  await rig.configure(undefined, spec);
  await assertRestored(listed);
}

Deno.test("restore points", async (t) => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack, 15, "10s", FLAGS);
  for (const [name, story] of Object.entries({ ...DISASTERS, ...LONG && MORE_DISASTERS })) {
    await t.step(name, () => story(rig, named()));
    if (LONG) await t.step(`${name} (generated names)`, () => story(rig, {}));
  }
  await concurrently(
    t,
    Object.fromEntries(Object.entries(STORIES).map(([name, story]) => [name, () => story(rig)])),
  );
  if (!LONG) return;
  for (const [name, story] of Object.entries(MORE_STORIES)) await t.step(name, () => story(rig));
  await t.step("another cluster finds a moved database, or restores the old one", () => replaceCluster(rig));
});

longTest(
  "onMissing gives a moved database's chosen names to another server, once the old one is cordoned",
  async () => {
    await using stack = new AsyncDisposableStack();
    const rig = await startRig(stack, 18, "10s", FLAGS);
    await rig.configure(rig.to);
    const app = await App.create(rig, { ...named(), onMissing: "Recreate" });
    await rig.configure();
    await succeeds(app.shell(MOVE));
    await rig.configure(rig.to);
    await sql(rig.to, `DROP DATABASE ${(await app.secret()).database} WITH (FORCE)`);
    const advice = await unreadyBecause(app, "ExternalMissing");
    assertStringIncludes(await unreadyBecause(app, "Conflict"), "restore point");
    await rig.configure(rig.from);
    await app.ns.ready("db");
    await follow(app, advice);
    await assertRestored(app);
  },
);
