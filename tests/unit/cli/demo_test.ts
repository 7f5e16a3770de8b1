import {
  assert,
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { runDemo } from "../../../src/cli/commands/demo.ts";
import { parseCommandLine } from "../../../src/cli/flags/parse.ts";
import { runTool as runConsole } from "../../../src/demo/tools/console.ts";
import { runTool as runCrash } from "../../../src/demo/tools/crash.ts";
import { runTool as runKubectl } from "../../../src/demo/tools/kubectl.ts";
import { runTool as runPsql } from "../../../src/demo/tools/psql.ts";
import { readDemoFile } from "../../../src/demo/tools/tool.ts";
import { silentLogger } from "../../../src/telemetry/log.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { eventually } from "../../support/eventually.ts";
import { Child, filesIn, tempDirectory } from "../../support/subprocess.ts";
import { manifest } from "../../e2e/support/operator.ts";

const PERMISSIONS = ["--allow-net=127.0.0.1", "--allow-env", "--allow-read", "--allow-write=.demo"];
const DEMO = ["demo", "--listen", "127.0.0.1:0", "--provisioning", "0s"];
const FILES = ["cloud-token", "cloud-url", "control-url", "kubeconfig", "lock"];

/** Runs a demo in this process and asserts that it fails with an error that contains `expected`. */
async function assertDemoFails(directory: string, flags: string[], expected: string): Promise<void> {
  const invocation = await parseCommandLine([...DEMO, "--cloud=simulated", ...flags], {
    inPod: false,
    version: "0",
  });
  assert(invocation.command === "demo");
  const running = runDemo(invocation.options, {
    clock: systemClock,
    random: systemRandom,
    log: silentLogger,
    signal: AbortSignal.timeout(30_000),
    print: () => Promise.resolve(),
    directory,
  });
  await assertRejects(() => running, Error, expected);
}

Deno.test("The demo", async (t) => {
  await using cwd = await tempDirectory();
  const directory = `${cwd.path}/.demo`;
  // Start with the files that a killed demo leaves behind.
  await Deno.mkdir(`${directory}/bucket/default`, { recursive: true });
  for (const name of FILES) await Deno.writeTextFile(`${directory}/${name}`, "stale", { mode: 0o600 });
  await assertRejects(() => readDemoFile(directory, "kubeconfig"), Error, "not running");
  await using demo = new Child(DEMO, PERMISSIONS, { cwd: cwd.path });
  await demo.line((line) =>
    /default +inventory +postgres +16 +20Gi +Available +True +True +\S+:5432$/.test(line)
  );

  const tool = (run: typeof runKubectl) => async (line: string) => {
    const output: string[] = [];
    await run(line.split(" "), { directory, print: (text) => Promise.resolve(void output.push(text)) });
    return output.join("");
  };
  const [kubectl, cloudConsole, psql] = [tool(runKubectl), tool(runConsole), tool(runPsql)];
  async function apply(...manifests: (object | string)[]): Promise<string> {
    const documents = manifests.map((item) => typeof item === "string" ? item : JSON.stringify(item));
    await Deno.writeTextFile(`${cwd.path}/input.yaml`, documents.join("\n---\n"));
    return await kubectl(`apply -f ${cwd.path}/input.yaml`);
  }
  const printedUrl = (label: string) => new RegExp(`${label} +(http:\\S+)`).exec(demo.out)![1]!;

  await t.step("falls back to the simulated cloud and shows its samples on the dashboard", async () => {
    assertStringIncludes(demo.out, "--allow-run");
    assertStringIncludes(demo.out, "export KUBECONFIG=$PWD/.demo/kubeconfig");
    const { items } = await (await fetch(`${printedUrl("Dashboard")}api/databases?ready=True`)).json();
    assertEquals(items.map((row: { name: string }) => row.name), ["analytics", "catalog", "inventory"]);
  });

  await t.step("does not suggest the tutorial, which needs real servers", async () => {
    await demo.line((line) => line.includes("demo crash inventory"));
    assertNotMatch(demo.out, /tutorial/);
  });

  await t.step("requires the credentials in its private files", async () => {
    for (const name of FILES) {
      assertEquals((await Deno.stat(`${directory}/${name}`)).mode! & 0o777, 0o600, name);
    }
    async function status(url: string | URL, token?: string): Promise<number> {
      const response = await fetch(url, token ? { headers: { authorization: `Bearer ${token}` } } : {});
      await response.body?.cancel();
      return response.status;
    }
    assertEquals(await status(`${printedUrl("Kubernetes API")}/api/v1/namespaces`), 404);
    assertEquals(await status(new URL("/crash", await readDemoFile(directory, "control-url"))), 404);
    const token = await readDemoFile(directory, "cloud-token");
    for (const path of ["/v1/databases", "/admin/databases", "/%61dmin/databases"]) {
      const url = new URL(path, printedUrl("Cloud API"));
      assertEquals([await status(url), await status(url, "wrong")], [401, 401], path);
    }
    assert(!demo.out.includes(token));
  });

  await t.step("prevents a second demo in the same directory", async () => {
    await assertDemoFails(directory, [], "Another demo");
    assertEquals(filesIn(directory), ["bucket", ...FILES]);
  });

  await t.step("discards the backups of a killed demo", () => {
    assertEquals(filesIn(`${directory}/bucket`), []);
  });

  await t.step("provisions new manifests and accepts classes", async () => {
    const output = await apply(
      {
        apiVersion: "crd.my.domain/v1",
        kind: "ExternalDatabaseClass",
        metadata: { name: "gold" },
        spec: { provider: "simulated" },
      },
      { apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } },
      manifest("default", "my-database"),
      manifest("default", "orders"),
      manifest("shop", "orders"),
      manifest("default", "with-class", { className: "gold" }),
    );
    assertEquals(output.match(/ created$/gm)?.length, 6);
    for (const name of ["my-database", "orders"]) await kubectl(`wait edb/${name} --for=condition=Ready`);
    await kubectl("wait edbclass/gold --for=condition=Accepted");
    await kubectl("wait edb/with-class --for=jsonpath={.status.className}=gold");
  });

  await t.step("kubectl reads and edits resources", async () => {
    assertMatch(await apply(manifest("default", "my-database", { driftPolicy: "Report" })), /configured/);
    await apply(manifest("default", "my-database"));
    assertEquals(JSON.parse(await kubectl("get edb my-database -o json")).spec.driftPolicy, undefined);
    await kubectl("annotate edb orders example.com/a=b=c old=1");
    await kubectl("annotate edb orders old-");
    await kubectl("label edb/orders team=x");
    const template = "{.metadata.annotations.example\\.com/a},{.metadata.annotations.old},{.metadata.labels}";
    assertEquals(await kubectl(`get edb orders -o jsonpath=${template}`), 'b=c,,{"team":"x"}');
    assertMatch(await kubectl("get edb -A"), /^NAMESPACE .*^default +orders .*^shop +orders /ms);
    assertMatch(await kubectl("get edb -n shop --no-headers"), /^orders +postgres .*\n$/);
    assertMatch(await kubectl("get ns shop"), /^shop +Active/m);
    assertMatch(await kubectl("get ns shop -o yaml"), /^kind: Namespace$/m);
    assertMatch(await kubectl("describe edb inventory"), /^Status:.*^Events:.*Normal/ms);
    assertMatch(await kubectl("get events"), /Normal .* externaldatabase\/inventory/);
  });

  await t.step("kubectl --watch prints the existing rows, then only the changed ones", async () => {
    const stop = new AbortController();
    let output = "";
    const print = (text: string) => Promise.resolve(void (output += text));
    const watching = runKubectl(["get", "edb", "-w"], { directory, print, signal: stop.signal });
    try {
      await eventually("the table is printed", () => output.includes("catalog"));
      output = "";
      await kubectl('patch edb inventory --field-manager=edb --type=merge -p {"spec":{"sizeGb":40}}');
      await eventually("the change is printed", () => /^inventory +postgres +16\S* +40 /m.test(output));
      assertNotMatch(output, /NAME|catalog/);
    } finally {
      stop.abort();
      await watching;
    }
  });

  await t.step("kubectl rejects invalid commands and deletes only the named resource", async () => {
    const before = await kubectl("get edb -o name");
    for (
      const [line, expected] of Object.entries({
        "delete edb": "NAME",
        "delete edb/": "NAME",
        "delete edb .": "NAME",
        "delete edb orders -A": "-A",
        "get edb --bogus": "--bogus",
        "get pods": "pods",
        "get edb -o wider": "wider",
        "patch edb orders -p x": "-p",
        "wait edb/orders": "--for",
        "wait edb/orders --for=delete --timeout=0s": "0s",
        "apply": "-f",
        "logs": "Usage",
      })
    ) await assertRejects(() => kubectl(line), Error, expected);
    await assertRejects(() => apply("a: ["), Error, "input.yaml");
    await assertRejects(() => apply(manifest("default", "typo", { sizeGB: 1 })), Error, "spec.sizeGB");
    await kubectl("delete edb orders -n shop");
    assertEquals([await kubectl("get edb -o name"), await kubectl("get edb -n shop -o name")], [before, ""]);
  });

  await t.step("console changes databases and rejects invalid fields", async () => {
    const [id] = (await cloudConsole("create legacy engine=postgres version=16 sizeGb=50")).split(" ");
    const row = async () =>
      (await cloudConsole("show")).split("\n").find((line) => line.startsWith(`${id} `)) ?? "";
    for (const field of ["sizeGb", "sizeGb=", "sizeGb=much", "color=red"]) {
      await assertRejects(() => cloudConsole(`edit ${id} ${field}`), Error, field.split("=")[0]);
    }
    assertMatch(await row(), / 50 +Available/);
    await cloudConsole(`edit ${id} sizeGb=10`);
    assertMatch(await row(), / 10 +Available/);
    await cloudConsole(`delete ${id}`);
    assertNotMatch(await row(), /Available/);
    assertEquals(await cloudConsole("snapshots"), "");
    await assertRejects(() => psql("catalog"), Error, "connection Secret");
  });

  await t.step("crash restarts an actor, which finds its database again", async () => {
    const id = () => kubectl("get edb analytics -o jsonpath={.status.providerId}");
    const before = await id();
    await assertRejects(() => tool(runCrash)("shop/analytics"), Error, "shop/analytics");
    await tool(runCrash)("analytics");
    await demo.line((line) => /analytics.*ActorCrashed/.test(line));
    await kubectl("wait edb/analytics --for=condition=Ready");
    assertEquals(await id(), before);
  });

  await t.step("removes its files on SIGINT", async () => {
    demo.kill("SIGINT");
    assertEquals([await demo.code(), demo.err, filesIn(cwd.path)], [0, "", ["input.yaml"]]);
    await assertRejects(() => kubectl("get edb"), Error, "not running");
  });
});

Deno.test("A demo that cannot start names the problem and leaves no files", async () => {
  await using cwd = await tempDirectory();
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  for (const flag of ["--listen", "--api-listen"]) {
    await assertDemoFails(`${cwd.path}/.demo`, [flag, `127.0.0.1:${listener.addr.port}`], flag);
  }
  await assertDemoFails(`${cwd.path}/missing/.demo`, [], "missing/.demo");
  assertEquals(filesIn(cwd.path), []);
});
