/** A move that cannot keep every write does not happen, and says what to do. */
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { COMMIT_PATIENCE_MS } from "../../../src/resource/model/transfer.ts";
import { processes } from "../../support/jobs.ts";
import { paste } from "../postgres/paste.ts";
import { leftovers, sql } from "../postgres/support.ts";
import { applyAll, succeeds } from "../support/helm.ts";
import { classManifest, request, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { inOrder } from "../support/steps.ts";
import { advisedSql, App, MOVE, pauseCheckpoints, READER, type Rig, startRig, undoingSql } from "./rig.ts";

/** The ways in which the login `guest` can be let write, and their ends. `OWNER` stands for the database's owner. */
const GRANTS = [
  ["GRANT OWNER TO guest", "REVOKE OWNER FROM guest"],
  ["GRANT INSERT ON orders TO guest", "REVOKE INSERT ON orders FROM guest"],
  ["GRANT UPDATE (id) ON orders TO guest", "REVOKE UPDATE ON orders FROM guest"],
  ["GRANT TRUNCATE ON orders TO PUBLIC", "REVOKE TRUNCATE ON orders FROM PUBLIC"],
  [
    "SET ROLE OWNER; CREATE FUNCTION erase() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM public.orders'",
    "DROP FUNCTION erase",
  ],
] as const;

const SLEEPERS = "FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(100)'";

/** Opens a superuser's session in the old database, which lasts until someone ends it. */
async function openSession(app: App): Promise<{ ended: Promise<unknown> }> {
  const ended = assertRejects(() => app.admin("SELECT pg_sleep(100)"));
  await until("the session", async () => (await sql(app.rig.from, `SELECT ${SLEEPERS}`)).length > 0);
  return { ended };
}

const REFUSALS: Record<string, (rig: Rig) => Promise<void>> = {
  async "each login that could write, and a superuser's session; a reader moves along"(rig) {
    const app = await App.create(rig);
    const { database, username } = await app.secret();
    for (const server of [rig.from, rig.to]) await sql(server, "CREATE ROLE guest LOGIN PASSWORD 'own'");
    await app.query(`GRANT CONNECT ON DATABASE ${database} TO guest; GRANT SELECT ON orders TO guest`);
    for (const [grant, revoke] of GRANTS) {
      await app.admin(grant.replace("OWNER", username!));
      await app.failedMove();
      await app.admin(revoke.replace("OWNER", username!));
    }
    const { ended } = await openSession(app);
    await app.follow(await app.failedMove());
    await ended;
    const guest = { ...await app.secret(), username: "guest", password: "own" };
    await app.admin(`ALTER ROLE ${username} SET log_statement = 'ddl'`);
    assertStringIncludes(await app.move(), "log_statement");
    await app.query("TABLE orders", { ...guest, port: `${rig.to.port}` });
    await assertRejects(() => app.query("TABLE orders", guest));
  },
  async "web roles that may insert into three tables, until one statement has run; their grants arrive"(rig) {
    const app = await App.create(rig, { users: [READER] });
    // So many names make the message longer than a condition or an Event can be.
    const roles = ["web", ...Array.from({ length: 12 }, (_, n) => `web_${n}_`.padEnd(63, "x"))];
    const create = roles.map((role) => `CREATE ROLE ${role} LOGIN PASSWORD 'own'`).join("; ");
    for (const server of [rig.from, rig.to]) await sql(server, create);
    const web = { ...await app.secret(), username: "web", password: "own" };
    await app.query(
      `CREATE TABLE a (); CREATE TABLE b (); CREATE TABLE c (); GRANT INSERT ON a, b, c TO ${roles};
      GRANT CONNECT ON DATABASE ${(await app.secret()).database} TO ${roles}`,
    );
    const message = await app.failedMove();
    const events = await app.ns.events("db", "MoveRefused");
    assertEquals(events.filter((event) => event.message.includes("REVOKE")), []);
    await paste(rig.from, advisedSql(message));
    await app.move();
    await paste(rig.to, undoingSql(message, "new"));
    const inserts = ["a", "b", "c"].map((table) => `INSERT INTO ${table} DEFAULT VALUES`).join("; ");
    for (const username of roles) await app.query(inserts, { ...web, username, port: `${rig.to.port}` });
    await assertRejects(() => app.query(inserts, web));
  },
  async "a resource that is paused, is ObserveOnly or sets providerId, until that field is removed"(rig) {
    const app = await App.create(rig, { deletionPolicy: "Retain" });
    const { providerId } = (await app.ns.ready("db")).status!;
    for (const field of [{ paused: true }, { managementPolicy: "ObserveOnly", providerId }, { providerId }]) {
      await app.ns.apply("db", { ...app.spec, ...field });
      assertStringIncludes(await app.failedMove(), `spec.${Object.keys(field)[0]}`);
    }
    await app.ns.provision("db", app.spec);
    await app.move();
  },
  async "a version that is older, missing or not allowed, and a name that is taken"(rig) {
    const app = await App.create(rig, { databaseName: "db_taken", username: "db_taken_owner" });
    await app.failedMove("kubectl edb move db --version=14 --yes");
    assertStringIncludes(await app.failedMove("kubectl edb move db --yes"), "--version=18");
    await rig.configure(undefined, { allowed: { versions: ["15"] } });
    await app.failedMove();
    await rig.configure();
    for (const object of ["DATABASE db_taken", "ROLE db_taken_owner"]) {
      await sql(rig.to, `CREATE ${object}`);
      await app.failedMove();
      await sql(rig.to, `DROP ${object}`);
    }
    await app.move();
  },
  async "an edit of spec.version, whose condition advises a move"(rig) {
    const app = await App.create(rig);
    await app.ns.apply("db", { ...app.spec, version: "18" });
    const refused = await app.ns.reaches("db", "Synced", "False/UpdateFailed");
    const [, command] = /"(kubectl .*?)"/.exec(messageOf(refused, "Synced"))!;
    await app.move(`${command!.replace("NAME", "db")} --yes`);
  },
};

/** What happens during the copy, and must end the move. */
const INTERRUPTIONS: Record<string, (app: App) => Promise<unknown>> = {
  async "a superuser writes, and disconnects"(app) {
    const [row] = await app.admin("INSERT INTO orders DEFAULT VALUES RETURNING id");
    app.acknowledged.push(row!.id as number);
  },
  "someone enables a login": async (app) =>
    await app.admin(`ALTER ROLE ${(await app.secret()).username} LOGIN`),
  async "the new server crashes"({ rig: { to } }) {
    await to.halt("SIGQUIT");
    await to.start();
  },
};

function editClass({ rig }: App, change: object): Promise<unknown> {
  const credentialsSecretRef = { namespace: "default", name: "servers" };
  return applyAll(rig.kube, [
    classManifest("shared", { provider: "postgres", credentialsSecretRef, ...change }),
  ]);
}

/** Edits that suspend the resource. The old database must reopen before anyone corrects them. */
const MISTAKES: Record<string, (app: App) => Promise<unknown>> = {
  "the class gets an invalid parameter": (app) => editClass(app, { parameters: { conectionLimit: "9" } }),
  "the class names a Secret that does not exist": (app) =>
    editClass(app, { credentialsSecretRef: { namespace: "default", name: "severs" } }),
  "the list of servers gets a typo": ({ rig }) =>
    request(rig.kube, "PATCH", "/api/v1/namespaces/default/secrets/servers", {
      stringData: { servers: "postgress//typo" },
    }),
};

Deno.test("kubectl edb move refuses", async (t) => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  for (const [name, story] of Object.entries(REFUSALS)) await inOrder(t)(name, () => story(rig));
});

Deno.test("the old database reopens", async (t) => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const app = await App.create(rig, { users: [READER] });
  const step = (name: string, story: () => Promise<unknown>) =>
    inOrder(t)(`if ${name}`, async () => {
      await story();
      await app.assertOn(rig.from);
      await app.query("TABLE orders", await app.secret("db-reader"));
      await rig.configure();
    });
  for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
    await step(name, () => app.failedMove(MOVE, () => interrupt(app)));
  }
  await step("a superuser's session stays", async () => {
    let ended: Promise<unknown> | undefined;
    const endPatience = async () => {
      await app.ns.waitFor(
        "db",
        ({ status }) => status?.transfer?.phase === "Committing" && !!status.transfer.message,
      );
      const time = new Date(Date.now() - COMMIT_PATIENCE_MS).toISOString();
      await app.ns.patch("db/status", { status: { transfer: { time } } });
    };
    const [error] = await Promise.all([
      app.failedMove(MOVE, async () => ({ ended } = await openSession(app))),
      endPatience(),
    ]);
    await app.follow(error);
    await ended;
  });
  await step("the operator is killed, and its local Job with it", async () => {
    assertStringIncludes(await app.failedMove(MOVE, () => rig.restart()), "lost in a restart");
  });
  await step("the Job's program is killed", async () => {
    const role = `--role=${(await app.secret()).username}`;
    const kill = async () =>
      Deno.kill((await processes()).find(({ command }) => command.includes(role))!.pid, "SIGKILL");
    await app.failedMove(MOVE, kill);
    assertMatch((await app.ns.ready("db")).status!.transferHistory![0]!.message!, /SIGKILL.*137/);
  });
  for (const [name, mistake] of Object.entries(MISTAKES)) {
    await step(name, () =>
      app.failedMove(MOVE, async () => {
        await mistake(app);
        await until("a write succeeds", () => app.write().then(() => true, () => false));
        await rig.configure();
      }));
  }
  for (const deletionPolicy of ["Delete", "Retain"]) {
    await step(`the resource is deleted under ${deletionPolicy}, and applied again`, async () => {
      await app.ns.provision("db", { ...app.spec, deletionPolicy });
      await app.duringCopy(() => app.ns.deleteAll());
      await app.ns.provision("db", app.spec);
      assertEquals(await leftovers(rig.to), []);
    });
  }
  await step("the cluster is lost, and the manifest is applied again", async () => {
    await app.duringCopy(() =>
      rig.restart(async () => {
        await app.ns.patch("db", { metadata: { finalizers: null } });
        await app.ns.deleteAll();
      })
    );
    await app.ns.provision("db", app.spec);
    assertEquals(await leftovers(rig.to), []);
  });
});

/**
 * Runs `cause`, and waits for a `DROP DATABASE` on the old server. Then kills the operator, terminates that
 * statement and starts a new operator.
 */
async function interruptDrop(rig: Rig, cause: () => Promise<unknown>): Promise<void> {
  const dropping = "FROM pg_stat_activity WHERE state = 'active' AND query ^@ 'DROP DATABASE'";
  using _ = await pauseCheckpoints(rig.from);
  await cause();
  await until("the drop", async () => (await sql(rig.from, `SELECT ${dropping}`)).length > 0);
  await rig.restart(() => sql(rig.from, `SELECT pg_terminate_backend(pid, 60000) ${dropping}`));
}

Deno.test("a database moves within its version, and back", async (t) => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack, 18);
  const step = inOrder(t);
  const line = "kubectl edb move db --yes";
  await rig.configure(rig.to);
  const app = await App.create(rig, { recoveryWindow: "0s" });
  await step("a cordoned server gets nothing", async () => void await app.failedMove(line));
  await step("a rotation waits for the move", async () => {
    await rig.configure();
    const before = await app.secret();
    await succeeds(app.duringCopy(async () => {
      await app.ns.annotate("db", ANNOTATION.rotatePassword, "now");
      await app.ns.annotate("db", ANNOTATION.reconcile, "now");
      await app.ns.waitFor("db", ({ status }) => status?.lastHandledReconcile === "now");
      assertEquals(await app.secret(), before);
      await assertRejects(() => app.write());
    }, line));
    await until("the rotation", async () => (await app.secret()).password !== before.password);
    await app.assertOn(rig.to);
  });
  await step("the way back is open once the advised statement has dropped the old database", async () => {
    const statement = advisedSql(await app.failedMove(line));
    await assertRejects(() => sql(rig.to, statement), Error, "does not exist");
    await sql(rig.from, statement);
    await app.move(line, rig.from);
  });
  await step("once the resource's data is dropped, the old database does not return", async () => {
    await app.ns.deleteAll();
    assertEquals([await leftovers(rig.from), await leftovers(rig.to)], [[], []]);
    await app.ns.provision("db", app.spec);
    await assertRejects(() => app.query("TABLE orders"));
    await app.ns.deleteAll();
  });
  await step("a purge finishes the drop of an old database that a crash has interrupted", async () => {
    await rig.configure(rig.to);
    const moved = await App.create(rig, { recoveryWindow: "1s" });
    await rig.configure();
    await moved.move(line);
    await interruptDrop(rig, () => moved.ns.delete("db"));
    await until("the purge", async () => (await leftovers(rig.to)).length === 0);
    assertEquals(await leftovers(rig.from), []);
  });
});

Deno.test("a database leaves PostgreSQL 14 with its locale, while a client writes", async () => {
  await using stack = new AsyncDisposableStack();
  const app = await App.create(await startRig(stack, 14));
  await sql(
    app.rig.to,
    "UPDATE pg_database SET datlocprovider = 'b', datlocale = 'C' WHERE datname = 'template0'",
  );
  await app.failedMove(MOVE, () => INTERRUPTIONS["a superuser writes, and disconnects"]!(app));
  {
    await using _ = await app.keepWriting();
    await succeeds(app.shell(MOVE));
  }
  await app.assertOn(app.rig.to);
  assertEquals(
    await app.query("SELECT datlocprovider FROM pg_database WHERE datname = current_database()"),
    [{ datlocprovider: "c" }],
  );
});
