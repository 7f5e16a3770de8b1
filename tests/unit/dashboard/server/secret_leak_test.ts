/**
 * Runs the operator as a subprocess against a provider that echoes requests in its errors, then searches all
 * output for credentials.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { classResourceDefinition, customResourceDefinition } from "../../../../src/api/crd.ts";
import { serveEmbeddedApi } from "../../../../src/demo/kube_api/serve.ts";
import { systemClock } from "../../../../src/util/clock.ts";
import { seededRandom } from "../../../../src/util/random.ts";
import { SimulatedCloud } from "../../../../src/providers/simulated/cloud.ts";
import { createCloudHandler } from "../../../../src/providers/simulated/server.ts";
import { httpProvider, startOperator } from "../../../support/operator_process.ts";
import type { Child } from "../../cli/support.ts";
import { eventually } from "../../../support/eventually.ts";
import { LONG } from "../../../support/long.ts";
import { PROVIDERS } from "../../../../src/providers/index.ts";

const TOKENS = { flags: "flags-token-0123456789abcdef", class: "class-token-0123456789abcdef" };
const GROUP = "/apis/crd.my.domain/v1";
const SECRETS = "/api/v1/namespaces/default/secrets";
const SERVER = new URL("../../../../src/dashboard/server/", import.meta.url);
const TIMEOUT_MS = 60_000;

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
  return { failure, url: `http://127.0.0.1:${server.addr.port}`, close: () => server.shutdown() };
}

/** Serves an OpenTelemetry collector that records request bodies by path. */
function serveCollector() {
  const received: Record<string, string> = {};
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    const path = `telemetry ${new URL(request.url).pathname}`;
    received[path] = `${received[path] ?? ""}${await request.text()}\n`;
    return Response.json({});
  });
  return { received, url: `http://127.0.0.1:${server.addr.port}`, close: () => server.shutdown() };
}

// Both log formats contain the same fields, so only `test:long` checks the text format too.
for (const format of LONG ? ["json", "text"] : ["json"]) {
  Deno.test(`no password or token appears in ${format} logs, HTTP responses, Events, statuses or traces`, async () => {
    const clouds = [1, 2].map((seed) =>
      new SimulatedCloud({
        ...{ clock: systemClock, random: seededRandom(seed), latencyMs: 1, account: `account-${seed}` },
        ...{
          provisionMs: 30,
          modifyMs: 30,
          deleteMs: 30,
          readLagMs: 0,
          effectBoundMs: 100,
          passwords: "always",
        },
      })
    );
    const [defaultCloud, classCloud] = clouds.map(serveEchoingCloud) as [EchoingCloud, EchoingCloud];
    const collector = serveCollector();
    const served = await serveEmbeddedApi();
    const dir = await Deno.makeTempDir();
    const kube = async (method: string, path: string, body?: unknown) => {
      const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
      const init = body === undefined
        ? { method }
        : { method, headers: { "content-type": type }, body: JSON.stringify(body) };
      const response = await served.api.fetch(new Request(`http://embedded${path}`, init));
      const text = await response.text();
      assert(response.ok || response.status === 404, `${method} ${path}: ${text}`);
      return { status: response.status, body: JSON.parse(text) };
    };
    const secrets = new Map<string, string>(Object.entries(TOKENS));
    const passwordOf = async (name: string) => {
      const { status, body } = await kube("GET", `${SECRETS}/${name}-connection`);
      return status === 200 ? atob(body.data?.password ?? "") : "";
    };
    const ready = async (name: string) => {
      const { body } = await kube("GET", `${GROUP}/namespaces/default/externaldatabases/${name}`);
      const conditions: { status: string }[] = body.status?.conditions ?? [];
      return conditions.length > 0 && conditions.every(({ status }) => status === "True");
    };
    const recordNewPassword = async (name: string, what: string) => {
      await eventually(
        `${name} is ${what}`,
        async () => {
          const password = await passwordOf(name);
          return password !== "" && ![...secrets.values()].includes(password) && await ready(name);
        },
        TIMEOUT_MS,
        50,
      );
      secrets.set(`${name} ${what}`, await passwordOf(name));
    };
    let child: Child | undefined;
    try {
      const crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
      await kube("POST", crds, customResourceDefinition());
      await kube("POST", crds, classResourceDefinition(PROVIDERS));
      await kube("POST", SECRETS, {
        ...{ apiVersion: "v1", kind: "Secret", metadata: { name: "keys", namespace: "default" } },
        data: { token: btoa(TOKENS.class) },
      });
      await kube("POST", `${GROUP}/externaldatabaseclasses`, {
        ...{ apiVersion: "crd.my.domain/v1", kind: "ExternalDatabaseClass", metadata: { name: "other" } },
        spec: {
          ...{ provider: "http", parameters: { url: classCloud.url } },
          credentialsSecretRef: { name: "keys", namespace: "default" },
        },
      });
      await Deno.writeTextFile(`${dir}/kubeconfig`, served.kubeconfig());
      await Deno.writeTextFile(`${dir}/token`, `${TOKENS.flags}\n`);
      child = startOperator(`${dir}/kubeconfig`, [
        ...[...httpProvider(defaultCloud.url), `--cloud-token-file=${dir}/token`],
        ...["--poll-interval=10s", `--log-format=${format}`, "--log-level=debug"],
      ], {
        env: {
          ...{ OTEL_DENO: "true", OTEL_EXPORTER_OTLP_PROTOCOL: "http/json" },
          ...{ OTEL_EXPORTER_OTLP_ENDPOINT: collector.url, OTEL_BSP_SCHEDULE_DELAY: "200" },
        },
      });
      const started = await child.line((line) => line.includes("OperatorStarted"));
      const url = /http:\/\/127\.0\.0\.1:\d+/.exec(started)![0];
      const outputs: Record<string, string> = {};
      const all = await paths();
      const capture = async (when = "") => {
        await Promise.all(
          all.map(async (path) => outputs[`${path}${when}`] = await read(`${url}${path}`)),
        );
        for (const plural of ["externaldatabases", "externaldatabaseclasses"]) {
          outputs[`${plural}${when}`] = JSON.stringify((await kube("GET", `${GROUP}/${plural}`)).body);
        }
      };
      const annotate = (name: string, value: string) =>
        kube("PATCH", `${GROUP}/namespaces/default/externaldatabases/${name}`, {
          metadata: { annotations: { "db.my.domain/rotate-password": value } },
        });
      for (const [name, className] of [["orders", ""], ["carts", "other"]] as const) {
        await kube("POST", `${GROUP}/namespaces/default/externaldatabases`, {
          ...{
            apiVersion: "crd.my.domain/v1",
            kind: "ExternalDatabase",
            metadata: { name, namespace: "default" },
          },
          spec: { engine: "postgres", version: "14.2", sizeGb: 20, className },
        });
        await recordNewPassword(name, "created");
      }
      await annotate("orders", "1");
      await recordNewPassword("orders", "rotated");
      await kube("DELETE", `${SECRETS}/orders-connection`);
      await recordNewPassword("orders", "rebuilt");
      // Fail a rotation with an error that contains the new password, and capture the resulting status.
      for (const [cloud, name] of [[defaultCloud, "orders"], [classCloud, "carts"]] as const) {
        for (const status of [400, 500]) {
          cloud.failure.status = status;
          const before = cloud.failure.count;
          await annotate(name, `refused-${status}`);
          await eventually(
            "the provider rejects the request",
            () => cloud.failure.count > before,
            TIMEOUT_MS,
            50,
          );
          await eventually("the status reports the failure", async () => !await ready(name), TIMEOUT_MS, 50);
          secrets.set(`${name} refused ${status}`, await passwordOf(name));
          await capture(`${name} refused ${status}`);
          cloud.failure.status = 0;
          await kube("PATCH", `${GROUP}/namespaces/default/externaldatabases/${name}`, {
            metadata: { annotations: { "db.my.domain/reconcile": `${status}` } },
          });
          await eventually("the resource recovers", () => ready(name), TIMEOUT_MS, 50);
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
      outputs["Events"] = JSON.stringify((await kube("GET", "/apis/events.k8s.io/v1/events")).body);
      outputs["Leases"] = JSON.stringify((await kube("GET", "/apis/coordination.k8s.io/v1/leases")).body);
      for (const name of ["orders", "carts"]) {
        await kube("DELETE", `${GROUP}/namespaces/default/externaldatabases/${name}`);
        await eventually(`${name} is gone`, async () => await passwordOf(name) === "", TIMEOUT_MS, 50);
      }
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
      Object.assign(outputs, collector.received);
      assert(outputs["telemetry /v1/traces"]?.includes("orders"), "traces were captured");
      // `secrets` must include the passwords that the provider rejected, because a retry can still apply
      // them.
      assert(secrets.size >= 8, [...secrets.keys()].join());
      const leaks = Object.entries(outputs).flatMap(([where, text]) =>
        [...secrets].filter(([, secret]) => text.includes(secret) || text.includes(btoa(secret)))
          .map(([what]) => `${what} in ${where}`)
      );
      assertEquals(leaks, []);
    } finally {
      await child?.end();
      await served.close();
      for (const each of [defaultCloud, classCloud, collector]) await each.close();
      await Deno.remove(dir, { recursive: true });
    }
  });
}

type EchoingCloud = ReturnType<typeof serveEchoingCloud>;
