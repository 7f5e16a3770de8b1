/** Runs `kubectl edb server` with the real kubectl, an operator and two PostgreSQL servers. @module */
import { dirname } from "node:path";
import { assert, assertEquals, assertObjectMatch, assertStringIncludes } from "@std/assert";
import { postgresImportSql } from "../../../src/plugin/admin/import_sql.ts";
import { identifier } from "../../../src/providers/postgres/statements.ts";
import { shellEnv } from "../../docs/run.ts";
import { paste } from "../postgres/paste.ts";
import { newServer, OPERATOR, serveTls, sql } from "../postgres/support.ts";
import { CLASSES, SECRETS, TestCluster } from "../providers/cluster.ts";
import { makeCertificates } from "../support/certificates.ts";
import { findBinary } from "../support/kube.ts";
import { installPlugin } from "../support/plugin.ts";
import { run } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";

const PASSWORD = "never-shown-0123";

Deno.test("an administrator manages the servers of a class", async (t) => {
  const step = inOrder(t);
  await using first = await newServer(17);
  await makeCertificates(first.dir);
  await serveTls(first, "host");
  await using second = await newServer(17);
  await sql(second, `ALTER ROLE "${OPERATOR.user}" PASSWORD '${PASSWORD}'`);
  const [one, two] = [`127.0.0.1:${first.port}`, `127.0.0.1:${second.port}`];
  const url = second.urlOf({ ...OPERATOR, password: PASSWORD });
  const initial = { servers: `# Ours\n\n ${first.urlOf(OPERATOR)}?sslmode=disable\n`, note: "kept" };
  const both = { ...initial, servers: `${initial.servers}${url}\n` };
  await using cluster = await TestCluster.open();
  await cluster.addClass({ provider: "postgres" }, initial);
  await cluster.restart({ callTimeout: "60s" });
  cluster.version = "17";
  const bin = await installPlugin(cluster.dir);
  const env = { ...shellEnv(bin, dirname(await findBinary("kubectl"))), KUBECONFIG: cluster.kubeconfig };
  const secret = () => cluster.secret("account", "");

  async function edb(expected: number, args: string, stdin = ""): Promise<string> {
    const { code, stdout, stderr } = await run(`${bin}/kubectl-edb`, args.split(" "), {
      env,
      stdin,
      timeoutMs: 240_000,
    });
    assertEquals(code, expected, stdout + stderr);
    assert(!(stdout + stderr).includes(PASSWORD));
    return stdout + stderr;
  }
  async function refused(args: string, cause: string, stdin?: string): Promise<void> {
    const before = await secret();
    assertStringIncludes(await edb(1, args, stdin), cause);
    assertEquals(await secret(), before);
  }
  /** Types the URL in a terminal, once the prompt is there and `meanwhile` has run. Returns the exit code. */
  async function addInTerminal(meanwhile?: () => Promise<void>): Promise<number> {
    await using child = new Deno.Command("script", {
      args: ["-qefc", "kubectl edb server add production", "/dev/null"],
      env,
      stdin: "piped",
      stdout: "piped",
      signal: AbortSignal.timeout(240_000),
    }).spawn();
    const keyboard = child.stdin.getWriter();
    let screen = "";
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
      screen += text;
      if (!screen.endsWith("(not shown): ")) continue;
      await meanwhile?.();
      await keyboard.write(new TextEncoder().encode(`${url}x\x7f\r`));
    }
    await keyboard.close();
    assert(!screen.includes(PASSWORD), screen);
    return (await child.status).code;
  }

  await cluster.create("orders");
  await step("a database counts as soon as it is ready", async () => {
    const json = await run(`${bin}/kubectl-edb`, ["server", "list", "production", "-o", "json"], { env });
    assertObjectMatch(JSON.parse(json.stdout), { servers: [{ address: one, databases: 1 }] });
  });
  await step("a command without a class says how to find one", async () => {
    const [, advice] = /"(kubectl get .*?)"/.exec(await edb(1, "server list")) ?? [];
    assertStringIncludes((await run("sh", ["-c", advice!], { env })).stdout, "production");
  });
  await step("a server that would break the class is not added", async () => {
    await refused(`server add production ${url}`, "standard input");
    await refused("server add production", "one line", `${url}\n${url}`);
    await refused("server add production", "ca.crt", `${url}?sslmode=verify-ca`);
    const identity = (await cluster.get("orders"))!.status!.providerId!.split("/")[0];
    await refused("server add production", `the identity of ${one}`, `${url}?identity=${identity}`);
  });
  await step("a terminal does not show the URL, and a concurrent change is not overwritten", async () => {
    const edited = { ...initial, servers: `${initial.servers}# Theirs\n` };
    assertEquals([await addInTerminal(() => cluster.setCredentials(edited)), await secret()], [1, edited]);
    await cluster.setCredentials(initial);
    assertEquals([await addInTerminal(), await secret()], [0, both]);
  });
  await step("a cordon outlasts a new login, and undoing it restores the line", async () => {
    await edb(0, `server cordon production ${two}`);
    await refused("server add production --replace", "password", url.replace(PASSWORD, `${PASSWORD}x`));
    await edb(0, "server add production --replace", url);
    assertStringIncludes(await edb(0, "server list production"), "Cordoned");
    const json = await run(`${bin}/kubectl-edb`, ["server", "list", "production", "-o", "json"], { env });
    assertObjectMatch(JSON.parse(json.stdout), {
      servers: [{ address: one, cordoned: false }, { address: two, cordoned: true }],
    });
    assert(!json.stdout.includes(PASSWORD));
    await edb(0, `server uncordon production ${two}`);
    assertEquals(await secret(), both);
  });
  await step("the class warns until a server with resources is listed again", async () => {
    await cluster.setCredentials({ servers: url });
    await cluster.classReports("Warning", "default/orders");
    await cluster.setCredentials(both);
    await cluster.until(
      "the warning ends",
      async () => !JSON.stringify(await cluster.request("GET", CLASSES)).includes("default/orders"),
    );
  });
  await step("a server stays while it has a locked database, or cannot be read", async () => {
    await cluster.delete("orders");
    await refused(`server remove production ${one}`, "default/orders");
    await refused(`drain production ${one}`, "not cordoned");
    await second.halt();
    await refused(`server remove production ${two}`, "unavailable");
    await edb(0, `server remove production ${two} --lost`);
    assertEquals(await secret(), initial);
    await refused(`server remove production ${one}`, "only server");
  });
  await step("recover says that it takes a class", async () => {
    assertStringIncludes(await edb(1, "recover orders"), "name of a class");
  });

  await step("recover fails while the class has no server", async () => {
    await edb(0, `server remove production ${one} --lost`);
    await refused("recover production", "no usable server");
    await refused("server add production", "ca.crt", `${url}?sslmode=verify-ca`);
    await edb(0, "server add production", first.urlOf(OPERATOR));
  });
  await step(
    "a weaker TLS mode than that of a removed server gets a warning, whose advice works",
    async () => {
      const login = first.urlOf(OPERATOR);
      await edb(0, "server add production --replace", `${login}?sslmode=require`);
      await cluster.create("billing");
      await edb(0, `server remove production ${one} --lost --confirm=${one}`);
      const output = await edb(0, "server add production", login);
      const published = async (mode?: string) => {
        await cluster.reconcile("billing");
        await cluster.until(
          `sslmode is ${mode}`,
          async () => (await cluster.secret("billing")).sslmode === mode,
        );
      };
      await published(undefined);
      const [, options] = /Warning: .*"(.*)"/.exec(output)!;
      await edb(0, "server add production --replace", `${login}?${options}`);
      await published("require");
    },
  );

  await step("the command that import prints withdraws a mistyped grant, and no other", async () => {
    const [withdraw] = /kubectl patch .*/.exec(await edb(0, "import production biling"))!;
    await edb(0, "import production billing");
    for (const code of [0, 1]) assertEquals((await run("sh", ["-c", withdraw], { env })).code, code);
    const classes = JSON.stringify(await cluster.request("GET", CLASSES));
    assertEquals([classes.includes("biling"), classes.includes("billing")], [false, true]);
  });
  await step("what another tool manages is not changed", async () => {
    const metadata = { labels: { "kustomize.toolkit.fluxcd.io/name": "platform" } };
    for (const path of [`${SECRETS}/account`, `${CLASSES}/production`]) {
      await cluster.request("PATCH", path, { metadata });
    }
    await refused(`server remove production ${one} --lost`, "Flux");
    await refused("import production legacy", "Flux");
    assert(!JSON.stringify(await cluster.request("GET", CLASSES)).includes("legacy"));
  });
  await step("the SQL of an import quotes any name, and uses no object of a tenant", async () => {
    const name = `a'"\\$$;b`;
    await sql(first, "CREATE ROLE legacy");
    await sql(first, `CREATE DATABASE ${identifier(name)} OWNER legacy`);
    await paste(first, postgresImportSql(name, OPERATOR.user).join("\n"));
    await sql(first, "SET ROLE legacy", OPERATOR);
  });
});
