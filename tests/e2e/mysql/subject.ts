/** Runs the contract of the SQL providers on MySQL and MariaDB. */
import { mutexName } from "../../../src/providers/mysql/record.ts";
import type { Subject } from "../../contract/provider/sql/subject.ts";
import { fixIn } from "../support/managed.ts";
import type { Engine } from "../support/mysql.ts";
import { fixture, MUTATES, objectsOn, providerOn, REFUSED } from "./support.ts";

export async function subjectOn(engine: Engine): Promise<Subject> {
  const stack = new AsyncDisposableStack();
  const { server, proxy, provider, login } = stack.use(await fixture(engine, { timeoutMs: 120_000 }));
  const url = server.url("sslmode=disable");
  const unlocked = engine === "mysql"
    ? "user WHERE account_locked = 'N'"
    : "global_priv WHERE priv NOT LIKE '%\"account_locked\":true%'";
  return {
    spec: { engine, version: server.version },
    url,
    provider: stack.use(providerOn(url)),
    proxied: provider,
    proxy,
    mutates: MUTATES,
    // The session leaves the database, because it can outlast the call and would then block a purge.
    follow: (message) => server.sql(fixIn(message).join("; ")),
    admin: (text, database) =>
      server.sql(database === undefined ? text : `USE ${database}; ${text}; USE mysql`),
    holdsMutex: async (name) =>
      (await server.sql(`SELECT IS_USED_LOCK(${mutexName(`'${name}'`)}) AS id`))[0]!["id"] !== null,
    users: async () =>
      (await server.sql(`SELECT user AS n FROM mysql.${unlocked} AND LENGTH(user) = 32`)).map(({ n }) => n!),
    connect: (database, username, password) =>
      login({ access: { type: "mysql", database, username } }, password).then((session) => ({
        sql: (text: string) => session.sql(text),
        isOpen: () => session.sql("DO 1").then(() => true, () => false),
        [Symbol.asyncDispose]: () => Promise.resolve(session[Symbol.dispose]()),
      }), (error) => [...REFUSED, 1044, 1049].includes(error.errno) ? null : Promise.reject(error)),
    leftovers: () => objectsOn(server),
    async clear() {
      const drops = (await objectsOn(server)).map((object) => `DROP ${object};`);
      await server.sql(`${drops.join("")} DELETE FROM externaldatabase.records`);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
