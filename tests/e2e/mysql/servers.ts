/** Tests server selection, TLS, unusual server settings and large numbers of databases. */
import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import {
  assertRejected,
  CALL,
  classOf,
  createRequest,
  failure,
  listAll,
} from "../../support/provider_calls.ts";
import { selfSigned } from "../../support/self_signed.ts";
import { connect, type MysqlServer, startMysql } from "../support/mysql.ts";
import type { Database } from "../../../src/providers/provider.ts";
import { backgroundPid, isRunning, runOrThrow } from "../support/process.ts";
import {
  emptyServer,
  fixture,
  type MysqlFixture,
  onEachEngine,
  onFastEngine,
  PASSWORD,
  providerOn,
} from "./support.ts";

Deno.test("the engine and the release series select a server", async () => {
  const servers = [await emptyServer("mysql"), await emptyServer("mariadb")];
  await using provider = providerOn(servers.map((server) => server.url()).join("\n"));
  const create = (engine: string, version: string) =>
    provider.create(createRequest({ engine, version }), CALL);
  for (const { engine, version, port } of servers) {
    const [major, minor] = version.split(".");
    assertEquals((await create(engine, `${major}.${minor}`)).endpoint, `127.0.0.1:${port}`);
    await assertRejected(create(engine, `${major}.${Number(minor) - 1}`), /^InvalidParameter:.*server/);
    await assertRejected(
      create(engine === "mysql" ? "mariadb" : "postgres", version),
      /^InvalidParameter:.*(server|engine)/,
    );
  }
  assertEquals((await listAll(provider)).items.length, 2);
});

onEachEngine(
  "a wrong password, a duplicate identity and a read-only server are refused",
  async (f) => {
    const { id } = await f.create();
    await using wrong = providerOn(f.server.url().replace("@", "x@"));
    assertEquals(await classOf(wrong.info(CALL)), "unauthorized");
    await using twice = providerOn(`${f.server.url()}\n${f.server.url("", `127.0.0.2:${f.server.port}`)}`);
    assertEquals((await failure(twice.delete(id, CALL))).code, "DuplicateServer");
    await f.server.sql("SET GLOBAL read_only = 1");
    const error = await failure(f.provider.delete(id, CALL)).finally(() =>
      f.server.sql("SET GLOBAL read_only = 0")
    );
    assertEquals(error.code, "Standby");
  },
);

onEachEngine("sslmode decides whether the CA and the address are verified", async ({ server }) => {
  const right = await Deno.readTextFile(server.caFile);
  const { cert: wrong } = await selfSigned("other", Date.now());
  for (
    const [mode, host, ca, expected] of [
      ["require", "127.0.0.2", undefined, "ok"],
      ["require", "127.0.0.1", wrong, "retryable"],
      ["verify-ca", "127.0.0.2", right, "ok"],
      ["verify-ca", "127.0.0.1", wrong, "retryable"],
      ["verify-full", "127.0.0.1", right, "ok"],
      ["verify-full", "localhost", right, "ok"],
      ["verify-full", "127.0.0.2", right, "retryable"],
      ["verify-full", "127.0.0.1", undefined, "retryable"],
    ]
  ) {
    await using provider = providerOn(server.url(`sslmode=${mode}`, `${host}:${server.port}`), {
      readCa: () => Promise.resolve(ca),
    });
    assertEquals(await classOf(provider.info(CALL)), expected, `${mode} ${host}`);
  }
});

Deno.test("a case-insensitive server without TLS has one id per database, and fails sslmode=require", async () => {
  await using server = await startMysql("mariadb", ["--skip-ssl", "--lower-case-table-names=1"]);
  await using provider = providerOn(server.url());
  const { id, access } = await provider.create(
    createRequest({ engine: "mariadb", version: server.version }),
    CALL,
  );
  assert(access!.sslmode !== "require");
  assertEquals(await classOf(provider.get(id.replace("orders", "Orders"), CALL)), "absent");
  await using strict = providerOn(server.url("sslmode=require"));
  assertEquals(await classOf(strict.info(CALL)), "retryable");
});

for (const engine of ["mysql", "mariadb"] as const) {
  Deno.test(`${engine}: the kept connection does not hold up a shutdown`, async () => {
    await using server = await startMysql(engine);
    await using provider = providerOn(server.url(), { keepsConnections: true });
    await provider.info(CALL);
    const pid = (await backgroundPid(server.dir, engine))!;
    Deno.kill(pid, "SIGTERM");
    await eventually("the server to stop", async () => !await isRunning(pid), 30_000, 200);
  });
}

Deno.test("mysql: partial_revokes works with global privileges", async () => {
  await using f = await fixture("mysql");
  await f.server.sql(
    "SET GLOBAL partial_revokes = 1; CREATE USER admin; GRANT ALL ON *.* TO admin WITH GRANT OPTION",
  );
  try {
    assertEquals((await failure(f.create())).code, "ServerClosed");
    await using provider = providerOn(`mysql://admin@127.0.0.1:${f.server.port}`);
    assert(await f.logsIn(await provider.create(f.request(), CALL)));
  } finally {
    await f.server.sql("DROP USER admin; SET GLOBAL partial_revokes = 0");
  }
});

onFastEngine(
  "a list page takes five queries, and the pool has at most 8 connections",
  async ({ proxy, provider, create }) => {
    const count = LONG ? 200 : 40;
    let peak = 0;
    proxy.cut = () => {
      peak = Math.max(peak, proxy.open);
      return "pass";
    };
    for (let n = 0; n < count; n += 20) await Promise.all(Array.from({ length: 20 }, () => create()));
    assert(peak > 1 && peak <= 8, `${peak} connections`);
    for (const limit of [undefined, 15]) {
      proxy.requests.length = 0;
      assertEquals((await listAll(provider, {}, limit)).items.length, count);
      assertEquals(proxy.requests.length, 5 * Math.ceil(count / (limit ?? count)));
    }
  },
);

onEachEngine("a statement that arrives after the idle timeout has no effect", async (f) => {
  const database = await f.create();
  const beforeSend = () => void delay(12_000).then(f.proxy.hold());
  assertEquals(await classOf(f.provider.delete(database.id, { ...CALL, beforeSend })), "unknown");
  assertEquals(await f.provider.get(database.id, CALL), database);
});

Deno.test("mysql: the certificate that the server generates works, except with verify-full", async () => {
  const server = await emptyServer("mysql");
  const { dir } = server;
  const serve = (cert: string, key: string, ca: string) =>
    server.sql(
      `SET GLOBAL ssl_cert = '${dir}/${cert}', GLOBAL ssl_key = '${dir}/${key}', GLOBAL ssl_ca = '${dir}/${ca}';
      ALTER INSTANCE RELOAD TLS`,
    );
  await serve("data/server-cert.pem", "data/server-key.pem", "data/ca.pem");
  try {
    const ca = `&sslrootcert=${dir}/data/ca.pem`;
    for (const mode of ["prefer", "require", `verify-ca${ca}`, `verify-full${ca}`]) {
      await using provider = providerOn(server.url(`sslmode=${mode}`));
      assertEquals(
        await classOf(provider.info(CALL)),
        mode.startsWith("verify-full") ? "retryable" : "ok",
        mode,
      );
    }
  } finally {
    await serve("server.crt", "server.key", "ca.crt");
  }
});

Deno.test("a forged version 1 certificate is refused before the login, also on a retry", async () => {
  const server = await emptyServer("mariadb");
  const serve = async (script: string) => {
    await runOrThrow("sh", ["-ec", script], { cwd: server.dir });
    await server.sql("FLUSH SSL");
  };
  await serve(`mv server.crt real.crt
    openssl req -x509 -key admin.key -subj /CN=test-ca -out forged-ca.crt
    openssl req -new -key server.key -subj /CN=localhost |
      openssl x509 -req -CA forged-ca.crt -CAkey admin.key -CAcreateserial -out server.crt`);
  try {
    for (const mode of ["require", "verify-ca", "verify-full"]) {
      // Use a wrong password: if the provider sent it, the error would be unauthorized instead of Unreachable.
      const url = server.url(`sslmode=${mode}&sslrootcert=${server.caFile}`, `localhost:${server.port}`);
      await using provider = providerOn(url.replace("@", "x@"));
      for (let n = 0; n < 10; n++) {
        assertEquals((await failure(provider.info(CALL))).code, "Unreachable", mode);
      }
    }
  } finally {
    await serve("mv real.crt server.crt");
  }
});

/** Makes MySQL load a certificate. If the file is missing, the server stops offering TLS. */
function useCertificate({ sql, dir }: MysqlServer, file: string) {
  return sql(`SET GLOBAL ssl_cert = '${dir}/${file}'; ALTER INSTANCE RELOAD TLS NO ROLLBACK ON ERROR`);
}

Deno.test("mysql: the default sslmode does not fall back to plaintext after it has used TLS", async () => {
  await using f = await fixture("mysql");
  await using provider = providerOn(f.server.url());
  const { id, access } = await provider.create(f.request(), CALL);
  await useCertificate(f.server, "missing.crt");
  // Concurrent reads make the pool open new connections.
  const outcomes = await Promise.all([1, 2, 3].map(() => classOf(provider.get(id, CALL))));
  await useCertificate(f.server, "server.crt");
  assert(outcomes.includes("retryable"), outcomes.join());
  assertEquals((await provider.get(id, CALL)).access, access);
});

Deno.test("mysql: the default sslmode stops using plaintext connections once the server offers TLS", async () => {
  const server = await emptyServer("mysql");
  await using provider = providerOn(server.url());
  await useCertificate(server, "missing.crt");
  const request = createRequest({ engine: "mysql", version: server.version });
  const { id } = await provider.create(request, CALL).finally(() => useCertificate(server, "server.crt"));
  const sessions = async () =>
    (await server.sql("SELECT id AS n FROM information_schema.processlist WHERE user = 'edb_operator'"))
      .map(({ n }) => n);
  const plaintext = await sessions();
  assert(plaintext.length > 0);
  await eventually("the plaintext connections are closed", async () => {
    await Promise.all(Array.from({ length: 10 }, () => provider.get(id, CALL)));
    return !(await sessions()).some((session) => plaintext.includes(session));
  });
});

/** Returns whether the database's user can log in without TLS. */
async function plaintextWorks(
  { server }: MysqlFixture,
  { access }: Database,
  allowPublicKeyRetrieval = true,
): Promise<boolean> {
  const uri = `mysql://${access!.username}:${PASSWORD}@127.0.0.1:${server.port}/${access!.database}`;
  using session = await connect({ uri, allowPublicKeyRetrieval }).catch((error) =>
    error.errno === 1045 ? null : Promise.reject(error)
  );
  return session !== null;
}

onEachEngine("a user requires TLS if its Secret does, unless a proxy may connect without it", async (f) => {
  for (
    const [query, sslmode, required] of [
      ["", undefined, false],
      ["sslmode=require", "require", true],
      ["sslmode=disable&clientSslmode=require", "require", true],
      ["sslmode=require&clientEndpoint=proxy:3306", "require", true],
      ["sslmode=require&clientEndpoint=proxy:3306&clientSslmode=disable", "disable", false],
      ["clientEndpoint=proxy:3306&clientSslmode=require", "require", false],
    ] as const
  ) {
    await using provider = providerOn(f.server.url(query));
    const database = await provider.create(f.request(), CALL);
    const { id, access } = database;
    assertEquals([access!.sslmode, await plaintextWorks(f, database)], [sslmode, !required], query);
    const credentials = { user: access!.username, password: PASSWORD };
    assertEquals(await provider.logins!.test!(id, credentials, CALL), undefined, query);
  }
});

onEachEngine("an existing user follows the class's TLS mode when its password is set", async (f) => {
  await using strict = providerOn(f.server.url("sslmode=require"));
  await using lax = providerOn(f.server.url());
  const database = await lax.create(f.request(), CALL);
  const credentials = { user: database.access!.username, password: PASSWORD };
  assertEquals(await strict.logins!.test!(database.id, credentials, CALL), undefined);
  await strict.logins!.setPassword(database.id, { password: PASSWORD }, CALL);
  assertEquals(await plaintextWorks(f, database), false);

  // A refusal makes the operator set the password again.
  assert(await lax.logins!.test!(database.id, credentials, CALL));
  await lax.logins!.setPassword(database.id, { password: PASSWORD }, CALL);
  assertEquals(await plaintextWorks(f, database), true);
});

Deno.test("mysql: a new password works without TLS for a client that does not fetch the server's key", async () => {
  await using f = await fixture("mysql");
  const database = await f.create();
  assert(await plaintextWorks(f, database, false));
  await f.provider.logins!.setPassword(database.id, { password: PASSWORD }, CALL);
  assert(await plaintextWorks(f, database, false));
});
