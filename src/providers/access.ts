/**
 * How a client logs in at a database of a cloud that keeps to cloud-api.md.
 *
 * @module
 */
import { uriSchemeOf } from "../api/engines.ts";
import type { Database } from "./provider.ts";

/** The login that a create asks for (`masterUsername`): no engine reserves the word, as some do `admin` or `postgres`. */
export const MASTER_USERNAME = "dbadmin";

/** The access of a database that the cloud says nothing of: the one that our creates ask for. */
export function accessOf(engine: string, database: string): NonNullable<Database["access"]> {
  return { type: uriSchemeOf(engine), database, username: MASTER_USERNAME };
}
