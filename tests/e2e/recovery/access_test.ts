/** Who can read, write and call what, and as whom code runs, before and after an import and each kind of load. @module */
import { assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { parse } from "yaml";
import { blockWith } from "../../docs/support.ts";
import { paste, pasteAdvice } from "../postgres/paste.ts";
import { newServer, sql } from "../postgres/support.ts";
import { succeeds } from "../support/helm.ts";
import { messageOf } from "../support/operator.ts";
import { runOrThrow } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { startSite } from "./rig.ts";

const GUIDE = "docs/tasks/administrator/keep-row-security.md";
const IMPORT = "docs/tasks/administrator/import.md";
const LOGIN = "LOGIN PASSWORD 'old'";
const ROLES = `CREATE ROLE facade; CREATE ROLE web ${LOGIN}`;

/** A policy shows one of three rows to everyone but the table's owner. */
const NOTES =
  `CREATE TABLE notes AS SELECT generate_series(1, 3) AS n; ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
  CREATE POLICY visible ON notes USING (n = 1); GRANT SELECT, DELETE ON notes TO facade;
  CREATE FUNCTION private() RETURNS name SECURITY DEFINER RETURN current_user; REVOKE ALL ON FUNCTION private FROM PUBLIC`;
const API =
  `CREATE VIEW api.notes AS TABLE public.notes; CREATE MATERIALIZED VIEW api.summary AS TABLE public.notes;
  CREATE FUNCTION api.count_notes() RETURNS bigint SECURITY DEFINER RETURN (SELECT count(*) FROM public.notes);
  GRANT USAGE ON SCHEMA api TO web, pg_database_owner; GRANT SELECT, DELETE ON api.notes, api.summary TO web, pg_database_owner`;
const AUDIT = `RESET ROLE; CREATE TABLE log (who name); CREATE FUNCTION audit() RETURNS name SECURITY DEFINER
  LANGUAGE sql AS 'INSERT INTO public.log VALUES (current_user) RETURNING who'`;

/** Each database belongs to the login of its name. In `orders`, `facade` owns the API, and the superuser's log is read-only. */
const LAYOUTS = {
  single: { attributes: "CREATEDB", schema: `${NOTES}; CREATE SCHEMA api; ${API}; ${AUDIT}` },
  orders: {
    attributes: "",
    schema:
      `${NOTES}; ${AUDIT}; GRANT SELECT ON log TO orders; CREATE SCHEMA api AUTHORIZATION facade; SET ROLE facade; ${API}`,
  },
};

const deleted = (table: string) =>
  `WITH gone AS (DELETE FROM ${table} RETURNING 1) SELECT count(*) FROM gone`;
const runsAs = (call: string) =>
  `SELECT replace(${call}, pg_get_userbyid(datdba), 'owner') FROM pg_database WHERE datname = current_database()`;
const PROBES = {
  "reads the table": "SELECT count(*) FROM notes",
  "deletes from the table": deleted("notes"),
  "reads the view": "SELECT count(*) FROM api.notes",
  "deletes through the view": deleted("api.notes"),
  "reads the materialized view": "SELECT count(*) FROM api.summary",
  "counts through the routine": "SELECT api.count_notes()",
  "runs the private routine as": runsAs("private()"),
  "runs the audit routine as": runsAs("audit()"),
  "deletes from the log": deleted("log"),
};

/** The result of each probe, by the login and the probe's name. */
type Access = Record<string, string>;

/** Runs each probe in a transaction that is rolled back. */
async function probe(who: string, url: string): Promise<Access> {
  const stdin = Object.values(PROBES).map((query) =>
    `BEGIN; ${query};\n\\if :ERROR\n\\echo error :SQLSTATE\n\\endif\nROLLBACK;`
  ).join("\n");
  const results = (await runOrThrow("psql", ["-XqAt", url], { stdin })).trim().split("\n");
  return Object.fromEntries(Object.keys(PROBES).map((name, n) => [`${who} ${name}`, results[n]!]));
}

const forEach = (logins: string[], what: keyof typeof PROBES, result: string): Access =>
  Object.fromEntries(logins.map((who) => [`${who} ${what}`, result]));

Deno.test("an import and each kind of load change only the intended access", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, rig, rig: { from, to } } = site;
  const third = stack.use(await newServer(18));
  const names = Object.keys(LAYOUTS);
  const urlOf = (user: string, database: string, port = from.port) =>
    from.urlOf({ user, password: "old", database, port });
  const admin = async (name: string, text: string) => {
    const { database, port } = await site.secret(name);
    return await sql([from, to, third].find((server) => `${server.port}` === port)!, text, { database });
  };
  const follow = async (words: string, flags = "") =>
    await succeeds(rig.shell(`${(await blockWith(GUIDE, words)).trim()} ${flags} -n ${ns.name}`));
  const giveBack = async (name = "orders") => await admin(name, await blockWith(GUIDE, "OWNER TO facade"));
  const admitWeb = async (name: string) =>
    await admin(
      name,
      (await blockWith(IMPORT, "TO web;")).replace("legacy", (await site.secret(name)).database!),
    );

  const expected: Record<string, Access> = {};
  /** Compares a resource with the last record of the database `layout`. `intended` lists the differences. */
  async function compare(
    name: string,
    logins: string[],
    intended: Access = {},
    layout = name,
  ): Promise<void> {
    const { database, port, uri } = await site.secret(name);
    const before = expected[layout]!;
    const now: Access = {};
    for (const who of logins) {
      const url = who === "user"
        ? (await site.secret(`${name}/app`)).uri!
        : urlOf(who === "old" ? layout : who, database!, Number(port));
      Object.assign(now, await probe(who, who === "secret" ? uri! : url));
    }
    const changes = Object.entries(now).filter(([key, result]) => result !== before[key]);
    assertEquals(Object.fromEntries(changes), intended, name);
    Object.assign(before, intended);
  }

  await step("an import", async () => {
    for (const server of [from, to]) await sql(server, ROLES);
    await site.list([from, to], {
      adoption: [{ namespace: ns.name, providerIds: names }],
      backups: { ...site.backups, verifyInterval: "24h" },
    });
    const { spec: users } = parse(await blockWith(IMPORT, "access: ReadWrite"));
    for (const [name, { attributes, schema }] of Object.entries(LAYOUTS)) {
      await sql(from, `CREATE ROLE ${name} ${LOGIN} ${attributes}`);
      await sql(from, `CREATE DATABASE ${name} OWNER ${name}`);
      await sql(from, `SET ROLE ${name}; ${schema}`, { database: name });
      // The Secret's login is compared with the login that it replaces.
      const old = urlOf(name, name);
      expected[name] = {
        ...await probe("old", old),
        ...await probe("secret", old),
        ...await probe("web", urlOf("web", name)),
      };
      await ns.apply(name, { className: "shared", version: "15", providerId: name, ...users });
      const advice = messageOf(await ns.reaches(name, "Stalled", "True"), "Synced");
      await pasteAdvice(from, advice, { database: name });
      await site.edb(`reconcile ${name}`);
      Object.assign(expected[name], await probe("user", (await site.secret(`${name}/app`)).uri!));
      assertEquals(expected[name]["user reads the table"], "1");
    }
    assertEquals(expected.orders!["web reads the view"], "1");
    await compare("orders", ["old", "secret", "web"]);
    // The superuser's table and routine are handed over.
    await compare("single", ["old", "secret", "web"], {
      ...forEach(["old", "secret", "web"], "runs the audit routine as", "owner"),
      ...forEach(["old", "secret"], "deletes from the log", "0"),
    });
  });

  await step("the obstacles get one Warning, and the first backup announces the steps", async () => {
    const tried = (name: string) =>
      ns.waitFor(name, ({ status }) => status?.restorePoints?.some(({ verifiedAt }) => verifiedAt) === true);
    assertStringIncludes(messageOf(await tried("orders"), "BackedUp"), GUIDE);
    assertNotMatch(messageOf(await tried("single"), "BackedUp"), /row-level/);
    await site.restart();
    await site.edb("reconcile orders");
    await ns.reaches("orders", "BackedUp", "True");
    const warnings = (await ns.events("orders", "ImportObstacles")).filter(({ reason }) =>
      reason === "ImportObstacles"
    );
    assertEquals(warnings.map(({ series }) => series), [undefined]);
    await site.list([from, to], { backups: site.backups });
    for (const name of names) await site.edb(`backup ${name}`);
  });

  await step("a restore", async () => {
    const logins = ["old", "secret", "user", "web"];
    await site.edb("restore single --from backup/latest --yes");
    await compare("single", logins);

    assertStringIncludes(
      await site.refused("restore orders --from backup/latest --yes"),
      "api.notes (owner facade)",
    );
    const [, listing] = (await blockWith(GUIDE, "pg_shdepend")).split(";");
    assertEquals((await admin("orders", listing!)).filter(({ owner }) => owner === "facade").length, 4);
    await follow("--from backup/latest");
    await giveBack();
    // A load gives the superuser's objects to the owner role.
    await compare("orders", logins, {
      ...forEach(logins, "runs the audit routine as", "owner"),
      ...forEach(["old", "secret"], "deletes from the log", "0"),
    });
  });

  await step("a copy", async () => {
    await site.edb("copy single single-copy");
    assertStringIncludes(await site.refused("copy orders refused"), "#make-a-copy");
    await ns.provision("orders-copy", { className: "shared", version: "15" });
    await follow("orders-copy");
    await giveBack("orders-copy");
    for (const name of names) {
      await admitWeb(`${name}-copy`);
      await compare(`${name}-copy`, ["secret", "web"], {}, name);
    }
    await site.edb("restore orders-copy --undo --yes");
    for (const name of ["single-copy", "orders-copy", "refused"]) {
      await ns.delete(name);
      await ns.gone(name);
    }
  });

  await step("a move, after which the old login is gone", async () => {
    assertStringIncludes(await site.refused("move orders --version=18 --yes"), "--allow-owner-change");
    for (const [name, flag] of [["single", ""], ["orders", "--allow-owner-change"]] as const) {
      const refusal = await site.refused(`move ${name} --version=18 --yes ${flag}`);
      for (
        const [, where, stdin] of refusal.matchAll(/to run \(on the (old|new) .*?\): (.*?;)(?= To undo|$)/gm)
      ) {
        await paste(where === "old" ? from : to, stdin!);
      }
      await compare(name, ["secret", "user"]);
    }
    await site.edb("move single --version=18 --yes");
    await follow("edb move", "--version=18");
    await giveBack();
    for (const name of names) {
      await admitWeb(name);
      await compare(name, ["secret", "user", "web"]);
    }
  });

  await step("a recovery", async () => {
    await site.edb("backup single");
    await follow("edb backup");
    await sql(third, `${ROLES}; CREATE ROLE single`);
    await site.list([third]);
    for (const name of names) await site.awaitsRecovery(name);
    assertStringIncludes(await site.refused("recover shared --yes"), "--allow-owner-change");
    await follow("--from backup/latest");
    await giveBack();
    for (const name of names) await compare(name, ["secret", "user", "web"]);
  });

  await step("security_invoker ends the need for the steps", async () => {
    await admin("orders", `${await blockWith(GUIDE, "security_invoker")} DROP MATERIALIZED VIEW api.summary`);
    await site.edb("backup orders");
    await site.edb("restore orders --from backup/latest --yes");
    await compare("orders", ["web"], {
      "web reads the table": "1",
      "web deletes from the table": "1",
      "web reads the materialized view": "error 42P01",
    });
  });
});
