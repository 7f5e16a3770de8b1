/**
 * Runs the operator as a subprocess against a provider that echoes requests in its errors, then searches all
 * output for credentials.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { seededRandom } from "../../../src/util/random.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { createCloudHandler } from "../../../src/providers/simulated/server.ts";
import { httpProvider, startOperator } from "../../support/operator_process.ts";
import { LONG } from "../../support/long.ts";
import { CLASSES, RESOURCES, SECRETS, TestCluster } from "../providers/cluster.ts";
import { fastCloud } from "../support/operator.ts";
import { serveCollector } from "../../support/collector.ts";

const TOKENS = { flags: "flags-token-0123456789abcdef", class: "class-token-0123456789abcdef" };
const SERVER = new URL("../../../src/dashboard/server/", import.meta.url);

/** Finds the server's paths in its source code, so that new routes are checked automatically. */
async function paths(folder = SERVER): Promise<string[]> {
  const found = new Set<string>();
  for await (const { name, isDirectory } of Deno.readDir(folder)) {
    if (isDirectory) { for (const path of await paths(new URL(`${name}/`, folder))) found.add(path); }
    else if (name.endsWith(".ts")) {
      const text = await Deno.readTextFile(new URL(name, folder));
      for (const [, path] of text.matchAll(/["'`](\/(?:[a-z][\w{}/.:$-]*)?)/g)) {
        if (!path!.includes("$")) {
          found.add(path!.replace(/[{:]namespace}?/, "default").replace(/[{:]name}?/, "orders"));
        }
      }
    }
  }
  return [...found].toSorted();
}

/** Returns the status, headers and body of a response. */
async function read(url: string): Promise<string> {
  const response = await fetch(url);
  return `${response.status} ${[...response.headers].flat().join(" ")}\n${await response.text()}`;
}

/**
 * Serves a cloud API. While `failure.status` is set, writes fail with an error that quotes the whole request.
 */
function serveEchoingCloud(cloud: SimulatedCloud) {
  const handle = createCloudHandler(cloud);
  const failure = { status: 0, count: 0 };
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    if (failure.status === 0 || !["POST", "PATCH"].includes(request.method)) return await handle(request);
    failure.count++;
    const headers = [...request.headers].map(([name, value]) => `${name}: ${value}`).join("; ");
    const message = `cannot take ${await request.text()} (${headers})`;
    return Response.json({ error: { code: "InvalidParameter", message } }, { status: failure.status });
  });
  return {
    failure,
    url: `http://127.0.0.1:${server.addr.port}`,
    [Symbol.asyncDispose]: () => server.shutdown(),
  };
}

// Both log formats contain the same fields, so only `test:long` checks the text format too.
for (const format of LONG ? ["json", "text"] : ["json"]) {
  Deno.test(`no password or token appears in ${format} logs, HTTP responses, Events, statuses or traces`, async () => {
    const times = { latencyMs: 1, provisionMs: 30, modifyMs: 30, deleteMs: 30, effectBoundMs: 100 };
    const clouds = [1, 2].map((n) =>
      fastCloud({ ...times, random: seededRandom(n), account: `account-${n}`, passwords: "always" })
    );
    await using defaultCloud = serveEchoingCloud(clouds[0]!);
    await using classCloud = serveEchoingCloud(clouds[1]!);
    await using collector = serveCollector();
    await using cluster = await TestCluster.open();
    const get = async (path: string) => JSON.stringify(await cluster.request("GET", path));
    const secrets = new Map<string, string>(Object.entries(TOKENS));
    const passwordOf = async (name: string) => (await cluster.secret(name)).password ?? "";
    const recordNewPassword = async (name: string, what: string) => {
      const known = ["", ...secrets.values()];
      await cluster.until(`${name} is ${what}`, async () => !known.includes(await passwordOf(name)));
      await cluster.ready(name);
      secrets.set(`${name} ${what}`, await passwordOf(name));
    };
    await cluster.addClass({ provider: "http", parameters: { url: classCloud.url } }, {
      token: TOKENS.class,
    });
    // A default class would close the class that the flags define.
    await cluster.request("PATCH", `${CLASSES}/production`, { metadata: { annotations: null } });
    await Deno.writeTextFile(`${cluster.dir}/token`, `${TOKENS.flags}\n`);
    await using child = startOperator(cluster.kubeconfig, [
      ...[...httpProvider(defaultCloud.url), `--cloud-token-file=${cluster.dir}/token`],
      ...["--poll-interval=10s", `--log-format=${format}`, "--log-level=debug"],
    ], { env: collector.env });
    const started = await child.line((line) => line.includes("OperatorStarted"));
    const url = /http:\/\/127\.0\.0\.1:\d+/.exec(started)![0];
    const outputs: Record<string, string> = {};
    const all = await paths();
    const capture = async (when = "") => {
      await Promise.all(
        all.map(async (path) => outputs[`${path}${when}`] = await read(`${url}${path}`)),
      );
      for (const path of [RESOURCES, CLASSES]) outputs[`${path}${when}`] = await get(path);
    };
    for (const [name, className] of [["orders", "http"], ["carts", "production"]] as const) {
      await cluster.apply(name, { className });
      await recordNewPassword(name, "created");
    }
    await cluster.rotatePassword("orders", "1");
    await recordNewPassword("orders", "rotated");
    await cluster.request("DELETE", `${SECRETS}/orders-connection`);
    await recordNewPassword("orders", "rebuilt");
    // Fail a rotation with an error that contains the new password, and capture the resulting status.
    for (const [cloud, name] of [[defaultCloud, "orders"], [classCloud, "carts"]] as const) {
      for (const status of [400, 500]) {
        cloud.failure.status = status;
        const before = cloud.failure.count;
        await cluster.rotatePassword(name, `refused-${status}`);
        await cluster.until("the provider rejects the request", () => cloud.failure.count > before);
        await cluster.reports(name, "SecretPending", "cannot take");
        secrets.set(`${name} refused ${status}`, await passwordOf(name));
        await capture(`${name} refused ${status}`);
        cloud.failure.status = 0;
        await cluster.reconcile(name);
        await cluster.ready(name);
      }
    }
    await capture();
    for (
      const path of [
        "/api/fleet",
        "/api/databases/default/orders",
        "/api/databases",
        "/api/databases/default/orders/history",
      ]
    ) {
      assert(outputs[path]?.includes("orders"), `${path}: ${outputs[path]}`);
    }
    for (const path of ["/metrics", "/healthz", "/readyz", "/api/orphans"]) {
      assert(outputs[path]?.startsWith("200"), `${path}: ${outputs[path]}`);
    }
    outputs["Events"] = await get("/apis/events.k8s.io/v1/events");
    outputs["Leases"] = await get("/apis/coordination.k8s.io/v1/leases");
    for (const name of ["orders", "carts"]) await cluster.delete(name);
    outputs["provider records"] = JSON.stringify(clouds.map((cloud) => [
      cloud.ledger.calls(),
      cloud.ledger.effects(),
      cloud.databases(),
    ]));
    child.kill("SIGTERM");
    assertEquals(await child.code(), 0);
    outputs["log"] = child.out;
    outputs["standard error"] = child.err;
    assert(
      outputs["log"].length > 2_000 && outputs["Events"].includes("SecretWritten"),
      "logs and Events were captured",
    );
    for (const [path, bodies] of Object.entries(collector.received)) {
      outputs[`telemetry ${path}`] = bodies.join("\n");
    }
    assert(outputs["telemetry /v1/traces"]?.includes("orders"), "traces were captured");
    // `secrets` must include the passwords that the provider rejected, because a retry can still apply
    // them.
    assert(secrets.size >= 8, [...secrets.keys()].join());
    const leaks = Object.entries(outputs).flatMap(([where, text]) =>
      [...secrets].filter(([, secret]) => text.includes(secret) || text.includes(btoa(secret)))
        .map(([what]) => `${what} in ${where}`)
    );
    assertEquals(leaks, []);
  });
}
