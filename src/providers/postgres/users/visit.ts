/**
 * Connects to a database that a tenant has access to.
 *
 * Any statement there can run the tenant's code, for example through an event trigger, and that code can undo
 * `SET ROLE`. The operator therefore logs in as a short-lived role (the visitor) that has only the tenant's
 * privileges. The visitor cannot log in again once it is connected, so its password is of no use to code
 * that changes it. After a crash, the password expires, and the next visit, lock or delete removes the role.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { TAG } from "../../../api/constants.ts";
import { isLeftBehind } from "../../provider.ts";
import { loginName } from "../../sql/names.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { scramVerifier } from "./passwords.ts";
import type { Session } from "../session.ts";
import { admitVisitor, disableLogin, dismissVisitor, grantConnect, revokeAccess } from "../statements.ts";
import { versionOf } from "../catalog/versions.ts";

/** How long after the catalog was read the visitor's password expires. */
const VALID_MS = 120_000;

/** Returns the name of the visitor of the database whose record has this key. */
export function visitorName(key: string): string {
  return loginName(key, "tmp");
}

/**
 * Runs `work` in `database` with the privileges of `role` and `others`, as the visitor of `key`. The defaults are
 * the entry's own. A visitor must never serve two tenants, because one could have made it own a function.
 */
export async function visit<T>(
  session: Session,
  { row, record, ...own }: CatalogEntry,
  work: (inner: Session) => Promise<T>,
  {
    database = own.name,
    role = own.owner,
    key = own.key,
    others = [] as readonly string[],
    isSibling = false,
  } = {},
): Promise<T> {
  const user = visitorName(key);
  const password = randomBytes(24).toString("base64url");
  const until = new Date(row.now.getTime() + VALID_MS).toISOString();
  const verifier = await scramVerifier(password);
  const admit = [admitVisitor(user, [role, ...others], versionOf(row.version).major, verifier, until)];
  const dismiss = [dismissVisitor(user)];
  // The owner has no CONNECT for the visitor to inherit on its siblings, or on a database that a move has left.
  if (isSibling || (database === own.name && isLeftBehind(own.database))) {
    admit.push(grantConnect(role, database, user));
    dismiss.unshift(revokeAccess(database, role, [user]));
  }
  await session.mutate(admit.join("; "));
  try {
    return await session.asTenant(
      { database, user, password },
      record?.tags[TAG.namespace],
      async (inner) => {
        await session.mutate(disableLogin(user));
        return await work(inner);
      },
    );
  } finally {
    await session.mutate(dismiss.join("; "));
  }
}
