/**
 * Default connection details for clouds that implement docs/cloud-api.md.
 *
 * @module
 */
import { uriSchemeOf } from "../api/engines.ts";
import type { Database } from "./provider.ts";

/** The `masterUsername` of new databases. Unlike `admin` or `postgres`, no engine reserves this name. */
export const MASTER_USERNAME = "dbadmin";

/** Returns the connection details to assume when the cloud reports none. */
export function accessOf(engine: string, database: string): NonNullable<Database["access"]> {
  return { type: uriSchemeOf(engine), database, username: MASTER_USERNAME };
}
