import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import process from "node:process";
import type { Invocation } from "../../../src/cli/flags/parse.ts";
import { parseCommandLine } from "../../../src/cli/flags/parse.ts";
import { envName } from "../../../src/cli/flags/flag.ts";
import type { DemoOptions, StartOptions } from "../../../src/cli/flags/start.ts";

/** Parses with the given variables. The real environment stays unchanged, because parallel test files share it. */
async function parse(line: string, env: Record<string, string> = {}, inPod = false): Promise<Invocation> {
  const before = process.env;
  process.env = env;
  try {
    return await parseCommandLine(line.split(" ").filter((part) => part !== ""), { inPod, version: "1.2.3" });
  } finally {
    process.env = before;
  }
}

async function start(line: string, env?: Record<string, string>, inPod?: boolean): Promise<StartOptions> {
  const invocation = await parse(`start ${line}`, env, inPod);
  assertEquals(invocation.command, "start", "text" in invocation ? invocation.text : "");
  return (invocation as { options: StartOptions }).options;
}

async function usage(line: string, env?: Record<string, string>, inPod?: boolean): Promise<string> {
  const invocation = await parse(line, env, inPod);
  assertEquals(invocation.command, "usage");
  return (invocation as { text: string }).text;
}

Deno.test("start has the documented defaults", async () => {
  assertEquals(await start(""), {
    shorthand: { provider: "none" },
    operatorNamespace: undefined,
    jobNamespace: undefined,
    jobPod: undefined,
    localJobs: undefined,
    kubeconfig: undefined,
    context: undefined,
    namespaces: [],
    pollIntervalMs: 300_000,
    cacheTtlMs: 300_000,
    concurrency: 64,
    rate: 0,
    listen: { hostname: "127.0.0.1", port: 8080 },
    dashboard: true,
    httpAuth: "none",
    instance: undefined,
    tls: undefined,
    leaderElect: false,
    leaseNamespace: undefined,
    leaseName: "externaldatabase-operator",
    clusterId: undefined,
    missingGraceMs: 300_000,
    callTimeoutMs: 30_000,
    logFormat: "json",
    logLevel: "info",
  });
});

Deno.test("Flags and environment variables are parsed, and flags take precedence", async () => {
  const options = await start(
    "--poll-interval 1h30m --namespace a --namespace b,c --rate 2.5 --listen [::1]:0 --provider http --cloud-url http://c:1/",
    { EDB_POLL_INTERVAL: "10s", EDB_CONCURRENCY: "8", EDB_LOG_LEVEL: "debug" },
  );
  assertEquals(options.pollIntervalMs, 5_400_000);
  assertEquals(options.namespaces, ["a", "b", "c"]);
  assertEquals(options.rate, 2.5);
  assertEquals(options.listen, { hostname: "::1", port: 0 });
  assertEquals(options.shorthand, { provider: "http", url: "http://c:1", tokenFile: undefined });
  assertEquals([options.concurrency, options.logLevel], [8, "debug"]);
  assertEquals((await start("", { EDB_NAMESPACE: "x, y,x" })).namespaces, ["x", "y"]);
  assertEquals((await start("--listen :9090")).listen, { hostname: "0.0.0.0", port: 9090 });
});

Deno.test("Leader election is on by default only in a pod, and can be overridden", async () => {
  assertEquals((await start("--provider http --cloud-url http://c", {}, true)).leaderElect, true);
  assertEquals((await start("--provider simulated --no-leader-elect", {}, true)).leaderElect, false);
  assertEquals((await start("", {}, true)).shorthand.provider, "none");
  assertEquals((await start("--leader-elect")).leaderElect, true);
  assertEquals((await start("--leader-elect false", {}, false)).leaderElect, false);
  assertEquals((await start("--provider simulated", { EDB_LEADER_ELECT: "false" }, true)).leaderElect, false);
  assertEquals((await start("--no-leader-elect", { EDB_LEADER_ELECT: "true" })).leaderElect, false);
});

const BAD: readonly [string, string][] = [
  ["poll-interval", "5 minutes"],
  ["poll-interval", "9s"],
  ["poll-interval", "90d"],
  ["poll-interval", "-5m"],
  ["cache-ttl", "0s"],
  ["concurrency", "0"],
  ["concurrency", "1e3"],
  ["concurrency", "64.5"],
  ["rate", "-1"],
  ["rate", "many"],
  ["listen", "8080"],
  ["listen", "host:99999"],
  ["listen", "::1:80"],
  ["provider", "gcp"],
  ["cloud-url", "ftp://x"],
  ["cloud-url", "cloud"],
  ["namespace", "Shop"],
  ["namespace", "a_b"],
  ["lease-name", "-x"],
  ["cluster-id", "x y"],
  ["call-timeout", "1h"],
  ["job-pod", "pool=batch"],
  ["job-pod", '{"hostNetwork":true}'],
  ["job-pod", '{"runAsUser":0}'],
  ["log-format", "xml"],
  ["log-level", "trace"],
  ["leader-elect", "perhaps"],
  ["kubeconfig", ""],
];

Deno.test("An invalid flag or variable is reported with its name and the expected format", async () => {
  for (const [name, value] of BAD) {
    const byFlag = await parseCommandLine(["start", `--${name}=${value}`], { inPod: false, version: "0" });
    assertEquals(byFlag.command, "usage", `--${name}=${value}`);
    assertStringIncludes((byFlag as { text: string }).text, `--${name}`);
    assertStringIncludes((byFlag as { text: string }).text, "start --help");
    const byEnv = await usage("start", { [envName(name)]: value });
    assertStringIncludes(byEnv, `--${name}`);
    assertStringIncludes(byEnv, envName(name));
    assertMatch(byEnv, /use |Allowed choices|such as|like/i, byEnv);
  }
});

Deno.test("Conflicting or incomplete flags are rejected", async () => {
  for (
    const [flags, missing] of [
      ["--provider http", "--cloud-url"],
      ["--cloud-url http://x", "--provider http"],
      ["--provider simulated --cloud-token-file x", "--provider http"],
      ["--lease-namespace x", "--leader-elect"],
      ["--instance b", "--namespace"],
      ["--instance b --namespace x --provider simulated", "--provider"],
      ["--tls-key-file x", "--tls-cert-file"],
    ] as const
  ) assertStringIncludes(await usage(`start ${flags}`), missing);
  assertEquals((await start("--instance b --namespace x")).instance, "b");
  assertEquals((await start("--lease-namespace x --leader-elect")).leaseNamespace, "x");
});

Deno.test("--local-jobs is refused in a pod, and with --job-namespace", async () => {
  assertEquals((await start("--local-jobs")).localJobs, true);
  assertStringIncludes(await usage("start --local-jobs", {}, true), "--local-jobs");
  assertStringIncludes(await usage("start --local-jobs --job-namespace x"), "--job-namespace");
});

Deno.test("A provider that needs a class is rejected with the advice to create one", async () => {
  for (const provider of ["postgres", "mysql", "aws-rds"]) {
    assertStringIncludes(await usage(`start --provider ${provider}`), "ExternalDatabaseClass");
  }
});

Deno.test("Credentials in an invalid value are not printed", async () => {
  for (const line of ["start --cloud-url http://me:s3cret@x", "start --listen postgres://me:s3cret@x/db"]) {
    const text = await usage(line);
    assert(!text.includes("s3cret"), text);
  }
});

Deno.test("The demo's options and subcommands are parsed", async () => {
  const demo = (await parse("demo --listen 127.0.0.1:0 --samples 5 --provisioning 0s")) as {
    options: DemoOptions;
  };
  assertEquals([demo.options.samples, demo.options.provisioningMs, demo.options.logFormat], [5, 0, "text"]);
  assertEquals(await parse("demo kubectl get -A"), {
    command: "demo-tool",
    tool: "kubectl",
    args: ["get", "-A"],
  });
  assertEquals((await parse("demo kubectl --help")).command, "help");
});

Deno.test("On a terminal, start logs text unless a format is set", async () => {
  for (const [flags, format] of [[[], "text"], [["--log-format=json"], "json"]] as const) {
    const invocation = await parseCommandLine(["start", ...flags], {
      inPod: false,
      onTerminal: true,
      version: "0",
    });
    assertEquals(invocation.command === "start" && invocation.options.logFormat, format);
  }
});
