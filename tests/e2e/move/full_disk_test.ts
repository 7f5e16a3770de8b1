/** Transfers that do not fit on a real file system. The mount needs root, so these are long tests. @module */
import { assertEquals, assertMatch } from "@std/assert";
import { codeBlocks, readSection } from "../../docs/support.ts";
import { longTest } from "../../support/long.ts";
import { backingUp } from "../backups/provider_rig.ts";
import { newServer, OPERATOR, providerOn, sql } from "../postgres/support.ts";
import { newTenant } from "../postgres/tenants.ts";
import { succeeds } from "../support/helm.ts";
import { REPAIRS } from "../support/managed.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import { App, MOVE, startRig } from "./rig.ts";

/** Creates 80 MB in 200 tables. */
const DATA = `DO $$ BEGIN FOR n IN 1..200 LOOP
  EXECUTE format('CREATE TABLE t%s AS SELECT repeat(''x'', 1000) FROM generate_series(1, 350)', n); END LOOP; END $$`;

const WRITE_30_MB = "CREATE TABLE large AS SELECT repeat('x', 1000) FROM generate_series(1, 25000)";

/** Moves a server's data to a new file system. Returns a function that sets its free megabytes. */
async function mountData(stack: AsyncDisposableStack, server: PostgresServer, { withLog = false } = {}) {
  const shell = (script: string) => runOrThrow("sh", ["-ec", script], { cwd: server.dir });
  await server.halt();
  if (!withLog) await shell("mv data/pg_wal wal; ln -s ../wal data/pg_wal");
  await shell("mv data old; mkdir data; mount -t tmpfs tmpfs data; cp -a old/. data");
  stack.defer(async () => void await shell("umount --lazy data"));
  // Use PostgreSQL's default cache size. The tests' smaller cache fills up, and the server must then write a cached
  // page to the full disk before it can drop a table.
  await server.start({ shared_buffers: "128MB" });
  return (megabytes: number) =>
    shell(`mount -o remount,size=$(($(df -m --output=used data | tail -n 1) + ${megabytes}))m data`);
}

const RETRY_COPY = codeBlocks(await readSection(REPAIRS, "The disk is full"))[0]!.text;
const COMMANDS = {
  copy: "kubectl edb copy db orders",
  restore: "kubectl edb restore db --from=orders --yes",
  move: MOVE,
};

for (const [kind, command] of Object.entries(COMMANDS)) {
  longTest(`a ${kind} that does not fit gives the space back, and completes with more`, async () => {
    await using stack = new AsyncDisposableStack();
    const rig = await startRig(stack);
    const server = kind === "move" ? rig.to : rig.from;
    const leaveFree = await mountData(stack, server);
    const [app, neighbor] = [await App.create(rig), await App.create(rig, { version: `${server.major}` })];
    await app.query(DATA);
    if (kind === "restore") await succeeds(app.shell(COMMANDS.copy));
    const lastCrash = () => sql(server, "SELECT stats_reset FROM pg_stat_archiver");
    const before = await lastCrash();

    await leaveFree(50);
    const { code, stderr } = await app.shell(command);
    assertEquals(code, 1, stderr);
    assertMatch(stderr, /could not extend file|No space left/);
    await neighbor.query(WRITE_30_MB);
    await app.write();
    assertEquals(await lastCrash(), before);

    await leaveFree(200);
    const retry = kind === "copy" ? RETRY_COPY : `${/To try again, run: (.*)/.exec(stderr)![1]} --yes`;
    await succeeds(app.shell(retry));
    const name = kind === "copy" ? "orders" : "db";
    await app.ns.ready(name);
    assertEquals((await app.query("TABLE t200", await app.secret(`${name}-connection`))).length, 350);
  });
}

longTest("a full trial that does not fit gives the space back", async () => {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await newServer(18));
  const leaveFree = await mountData(stack, server);
  const provider = stack.use(providerOn(server.urlOf(OPERATOR)));
  const db = backingUp(server, provider, await newTenant(server, provider));
  await db.sql(DATA);
  const backup = await db.backUp();
  await leaveFree(50);
  assertMatch((await db.verify(backup)).message, /could not extend file|No space left/);
  await db.sql(WRITE_30_MB);
});

longTest("the space that a restore's plan asks for holds the data and the log", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  // Otherwise, the server would reuse the files of its earlier log.
  await sql(rig.from, "ALTER SYSTEM SET wal_recycle = off");
  const leaveFree = await mountData(stack, rig.from, { withLog: true });
  const app = await App.create(rig);
  await app.query(DATA);
  await succeeds(app.shell(COMMANDS.copy));
  const { stdout: plan } = await app.shell(COMMANDS.restore.replace("--yes", ""));
  await leaveFree(Number(/up to (\d+)Mi/.exec(plan)![1]));
  await succeeds(app.shell(COMMANDS.restore));
});

longTest("a copy that also fills the log's disk makes one attempt, and completes by the guide", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const app = await App.create(rig);
  await app.query(DATA);
  const leaveFree = await mountData(stack, rig.to, { withLog: true });
  await leaveFree(50);
  await app.ns.apply("orders", { ...app.spec, version: "18", restoreFrom: { database: { name: "db" } } });
  await app.ns.waitFor(
    "orders",
    ({ status }) => /disk-is-full/.test(`${status?.transfer?.message}`),
  );
  await leaveFree(300);
  await rig.to.halt();
  await rig.to.start();
  await app.ns.waitFor(
    "orders",
    ({ status }) => status?.transfer?.phase === "Failed" && status.transfer.attempt === 1,
  );
  await succeeds(app.shell(RETRY_COPY));
  await app.ns.ready("orders");
});
