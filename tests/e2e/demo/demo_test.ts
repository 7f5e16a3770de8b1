// @ts-types="@types/pg"
import pg from "pg";
import { existsSync } from "node:fs";
import { assertEquals, assertMatch, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { runTool as runConsole } from "../../../src/demo/tools/console.ts";
import { runTool as runKubectl } from "../../../src/demo/tools/kubectl.ts";
import { runTool as runEdb } from "../../../src/demo/tools/edb.ts";
import { runTool as runLoseServer } from "../../../src/demo/tools/lose_server.ts";
import { runTool as runPsql } from "../../../src/demo/tools/psql.ts";
import { SUPERVISOR } from "../../../src/demo/postgres/server.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { blockWith, read } from "../../docs/support.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { type Child, denoArgs, tempDirectory } from "../../support/subprocess.ts";
import { parseManifests, ROOT } from "../support/helm.ts";
import { run } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { assertRefused } from "../support/refusals.ts";
import { demoIn, folderOf, remainsOf } from "./support.ts";

/** Returns the examples that define only classes and databases, and need neither MySQL nor AWS. */
function examples() {
  return ["examples", "examples/quickstart"]
    .flatMap((folder) => [...Deno.readDirSync(ROOT + folder)].map(({ name }) => `${ROOT}${folder}/${name}`))
    .filter((path) => path.endsWith(".yaml"))
    .map((path) => ({ path, objects: parseManifests(Deno.readTextFileSync(path)) }))
    .filter(({ objects }) =>
      objects.every(({ kind = "", spec }) =>
        kind.startsWith("ExternalDatabase") && !/mysql|rds/.test(`${spec.provider} ${spec.className}`)
      )
    );
}

/** Waits for the samples, and returns the server's `host:port` and folder. */
async function serverOf(demo: Child): Promise<[string, string]> {
  const row = await demo.line((line) =>
    /inventory +postgres +16\.\d+ +20Gi +Available +True +True/.test(line)
  );
  const endpoint = /127\.0\.0\.1:\d+/.exec(row)![0];
  return [endpoint, await folderOf(endpoint)];
}

async function query(uri: string, text: string): Promise<unknown[]> {
  const client = new pg.Client({ connectionString: uri, connectionTimeoutMillis: 10_000 });
  await client.connect();
  return (await client.query(text).finally(() => client.end())).rows;
}

Deno.test("the demo on PostgreSQL, without client programs", async (t) => {
  const step = inOrder(t);
  await using cwd = await tempDirectory();
  await using demo = demoIn(cwd.path, ["--provisioning=0s"]);
  const server = await serverOf(demo);
  const tool = (run: typeof runKubectl | typeof runEdb) => async (line: string, ...more: string[]) => {
    let output = "";
    const print = (text: string) => Promise.resolve(void (output += text));
    await run([...line.split(" "), ...more], { directory: `${cwd.path}/.demo`, print });
    return output;
  };
  const [kubectl, cloudConsole, psql] = [tool(runKubectl), tool(runConsole), tool(runPsql)];
  const secret = async (name: string, key = "uri") =>
    atob(await kubectl(`get secret ${name} -o jsonpath={.data.${key}}`));

  await step("the samples are real databases, except for the one in the simulated class", async () => {
    await demo.line((line) => line.startsWith("All 3 are Ready"));
    assertMatch(await psql("inventory"), /PostgreSQL 16\./);
    assertStringIncludes(await psql("inventory", "TABLE products"), "coffee");
    await psql("inventory", "CREATE TABLE t AS SELECT 42 AS answer");
    assertStringIncludes(await psql("inventory", "SELECT answer FROM t"), "42");
    await assertRejects(() => psql("catalog"), Error, "has no connection Secret");
    // The simulated cloud lists a new database only after its read lag.
    await eventually("catalog is listed", async () => (await cloudConsole("show")).includes("catalog"));
    await cloudConsole("delete catalog");
  });

  await step("the demo's class has no warning", async () => {
    const conditions = async (): Promise<{ type: string; status: string }[]> =>
      JSON.parse(await kubectl("get edbclass demo -o json")).status?.conditions ?? [];
    await eventually(
      "the class reports its connection",
      async () => (await conditions()).some(({ type }) => type === "ConnectionVerified"),
    );
    assertEquals((await conditions()).filter(({ status }) => status !== "True"), []);
  });

  await step("all examples work side by side", async () => {
    for (const { path } of examples()) assertMatch(await kubectl("apply -f", path), /^(\S+ created\n)+$/);
    const names = examples().flatMap(({ objects }) => objects)
      .filter(({ kind }) => kind === "ExternalDatabase").map(({ metadata }) => metadata.name);
    assertEquals(names.toSorted(), ["my-database", "orders", "payments", "sales", "search", "storefront"]);
    for (const name of names) {
      for (const type of ["Ready", "Synced"]) {
        await kubectl(`wait edb/${name} --for=condition=${type} --timeout=60s`);
      }
      await psql(name, "CREATE TABLE t AS SELECT 42 AS answer");
    }
    assertStringIncludes(await psql("search", "SELECT extname FROM pg_extension"), "pg_trgm");
    assertEquals(
      await secret("storefront-connection", "DATABASE_URL"),
      await secret("storefront-connection"),
    );
  });

  await step("the README's walk reads its row after a deletion", async () => {
    const readme = await read("README.md");
    assertStringIncludes(readme, await read("examples/database.yaml"));
    await using clone = await tempDirectory();
    await Deno.symlink(`${ROOT}examples`, `${clone.path}/examples`);
    await Deno.symlink(`${cwd.path}/.demo`, `${clone.path}/.demo`);
    // `npx --yes deno@VERSION task -q` would first build the dashboard and contact the JSR registry.
    const main = denoArgs([], ["-A"]).map((arg) => `'${arg}'`).join(" ");
    const prelude = `npx() { shift 4; deno ${main} "$@"; }`;
    const shell = { directory: clone.path, env: shellEnv(), prelude };
    await runDocument("README.md", readme, shell);

    // The tutorial's backup needs client programs, so terminal_test.ts runs it. Here, pasting it must keep the table.
    const tutorial = "docs/tutorials/first-database.md";
    const script = [
      prelude,
      ...(await read(tutorial)).match(/^\w+\(\) .*/gm)!,
      await blockWith(tutorial, "DROP TABLE", { orders: "notes" }),
      'demo psql my-database "TABLE notes"',
    ].join("\n");
    const { stdout } = await run("bash", ["-c", script], { cwd: clone.path, env: shell.env });
    assertStringIncludes(stdout, "still here");
  });

  await step("the demo and the commands that need client programs say what to install", async () => {
    await demo.line((line) => line.includes("postgresql-client"));
    assertNotMatch(demo.out, /tutorial/);
    await assertRejects(
      () => kubectl("wait edb/inventory --for=condition=BackedUp"),
      Error,
      "postgresql-client",
    );
    await assertRejects(() => tool(runEdb)("copy inventory"), Error, "postgresql-client");
    await assertRejects(() => tool(runLoseServer)("inventory"), Error, "postgresql-client");
  });

  await step("the plugin edits the class's servers", async () => {
    for (const verb of ["cordon", "uncordon"]) {
      await tool(runEdb)(`server ${verb} demo ${server[0]}`);
      assertEquals((await secret("postgres-servers", "servers")).includes("cordoned"), verb === "cordon");
    }
  });

  await step("the read-only example can read but not write", async () => {
    const uri = await secret("sales-reporting");
    assertEquals(await query(uri, "TABLE t"), [{ answer: 42 }]);
    await assertRefused(query(uri, "DELETE FROM t"), "read-only user");
  });

  await step("the rotation example keeps the previous password working", async () => {
    const before = await secret("payments-connection");
    await kubectl("annotate edb payments db.my.domain/rotate-password=1");
    await eventually("the rotation", async () => await secret("payments-connection") !== before, 60_000, 100);
    for (const uri of [before, await secret("payments-connection")]) {
      assertEquals(await query(uri, "TABLE t"), [{ answer: 42 }]);
    }
  });

  await step("a deletion ends access to the database", async () => {
    const uri = await secret("analytics-connection");
    await kubectl("delete edb analytics");
    await assertRefused(query(uri, "SELECT 1"), "login refused");
  });

  await step("the database that was deleted in the simulated cloud is recreated", async () => {
    await kubectl("wait edb/catalog --for=jsonpath={.status.incarnation}=2 --timeout=120s");
  });

  await step("Ctrl-C removes the server and all files", async () => {
    demo.kill("SIGINT");
    assertEquals([await demo.code(), demo.err], [0, ""]);
    assertEquals([await remainsOf(...server), [...Deno.readDirSync(cwd.path)]], [[], []]);
  });
});

for (const [moment, line] of [["its servers", "Starting two"], ["its samples", "Press Ctrl-C"]] as const) {
  Deno.test(`Ctrl-C just stops a demo that is starting ${moment}`, async () => {
    await using cwd = await tempDirectory();
    await using demo = demoIn(cwd.path, ["--provisioning=10m"]);
    await demo.line((each) => each.startsWith(line));
    demo.kill("SIGINT");
    assertEquals([await demo.code(), demo.err, [...Deno.readDirSync(cwd.path)]], [0, "", []]);
    assertNotMatch(demo.out, /demo crash/);
  });
}

Deno.test("a server is stopped even if it does not handle signals yet", async () => {
  await using parent = await tempDirectory();
  const folder = await Deno.makeTempDir({ dir: parent.path });
  // Like a server that has only just started, sleep keeps the signals that the shell ignores for it.
  const server = ["sh", "-c", `touch ${folder}/started; exec sleep 60`];
  const supervisor = new Deno.Command("sh", { args: ["-c", SUPERVISOR, folder, ...server], stdin: "piped" })
    .spawn();
  await eventually("the server runs", () => existsSync(`${folder}/started`));
  await supervisor.stdin.close();
  await eventually("the server's folder is removed", () => !existsSync(folder), 30_000, 50);
  await supervisor.status;
});

Deno.test("a killed demo leaves no server behind", { ignore: !LONG }, async () => {
  await using cwd = await tempDirectory();
  // SIGKILL leaves the demo's folder behind, and the next run removes it.
  for (const signal of ["SIGKILL", "SIGHUP"] as const) {
    await using demo = demoIn(cwd.path, ["--samples=1"]);
    const server = await serverOf(demo);
    demo.kill(signal);
    await demo.code();
    await eventually(
      "the server is gone",
      async () => (await remainsOf(...server)).length === 0,
      30_000,
      100,
    );
  }
  assertEquals([...Deno.readDirSync(cwd.path)], []);
});
