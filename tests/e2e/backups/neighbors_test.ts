/** A server that also has a pooler, a failover script and a host that guards its disk. Each step follows its advice. @module */
import {
  assert,
  assertEquals,
  assertMatch,
  assertNotEquals,
  assertNotMatch,
  assertRejects,
} from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { blockWith, codeBlocks, readSection } from "../../docs/support.ts";
import { LONG } from "../../support/long.ts";
import { isSleeping } from "../move/rig.ts";
import { paste } from "../postgres/paste.ts";
import { leftovers, OPERATOR, sql } from "../postgres/support.ts";
import { hold } from "../postgres/tenants.ts";
import { succeeds } from "../support/helm.ts";
import { INSTALLATIONS } from "../support/local_jobs.ts";
import { cureFor } from "../support/managed.ts";
import { CLASSES, classReaches, request, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { freePorts, startBackground, stopBackground } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { startWorld } from "./operator_rig.ts";

const LOOKUP = `CREATE SCHEMA pooler; GRANT USAGE ON SCHEMA pooler TO pooler;
  CREATE FUNCTION pooler.lookup(text) RETURNS TABLE (usename name, passwd text) LANGUAGE sql SECURITY DEFINER
    AS 'SELECT usename, passwd FROM pg_catalog.pg_shadow WHERE usename = $1';
  REVOKE ALL ON FUNCTION pooler.lookup FROM PUBLIC; GRANT EXECUTE ON FUNCTION pooler.lookup TO pooler`;
const AFTER_FAILOVER = `CREATE OR REPLACE VIEW public.lag AS SELECT 1 AS n;
  CREATE SCHEMA IF NOT EXISTS helpers; CREATE OR REPLACE FUNCTION helpers.bloat() RETURNS int RETURN 1`;
const RESTORE = "restore db --from backup/latest --yes";

Deno.test("a server with other tools", async (t) => {
  await using stack = new AsyncDisposableStack();
  const { rig, app, ns, ...w } = await startWorld(stack);
  const { from: server, kube } = rig;
  const step = inOrder(t);
  const { database } = await app.secret();
  const template = "template_edb";
  async function classIs(expected: string) {
    const annotations = { [ANNOTATION.reconcile]: crypto.randomUUID() };
    await request(kube, "PATCH", `${CLASSES}/shared`, { metadata: { annotations } });
    await classReaches(kube, "shared", "Ready", expected);
  }
  async function refusal(line: string) {
    const { code, stdout, stderr } = await app.shell(`kubectl edb ${line}`);
    assertEquals(code, 1, stderr);
    assertNotMatch(stderr, /server is lost/);
    return stdout + stderr;
  }
  const restore = async () => w.verified(await w.backupAfter(() => w.edb(RESTORE)));
  await w.verified(await w.backupAfter(() => w.configure()));

  const [port] = freePorts(1) as [number];
  const pooled = async () => app.query("TABLE orders", { ...await app.secret(), port: `${port}` });
  const poolerWorks = () => until("a pooled login", () => pooled().then(() => true, () => false));
  const reinstall = () => app.admin(`DROP FUNCTION pooler.lookup; DROP SCHEMA pooler; ${LOOKUP}`);

  await step("a restore warns that a pooler's lookup stops working, and gives the cure", async () => {
    const { dir } = server;
    await app.admin(
      `CREATE ROLE pooler LOGIN PASSWORD 'pooler'; GRANT CONNECT ON DATABASE ${database} TO pooler; ${LOOKUP}`,
    );
    await Deno.writeTextFile(`${dir}/users`, '"pooler" "pooler"\n');
    await Deno.writeTextFile(
      `${dir}/pgbouncer.ini`,
      `[databases]\n* = host=127.0.0.1 port=${server.port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${port}
unix_socket_dir =\nauth_file = users\n${Deno.uid() === 0 ? "user = nobody" : ""}
auth_type = scram-sha-256\nauth_user = pooler\nauth_query = SELECT * FROM pooler.lookup($1)`,
    );
    await startBackground({ name: "pgbouncer", dir, command: "pgbouncer", args: ["pgbouncer.ini"] });
    stack.defer(() => stopBackground(dir, "pgbouncer"));
    await sql(server, `GRANT pg_signal_backend TO "${OPERATOR.user}"; ALTER ROLE "${OPERATOR.user}" INHERIT`);
    await poolerWorks();
    await w.backUp();
    assertMatch(await refusal("restore db --from backup/latest < /dev/null"), /pooler\.lookup/);
    await w.backupAfter(() => w.edb(RESTORE));
    const [warning] = (await ns.get("db"))!.status!.transferHistory![0]!.notices!;
    await until("an Event has the warning", async () => {
      const { items } = (await request(kube, "GET", `/api/v1/namespaces/${ns.name}/events`)).body;
      return items.some(({ reason, message }: Record<string, string>) =>
        reason === "RestoreDiffers" && message!.includes(warning!)
      );
    });
    await assertRejects(pooled);
    await reinstall();
    await poolerWorks();
  });

  await step(
    "the next backup names what a script added to the template, with a cure that lasts",
    async () => {
      for (const each of [server, rig.to]) {
        await sql(each, `CREATE DATABASE ${template} TEMPLATE template0 IS_TEMPLATE true`);
        await sql(each, `CREATE EXTENSION pgstattuple; REVOKE CONNECT ON DATABASE ${template} FROM PUBLIC`, {
          database: template,
        });
      }
      await request(kube, "PATCH", `${CLASSES}/shared`, { spec: { parameters: { template } } });
      await app.admin("CREATE EXTENSION pgstattuple");
      await w.verified(await w.backUp());
      const failOver = async () => {
        const open = await sql<{ database: string }>(
          server,
          "SELECT datname AS database FROM pg_database WHERE datallowconn AND datname !~ '^db_staging'",
        );
        for (const each of open) await sql(server, AFTER_FAILOVER, each);
      };
      await failOver();
      await w.backUp();
      const message = messageOf(await ns.reaches("db", "BackedUp", "False/TrialFailed"), "BackedUp");
      for (const text of [message, await refusal(RESTORE)]) {
        assertMatch(
          text,
          /view public\.lag.*#clean-a-template/s,
        );
      }
      const cure = await cureFor(message, "", { tools: "helpers" });
      await paste(server, cure.replace("EVENT TRIGGER IF EXISTS audit", "VIEW public.lag"), {
        database: template,
      });
      const reference = "docs/reference/postgres.md";
      assertMatch(
        await readSection(reference, "Parameters"),
        /ALLOW_CONNECTIONS false.*pg_dumpall.*pg_upgrade/s,
      );
      await sql(server, await blockWith(reference, "ALLOW_CONNECTIONS false"));
      await failOver();
      await restore();
      await reinstall();
      await poolerWorks();
    },
  );

  await step("a session in the template is named, and not taken for an outage", async () => {
    await sql(server, `ALTER DATABASE ${template} ALLOW_CONNECTIONS true`);
    await using _session = await hold(server, { database: template }, "SELECT");
    assertMatch(await refusal(RESTORE), /template_edb/);
    await sql(server, `ALTER DATABASE ${template} ALLOW_CONNECTIONS false`);
  }, { ignore: !LONG });

  await step("the guide for a major upgrade works after those cures", async () => {
    const guide = await readSection("docs/tasks/administrator/maintain-servers.md", "Upgrade a server");
    const blocks = (wanted: string) =>
      codeBlocks(guide).filter(({ language }) => language === wanted).map(({ text }) => text);
    const [[note, notice, identify], [open, close]] = [blocks("sh"), blocks("sql")];
    const follow = (block: string, identity = "") => {
      const commands = block.replaceAll("postgres", "shared").replace("edb/orders", "edb/db");
      return succeeds(
        app.shell(
          `SERVER=127.0.0.1:${server.port} URL='${server.urlOf(OPERATOR)}' IDENTITY=${identity}; ${commands}`,
        ),
      );
    };
    const identity = (await follow(note!)).trim();
    await sql(server, open!);
    await server.upgradeMajor(`${INSTALLATIONS}/15`, `${INSTALLATIONS}/17`);
    await sql(server, close!);
    await follow(notice!);
    await follow(identify!, identity);
    await poolerWorks();
    await w.verified(await w.backUp());
  }, { ignore: !LONG });

  await step("a server that turns read-only is reported, and its running restore ends", async () => {
    await using _gate = await w.closeGate();
    const restoring = refusal(RESTORE);
    await until("the load waits", () => isSleeping(server));
    await sql(server, "ALTER ROLE admin SET default_transaction_read_only = off");
    await sql(server, "ALTER SYSTEM SET default_transaction_read_only = on");
    await sql(server, "SELECT pg_reload_conf()");
    await classIs("False/ServerClosed");
    assertMatch(await restoring, /default_transaction_read_only/);
    await ns.reaches("db", "Ready", "False/ServerReadOnly");
    assert(!(await leftovers(server)).some((name) => name.includes("db_staging")));
    assertMatch(await refusal(RESTORE), /default_transaction_read_only/);
    assertMatch(await refusal(`server remove shared 127.0.0.1:${server.port} --lost`), /--confirm/);
  });

  await step("a database on it gets passwords and backups, but no trial", async () => {
    await app.admin("DROP EXTENSION pgstattuple"); // That would make a trial due.
    await w.edb("backup db");
    const { password } = await app.secret();
    await w.edb("rotate db");
    assertNotEquals((await app.secret()).password, password);
    const { internal } = (await ns.get("db"))!.status!;
    assertEquals([internal?.trialFailure, internal?.scheduledTransfer?.trial], [undefined, undefined]);
  });

  await step("it can be copied, deleted and undeleted, also after a restart", async () => {
    await rig.restart();
    const elsewhere = { ...app.spec, version: "18", backupPolicy: "None" };
    await ns.provision("copy", { ...elsewhere, restoreFrom: { database: { name: "db" } } });
    await ns.provision("other", elsewhere);
    await w.edb("restore other --from db --yes");
    await succeeds(app.shell("kubectl delete edb db"));
    await ns.apply("db", app.spec);
    await ns.reaches("db", "Ready", "False/ServerReadOnly");
  }, { ignore: !LONG });

  await step("it moves to another server", async () => {
    assertMatch(await app.move(), /pooler\.lookup/);
  });
});
