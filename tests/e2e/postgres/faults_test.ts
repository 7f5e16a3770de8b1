import { assert, assertEquals } from "@std/assert";
import { IDLE_SECONDS } from "../../../src/providers/sql/call.ts";
import type { CreateRequest, Database, DatabaseProvider } from "../../../src/providers/provider.ts";
import { type Cut, FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { CALL, classOf, listAll, retryUntil } from "../../support/provider_calls.ts";
import type { PostgresServer } from "../support/postgres.ts";
import {
  leftovers,
  logsIn,
  MAJORS,
  OPERATOR,
  providerOn,
  RECORD_DATABASE,
  requestFor,
  sharedServer,
  sql,
} from "./support.ts";

const [PASSWORD, RENEWED] = ["first-0123456789abcdef", "second-0123456789abcdef"];

/** Statements that change something. */
const MUTATES = /^(CREATE|COMMENT|ALTER|SET LOCAL|DROP|DELETE|DO)/;
/** When to disconnect. CI omits `before`, which leaves the server as `after` the previous statement does. */
const CUTS: Cut[] = LONG ? Array(10).fill(["before", "after"]).flat() : ["after"];
/** The maximum number of concurrent cases. Each uses its own database. */
const WORKERS = 8;
/** A long timeout, so that only injected faults fail a call. */
const LONG_TIMEOUT = { timeoutMs: 120_000 };

/** `first` connects through the proxy. `second` connects directly, like a restarted operator. */
interface PostgresFaults {
  readonly server: PostgresServer;
  readonly proxy: FaultProxy<string>;
  readonly first: DatabaseProvider;
  readonly second: DatabaseProvider;
}

/** Deletes the database with this UID once its state allows it, as the operator would. */
async function removeAll(provider: DatabaseProvider, uid: string): Promise<void> {
  await retryUntil(async () => {
    const { items } = await listAll(provider, { "db.my.domain/uid": uid });
    assert(items.length <= 1, "two databases have the same UID");
    for (const { id } of items) {
      const { state, problem } = await provider.get(id, CALL);
      if (state === "Available" || state === "Failed" || problem?.kind === "Unfinished") {
        await provider.delete(id, CALL);
      }
    }
    return items.length;
  }, (left) => left === 0);
}

/** Records the statements of a create, a password change and a delete without faults. */
async function recordCalls(
  server: PostgresServer,
  change: Partial<CreateRequest> = {},
): Promise<{ create: string[]; renew: string[]; remove: string[] }> {
  const create: string[] = [];
  const renew: string[] = [];
  const remove: string[] = [];
  let into = create;
  await using provider = providerOn(server.urlOf(OPERATOR), { onStatement: (text) => into.push(text) });
  await provider.info(CALL); // Identify the server first, so that this query is not recorded.
  create.length = 0;
  const { id } = await provider.create(requestFor(server, { password: PASSWORD, ...change }), CALL);
  into = renew;
  await provider.logins!.setPassword(id, { password: RENEWED }, CALL);
  into = remove;
  await provider.delete(id, CALL);
  return { create, renew, remove };
}

/**
 * Runs `work` for each point at which the connection can drop: at each of `statements`, for each of `CUTS`.
 * Then checks that no roles or databases are left on the server.
 */
async function cutEach(
  major: (typeof MAJORS)[number],
  statements: readonly string[],
  work: (fixture: PostgresFaults, n: number, cut: Cut) => Promise<void>,
  finish: (second: DatabaseProvider) => Promise<unknown> = () => Promise.resolve(),
): Promise<void> {
  const server = await sharedServer(major);

  const cuts = CUTS.flatMap((cut) => statements.map((_, n) => ({ n, cut }))).values();
  const worker = async () => {
    await using second = providerOn(server.urlOf(OPERATOR), LONG_TIMEOUT);
    for (const { n, cut } of cuts) {
      await using proxy = new FaultProxy(server.port, postgresProtocol);
      await using first = providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }), LONG_TIMEOUT);
      await first.info(CALL);
      await work({ server, proxy, first, second }, n, cut).catch((cause) => {
        throw new Error(`Disconnect ${cut} "${statements[n]}"`, { cause });
      });
    }
    await finish(second);
  };
  const ends = await Promise.allSettled(Array.from({ length: Math.min(WORKERS, statements.length) }, worker));
  for (const end of ends) if (end.status === "rejected") throw end.reason;
  assertEquals(await leftovers(server), []);
}

for (const major of MAJORS) {
  Deno.test(`PostgreSQL ${major}: retrying a create interrupted at any statement gives one database`, async () => {
    const { create } = await recordCalls(await sharedServer(major));
    const firstMutation = create.findIndex((text) => MUTATES.test(text));
    assert(create.filter((text) => MUTATES.test(text)).length === 4 && firstMutation > 0, create.join("\n"));
    await cutEach(major, create, async ({ server, proxy, first, second }, n, cut) => {
      const request = requestFor(server, { password: PASSWORD });
      proxy.cutAt(n, cut);
      const outcome = await classOf(first.create(request, CALL));
      // Losing the connection at the last statement does not fail the create, because that statement only
      // releases the lock.
      const expected = n === create.length - 1 ? "ok" : n < firstMutation ? "retryable" : "unknown";
      assertEquals(outcome, expected, `cut ${cut} ${create[n]}`);
      const made = await retryUntil(
        () => second.create(request, CALL),
        ({ state }) => state === "Available",
      );
      const uid = request.tags["db.my.domain/uid"]!;
      assertEquals((await listAll(second, { "db.my.domain/uid": uid })).items, [made]);
      assertEquals(made?.tags, request.tags);
      assertEquals(await logsIn(server, made!.access!.username, PASSWORD), true, `cut ${cut} ${create[n]}`);

      await second.delete(made!.id, CALL);
    });
  });

  Deno.test(`PostgreSQL ${major}: a create with a chosen name and extensions recovers after any statement`, {
    ignore: !LONG,
  }, async () => {
    const extensions = ["tcn"];
    const { create } = await recordCalls(await sharedServer(major), { databaseName: "shop", extensions });
    await cutEach(major, create, async ({ server, proxy, first, second }, n, cut) => {
      const databaseName = `shop-${crypto.randomUUID()}`;
      const request = requestFor(server, { password: PASSWORD, databaseName, extensions });
      proxy.cutAt(n, cut);
      await classOf(first.create(request, CALL));
      const { items: [found] } = await listAll(second, request.tags);
      const recover = () =>
        found && cut === "after" ? second.finishCreate!(found.id, CALL) : second.create(request, CALL);
      const { id, access } = (await retryUntil(recover, ({ state }) => state === "Available"))!;
      const tenant = { user: access!.username, password: PASSWORD, database: databaseName };
      await sql(server, "DROP EXTENSION tcn", tenant);
      await retryUntil(() => second.delete(id, CALL), () => true);
    });
  });

  Deno.test(`PostgreSQL ${major}: an interrupted password change leaves one valid password and can be retried`, async () => {
    const { renew } = await recordCalls(await sharedServer(major));
    const mutation = renew.findIndex((text) => MUTATES.test(text));
    assert(renew.filter((text) => MUTATES.test(text)).length === 1 && mutation > 0, renew.join("\n"));
    const databases = new Map<DatabaseProvider, Database>();
    await cutEach(major, renew, async ({ server, proxy, first, second }, n, cut) => {
      const known = databases.get(second);
      const made = known ?? await second.create(requestFor(server, { password: PASSWORD }), CALL);
      databases.set(second, made);
      if (known !== undefined) await second.logins!.setPassword(made.id, { password: PASSWORD }, CALL);
      proxy.cutAt(n, cut);
      const outcome = await classOf(first.logins!.setPassword(made.id, { password: RENEWED }, CALL));
      const expected = n === renew.length - 1 ? "ok" : n < mutation ? "retryable" : "unknown";
      assertEquals(outcome, expected, `cut ${cut} ${renew[n]}`);
      const works = () =>
        Promise.all([PASSWORD, RENEWED].map((password) => logsIn(server, made.access!.username, password)));
      assertEquals((await works()).sort(), [false, true]);
      await retryUntil(() => second.logins!.setPassword(made.id, { password: RENEWED }, CALL), () => true);
      assertEquals(await works(), [false, true]);
    }, (second) => retryUntil(() => second.delete(databases.get(second)!.id, CALL), () => true));
  });

  Deno.test(`PostgreSQL ${major}: retrying a delete interrupted at any statement removes everything`, async () => {
    const { remove } = await recordCalls(await sharedServer(major));
    const firstMutation = remove.findIndex((text) => MUTATES.test(text));
    assert(remove.filter((text) => MUTATES.test(text)).length === 3 && firstMutation > 0, remove.join("\n"));
    await cutEach(major, remove, async ({ server, proxy, first, second }, n, cut) => {
      const request: CreateRequest = requestFor(server);
      const { id } = await second.create(request, CALL);
      proxy.cutAt(n, cut);
      const outcome = await classOf(first.delete(id, CALL));
      const expected = n === remove.length - 1 ? "ok" : n < firstMutation ? "retryable" : "unknown";
      assertEquals(outcome, expected, `cut ${cut} ${remove[n]}`);
      await removeAll(second, request.tags["db.my.domain/uid"]!);
      assertEquals(await classOf(second.get(id, CALL)), "absent");
    });
  });
}

Deno.test("ten concurrent creates with one token give one database", async () => {
  const server = await sharedServer(18);
  const providers = [1, 2].map(() => providerOn(server.urlOf(OPERATOR)));
  const request = requestFor(server);
  const sent = Array.from(
    { length: 10 },
    (_, n) => retryUntil(() => providers[n % 2]!.create(request, CALL), ({ state }) => state === "Available"),
  );
  const ids = new Set((await Promise.all(sent)).map((made) => made?.id));
  assertEquals(ids.size, 1);
  assertEquals((await leftovers(server)).length, 2);
  await providers[0]!.delete([...ids][0]!, CALL);
  assertEquals(await leftovers(server), []);
  for (const provider of providers) await provider.close();
});

Deno.test("a locked database is busy, and the server cancels a slow statement", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  await using impatient = providerOn(server.urlOf(OPERATOR), { timeoutMs: 3_000 });
  const { id } = await provider.create(requestFor(server), CALL);
  await sql(
    server,
    `CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(60); END';
    CREATE TRIGGER slow BEFORE INSERT ON externaldatabase.records EXECUTE FUNCTION slow()`,
    RECORD_DATABASE,
  );
  const active = `SELECT 1 FROM pg_stat_activity WHERE application_name = 'externaldatabase-operator'
    AND state = 'active' AND query LIKE 'DELETE%'`;
  const changing = classOf(impatient.update(id, { sizeGb: 30 }, CALL));
  await retryUntil(() => sql(server, active), (rows) => rows.length === 1);
  assertEquals(await classOf(provider.update(id, { sizeGb: 40 }, CALL)), "busy");
  assertEquals(await classOf(provider.delete(id, CALL)), "busy");
  assertEquals(await changing, "retryable"); // statement_timeout rolled the change back.
  await retryUntil(() => sql(server, active), (rows) => rows.length === 0);
  await sql(server, "DROP FUNCTION slow CASCADE", RECORD_DATABASE);
  assertEquals((await provider.get(id, CALL)).sizeGb, 20);
  await retryUntil(() => provider.delete(id, CALL), () => true);
  assertEquals(await leftovers(server), []);
});

Deno.test("a process that stalls after its leadership check cannot apply its statement", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR), { timeoutMs: 60_000 });
  const request = requestFor(server);
  const { effectBoundSeconds } = await provider.info(CALL);
  assertEquals(effectBoundSeconds, 60 + IDLE_SECONDS);
  const beforeSend = () => {
    // Block the event loop, like a paused VM.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, (IDLE_SECONDS + 2) * 1_000);
  };
  assertEquals(await classOf(provider.create(request, { ...CALL, beforeSend })), "unknown");
  assertEquals(await leftovers(server), []);
});
