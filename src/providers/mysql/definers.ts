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

const PRECAUTIONS =
  "Triggers can miss rows unless they are recreated under LOCK TABLES, and calls of routines " +
  "fail briefly, so follow docs/tasks/administrator/import.md#change-the-definer-of-stored-code";

/** Throws if the database has such code. `username` is the chosen name of the `login` that asks for a password. */
export async function refuseOtherDefiners(
  users: Users,
  record: DatabaseRecord,
  login: Login,
  username: string | undefined,
): Promise<void> {
  const [object] = await users.storedCode("NOT IN", usersOf(record));
  if (object === undefined) return;
  const cause = `The database has code that runs as another user, such as the ${object}. ` +
    "The connection Secret gets no new password, because its login could gain that user's privileges.";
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
  const fix = `Ask an administrator to give the database's views, routines, triggers and events ${clause}.`;
  throw unsafe(`${cause} ${fix} ${PRECAUTIONS}`);
}

function unsafe(text: string): ProviderError {
  return new ProviderError("rejected", text, { code: "UnsafeLogin", maxLength: 1_024 });
}
