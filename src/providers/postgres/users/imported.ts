/**
 * Checks the owner role of an imported database. The Secret's login acts as that role, so the operator must be able to
 * grant it. If the role is a superuser or has a second database, the tenant would get those privileges too. A database
 * that the operator created needs no check, because its owner role was made for it alone.
 *
 * @module
 */
import { MAX_CONDITION_MESSAGE } from "../../../api/constants.ts";
import { ProviderError } from "../../provider.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { isCreatedByOperator } from "../catalog/rows.ts";
import { ownerAdvice, readOwner } from "./import/owner_role.ts";
import type { Session } from "../session.ts";

/** Throws unless a login that acts as the database's owner would have no privileges outside the database. */
export async function requireConfined(session: Session, found: CatalogEntry): Promise<void> {
  if (isCreatedByOperator(found.key)) return;
  const owner = await readOwner(session, found);
  if (owner?.owns && !owner.shared && !owner.createdb) return;
  const why = owner ? await ownerAdvice(session, found, owner) : "The database or its owner role is gone";
  throw new ProviderError("rejected", why, { code: "UnsafeLogin", maxLength: MAX_CONDITION_MESSAGE });
}

/** Throws with the fix if the operator lacks the owner role. It never takes a role that it did not create. */
export async function requireOwnerRole(session: Session, found: CatalogEntry): Promise<void> {
  if (isCreatedByOperator(found.key)) return;
  const owner = await readOwner(session, found);
  if (owner === undefined || owner.granted) return;
  const why = await ownerAdvice(session, found, owner);
  throw new ProviderError("rejected", why, { code: "42501", maxLength: MAX_CONDITION_MESSAGE });
}
