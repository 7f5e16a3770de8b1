/** Reversible deletion on PostgreSQL, with a real API server, its controllers and the chart's permissions. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { pasteCure } from "../postgres/paste.ts";
import { leftovers, newServer, OPERATOR, RECORD_DATABASE, sql } from "../postgres/support.ts";
import { outcome } from "../postgres/tenants.ts";
import { SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { CLASSES, classManifest, classReaches, Namespace, request, until } from "../support/namespace.ts";
import { manifest, messageOf } from "../support/operator.ts";
import { concurrently } from "../support/steps.ts";
import { client, documentedCommands, shell } from "./support.ts";

const SPEC = { className: "postgres", version: "16" };

/** Runs the scenarios. The operator must be running, with a short poll interval. */
export async function undeleteScenarios(t: Deno.TestContext, kube: Kube): Promise<void> {
  await using server = await newServer(16);
  const admin = client(kube);
  const addClass = (name: string, parameters = {}) =>
    admin.ok(
      "create -f -",
      classManifest(name, {
        provider: "postgres",
        credentialsSecretRef: { name: "servers", namespace: SYSTEM },
        parameters,
      }),
    );
  await admin.ok(
    `create secret generic servers -n ${SYSTEM} --from-literal=servers=${server.urlOf(OPERATOR)}`,
  );
  await addClass(SPEC.className);
  const shared = await Namespace.create(kube);

  const loginOf = async (ns: Namespace, name: string) => {
    const { username: user = "", password = "", database = "" } = (await ns.secret(`${name}-connection`))!;
    return { user, password, database };
  };
  async function withData(ns: Namespace, name: string, spec = {}) {
    const id = await ns.provision(name, { ...SPEC, ...spec });
    const login = await loginOf(ns, name);
    await sql(server, "CREATE TABLE t AS SELECT 1 AS n", login);
    return { id, login };
  }
  async function assertHasData(ns: Namespace, name: string) {
    await ns.ready(name);
    assertEquals(await sql(server, "TABLE t", await loginOf(ns, name)), [{ n: 1 }]);
  }
  /** Moves the purge of a locked database into the past. */
  const makeOverdue = (database: string, minutes: number) =>
    sql(
      server,
      `UPDATE externaldatabase.records SET record = regexp_replace(record, '"purgeAt":"[^"]*"',
        '"purgeAt":"${
        new Date(Date.now() - minutes * 60_000).toISOString()
      }"') WHERE database = '${database}'`,
      RECORD_DATABASE,
    );
  const classWarns = (reason: string, id: string) =>
    until(`the class has the Warning ${reason}`, async () => {
      const selector = `involvedObject.kind=ExternalDatabaseClass,type=Warning,reason=${reason}`;
      const { body } = await request(kube, "GET", `/api/v1/events?fieldSelector=${selector}`);
      return JSON.stringify(body.items).includes(id);
    });

  await concurrently(t, {
    async "the data is there after replace --force"() {
      await withData(shared, "forced");
      await admin.ok("replace --force -f -", manifest(shared.name, "forced", SPEC));
      await assertHasData(shared, "forced");
      await shared.events("forced", "Undeleted");
    },

    async "an orphan deletion locks the database, and a long overdue purge is postponed by a day"() {
      const { id, login } = await withData(shared, "orphan");
      await shared.kubectl("delete edb orphan --cascade=orphan");
      assertEquals(await outcome(server, login), "28P01");
      await makeOverdue(login.database, 120);
      await classWarns("PurgePostponed", id);
      const [stored] = await sql(
        server,
        `SELECT round(extract(epoch FROM (record::json #>> '{lock,purgeAt}')::timestamptz - now()) / 3600)::int AS hours
        FROM externaldatabase.records WHERE database = '${login.database}'`,
        RECORD_DATABASE,
      );
      assertEquals(stored, { hours: 24 });
      await shared.apply("orphan", SPEC);
      await assertHasData(shared, "orphan");
    },

    async "a namespace that is created again waits for a grant, holds off the purge, and is warned of other logins"() {
      const ns = await Namespace.create(kube);
      const { id, login } = await withData(ns, "orders");
      await sql(server, `CREATE ROLE backup LOGIN; GRANT CONNECT ON DATABASE ${login.database} TO backup`);
      await admin.ok(`delete namespace ${ns.name}`);
      assertEquals(await outcome(server, login), "28P01");
      await admin.ok(`create namespace ${ns.name}`);
      await ns.apply("orders", SPEC);
      assertStringIncludes(
        messageOf(await ns.reaches("orders", "Synced", "False/DatabaseExists"), "Synced"),
        "namespaceMatch",
      );
      await makeOverdue(login.database, 1);
      await classWarns("PurgeBlocked", id);
      const adoption = [{ namespace: ns.name, providerIds: [id] }];
      await request(kube, "PATCH", `${CLASSES}/${SPEC.className}`, { spec: { adoption } });
      await ns.patch("orders", { spec: { providerId: id } });
      await assertHasData(ns, "orders");
      const events = await ns.events("orders", "LoginsKeepAccess");
      assertStringIncludes(events.find(({ reason }) => reason === "LoginsKeepAccess")!.message, "backup");
    },

    async "the message about another owner is complete with long names, also while deleting"() {
      const [name, dba] = ["n".repeat(63), "d".repeat(63)];
      const { login } = await withData(shared, name, { databaseName: name, recoveryWindow: "0s" });
      await sql(server, `CREATE ROLE ${dba}; ALTER DATABASE ${name} OWNER TO ${dba}`);
      const ending = (text: string) => (resource: ExternalDatabase) =>
        messageOf(resource, "Synced").endsWith(text);
      const { metadata } = await shared.waitFor(name, ending("#another-role-owns-the-database."));
      await shared.delete(name);
      const message = messageOf(await shared.waitFor(name, ending(`${metadata.uid}.`)), "Synced");
      await pasteCure(server, message, login, "DO $$", { postgres: dba });
      await shared.gone(name);
      assert(!(await leftovers(server)).includes(`role ${login.user}`));
    },

    async "a deleted class serves an undo, and comes back as its condition says"() {
      const inClass = { ...SPEC, className: "doomed" };
      await addClass("doomed");
      await Promise.all(["stays", "undone"].map((name) => withData(shared, name, inClass)));
      await admin.ok("delete edbclass doomed --wait=false");
      await classReaches(kube, "doomed", "Ready", "False/Terminating");
      await admin.ok("replace --force -f -", manifest(shared.name, "undone", inClass));
      await assertHasData(shared, "undone");
      await shared.apply("late", inClass);
      await shared.reaches("late", "Synced", "False/ClassMissing");

      const { body } = await request(kube, "GET", `${CLASSES}/doomed`);
      const [page] = /docs\S+\.md/.exec(messageOf(body as ExternalDatabase, "Ready"))!;
      const command = documentedCommands(page).find((each) => each.includes("finalizers"))!;
      await shell(kube, command.replace("postgres", "doomed"));
      await addClass("doomed");
      await shared.ready("late");
      await assertHasData(shared, "stays");
    },

    async "a class is not Ready while tenants can connect to its template"() {
      await sql(server, "CREATE DATABASE golden IS_TEMPLATE true");
      await addClass("golden", { template: "golden" });
      await classReaches(kube, "golden", "Ready", "False/ServerClosed");
      const { body } = await request(kube, "GET", `${CLASSES}/golden`);
      assertStringIncludes(
        messageOf(body as ExternalDatabase, "Ready"),
        "REVOKE CONNECT ON DATABASE golden FROM PUBLIC;",
      );
    },
  });
}
