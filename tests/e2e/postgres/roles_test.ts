/** Tests servers on which the operator has several roles, at the same time or one after the other. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { READER } from "../../support/logins.ts";
import { CALL, classOf, failure, listAll, retryUntil } from "../../support/provider_calls.ts";
import { pasteAdvice } from "./paste.ts";
import { leftovers, newServer, OPERATOR, providerOn, RECORD_DATABASE, requestFor, sql } from "./support.ts";
import { findings } from "../support/managed.ts";
import { newTenant, outcome, PASSWORD } from "./tenants.ts";

const idsOf = async (provider: PostgresProvider) => (await listAll(provider)).items.map(({ id }) => id);

for (const major of [14, 18] as const) {
  Deno.test(`PostgreSQL ${major}: the operator's roles share a server and succeed each other`, async (t) => {
    await using server = await newServer(major);
    await using stack = new AsyncDisposableStack();
    const withRole = async (user: string, options: string) => {
      await sql(server, `CREATE ROLE ${user} LOGIN CREATEDB CREATEROLE PASSWORD 'secret' ${options}`);
      const recordDatabase = `${RECORD_DATABASE.database}_production`;
      return stack.use(providerOn(server.urlOf({ user, password: "secret" }), { recordDatabase }));
    };
    const superuser = stack.use(
      providerOn(server.url, { recordDatabase: `${RECORD_DATABASE.database}_admin` }),
    );
    const staging = stack.use(providerOn(server.urlOf(OPERATOR)));
    const production = await withRole("production", "NOINHERIT");
    const first = await newTenant(server, superuser);
    assertEquals(await idsOf(staging), []);
    const [second, third] = [await newTenant(server, staging), await newTenant(server, production)];

    await t.step("each role has its own records, which no tenant can reach or adopt", async () => {
      assertEquals(await Promise.all([superuser, staging, production].map(idsOf)), [
        [first.id],
        [second.id],
        [third.id],
      ]);
      const stores = await sql<{ database: string }>(
        server,
        `SELECT datname AS database FROM pg_database WHERE datname ~ '^${RECORD_DATABASE.database}'`,
      );
      assertEquals(stores.length, 3);
      for (const provider of [superuser, staging, production]) {
        assertEquals((await provider.info(CALL)).servers![0]!.fault, undefined);
      }
      for (const { database } of stores) {
        assertEquals(await outcome(server, { ...third.login, database }), "42501");
        assertEquals(
          await classOf(superuser.get(first.id.replace(first.database, database), CALL)),
          "absent",
        );
      }
    });

    await t.step("a locked database that another role has adopted is not purged", async () => {
      const { id, owner } = await newTenant(server, staging, { databaseName: "shop" });
      await staging.undelete.lock(id, { owner, windowSeconds: 0 }, CALL);
      const adopted = first.id.replace(first.database, "shop");
      await superuser.tag(adopted, { [TAG.uid]: "next" }, CALL);
      await superuser.logins.setPassword(adopted, { password: PASSWORD }, CALL);
      assertEquals((await failure(staging.undelete.purge(id, { owner }, CALL))).code, "Unlocked");
    });

    await t.step("a member of the former role takes over its databases", async () => {
      await sql(server, "ALTER ROLE production NOLOGIN");
      const successor = await withRole("successor", "NOINHERIT");
      const before = await leftovers(server);
      assertEquals(await classOf(successor.create(requestFor(server), CALL)), "retryable");
      assertEquals(await leftovers(server), before);
      await pasteAdvice(server, (await findings(successor)).closed);
      const { id, owner, login } = third;
      assertEquals(await idsOf(successor), [id]);
      const { lock } = await successor.undelete.lock(id, { owner, windowSeconds: 60 }, CALL);
      await successor.undelete.unlock(id, { lock: lock! }, CALL);
      await successor.logins.setPassword(id, { password: "renewed" }, CALL);
      assertEquals(await outcome(server, { ...login, password: "renewed" }, "TABLE t"), "ok");
      await successor.logins.setPassword(id, { login: READER, password: PASSWORD }, CALL);
      const added = await newTenant(server, successor);
      await successor.delete(id, CALL);
      assertEquals(await idsOf(successor), [added.id]);
    });

    await t.step("a role whose records were given to another owner does not start afresh", async () => {
      await sql(server, `ALTER DATABASE ${RECORD_DATABASE.database} OWNER TO admin`);
      await using restarted = providerOn(server.urlOf(OPERATOR));
      assertStringIncludes((await failure(listAll(restarted))).message, '"admin"');
      await pasteAdvice(server, (await findings(restarted)).closed);
      assertEquals((await retryUntil(() => restarted.get(second.id, CALL), () => true))?.problem, undefined);
    });
  });
}
