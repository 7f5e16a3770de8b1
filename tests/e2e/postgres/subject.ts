/** Runs the contract of the SQL providers on PostgreSQL. */
import type { Subject } from "../../contract/provider/sql/subject.ts";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import type { PostgresMajor } from "../support/postgres.ts";
import { pasteAdvice } from "./paste.ts";
import { leftovers, OPERATOR, providerOn, RECORD_DATABASE, sharedServer, sql } from "./support.ts";
import { hold } from "./tenants.ts";

export async function subjectOn(major: PostgresMajor): Promise<Subject> {
  const server = await sharedServer(major);
  const stack = new AsyncDisposableStack();
  const proxy = stack.use(new FaultProxy(server.port, postgresProtocol));
  const store = stack.use(await hold(server, RECORD_DATABASE));
  const url = server.urlOf(OPERATOR);
  const clear = async () => {
    await store.sql("UPDATE pg_database SET datistemplate = false WHERE datname ~ '^db_'");
    for (const object of await leftovers(server)) {
      await store.sql(`DROP ${object}${object.startsWith("database") ? " WITH (FORCE)" : ""}`);
    }
    await store.sql("DELETE FROM externaldatabase.records");
  };
  stack.defer(clear);
  return {
    spec: { engine: "postgres", version: String(major) },
    url,
    provider: stack.use(providerOn(url)),
    proxied: stack.use(providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }), { timeoutMs: 120_000 })),
    proxy,
    mutates: /^(CREATE|ALTER|SET LOCAL|DROP|DELETE|DO|GRANT|REVOKE|REASSIGN)/,
    admin: (text, database) => database === undefined ? store.sql(text) : sql(server, text, { database }),
    follow: (message) => pasteAdvice(server, message),
    holdsMutex: async () => (await store.sql("SELECT FROM pg_locks WHERE locktype = 'advisory'")).length > 0,
    users: async () =>
      (await store.sql("SELECT rolname FROM pg_roles WHERE rolcanlogin AND rolname ~ '^db_' ORDER BY 1"))
        .map(({ rolname }) => rolname),
    connect: (database, user, password) =>
      hold(server, { database, user, password })
        .catch((error) => /^(28...|3D000|42501|55000)$/.test(error.code) ? null : Promise.reject(error)),
    leftovers: () => leftovers(server),
    clear,
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
