import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ProviderError } from "../../../src/providers/provider.ts";
import { CALL, retryUntil } from "../../support/provider_calls.ts";
import {
  logsIn,
  MAJORS,
  newServer,
  OPERATOR,
  providerOn,
  RECORD_DATABASE,
  requestFor,
  sql,
} from "./support.ts";

const [FIRST, SECOND] = ["first-Password/0123456789", "second-Password/0123456789"];

for (const major of MAJORS) {
  Deno.test(`PostgreSQL ${major}: passwords never appear in the server log or in records`, async () => {
    await using server = await newServer(major);
    await using provider = providerOn(server.urlOf(OPERATOR));
    await sql(server, "ALTER SYSTEM SET log_statement = 'all'");
    await sql(server, "ALTER SYSTEM SET log_min_error_statement = 'debug5'");
    await sql(server, "ALTER SYSTEM SET log_parameter_max_length_on_error = -1");
    await sql(server, "SELECT pg_reload_conf()");
    const { id, access } = await provider.create(requestFor(server, { password: FIRST }), CALL);
    const role = access!.username;
    assertEquals([access?.type, access?.database], ["postgresql", role]);
    assertEquals([await logsIn(server, role, FIRST), await logsIn(server, role, SECOND)], [true, false]);
    await provider.logins.setPassword(id, { password: SECOND }, CALL);
    assertEquals([await logsIn(server, role, FIRST), await logsIn(server, role, SECOND)], [false, true]);
    // Make a password change fail, so that PostgreSQL logs the full statement. The log must not contain the
    // plaintext password.
    await sql(server, "ALTER TABLE externaldatabase.records ADD CHECK (false) NOT VALID", RECORD_DATABASE);
    const refused = await assertRejects(
      () => provider.logins.setPassword(id, { password: FIRST }, CALL),
      ProviderError,
    );
    assertEquals(refused.code, "23514");
    assert(!refused.message.includes(FIRST), refused.message);
    const [log] = await sql<{ text: string }>(server, "SELECT pg_read_file('postgres.log') AS text");
    assert(
      log!.text.includes(`ALTER ROLE "${role}" LOGIN PASSWORD 'SCRAM-SHA-256$4096:`),
      "the statement should be logged",
    );
    assertMatch(log!.text, /STATEMENT: .*PASSWORD 'SCRAM/);
    const [record] = await sql<{ record: string }>(server, "TABLE externaldatabase.records", RECORD_DATABASE);
    for (const password of [FIRST, SECOND]) assert(!(log!.text + record!.record).includes(password));
  });
}

Deno.test("a resumed create uses the password of the latest request", async () => {
  await using server = await newServer(16);
  let left = 1;
  const stop = new AbortController();
  const interrupted = providerOn(server.urlOf(OPERATOR), {
    onStatement: (text) => {
      if (/^CREATE DATABASE "/.test(text) && left-- > 0) stop.abort();
    },
  });
  await using provider = providerOn(server.urlOf(OPERATOR));
  const request = requestFor(server, { password: FIRST });
  await assertRejects(() => interrupted.create(request, { signal: stop.signal }), ProviderError, "canceled");
  await interrupted.close();
  const role = (await provider.list({ ...CALL, tags: request.tags })).items[0]!.access!.username;
  const finished = await retryUntil(
    () => provider.create({ ...request, password: SECOND }, CALL),
    () => true,
  );
  assertEquals(finished?.state, "Available");
  assertEquals([await logsIn(server, role, FIRST), await logsIn(server, role, SECOND)], [false, true]);
});
