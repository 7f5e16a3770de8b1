import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { ExternalDatabaseClass } from "../../../src/api/class_schema.ts";
import { type DatabaseProvider, ProviderError } from "../../../src/providers/provider.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { READER } from "../../support/logins.ts";
import { CALL, classOf, failure, listAll } from "../../support/provider_calls.ts";
import { CLASSES, TestCluster } from "../providers/cluster.ts";
import { makeCertificates } from "../support/certificates.ts";
import { freePorts, run, runOrThrow, startBackground, stopBackground } from "../support/process.ts";
import { newServer, OPERATOR, providerOn, requestFor, serveTls, sharedServer, sql } from "./support.ts";
import { newTenant, onEveryDdl } from "./tenants.ts";

Deno.test("every sslmode connects exactly when psql does", async () => {
  await using server = await newServer(16);
  const { dir } = server;
  const openssl = (args: string) => runOrThrow("openssl", args.split(" "), { cwd: dir });
  const differences: string[] = [];
  const strict = ["require", "verify-ca", "verify-full"].map((mode) => `sslmode=${mode}`);
  const all = ["", "sslmode=disable", "sslmode=allow", "sslmode=prefer", ...strict];
  const compare = async (setup: string, { ca = "ca.crt", queries = LONG ? all : [] } = {}) => {
    for (const query of [...queries, ...strict.map((q) => `${q}&sslrootcert=${dir}/${ca}`)]) {
      const url = `${server.urlOf(OPERATOR)}?${query}`;
      await using provider = providerOn(url);
      const error = await provider.info(CALL).then(() => undefined, String);
      const { code, stderr } = await run("psql", ["-Xwc", "", url], { env: { HOME: dir } });
      if ((code === 0) !== (error === undefined)) differences.push(`${setup}, ${query}: ${error ?? stderr}`);
    }
  };
  await makeCertificates(dir);
  await compare("no TLS");
  await serveTls(server, "hostnossl");
  await compare("TLS refused by pg_hba.conf");
  await serveTls(server);
  await compare("TLS only", { queries: all });
  await Deno.writeTextFile(`${dir}/other.ext`, "subjectAltName=DNS:localhost\n");
  await openssl("x509 -req -in server.csr -CA ca.crt -CAkey ca.key -out server.crt -extfile other.ext");
  await serveTls(server);
  await compare("another host name");
  await makeCertificates(dir);
  await compare("another host name and CA");
  await openssl("req -x509 -key server.key -subj /CN=db -addext subjectAltName=IP:127.0.0.1 -out server.crt");
  await serveTls(server);
  await compare("self-signed and untrusted");
  await compare("self-signed and trusted", { ca: "server.crt" });
  await openssl("x509 -req -in server.csr -CA ca.crt -CAkey ca.key -out server.crt");
  await serveTls(server);
  await makeCertificates(dir);
  await compare("version 1, signed by another CA with the same name");
  await openssl("x509 -req -in admin.csr -CA ca.crt -CAkey ca.key -out mid.crt");
  await openssl("x509 -req -in server.csr -CA mid.crt -CAkey admin.key -out server.crt -extfile server.ext");
  await Deno.writeFile(`${dir}/server.crt`, await Deno.readFile(`${dir}/mid.crt`), { append: true });
  await serveTls(server);
  await makeCertificates(dir);
  await compare("a forged version 1 intermediate");
  assertEquals(differences, []);
});

Deno.test("with optional TLS, clients do not require it, and a tenant's messages are still limited", async () => {
  await using server = await newServer(16);
  await makeCertificates(server.dir);
  await serveTls(server, "host");
  await using provider = providerOn(server.urlOf(OPERATOR));
  const { access } = await provider.create(requestFor(server), CALL);
  assertEquals([access?.type, access?.sslmode], ["postgresql", undefined]);

  const { id, login } = await newTenant(server, provider);
  const isTls = "(SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid())";
  await onEveryDdl(
    server,
    login,
    `SET LOCAL ROLE NONE; IF ${isTls} THEN RAISE '%', repeat('x', 20000000); END IF`,
  );
  const { message } = await failure(
    provider.logins.setPassword(id, { login: READER, password: "secret" }, CALL),
  );
  assertStringIncludes(message, "more than 1 MiB");
});

Deno.test("the class warns while Secrets require TLS and pg_hba.conf does not", async () => {
  await using server = await newServer(16);
  await makeCertificates(server.dir);
  await serveTls(server, "host");
  const url = server.urlOf(OPERATOR);
  const warns = async (provider: DatabaseProvider) =>
    (await provider.info(CALL)).warnings!.some((text) => text.includes("hostssl"));
  for (
    const query of ["", "sslmode=require&clientSslmode=prefer", "sslmode=require&clientEndpoint=proxy:5432"]
  ) {
    await using provider = providerOn(`${url}?${query}`);
    assertEquals(await warns(provider), false, query);
  }
  await using provider = providerOn(`${url}?sslmode=require`);
  assertEquals(await warns(provider), true);
  await serveTls(server);
  assertEquals(await warns(provider), false);
});

Deno.test("clients reach a TLS-only server with only the Secret, which follows the class's CA", async () => {
  await using server = await newServer(16);
  const read = (file: string) => Deno.readTextFile(`${server.dir}/${file}`);
  await makeCertificates(server.dir);
  await serveTls(server);
  const url = server.urlOf(OPERATOR);
  await using cluster = await TestCluster.start({ provider: "postgres" }, {
    servers: `${url}?sslmode=require`,
  });
  const classReports = (reason: string) =>
    cluster.until(reason, async () => {
      const found = await cluster.request<ExternalDatabaseClass>("GET", `${CLASSES}/production`);
      return found?.status?.conditions?.some((c) => c.reason === reason) === true;
    });
  const logIn = async (sslmode: string) => {
    const secret = await cluster.secret("orders");
    assertEquals(secret["sslmode"], sslmode);
    const [ca, mounted] = [secret["ca.crt"], `${cluster.dir}/ca.crt`];
    if (ca) await Deno.writeTextFile(mounted, ca);
    await runOrThrow("psql", ["-Xwc", "SELECT 1", secret["uri"]!], { env: { PGSSLROOTCERT: mounted } });
    return secret["password"]!;
  };
  await cluster.create("orders");
  await classReports("Unverified");
  const password = await logIn("require");
  for (let round = 0; round < 2; round++) {
    await makeCertificates(server.dir);
    await serveTls(server);
    const ca = await read("ca.crt");
    // Append the CA's private key to ca.crt. The operator must not copy the key into the connection Secret.
    await cluster.setCredentials({
      servers: `${url}?sslmode=verify-full`,
      "ca.crt": ca + await read("ca.key"),
    });
    await cluster.until("the new CA", async () => (await cluster.secret("orders"))["ca.crt"] === ca);
    await classReports("Verified");
    assertEquals(await logIn("verify-full"), password);
  }
  await cluster.stop([password, OPERATOR.password]);
});

Deno.test("a server that never responds times out and does not block another server", async () => {
  const server = await sharedServer(18);
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const silent = `${server.urlOf({ ...OPERATOR, port: listener.addr.port })}?connect_timeout=1`;
  await using alone = providerOn(silent);
  const error = await assertRejects(() => alone.info({ signal: AbortSignal.timeout(8_000) }), ProviderError);
  assertEquals(error.code, "Timeout");

  await using both = providerOn([silent, server.urlOf(OPERATOR)]);
  assertEquals(await classOf(both.create(requestFor(server), CALL)), "retryable");
  const made = await both.create(requestFor(server), { ...CALL, tokenUnused: true });
  const { items, unreadable } = await listAll(both, made.tags);
  assertEquals([items, unreadable.length], [[made], 1]);
  await both.delete(made.id, CALL);
});

Deno.test("PgBouncer is refused as a server and works as the clientEndpoint", async () => {
  const server = await sharedServer(18);
  const { dir } = server;
  const port = freePorts(1)[0]!;
  const password = "tenant-0123456789";
  await using direct = providerOn(
    `${server.urlOf(OPERATOR)}?clientEndpoint=127.0.0.1:${port}&clientSslmode=disable`,
  );
  const { id, endpoint, access } = await direct.create(requestFor(server, { password }), CALL);
  assertEquals([endpoint, access?.sslmode], [`127.0.0.1:${port}`, "disable"]);
  const poolerProblem = async () => (await direct.info(CALL)).servers![0]!.endpointProblem;
  assertEquals(await poolerProblem(), undefined, "an endpoint that never answered is not reported");
  const tenant = { user: access!.username, password, database: access!.database, port };
  await Deno.writeTextFile(
    `${dir}/users`,
    [OPERATOR, tenant].map((u) => `"${u.user}" "${u.password}"\n`).join(""),
  );
  for (
    const ignored of ["extra_float_digits", "options,statement_timeout,idle_in_transaction_session_timeout"]
  ) {
    const settings = [
      "[databases]",
      `* = host=127.0.0.1 port=${server.port}`,
      "[pgbouncer]",
      "listen_addr = 127.0.0.1",
      `listen_port = ${port}`,
      "unix_socket_dir =",
      "auth_file = users",
      "pool_mode = transaction",
      `ignore_startup_parameters = ${ignored}`,
      Deno.uid() === 0 ? "user = nobody" : "",
    ];
    await Deno.writeTextFile(`${dir}/pgbouncer.ini`, settings.join("\n"));
    await startBackground({ name: "pgbouncer", dir, command: "pgbouncer", args: ["pgbouncer.ini"] });
    await using _stop = { [Symbol.asyncDispose]: () => stopBackground(dir, "pgbouncer") };
    await eventually(
      "a login through PgBouncer",
      () => sql(server, "SELECT 1", tenant).then(() => true, () => false),
    );
    await eventually("the pooler is up", async () => await poolerProblem() === undefined);
    await using pooled = providerOn(server.urlOf({ ...OPERATOR, port }));
    await assertRejects(() => pooled.info(CALL), ProviderError, "clientEndpoint");
    await assertRejects(() => pooled.create(requestFor(server), CALL), ProviderError, "clientEndpoint");
    await assertRejects(() => pooled.delete(id, CALL), ProviderError, "clientEndpoint");
    assertEquals(await sql(server, "SELECT 1 FROM pg_locks WHERE locktype = 'advisory'"), []);
  }
  assertEquals((await poolerProblem())?.errorClass, "retryable");
  await direct.delete(id, CALL);
});
