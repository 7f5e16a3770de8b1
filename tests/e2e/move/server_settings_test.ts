/** What a server's defaults do to a move, and the two that the operator can only warn of. @module */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { startWorld } from "../backups/operator_rig.ts";
import { pasteAdvice } from "../postgres/paste.ts";
import { sql } from "../postgres/support.ts";
import { CLASSES, classReaches, request } from "../support/namespace.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import { App, startRig } from "./rig.ts";

async function setDefault(server: PostgresServer, name: string, value: string): Promise<void> {
  await sql(server, `ALTER SYSTEM SET ${name} = '${value}'`);
  await sql(server, "SELECT pg_reload_conf()");
}

Deno.test("a move warns of another time zone before it asks, and keeps values under unusual settings", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const app = await App.create(rig);
  await app.query(`CREATE TABLE v AS SELECT ARRAY['a', NULL] AS a, date '2026-03-02', 0.1::float8 + 0.2 AS f,
    interval '-1 day +2 hours', bytea '\\x00ff', xml 'a<b/>'`);
  const values = await app.query("SELECT v::text FROM v");
  const warningsFor = async (from: string, to: string) => {
    await setDefault(rig.from, "timezone", from);
    await setDefault(rig.to, "timezone", to);
    const { stdout, stderr } = await app.shell("kubectl edb move db --version=18");
    assertMatch(stderr, /not confirmed/);
    return stdout + stderr;
  };
  assertNotMatch(await warningsFor("Etc/UTC", "GMT"), /time zone/);
  assertMatch(await warningsFor("Europe/Berlin", "UTC"), /Europe\/Berlin.*UTC/);

  await app.move();
  assertEquals(await app.query("SELECT v::text FROM v"), values);
  const sessionDefaults = await runOrThrow("psql", [
    "-XAtc",
    "SHOW DateStyle; SHOW TimeZone",
    (await app.secret()).uri!,
  ]);
  assertEquals(sessionDefaults.trim(), "SQL, DMY\nUTC");
});

/** Restarts a server with Debian's build, which has translations, and with a German and a British locale. */
async function addTranslations(server: PostgresServer): Promise<void> {
  const program = `${Deno.env.get("DEBIAN_POSTGRES_ROOT") ?? ""}/usr/lib/postgresql/15/bin/postgres`;
  const script = `for name in de_DE en_GB; do localedef -i $name -f UTF-8 ./$name.UTF-8; done
    rm native/bin/postgres`;
  await server.halt();
  await runOrThrow("sh", ["-ec", script], { cwd: server.dir });
  const wrapper = `#!/bin/sh\nLOCPATH=${server.dir} exec ${program} "$@"`;
  await Deno.writeTextFile(`${server.dir}/native/bin/postgres`, wrapper, { mode: 0o755 });
  await server.start();
}

Deno.test("a class with backups warns of errors that are not in English, and its advice cures that", async () => {
  await using stack = new AsyncDisposableStack();
  const world = await startWorld(stack);
  const { rig, app } = world;
  const unmet = async () => {
    const conditions: Record<string, string>[] =
      (await request(rig.kube, "GET", `${CLASSES}/shared`)).body.status.conditions;
    return Object.fromEntries(conditions.filter((c) => c.status === "False").map((c) => [c.type, c.message]));
  };
  const configured = (expected: string) => classReaches(rig.kube, "shared", "Configured", expected);
  const error = () => app.query("SELECT 1 / 0").then(() => "", ({ message }) => message);
  // A new operator checks the servers at once.
  const setLanguage = (locale: string) => rig.restart(() => setDefault(rig.from, "lc_messages", locale));
  const before = await unmet();
  await addTranslations(rig.from);
  await setLanguage("de_DE.UTF-8");
  await world.configure();
  await configured("False/Warning");
  assertEquals(await error(), "Division durch Null");
  const { Configured: warning, ...others } = await unmet();
  assertEquals(others, before);

  await rig.configure();
  await configured("True/Configured");

  await world.configure();
  await configured("False/Warning");
  await setLanguage("en_GB.UTF-8");
  await configured("True/Configured");

  await setLanguage("de_DE.UTF-8");
  await configured("False/Warning");
  await rig.restart(() => pasteAdvice(rig.from, warning));
  await configured("True/Configured");
  assertEquals(await error(), "division by zero");
  await app.write();
});
