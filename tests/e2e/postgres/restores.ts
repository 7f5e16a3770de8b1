/**
 * Drives the provider's restores as the operator does, with the program as a local process.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { recordSchema } from "../../../src/providers/postgres/record.ts";
import type { Login, TransferRef } from "../../../src/providers/provider.ts";
import { pointOfDatabase } from "../../support/points.ts";
import { CALL } from "../../support/provider_calls.ts";
import { runJob } from "../support/local_jobs.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { newCopy, openEnds } from "./copies.ts";
import { OPERATOR, RECORD_DATABASE, requestFor, sql } from "./support.ts";
import { PASSWORD } from "./tenants.ts";

/** A database, the UID of its resource, and a login that acts as its owner. */
export interface Live {
  readonly id: string;
  readonly owner: string;
  readonly login: Readonly<Record<"user" | "password" | "database", string>>;
}

interface Window {
  readonly windowSeconds: number | undefined;
}

/** Imports the database `legacy`, which has an ICU locale and a table `t` of one row. */
export async function newImport(server: PostgresServer, provider: PostgresProvider): Promise<Live> {
  const login = { user: "legacy", password: PASSWORD, database: "legacy" };
  await sql(server, `CREATE ROLE legacy LOGIN PASSWORD '${PASSWORD}' ADMIN "${OPERATOR.user}"`);
  await sql(
    server,
    "CREATE DATABASE legacy OWNER legacy TEMPLATE template0 ENCODING UTF8 LOCALE_PROVIDER icu ICU_LOCALE 'sv'",
  );
  await sql(server, "CREATE TABLE t AS SELECT 1 AS n", login);
  const { id } = await provider.get("legacy", CALL);
  await provider.tag(id, { [TAG.uid]: "importer", [TAG.namespace]: "shop" }, CALL);
  const { access } = await provider.logins.setPassword(id, { password: PASSWORD }, CALL);
  return { id, owner: "importer", login: { ...login, user: access!.username } };
}

/** Returns the steps of a database's restores. Disposing of them removes the database and its copies. */
export function restoring(server: PostgresServer, provider: PostgresProvider, live: Live) {
  const { id, owner, login } = live;
  const { transfers } = provider;
  const refTo = (source: TransferRef["source"]): TransferRef => ({
    kind: source.replaced === undefined || source.id !== id ? "Restore" : "Undo",
    request: crypto.randomUUID(),
    attempt: 1,
    owner,
    source,
    target: id,
  });
  const copies: AsyncDisposable[] = [];
  const db = {
    id,
    owner,
    login,
    sql: (text: string) => sql(server, text, login),
    admin: (text: string) => sql(server, text, { database: login.database }),
    rows: async (as: object = login) => (await sql(server, "TABLE t ORDER BY 1", as)).map(({ n }) => n),
    /** Reads what the record says about transfers, even if the database was dropped. */
    async record() {
      const [row] = await sql<{ record: string }>(
        server,
        `SELECT record FROM externaldatabase.records WHERE database = '${login.database}'`,
        RECORD_DATABASE,
      );
      return recordSchema.parse(JSON.parse(row!.record)).transfers;
    },
    replaced: async () => (await provider.get(id, CALL)).transfers?.replaced.map(({ name }) => name) ?? [],
    async addLogin(wanted: Login) {
      const { access } = await provider.logins.setPassword(id, { password: PASSWORD, login: wanted }, CALL);
      const added = access!.logins!.find((each) =>
        each.user === wanted.user && each.alternate === wanted.alternate
      );
      return { ...login, user: added!.username };
    },
    async copy(into = provider) {
      const { tags, clientToken } = requestFor(server);
      const change = { clientToken, tags: { ...tags, [TAG.namespace]: "shop" }, from: provider };
      const copy = await newCopy(server, into, live, change);
      copies.push(copy);
      const { notices } = await copy.fill();
      await copy.finish();
      return { ...copy, notices };
    },
    async check(source: TransferRef["source"], from = provider) {
      const ref = refTo(source);
      const { details } = await from.transfers.source(ref).describe(CALL);
      return (await transfers.target(ref).check(details, CALL)).notices;
    },
    async accept(source: TransferRef["source"]) {
      const request = { ...refTo(source), generation: (await db.record())?.generation ?? 0 };
      await transfers.target(request).accept(request.generation, CALL);
      return request;
    },
    /** Accepts a request, and fills its staging database. */
    async stage(copy: Live) {
      const request = await db.accept(copy);
      const source = transfers.source(request);
      const open = (attempt: number) => openEnds(source, transfers.target({ ...request, attempt }));
      const program = await open(1);
      const { phase, message } = await runJob(program);
      assertEquals(phase, "Succeeded", message);
      await source.close(CALL);
      const reopen = (attempt: number) => open(attempt).finally(() => source.close(CALL));
      return { ...request, staging: program.env.TARGET_DATABASE!, reopen };
    },
    swap: (request: TransferRef, via = provider, options = CALL) =>
      via.transfers.target(request).commit(0, options),
    /** Ends a request, and removes what it has made. */
    async end(request: TransferRef) {
      await transfers.target(request).abort(false, CALL);
      await transfers.target(request).discard(CALL);
    },
    async finish(request: TransferRef, { windowSeconds }: Window = { windowSeconds: 0 }) {
      await transfers.target(request).commit(windowSeconds, CALL);
      await db.end(request);
      const { last, hasStaging } = (await provider.get(id, CALL)).transfers!;
      assertEquals([last?.outcome, hasStaging], ["committed", undefined]);
    },
    async restore(copy: Live, window?: Window) {
      await db.finish(await db.stage(copy), window);
    },
    async undo(window?: Window) {
      const source = { id, owner, replaced: pointOfDatabase((await db.replaced()).at(-1)!) };
      await db.check(source);
      await db.finish(await db.accept(source), window);
    },
    async [Symbol.asyncDispose]() {
      await sql(server, `DROP DATABASE IF EXISTS ${login.database} WITH (FORCE)`);
      await provider.undelete.purge(id, { owner }, CALL);
      for (const copy of copies) await copy[Symbol.asyncDispose]();
    },
  };
  return db;
}
