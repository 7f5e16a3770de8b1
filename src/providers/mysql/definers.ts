/**
 * Keeps logins out of an imported database while a view, routine, trigger or event in it runs as a user (its DEFINER)
 * that the operator did not create. Anyone with the connection Secret could gain that user's privileges by replacing
 * a table or function that the code uses.
 *
 * @module
 */
import { type Login, ProviderError } from "../provider.ts";
import { type DatabaseRecord, userOf, usersOf } from "./record.ts";
import { literal } from "./session.ts";
import type { Users } from "./users.ts";

const PRECAUTIONS = "If the code uses other databases, first grant that user access to them. " +
  "Drop and create triggers under LOCK TABLES … WRITE, so that no row misses one. " +
  "Calls of a routine fail briefly while it is recreated, and the grants on it must be repeated. " +
  "See docs/tasks/administrator/import.md#change-the-definer-of-stored-code";

/** Throws if the database has such code. `username` is the chosen name of the `login` that asks for a password. */
export async function refuseOtherDefiners(
  users: Users,
  record: DatabaseRecord,
  login: Login,
  username: string | undefined,
): Promise<void> {
  const [object] = await users.storedCode("NOT IN", usersOf(record));
  if (object === undefined) return;
  const cause =
    `The database has code that runs as another user, whose privileges applications could gain, such as ${object}.`;
  // Only the main user's request has its chosen name, so no other may create it.
  if (login.user !== undefined && !await users.exists(userOf(record, 0))) {
    throw unsafe(`${cause} The main user's message has the fix`);
  }
  const names = username !== undefined && login.user === undefined;
  const definer = userOf(names ? await users.name(record, 0, { username }) : record, 0);
  // A running application calls each object as soon as it has the new DEFINER, which must then have its privileges.
  await users.reserve(definer);
  await users.grant(definer);
  const clause = `DEFINER = ${literal(definer)}`;
  const fix = `Ask an administrator to give its views, routines, triggers and events ${clause}.`;
  throw unsafe(`${cause} ${fix} ${PRECAUTIONS}`);
}

function unsafe(text: string): ProviderError {
  return new ProviderError("rejected", text, { code: "UnsafeLogin", maxLength: 1_024 });
}
