import {
  assert,
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { noBuckets } from "../../../src/backups/open_bucket.ts";
import { runStart } from "../../../src/cli/commands/start.ts";
import { describeFailure } from "../../../src/cli/failure.ts";
import { parseCommandLine } from "../../../src/cli/flags/parse.ts";
import type { StartOptions } from "../../../src/cli/flags/start.ts";
import { run } from "../../../src/cli/run.ts";
import { hostOperator } from "../../../src/cli/runtime/host.ts";
import { RELOAD_INTERVAL_MS } from "../../../src/dashboard/server/certificate.ts";
import { loadClusterConfig } from "../../../src/kube/config/load.ts";
import type { DatabaseProvider } from "../../../src/providers/provider.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import { type LogCode, type Logger, silentLogger } from "../../../src/telemetry/log.ts";
import { type Clock, systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { read } from "../../docs/support.ts";
import { eventually } from "../../support/eventually.ts";
import { selfSigned } from "../../support/self_signed.ts";
import { CliFixture, DATABASES } from "./fixture.ts";
import { Child } from "../../support/subprocess.ts";

/** Runs a command in this process. */
async function cli(line: string) {
  const output = { out: "", err: "" };
  const appendTo = (stream: "out" | "err") => (text: string) =>
    Promise.resolve(void (output[stream] += text));
  const code = await run(line.split(" ").filter(Boolean), {
    stdout: appendTo("out"),
    stderr: appendTo("err"),
  });
  return { code, ...output };
}

async function startOptions(flags: string): Promise<StartOptions> {
  const args = `start --listen 127.0.0.1:0 ${flags}`.split(" ");
  const invocation = await parseCommandLine(args, { inPod: false, version: "0" });
  assert(invocation.command === "start", JSON.stringify(invocation));
  return invocation.options;
}

/** Starts the operator in this process and waits until it listens. */
async function start(flags: string, clock = systemClock) {
  const lines: string[] = [];
  const log: Logger = { log: (...entry) => lines.push(JSON.stringify(entry)) };
  const stop = new AbortController();
  const listening = Promise.withResolvers<{ port: number }>();
  const environment = { clock, random: systemRandom, log, signal: stop.signal, onListen: listening.resolve };
  const running = runStart(await startOptions(flags), environment);
  running.catch(listening.reject);
  return {
    address: `127.0.0.1:${(await listening.promise).port}`,
    lines,
    logged: (code: LogCode) => lines.some((line) => line.includes(`"code":"${code}"`)),
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
    },
  };
}

/** Serves a handler and points the fixture's kubeconfig at it. */
async function replaceApi(fixture: CliFixture, handler: Deno.ServeHandler): Promise<AsyncDisposable> {
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, handler);
  const { served } = fixture;
  await fixture.file(
    served.kubeconfig().replace(served.url, `http://127.0.0.1:${server.addr.port}`),
    "kubeconfig",
  );
  return {
    [Symbol.asyncDispose]() {
      served.api.close();
      return server.shutdown();
    },
  };
}

Deno.test("Help and statechart output go to stdout with exit code 0", async () => {
  for (
    const [line, expected] of [
      ["--help", /^Usage:.*^ +start .*^ +demo .*^ +cloud .*^ +statechart /ms],
      ["start --help", /--poll-interval .*env:\s+EDB_POLL_INTERVAL/s],
      ["cloud --help", /--provision-time/],
      ["--version", /^\d+\.\d+/],
      ["statechart --format mermaid", /^stateDiagram-v2\n/],
      ["statechart --state Deleting", /--> resolving/],
      ["statechart --format svg", /^<svg .*<\/svg>\n$/s],
    ] as const
  ) {
    const { code, out, err } = await cli(line);
    assertEquals([code, err], [0, ""], line);
    assertMatch(out, expected);
  }
  const states = Object.keys(JSON.parse((await cli("statechart --format json")).out).states);
  assertEquals(states, ["Pending", "Creating", "Available", "Drifted", "Deleting", "Finalized"]);
});

Deno.test("An invalid command line exits with 2", async () => {
  for (const line of ["", "bogus", "start --bogus", "start extra", "statechart --format png"]) {
    const { code, out, err } = await cli(line);
    assertEquals([code, out], [2, ""], line);
    assertStringIncludes(err, "--help");
    assertNotMatch(err, /^\s+at /m);
  }
});

Deno.test("An invalid configuration exits with 1 and one line that names the problem", async () => {
  await using fixture = await CliFixture.open();
  const start = `start --log-level error --kubeconfig ${fixture.kubeconfig}`;
  const http = `${start} --provider http --cloud-url ${fixture.cloudUrl}`;
  const usedAddress = new URL(fixture.cloudUrl).host;
  for (
    const [line, expected] of [
      ["start --kubeconfig /missing", /--kubeconfig.*missing/],
      [`start --kubeconfig ${await fixture.file("clusters: [\n")}`, /Flow sequence/],
      [`${start} --context other`, /"other".*"embedded"/],
      [`${http} --cloud-token-file /missing`, /--cloud-token-file.*missing/],
      [`${http} --cloud-token-file ${await fixture.file("hunter2 x", "token")}`, /--cloud-token-file/],
      [`${start} --tls-cert-file /missing --tls-key-file /missing`, /--tls-(cert|key)-file.*missing/],
      [`${start} --listen ${usedAddress}`, /127\.0\.0\.1.*--listen/],
      [`cloud --listen ${usedAddress}`, /127\.0\.0\.1.*--listen/],
      ["demo psql", /psql NAME/],
    ] as const
  ) {
    const { code, err } = await cli(line);
    assertEquals(code, 1, line);
    assertMatch(err, expected);
    assertMatch(err, /^error: .*\n$/);
    assertNotMatch(err, /hunter2/);
    assertNotMatch(err, /(No such file|Flow sequence).*\1/, "the cause is repeated");
  }
  assertMatch(describeFailure(new ReferenceError("a bug")), /^\s+at /m);
});

Deno.test("Without a class, start gives advice once, and the README's flags follow it", async () => {
  await using fixture = await CliFixture.open();
  await fixture.put("my-db", { engine: "postgres", version: "14.2", sizeGb: 20 });
  const status = async () => (await fixture.api("GET", `${DATABASES}/my-db`)).status;
  const flags = /^deno task start (.*)$/m.exec(await read("README.md"))![1]!;
  {
    await using operator = await start(`--kubeconfig ${fixture.kubeconfig}`);
    await eventually("the advice", () => operator.logged("NoClass"), 30_000, 50);
    await eventually(
      "the resource is reconciled",
      async () => (await status())?.conditions !== undefined,
      30_000,
      50,
    );
    const [providerFlag] = /--provider \w+/.exec(flags)!;
    assertEquals(operator.lines.filter((line) => line.includes(providerFlag)).length, 1);
  }
  await using operator = await start(`--kubeconfig ${fixture.kubeconfig} ${flags}`);
  await eventually(
    "the database is available",
    async () => (await status()).state === "Available",
    60_000,
    50,
  );
  assertEquals(operator.logged("NoClass"), false);
});

for (const election of ["--leader-elect", "--no-leader-elect"]) {
  Deno.test(`With ${election}, start claims to have started only once the cluster answers`, async () => {
    await using fixture = await CliFixture.open();
    let isDown = true;
    let refused = 0;
    await using _api = await replaceApi(fixture, ({ url, method, headers, body }) => {
      if (!isDown) return fixture.served.api.fetch(new Request(url, { method, headers, body }));
      refused++;
      return new Response(null, { status: 503 });
    });
    await using operator = await start(`--kubeconfig ${fixture.kubeconfig} ${election}`);
    await eventually("the operator retries", () => refused >= 2, 30_000, 50);
    assertEquals(operator.logged("OperatorStarted"), false);
    isDown = false;
    await eventually("the operator has started", () => operator.logged("OperatorStarted"), 30_000, 50);
  });
}

Deno.test("Without --provider, start uses only stored classes and simulates nothing", async () => {
  await using fixture = await CliFixture.open();
  await fixture.addClass("gold", {
    parameters: { url: fixture.cloudUrl },
    credentialsSecretRef: { name: "login" },
  });
  const secret = { metadata: { name: "login" }, stringData: { token: "token" } };
  await fixture.api("POST", "/api/v1/namespaces/kube-system/secrets", secret);
  await using operator = await start(`--kubeconfig ${fixture.kubeconfig} --operator-namespace kube-system`);
  assertEquals(operator.logged("SimulatedProvider"), false);

  await fixture.put("with-class", { className: "gold" });
  await fixture.put("no-class");
  const status = async (name: string) => (await fixture.api("GET", `${DATABASES}/${name}`)).status;
  await eventually(
    "both resources are reconciled",
    async () =>
      (await status("with-class")).providerId !== undefined &&
      (await status("no-class")).conditions?.[0].reason === "ClassMissing",
    30_000,
    50,
  );
  assertEquals([(await status("no-class")).providerId, fixture.cloud.databases().length], [undefined, 1]);
});

Deno.test("While the API server fails, the operator is healthy but not ready, and can stop", async () => {
  await using fixture = await CliFixture.open();
  await using _api = await replaceApi(fixture, () => new Response("down", { status: 503 }));
  await using operator = await start(`--kubeconfig ${fixture.kubeconfig}`);
  await eventually("readiness reports the error", async () => {
    const ready = await fetch(`http://${operator.address}/readyz`);
    assertEquals(ready.status, 503);
    return /kube-system.*503/.test(await ready.text());
  });
  const health = await fetch(`http://${operator.address}/healthz`);
  assertEquals([health.status, await health.text()], [200, "ok\n"]);
});

Deno.test("If the Lease expires just before a create, the create is not sent and the operator exits", async () => {
  await using fixture = await CliFixture.open();
  await fixture.put("orders");
  let frozenMs = 0;
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now() + frozenMs,
    monotonic: () => systemClock.monotonic() + frozenMs,
  };
  const real = createSimulatedProvider(fixture.cloud, { clock: systemClock });
  const provider: DatabaseProvider = {
    ...real,
    create(request, options) {
      frozenMs += 60_000;
      return real.create(request, options);
    },
  };
  const options = {
    ...await startOptions("--call-timeout 5s"),
    config: await loadClusterConfig({ clock, kubeconfig: fixture.kubeconfig }),
    provider,
    classes: { ownNamespace: "default", openBucket: noBuckets, createProvider: () => provider },
    identity: "pod-a",
    lease: { namespace: "default", name: "operator" },
  };
  const environment = { clock, random: systemRandom, log: silentLogger, signal: AbortSignal.timeout(30_000) };
  assertMatch(
    (await assertRejects(() => hostOperator(options, environment), Error)).message,
    /lease|leader/i,
  );
  assert(frozenMs > 0, "no create was attempted");
  assertEquals(fixture.cloud.ledger.mutatingCalls(), []);
});

/**
 * Fakes token and access reviews. The token `scraper` may read metrics, the token `viewer` may not,
 * and the token `outage` makes the review fail.
 */
async function review(request: Request): Promise<Response> {
  const { spec } = await request.json();
  const { token, user, groups, extra, nonResourceAttributes: access } = spec;
  if (token === "outage") {
    return Response.json({ kind: "Status", code: 403, message: "denied" }, { status: 403 });
  }
  const status = token !== undefined
    ? { authenticated: token !== "stolen", user: { username: token, groups: ["g"], extra: { "a/b": ["c"] } } }
    : {
      allowed: access.verb === "get" && groups[0] === "g" && extra["a/b"][0] === "c" &&
        access.path === "/metrics" && user === "scraper",
    };
  return Response.json({ spec, status }, { status: 201 });
}

Deno.test("--no-dashboard leaves only probes and metrics", async () => {
  await using fixture = await CliFixture.open();
  await using operator = await start(
    `--kubeconfig ${fixture.kubeconfig} --provider simulated --no-dashboard`,
  );
  const statuses = ["/", "/api/fleet", "/healthz", "/metrics"].map(async (path) => {
    const response = await fetch(`http://${operator.address}${path}`);
    await response.text();
    return response.status;
  });
  assertEquals(await Promise.all(statuses), [404, 404, 200, 200]);
});

Deno.test("With --http-auth and TLS", async (t) => {
  await using fixture = await CliFixture.open();
  await fixture.put("orders");
  await using _api = await replaceApi(
    fixture,
    (request) =>
      request.url.endsWith("reviews")
        ? review(request)
        : fixture.served.api.fetch(new Request(request, { signal: null })),
  );
  const [first, second] = [await selfSigned("first", Date.now()), await selfSigned("second", Date.now())];
  const [certFile, keyFile] = [
    await fixture.file(first.cert, "tls.crt"),
    await fixture.file(first.key, "tls.key"),
  ];

  // Capture the certificate reload timers instead of scheduling them, so that the test can trigger a reload.
  const reloads = new Map<unknown, () => void>();
  const clock: Clock = {
    ...systemClock,
    setTimeout(callback, ms) {
      if (ms !== RELOAD_INTERVAL_MS) return systemClock.setTimeout(callback, ms);
      const id = systemClock.setTimeout(() => {}, 0);
      reloads.set(id, callback);
      return id;
    },
    clearTimeout: (id) => reloads.delete(id) || systemClock.clearTimeout(id),
  };
  const tls = `--tls-cert-file ${certFile} --tls-key-file ${keyFile}`;
  await using operator = await start(
    `--kubeconfig ${fixture.kubeconfig} --provider simulated --http-auth kubernetes ${tls}`,
    clock,
  );
  function reloadCertificate(expected: LogCode): Promise<void> {
    const due = [...reloads.values()];
    reloads.clear();
    for (const callback of due) callback();
    return eventually(`${expected} is logged`, () => operator.logged(expected));
  }
  async function get(path: string, token?: string, ca = first.cert) {
    using client = Deno.createHttpClient({ caCerts: [ca] });
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const response = await fetch(`https://${operator.address}${path}`, { client, headers } as RequestInit);
    return { status: response.status, text: await response.text() };
  }
  const status = async (path: string, token?: string) => (await get(path, token)).status;

  await t.step("probes and the local dashboard are open, and metrics need a permission", async () => {
    await eventually("the operator is ready", async () => await status("/readyz") === 200);
    assertEquals([await status("/metrics"), await status("/metrics", "stolen")], [401, 401]);
    assertEquals(await status("/metrics", "scraper"), 200);
    assertEquals([await status("/api/fleet"), await status("/metrics", "viewer")], [200, 403]);
    assertEquals([await status("/metrics", "outage"), await status("/healthz")], [503, 200]);
    const { text } = await get("/metrics", "scraper");
    assertMatch(text, /^externaldatabase_http_access_total\{outcome="unauthenticated"\} 2$/m);
    assertMatch(text, /^externaldatabase_tls_certificate_expiry_timestamp_seconds \d{10}/m);
  });

  await t.step("a new certificate is served once its key matches", async () => {
    await fixture.file(second.cert, "tls.crt");
    await reloadCertificate("CertificateInvalid");
    assertEquals(await status("/healthz"), 200);
    await fixture.file(second.key, "tls.key");
    await reloadCertificate("CertificateReloaded");
    await eventually(
      "the new certificate is served",
      () => get("/healthz", undefined, second.cert).then(() => true, () => false),
    );
    assertMatch(
      (await get("/metrics", "scraper", second.cert)).text,
      /^externaldatabase_tls_reload_failures_total 1$/m,
    );
  });

  assertNotMatch(operator.lines.join(), /stolen|outage|scraper|PRIVATE/, "a secret was logged");
});

Deno.test("in a pod, the API server's name joins the hosts that bypass the proxy", async () => {
  // The name does not resolve here, so each process stops at its missing kubeconfig, and prints the variable.
  const print = '--preload=data:text/javascript,onunload=()=>console.log(Deno.env.get("NO_PROXY"))';
  const pod = { KUBERNETES_SERVICE_HOST: "kubernetes.default.svc" };
  for (
    const [env, expected] of [
      [{ ...pod, NO_PROXY: "10.96.0.0/12", no_proxy: "ignored" }, "10.96.0.0/12,kubernetes.default.svc"],
      [{ ...pod, no_proxy: "minio" }, "minio,kubernetes.default.svc"],
      [{ NO_PROXY: "minio" }, "minio"],
    ] as const
  ) {
    await using child = new Child(["start", "--provider=none"], ["--allow-env", "--allow-read", print], {
      env,
    });
    await child.code();
    assertEquals(child.out.trim(), expected, child.err);
  }
});

const ADDRESS_FIELDS = {
  "--log-format text": "dashboard",
  "--log-format text --no-dashboard": "url",
  "--log-format json": "url",
};
for (const [flags, field] of Object.entries(ADDRESS_FIELDS)) {
  Deno.test(`With ${flags}, start logs its address as ${field}`, async () => {
    await using fixture = await CliFixture.open();
    await using operator = await start(`--kubeconfig ${fixture.kubeconfig} ${flags}`);
    await eventually("the operator has started", () => operator.logged("OperatorStarted"), 30_000, 50);
    assertStringIncludes(
      operator.lines.find((line) => line.includes("OperatorStarted"))!,
      `"${field}":"http`,
    );
  });
}
