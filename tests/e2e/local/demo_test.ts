import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { Child } from "../../unit/cli/support.ts";
import { newFolder, serversUnder } from "./support.ts";

/** The permissions of `deno task demo`. */
const PERMISSIONS = [
  "--allow-net",
  "--allow-env",
  "--allow-read",
  "--allow-write=.demo,/tmp",
  "--allow-run",
  "--allow-sys=uid",
];

function demoIn(cwd: string, args: readonly string[] = []): Child {
  return new Child(["demo", "--cloud", "local", "--listen", "127.0.0.1:0", ...args], PERMISSIONS, { cwd });
}

async function psql(cwd: string, ...args: string[]): Promise<string> {
  await using child = new Child(["demo", "psql", ...args], PERMISSIONS, { cwd });
  assertEquals(await child.code(), 0, child.err);
  return child.out;
}

function names(path: string): string[] {
  return [...Deno.readDirSync(path)].map(({ name }) => name).sort();
}

Deno.test("the demo runs working PostgreSQL databases and cleans up after a deletion and Ctrl-C", async () => {
  const directory = await newFolder();
  const demo = demoIn(directory);
  try {
    await demo.line((line) => line.startsWith("All 3 are Ready"));
    await demo.line((line) => line.includes("demo psql inventory"));
    assertMatch(demo.out, /default +inventory +postgres +16 +20Gi +Available +True +True +127\.0\.0\.1:\d+/);
    assertMatch(await psql(directory, "inventory"), /PostgreSQL 16\./);
    await psql(directory, "inventory", "CREATE TABLE t AS SELECT 42 AS answer");
    assertStringIncludes(await psql(directory, "inventory", "SELECT answer FROM t"), "42");
    assertEquals(await serversUnder(`${directory}/.demo`), 3);
    // Deleting the resource removes its Secret, server and files.
    const kubeconfig = await Deno.readTextFile(`${directory}/.demo/kubeconfig`);
    const api = /"?server"?: *"?(http[^"\s,}]+)/.exec(kubeconfig)![1];
    const statusOf = async (path: string, method = "GET") => {
      const response = await fetch(`${api}${path}`, { method });
      await response.body?.cancel();
      return response.status;
    };
    const inventory = "/apis/crd.my.domain/v1/namespaces/default/externaldatabases/inventory";
    const secret = "/api/v1/namespaces/default/secrets/inventory-connection";
    assertEquals([await statusOf(secret), await statusOf(inventory, "DELETE")], [200, 200]);
    await eventually(
      "the deletion",
      async () => await statusOf(inventory) === 404 && await statusOf(secret) === 404,
      60_000,
      50,
    );
    assertEquals(await serversUnder(`${directory}/.demo`), 2);
    assertEquals(names(`${directory}/.demo/databases/servers`).length, 2);
    demo.kill("SIGINT");
    assertEquals([await demo.code(), demo.err], [0, ""]);
    assertEquals([await serversUnder(`${directory}/.demo`), names(directory)], [0, []]);
  } finally {
    await demo.end();
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("the demo cleans up after a killed demo, and on SIGHUP", async () => {
  const directory = await newFolder();
  try {
    for (const signal of ["SIGKILL", "SIGHUP"] as const) {
      const demo = demoIn(directory, ["--samples", "1"]);
      try {
        await demo.line((line) => line.startsWith("All 1 are Ready"));
        assertEquals(await serversUnder(`${directory}/.demo`), 1);
        demo.kill(signal);
        await demo.code();
        assertEquals(await serversUnder(`${directory}/.demo`), signal === "SIGKILL" ? 1 : 0);
      } finally {
        await demo.end();
      }
    }
    assertEquals(names(directory), []);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("as root in a private folder, the demo keeps its servers in a temporary folder", async () => {
  if (Deno.uid() !== 0) return; // This test needs root, because only then does the demo run PostgreSQL as another user.
  const directory = await Deno.makeTempDir(); // Other users cannot enter it (mode 0700).
  const demo = demoIn(directory, ["--samples", "1"]);
  try {
    await demo.line((line) => line.startsWith("All 1 are Ready"));
    const elsewhere = (await Deno.readTextFile(`${directory}/.demo/databases.path`)).trim();
    assertMatch(elsewhere, /^\/tmp\/demo-/);
    assertEquals(await serversUnder(elsewhere), 1);
    demo.kill("SIGINT");
    assertEquals([await demo.code(), await serversUnder(elsewhere), names(directory)], [0, 0, []]);
    assertEquals(await Deno.stat(elsewhere).then(() => "there", () => "gone"), "gone");
  } finally {
    await demo.end();
    await Deno.remove(directory, { recursive: true });
  }
});
