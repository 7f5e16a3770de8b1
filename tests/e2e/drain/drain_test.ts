/** A drain keeps every acknowledged row, and all else that a resource has. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { leftovers, RECORD_DATABASE, sql } from "../postgres/support.ts";
import { type Manifest, succeeds } from "../support/helm.ts";
import { CLASSES, request, until } from "../support/namespace.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { concurrently, inOrder } from "../support/steps.ts";
import { App, MOVE, type Rig, type Secret, startRig } from "../move/rig.ts";
import { CLASS, drainCommand, SPECS, TRAP, TRAPPED } from "./support.ts";

/** Creates one application for each spec. `previous` is the rotating one's Secret from before its rotation. */
async function createApps(rig: Rig) {
  await rig.configure(undefined, CLASS);
  const [plain, named, retained, rotating, ...rest] = await Promise.all(
    Object.values(SPECS).map((spec) => App.create(rig, spec)),
  );
  const apps = { plain: plain!, named: named!, retained: retained!, rotating: rotating! };
  const previous = await apps.rotating.secret("db-reader");
  await succeeds(apps.rotating.shell("kubectl edb rotate db"));
  return { ...apps, all: [...Object.values(apps), ...rest], previous };
}

/** Returns everything about a resource that a move must leave as it is. */
async function identityOf(app: App): Promise<unknown> {
  const { metadata: { uid, generation, annotations }, status } = await app.ns.ready("db");
  const { body } = await request(app.ns.kube, "GET", `/api/v1/namespaces/${app.ns.name}/secrets`);
  const logins = [];
  for (const { metadata: { name } } of body.items) {
    const secret = await app.secret(name);
    const session = await app.query(
      `SELECT current_user, session_user, current_database(), current_setting('work_mem') AS work_mem,
        current_setting('lock_timeout') AS lock_timeout, current_setting('transaction_read_only') AS read_only, rolconnlimit,
        array(SELECT relname::text FROM pg_class c WHERE oid >= 16384 AND relkind = 'r' AND has_table_privilege(c.oid, 'SELECT') ORDER BY 1)
      FROM pg_roles WHERE rolname = session_user`,
      secret,
    );
    logins.push([name, secret.password, session]);
  }
  return { uid, generation, annotations, policies: status!.policies, adopted: status!.adopted, logins };
}

async function hasDatabase(server: PostgresServer, { database }: Secret): Promise<boolean> {
  return (await leftovers(server)).includes(`database ${database}`);
}

Deno.test("kubectl edb drain", async (t) => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const { from, to } = rig;
  const step = inOrder(t);
  const { all, plain, named, retained, rotating, previous } = await createApps(rig);
  await named.query(
    `CREATE TABLE private (); CREATE TABLE granted (); ALTER TABLE granted ENABLE ROW LEVEL SECURITY;
    CREATE POLICY readers ON granted TO db_shop_reader USING (true);
    DO $$ BEGIN EXECUTE (SELECT format('REVOKE ALL ON private, granted FROM %s', roleid::regrole)
      FROM pg_auth_members WHERE member = 'db_shop_reader'::regrole); END $$;
    GRANT SELECT ON granted TO db_shop_reader;
    ALTER DATABASE db_shop SET work_mem = '7MB'; ALTER ROLE CURRENT_USER SET lock_timeout = '9s'`,
  );
  await succeeds(plain.shell("kubectl edb copy db saved; kubectl edb restore db --from=saved --yes"));
  const backup = await rotating.ns.ready("db");
  const retainedId = (await retained.ns.ready("db")).status!.providerId;

  await step("it moves nothing from an open server, or without a confirmation", async () => {
    assertEquals((await rig.shell(`${drainCommand(rig)} --yes`)).code, 1);
    await rig.configure(from, CLASS);
    const { code, stdout } = await rig.shell(`${drainCommand(rig)} < /dev/null`);
    assertEquals([code, await leftovers(to)], [1, []]);
    for (const app of all) assertStringIncludes(stdout.split("\n\n").at(-1)!, `${app.ns.name}/db`);
  });

  await step("it stops at the first move that fails", async () => {
    const endCopy = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
    await plain.failedMove(`${drainCommand(rig)} --yes`, () => sql(to, endCopy));
  });

  await step("one command moves all databases from PostgreSQL 15 to 18 while clients write", async () => {
    const before = await Promise.all(all.map(identityOf));
    {
      await using writers = new AsyncDisposableStack();
      for (const app of all) writers.use(await app.keepWriting());
      await succeeds(rig.shell(`${drainCommand(rig)} --yes`));
    }
    for (const app of all) await app.assertOn(to);
    assertEquals(await Promise.all(all.map(identityOf)), before);
    await rotating.query("TABLE orders", { ...previous, port: `${to.port}` });
    assertEquals(await sql(from, "SELECT rolname FROM pg_roles WHERE rolcanlogin AND rolname ^@ 'db_'"), []);
    assertEquals(rig.jobs.list(), []);
    await succeeds(rig.shell(`${drainCommand(rig)} --yes`));
  });

  await concurrently(t, {
    async "a copy and replaced data from before the move can be restored, and that can be undone"() {
      for (const point of ["--undo", "--from=saved"]) {
        await succeeds(plain.shell(`kubectl edb restore db ${point} --yes`));
        assertEquals(await plain.query("TABLE orders"), [{ id: 1 }]);
        await succeeds(plain.shell("kubectl edb restore db --undo --yes"));
        await plain.assertOn(to);
      }
    },
    async "users get the tables that are created later, and a deletion can be undone"() {
      await named.query("SET ROLE NONE; CREATE TABLE later ()", await named.secret("db-migrator"));
      await named.query("CREATE TABLE latest ()");
      await named.query("TABLE later; TABLE latest", await named.secret("db-reader"));
      await named.ns.deleteAll();
      await named.ns.provision("db", named.spec);
      await named.assertOn(to);
    },
    async "a manifest that names the old database does not get it back"() {
      await retained.ns.deleteAll();
      await retained.ns.provision("db", retained.spec);
      await retained.ns.apply("db", { ...retained.spec, providerId: retainedId });
      await retained.ns.reaches("db", "Synced", "False/Conflict");
      await retained.ns.provision("db", retained.spec);
      await retained.assertOn(to);
    },
    async "a cluster backup from before the move leads to the new database"() {
      await rotating.ns.deleteAll();
      await rotating.ns.applyFromBackup(backup, true);
      await rotating.ns.waitFor("db", ({ status }) => status?.endpoint?.endsWith(`:${to.port}`) === true);
      // The status from the backup already says Ready, although the operator may not have recreated the Secret yet.
      await until("the Secret exists", async () => await rotating.ns.secret("db-connection") !== undefined);
      await rotating.assertOn(to);
    },
  });

  await step(
    "the old databases are purged after their window, unless they are retained or protected",
    async () => {
      await named.ns.provision("db", { ...named.spec, deletionPolicy: "Retain" });
      await sql(
        from,
        `UPDATE externaldatabase.records SET record = regexp_replace(regexp_replace(record,
        '(?<="purgeAt":)"[^"]*"', '${JSON.stringify(new Date())}'), '(?<="windowSeconds":)[0-9]+', '0', 'g')`,
        RECORD_DATABASE,
      );
      for (const app of [plain, rotating]) {
        await until("the purge", async () => !await hasDatabase(from, await app.secret()));
      }
      await until(
        "a blocked purge",
        async () => (await succeeds(rig.shell("kubectl get events -A"))).includes("PurgeBlocked"),
      );
      const kept = await Promise.all(all.map(async (app) => await hasDatabase(from, await app.secret())));
      assertEquals(kept, [false, true, true, false, true]);
      for (const app of all) await app.assertOn(to);
    },
  );
});

Deno.test("a resource that is deleted just after the switch leaves no outdated Secret", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  await sql(rig.from, TRAP, RECORD_DATABASE);
  for (const deletionPolicy of ["Delete", "Retain"]) {
    const app = await App.create(rig, { deletionPolicy });
    await sql(rig.from, `INSERT INTO traps VALUES ('"retired"')`, RECORD_DATABASE);
    const moving = app.shell(MOVE);
    await until("the switch", async () => (await sql(rig.from, `SELECT ${TRAPPED}`)).length > 0);
    await app.ns.delete("db");
    await sql(rig.from, "DELETE FROM traps", RECORD_DATABASE);
    await Promise.all([moving, app.ns.allGone()]);
    await app.ns.provision("db", app.spec);
    await app.assertOn(rig.to);
    assertEquals((await succeeds(app.shell("kubectl get secrets -o name"))).trim(), "secret/db-connection");
  }
});

Deno.test("a drain keeps copies restorable, and fails until no retained or deleted database remains", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack, 15, "1h");
  const [paused, deleted, retained, unwanted] = await Promise.all([
    App.create(rig),
    App.create(rig),
    App.create(rig, { deletionPolicy: "Retain" }),
    App.create(rig, { deletionPolicy: "Retain" }),
  ]);
  await succeeds(paused.shell("kubectl edb copy db before"));
  await paused.ns.apply("db", { ...paused.spec, paused: true });
  await rig.configure(rig.from);
  for (const app of [deleted, retained, unwanted]) await app.ns.deleteAll();
  /** Returns the exit code, and what the summary says about each application's database. */
  const drain = async () => {
    const { code, stdout } = await rig.shell(`${drainCommand(rig)} --yes`);
    const lines = stdout.split("\n\n").at(-1)!.split("\n");
    return { code, about: (app: App) => lines.find((line) => line.startsWith(`  ${app.ns.name}/db`)) ?? "" };
  };
  /** The class's list is as old as the last poll. */
  const poll = async (state: string, count: number) => {
    await rig.restart();
    await until(`${count} databases are ${state}`, async () => {
      const { servers } = (await request(rig.kube, "GET", `${CLASSES}/shared`)).body.status;
      const held = servers.flatMap((server: Manifest) => server.held ?? []);
      return held.filter((each: Manifest) => each.state === state).length === count;
    });
  };

  const early = await drain();
  assertEquals([early.code, await leftovers(rig.to)], [1, []]);
  for (const app of [deleted, retained]) assertMatch(early.about(app), /apply its manifest again/);

  await poll("Retained", 2);
  await paused.ns.provision("db", paused.spec);
  const later = await drain();
  assertEquals(later.code, 1);
  assertMatch(later.about(paused), /left it behind/);
  assertMatch(later.about(deleted), /deleted.* until at least \d{4}-/);
  assertMatch(later.about(retained), /retained.*apply its manifest again.*drop it/);

  await sql(rig.from, `DROP DATABASE ${(await unwanted.secret()).database}`);
  await poll("Retained", 1);
  await deleted.ns.provision("db", deleted.spec);
  assertEquals((await drain()).code, 1);
  await retained.ns.provision("db", retained.spec);
  const last = await drain();
  assertEquals([last.code, last.about(unwanted)], [0, ""]);
  await succeeds(paused.shell("kubectl edb restore db --from=before --yes"));
  for (const app of [paused, deleted, retained]) {
    assertMatch(last.about(app), /left it behind/);
    await app.assertOn(rig.to);
  }

  await sql(rig.to, `DROP DATABASE ${(await retained.secret()).database} WITH (FORCE)`);
  await rig.restart();
  await retained.ns.reaches("db", "Ready", "False");
  const afterLoss = await drain();
  assertEquals(afterLoss.code, 1);
  assertMatch(afterLoss.about(retained), /may need it/);
});
