/** The life of one database's backups, with a real API server, PostgreSQL, MinIO, the operator and the plugin. @module */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { generateX25519Identity } from "age-encryption";
import { ANNOTATION, TAG } from "../../../src/api/constants.ts";
import { END_MARKER, FILES, newBackupId } from "../../../src/backups/layout.ts";
import { manifestSchema } from "../../../src/backups/manifest.ts";
import { HOUR } from "../../support/fleet.ts";
import { processes } from "../../support/jobs.ts";
import { backupsIn } from "../../support/points.ts";
import { App, isSleeping } from "../move/rig.ts";
import { leftovers, sql } from "../postgres/support.ts";
import { classWarns, dataOn } from "../restore_points/support.ts";
import { until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { openBucket } from "../support/s3.ts";
import { inOrder } from "../support/steps.ts";
import { startWorld, type World } from "./operator_rig.ts";

const STALLED = /stalled-clients\/psql --dbname/;
const STREAMER = /^\S*deno run .*externaldatabase-streamer-/;
const OPERATOR = /^\S*deno run .* start --kubeconfig/;

/** Its dump does not load, because the index needs a search path, and a name exists twice. */
const SEARCH = `CREATE EXTENSION unaccent; CREATE SCHEMA archive; CREATE TABLE archive.people ();
  CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT unaccent($1)';
  CREATE TABLE people (name text); CREATE INDEX ON people (plain(name)); INSERT INTO people VALUES ('Zoë')`;

async function newApplication({ rig, bucket, app, ns, ...w }: World) {
  await rig.configure(undefined, { backups: { url: bucket.url, secretRef: w.secretRef } });
  await ns.provision("new", app.spec);
  const { status } = await ns.reaches("new", "BackedUp", "True/BackedUp");
  const secret = await app.secret("new-connection");
  await app.query(SEARCH, secret);
  await rig.restart(() => w.backdate(backupsIn(status)![0]!.id, HOUR));

  const message = messageOf(await ns.reaches("new", "BackedUp", "False/TrialFailed"), "BackedUp");
  await app.query(/ALTER FUNCTION .*;/.exec(message)![0], secret);
  await w.edb(/"kubectl edb (.*?)"/.exec(message)![1]!);
  const backups = backupsIn((await ns.reaches("new", "BackedUp", "True/BackedUp")).status);
  assertEquals(backups!.map(({ empty, trial, verifiedAt }) => [empty, trial, verifiedAt !== undefined]), [
    [true, undefined, false],
    [undefined, "Schema", false],
    [undefined, "Schema", true],
  ]);
  await app.query("DROP TABLE people", secret);
  await w.edb("restore new --from backup/latest --yes");
  assertEquals(await app.query("TABLE people", secret), [{ name: "Zoë" }]);
}

async function firstBackup({ rig, bucket, ns, ...w }: World) {
  const before = await leftovers(rig.from);
  const id = await w.backupAfter(() => w.configure());
  const { metadata, status } = await w.verified(id);
  await ns.reaches("db", "BackedUp", "True/BackedUp");
  await w.classIs("True/Available");
  assertEquals(await leftovers(rig.from), before);
  assertEquals(
    metadata.annotations?.[ANNOTATION.transfer] ?? status!.transfer ?? status!.transferHistory,
    undefined,
  );

  const sent = bucket.requests.length;
  await rig.restart(() => ns.patch("db/status", { status: { restorePoints: null } }));
  await w.verified(id);
  await w.swept();
  assertEquals(bucket.requests.slice(sent).filter((line) => /^(PUT|GET) .*description/.test(line)), []);
}

async function plugin({ app, ns, ...w }: World) {
  await app.write();
  const id = await w.backupAfter(() => w.edb("backup db"));
  await app.write();
  await w.backupAfter(() => w.edb("restore db --from backup/latest --yes"));
  assertEquals(await w.rows(), 2);
  await w.backupAfter(() => w.edb("restore db --undo --yes"));
  await w.edb(`copy db saved --from backup/${id}`);
  assertEquals([await w.rows(), await w.rows("saved")], [3, 2]);
  await ns.reaches("saved", "BackedUp", "False/BackupsDisabled");
}

async function dropped({ rig, app, ns, ...w }: World) {
  for (const name of await dataOn(rig.from, await ns.ready("db"))) {
    await sql(rig.from, `DROP DATABASE ${name} WITH (FORCE)`);
  }
  await ns.annotate("db", ANNOTATION.reconcile, "dropped");
  await ns.reaches("db", "Ready", "False/");
  await w.backupAfter(() => w.edb("restore db --from backup/latest --yes"));
  await app.assertOn(rig.from);
}

async function damaged({ rig, app, bucket, ...w }: World) {
  const [series, ids] = [await w.series(), await w.backupsInStatus()];
  const key = (n: number, file: string) => `${series}/${ids[n]}/${file}`;
  const originals = new Map<string, Uint8Array>();
  const replace = async (key: string, change: (bytes: Uint8Array) => Uint8Array | Promise<Uint8Array>) => {
    originals.set(key, await bucket.get(key));
    await bucket.put(key, await change(originals.get(key)!));
  };
  await replace(key(1, FILES.dump), (bytes) => bytes.with(-1, bytes.at(-1)! ^ 1));
  await replace(key(2, FILES.dump), (bytes) => bytes.slice(0, -1));
  await replace(key(3, FILES.manifest), () => bucket.get(key(0, FILES.manifest)));
  await w.configure();
  await w.classIs("False/UnreadableBackups");
  await w.lists(ids.toSpliced(2, 2));
  await (await w.ask({ kind: "Restore", point: `backup/${ids[2]}` }))("Refused");
  assertEquals((await app.shell(`kubectl edb restore db --from backup/${ids[1]} --yes`)).code, 1);
  await app.assertOn(rig.from);
  for (const [key, bytes] of originals) await bucket.put(key, bytes);
  await w.configure();
  await w.swept();
  await w.lists(ids); // The failed restore has made no backup due.
}

async function killed({ rig, ...w }: World) {
  const before = await w.backupsInBucket();
  for (const victim of [STREAMER, STALLED]) {
    using _ = rig.jobs.stall(15);
    const answer = await w.ask({ kind: "Backup" });
    const groups = [(await w.process(STALLED)).group, (await w.process(STREAMER)).group];
    Deno.kill((await w.process(victim)).group, "SIGKILL");
    await answer("Failed");
    await until(
      "both programs end",
      async () => !(await processes()).some(({ group }) => groups.includes(group)),
    );
  }
  const next = await w.backupAfter(async () => {
    using stack = new DisposableStack();
    stack.use(rig.jobs.stall(15));
    const answer = await w.ask({ kind: "Backup" });
    await w.process(STALLED);
    const { pid } = await w.process(OPERATOR);
    Deno.kill(pid, "SIGSTOP");
    stack.dispose();
    await until("the upload", async () => (await w.backupsInBucket(FILES.dump)).length > before.length);
    await rig.restart(async () => assertEquals(await w.backupsInBucket(), before));
    await answer("Complete");
  });
  await w.swept();
  assertEquals(await w.backupsInBucket(FILES.description), [...before, next]);
}

async function restoreDuringTrial({ rig, bucket, ns, ...w }: World) {
  const ids = await w.backupsInStatus();
  const intent = { kind: "Restore", point: `backup/${ids[1]}` };
  const checked = await (await w.ask(intent))("Checked");
  assert(checked.phase === "Checked");
  const next = await w.backupAfter(async () => {
    await using stack = new AsyncDisposableStack();
    stack.use(await w.closeGate());
    await bucket.delete(`${await w.series()}/${ids[0]}/${FILES.trial}`);
    await w.configure();
    await until("the trial waits", () => isSleeping(rig.from));
    const answer = await w.ask({ ...intent, generation: checked.generation });
    await ns.waitFor("db", ({ status }) => status?.transfer?.phase === "Filling");
    await w.age();
    await w.configure({ verifyInterval: "0s" });
    await w.swept();
    assertEquals(await w.backupsInBucket(), [ids[1], ...ids.slice(-2)]);
    await stack.disposeAsync();
    await answer("Complete");
  });
  assertEquals(await w.rows(), 2);
  await w.swept();
  const { status } = await ns.reaches("db", "BackedUp", "True/BackedUp");
  assertEquals([
    await w.backupsInBucket(),
    await w.backupsInBucket(FILES.trial),
    status!.internal?.scheduledTransfer,
  ], [
    [next],
    [],
    undefined,
  ]);
}

async function undumpable({ app, ns, ...w }: World) {
  const before = await w.backupsInStatus();
  await w.age();
  await app.admin("CREATE TABLE hidden ()");
  await w.configure({ interval: "1s" });
  assertStringIncludes(
    messageOf(await ns.reaches("db", "BackedUp", "False/BackupFailed"), "BackedUp"),
    "hidden",
  );
  await w.swept();
  await ns.ready("db");
  assertEquals(await w.backupsInBucket(), before);
  await app.admin("DROP TABLE hidden");
  // An attempt that began earlier can still fail, so end the backoff of each failure.
  await until("a retry succeeds", async () => {
    const failure = (await ns.get("db"))!.status!.internal?.backupFailure;
    if (failure !== undefined) await ns.annotate("db", ANNOTATION.reconcile, failure.time);
    return failure === undefined;
  });
  await ns.reaches("db", "BackedUp", "True/BackedUp");
}

async function unloadable({ app, bucket, ns, ...w }: World) {
  const scheduled = (await w.backupsInStatus()).at(-1)!;
  await app.query(
    `CREATE FUNCTION ok() RETURNS boolean LANGUAGE plpgsql AS 'BEGIN PERFORM FROM orders; RETURN true; END';
    CREATE TABLE checked (n int CHECK (ok())); INSERT INTO checked VALUES (1);
    CREATE SCHEMA archive; CREATE TABLE archive.orders ()`,
  );
  {
    using _ = bucket.deny("DELETE");
    await w.backUp();
    await w.backUp();
    await w.age();
    await w.configure({ verifyInterval: "7d" });
    await w.classIs("False/ExpiryFailed");
  }
  const message = messageOf(await ns.reaches("db", "BackedUp", "False/TrialFailed"), "BackedUp");
  await app.query(/ALTER FUNCTION .*;/.exec(message)![0]);
  const cured = await w.backupAfter(() => w.edb(/"kubectl edb (.*?)"/.exec(message)![1]!));
  await w.verified(cured);
  await w.configure();
  await w.lists([scheduled, cured]);
  await w.classIs("True/Available");
}

async function keys({ bucket, ns, ...w }: World) {
  await w.age();
  const [old, key] = [await w.backupsInStatus(), await generateX25519Identity()];
  const next = await w.backupAfter(() => w.useKeys(key));
  await w.verified(next);
  await w.classIs("False/UnreadableBackups");
  await w.swept();
  assertEquals([await w.backupsInStatus(), await w.backupsInBucket()], [[next], [...old, next]]);
  await w.configure({ keep: "90d" });
  await w.useKeys(key, bucket.secret.ageIdentity);
  await w.lists([...old, next]);
  await ns.provision("older", {
    ...w.app.spec,
    restoreFrom: { database: { name: "db" }, point: `backup/${old[0]}` },
    backupPolicy: "None",
  });
  assertEquals(await w.rows("older"), 2);
}

async function otherCluster({ bucket, ...w }: World) {
  const [series, ids] = [await w.series(), await w.backupsInStatus()];
  const [own] = ids;
  const foreign = newBackupId(0, "foreign");
  const signal = AbortSignal.timeout(120_000);
  using stack = new DisposableStack();
  const documents = stack.adopt(await openBucket(bucket.url, bucket.secret), (each) => each.close());
  const manifest = manifestSchema.parse(await documents.read(`${series}/${own}/${FILES.manifest}`, signal));
  manifest.database.tags[TAG.cluster] = "other";
  manifest.dataTime = new Date(0).toISOString();
  // The manifest comes first, because the operator removes a folder that has none.
  await documents.write(`${series}/${foreign}/${FILES.manifest}`, manifest, signal);
  const description = await documents.read(`${series}/${own}/${FILES.description}`, signal);
  await documents.write(`${series}/${foreign}/${FILES.description}`, description, signal);
  for (const file of [FILES.dump, FILES.privileges]) {
    await bucket.put(`${series}/${foreign}/${file}`, await bucket.get(`${series}/${own}/${file}`));
  }
  await w.swept();
  await w.classIs("True/Available");
  await (await w.ask({ kind: "Restore", point: `backup/${foreign}` }))("Refused");
  assertEquals([await w.backupsInStatus(), await w.backupsInBucket()], [ids, [foreign, ...ids]]);
  await bucket.delete(`${series}/${foreign}/${FILES.manifest}`);
}

async function outage({ rig, s3, app, ns, ...w }: World) {
  await app.write();
  s3.stop();
  await w.configure();
  await w.classIs("False/BucketUnavailable");
  await ns.reaches("db", "BackedUp", "False/BucketUnavailable");
  await w.edb("restore db --from saved --yes");
  await ns.ready("db");
  assertEquals(await w.rows(), 2);

  using _ = rig.jobs.stall(15);
  s3.start();
  await w.process(STALLED);
  await w.backupAfter(() => w.edb("move db --version=18 --yes"));
  assertEquals([(await app.secret()).port, await w.rows()], [`${rig.to.port}`, 2]);
}

async function otherTeam({ rig, bucket, ns, ...w }: World) {
  const [series, ids] = [await w.series(), await w.backupsInStatus()];
  await ns.deleteAll();
  await ns.kubectl(`delete namespace ${ns.name} --wait=false`);
  await until(
    "the namespace is free",
    async () => (await rig.kube.kubectl("create", "namespace", ns.name)).code === 0,
  );
  await Promise.all([
    App.create(rig, { backupPolicy: "None", recoveryWindow: "0s" }, ns),
    ns.followSkipAdvice("db"),
  ]);
  await w.age();
  await w.configure({ keep: "50d", verifyInterval: "0s" });
  const own = await w.backupAfter(() => ns.patch("db", { spec: { backupPolicy: "Scheduled" } }));
  await (await w.ask({ kind: "Restore", point: `backup/${ids.at(-1)}` }))("Refused");
  await w.swept();
  assertEquals(await w.backupsInStatus(), [own]);
  assertEquals((await bucket.list(`${series}/${ids.at(-1)}/${FILES.manifest}`)).length, 1);
}

async function deletion({ rig, s3, bucket, ns, ...w }: World) {
  const [resource, series] = [await ns.ready("db"), await w.series()];
  await using _ = await w.closeGate();
  await w.configure({ verifyInterval: "7d" });
  await until("the trial waits", () => isSleeping(rig.from));
  const before = await bucket.list(series);
  s3.stop();
  await ns.deleteAll();
  await classWarns(rig, "PurgeBlocked", resource);
  assertEquals((await dataOn(rig.from, resource)).length, 1);
  s3.start();
  await until("the purge", async () => (await dataOn(rig.from, resource)).length === 0);
  assertEquals(await bucket.list(series), [...before, `${series}/${END_MARKER}`]);
  await w.age();
  await w.configure();
  await until("every object has expired", async () => (await bucket.list(series)).length === 0);
}

/** Each step starts with the backups that the one before it has left. */
const STEPS = {
  "the first backup is tried, and a restart starts no other": firstBackup,
  "the plugin backs up, restores, undoes and copies": plugin,
  "a dropped database is restored": dropped,
  "a damaged backup is refused, and the others stay listed": damaged,
  "a killed program or operator leaves no backup": killed,
  "a restore ends a trial and keeps its backup from expiring, and 0s turns trials off": restoreDuringTrial,
  "the last good backup stays while backups fail": undumpable,
  "a failed trial gives the cure, and denied deletes stop only the expiry": unloadable,
  "another cluster's backup is neither read nor expired": otherCluster,
  "a backup outlasts a wrong key, and is read with an older one": keys,
  "an outage stops no restore from a copy, and a move ends the backup that follows": outage,
  "a namespace's next team neither reads nor expires its backups": otherTeam,
  "a deletion ends a trial, and only the purge waits for the bucket": deletion,
  "with the defaults, a new application's tables get a backup and a trial after an hour": newApplication,
};

Deno.test("backups with an operator", async (t) => {
  await using stack = new AsyncDisposableStack();
  const world = await startWorld(stack);
  for (const [name, step] of Object.entries(STEPS)) await inOrder(t)(name, () => step(world));
});
