import { assert, assertEquals, assertRejects } from "@std/assert";
import { ProviderError } from "../../../src/providers/provider.ts";
import { CALL, retryUntil } from "../../support/provider_calls.ts";
import { makeCertificates } from "../support/certificates.ts";
import { runOrThrow } from "../support/process.ts";
import { logsIn, MAJORS, newServer, OPERATOR, providerOn, requestFor, sql } from "./support.ts";

const [FIRST, SECOND] = ["first-Password/0123456789", "second-Password/0123456789"];

for (const major of MAJORS) {
  Deno.test(`PostgreSQL ${major}: passwords never appear in the server log or in comments`, async () => {
    await using server = await newServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    await sql(server, "ALTER SYSTEM SET log_statement = 'all'");
    await sql(server, "ALTER SYSTEM SET log_min_error_statement = 'debug5'");
    await sql(server, "ALTER SYSTEM SET log_parameter_max_length_on_error = -1");
    await sql(server, "SELECT pg_reload_conf()");
    const { id, access } = await provider.create(requestFor(server, { password: FIRST }), CALL);
    const role = access!.username;
    assertEquals(access, { type: "postgresql", database: role, username: role });
    assertEquals([await logsIn(server, role, FIRST), await logsIn(server, role, SECOND)], [true, false]);
    await provider.modify(id, { password: SECOND }, CALL);
    assertEquals([await logsIn(server, role, FIRST), await logsIn(server, role, SECOND)], [false, true]);
    // The server logs the full text of a failed statement.
    await sql(server, `ALTER ROLE "${role}" SUPERUSER`);
    const refused = await assertRejects(
      () => provider.modify(id, { password: FIRST }, CALL),
      ProviderError,
    );
    assert(!refused.message.includes(FIRST), refused.message);
    await sql(server, `ALTER ROLE "${role}" NOSUPERUSER`);
    const [log] = await sql<{ text: string }>(server, "SELECT pg_read_file('postgres.log') AS text");
    assert(
      log!.text.includes(`ALTER ROLE "${role}" LOGIN PASSWORD 'SCRAM-SHA-256$4096:`),
      "the statement should be logged",
    );
    for (const password of [FIRST, SECOND]) assert(!log!.text.includes(password));
    const [comment] = await sql<{ text: string }>(
      server,
      `SELECT shobj_description(oid, 'pg_authid') AS text FROM pg_roles WHERE rolname = '${role}'`,
    );
    assert(!/password|SCRAM/i.test(comment!.text), comment!.text);
  });
}

Deno.test("the password of an adopted database cannot be changed", async () => {
  await using server = await newServer(16);
  await using provider = providerOn(server.urlOf(OPERATOR));
  await sql(server, `CREATE DATABASE legacy OWNER "${OPERATOR.user}"`);
  const [row] = await sql<{ id: string }>(
    server,
    "SELECT system_identifier::text AS id FROM pg_control_system()",
  );
  const id = `${row!.id}/legacy`;
  const adopted = await provider.modify(id, { tags: { a: "1" } }, CALL);
  assertEquals(adopted.access, undefined);
  const error = await assertRejects(() => provider.modify(id, { password: FIRST }, CALL), ProviderError);
  assertEquals([error.errorClass, error.code], ["rejected", "PasswordOfOwner"]);
});

Deno.test("a resumed create uses the password of the latest request", async () => {
  await using server = await newServer(16);
  let left = 1;
  const stop = new AbortController();
  const interrupted = providerOn(server.urlOf(OPERATOR), {
    onStatement: (text) => {
      if (/^CREATE DATABASE/.test(text) && left-- > 0) stop.abort();
    },
  });
  await using provider = providerOn(server.urlOf(OPERATOR));
  const request = requestFor(server, { password: FIRST });
  await assertRejects(() => interrupted.create(request, { signal: stop.signal }), ProviderError);
  await interrupted.close();
  const role = (await provider.list({ ...CALL, tags: request.tags })).items[0]!.access!.username;
  const finished = await retryUntil(
    () => provider.create({ ...request, password: SECOND }, CALL),
    () => true,
  );
  assertEquals(finished?.state, "Available");
  assertEquals([await logsIn(server, role, FIRST), await logsIn(server, role, SECOND)], [false, true]);
});

Deno.test("every TLS mode verifies the certificate and never falls back to plaintext", async () => {
  const server = await newServer(16);
  const dir = await Deno.makeTempDir();
  try {
    await makeCertificates(dir);
    const [row] = await sql<{ data_directory: string }>(server, "SHOW data_directory");
    const data = row!.data_directory;
    for (const file of ["server.crt", "server.key"]) {
      await Deno.copyFile(`${dir}/${file}`, `${data}/${file}`);
    }
    await runOrThrow("sh", ["-c", 'chmod 600 "$0"/server.* && chown --reference="$0" "$0"/server.*', data]);
    await sql(server, "ALTER SYSTEM SET ssl_cert_file = 'server.crt'");
    await sql(server, "ALTER SYSTEM SET ssl_key_file = 'server.key'");
    await sql(server, "ALTER SYSTEM SET ssl = on");
    // Require TLS for the operator's role.
    const hba = await Deno.readTextFile(`${data}/pg_hba.conf`);
    await Deno.writeTextFile(
      `${data}/pg_hba.conf`,
      `hostnossl all "${OPERATOR.user}" all reject\n${hba}`,
    );
    await server.halt();
    await server.start();

    const url = server.urlOf(OPERATOR);
    const trusting = providerOn(`${url}?sslmode=verify-full&sslrootcert=${dir}/ca.crt`);
    const made = await trusting.create(requestFor(server), CALL);
    const used = await sql<{ ssl: boolean }>(
      server,
      `SELECT bool_and(ssl) AS ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = '${OPERATOR.user}'`,
    );
    assertEquals(used, [{ ssl: true }]);
    await trusting.delete(made.id, CALL);
    await trusting.close();

    for (const mode of ["require", "verify-ca", "verify-full"]) {
      const untrusting = providerOn(`${url}?sslmode=${mode}`);
      const error = await untrusting.info(CALL).catch((e) => e);
      assertEquals(error.errorClass, "retryable", `${mode}: ${error}`);
      assert(/certificate/i.test(error.message), error.message);
      await untrusting.close();
    }

    // Install a certificate from the same CA for a different host name.
    await Deno.writeTextFile(`${dir}/other.ext`, "subjectAltName=DNS:elsewhere.example\n");
    const signing = [
      "x509",
      "-req",
      "-in",
      "server.csr",
      "-CA",
      "ca.crt",
      "-CAkey",
      "ca.key",
      "-CAcreateserial",
    ];
    await runOrThrow(
      "openssl",
      [...signing, "-days", "30", "-out", `${data}/server.crt`, "-extfile", "other.ext"],
      {
        cwd: dir,
      },
    );
    await server.halt();
    await server.start();
    const wrongName = providerOn(`${url}?sslmode=verify-full&sslrootcert=${dir}/ca.crt`);
    const misnamed = await wrongName.info(CALL).catch((e) => e);
    assertEquals(misnamed.errorClass, "retryable", String(misnamed));
    assert(/certificate|altnames/i.test(misnamed.message), misnamed.message);
    await wrongName.close();

    const plain = providerOn(url);
    assertEquals(await plain.info(CALL).catch((e) => e.errorClass), "unauthorized");
    await plain.close();
  } finally {
    await Deno.remove(dir, { recursive: true });
    await server.stop();
  }
});
