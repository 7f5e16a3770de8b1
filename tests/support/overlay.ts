/**
 * Lets a simulated provider report fields that only real providers have, such as `identifier`.
 *
 * @module
 */
import type { Database, DatabaseProvider } from "../../src/providers/provider.ts";
import { aroundChanges } from "./provider_calls.ts";

/** Wraps a provider, and replaces each database that it returns with `show(database)`. */
export function showing(inner: DatabaseProvider, show: (database: Database) => Database): DatabaseProvider {
  return {
    ...inner,
    get: async (...args) => show(await inner.get(...args)),
    create: async (...args) => show(await inner.create(...args)),
    ...aroundChanges(inner, (send) => send().then(show)),
    list: async (...args) => {
      const page = await inner.list(...args);
      return { ...page, items: page.items.map(show) };
    },
  };
}

/** Returns a provider whose responses include the current `fields` of each database, which are keyed by ID. */
export function withFields(
  inner: DatabaseProvider,
  fields: ReadonlyMap<string, Partial<Database>>,
): DatabaseProvider {
  return showing(inner, (database) => ({ ...database, ...fields.get(database.id) }));
}

/** Returns a provider that accepts `passwordSecretRef`, as those for database servers do. */
export function takingChosenPasswords(inner: DatabaseProvider): DatabaseProvider {
  return {
    ...inner,
    info: async (call) => {
      const info = await inner.info(call);
      return { ...info, fields: [...info.fields ?? [], "passwordSecretRef"] };
    },
  };
}
