/**
 * Relates a resource to a predecessor: the database of another resource that had its name or one of its Secret names.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { shortChecksum } from "../../util/checksum.ts";
import type { Predecessor } from "../view.ts";
import { isReleased } from "./database.ts";
import { taggedSecrets } from "./policies_tag.ts";
import { requestedId } from "./spec.ts";
import { tenancyOf, type Tenant } from "./tenancy.ts";
import { secretNames } from "./users.ts";

/** A database of the resource's namespace, and the `spec.recovery` of its class. */
export type Candidate = Pick<Predecessor, "id" | "tags" | "database" | "recovery">;
type Tagged = Pick<Predecessor, "tags">;

/** Returns whether the database's resource had the same name. */
export function hasSameName({ metadata }: ExternalDatabase, { tags }: Tagged): boolean {
  return tags[TAG.crName] === metadata.name;
}

/** Returns whether `spec.providerId` names the database. */
export function isRequested(
  object: ExternalDatabase,
  { id, database }: Pick<Predecessor, "id" | "database">,
): boolean {
  const wanted = requestedId(object);
  return wanted !== undefined && [id, database?.identifier, database?.databaseName].includes(wanted);
}

/** Returns a Secret name of the resource that the database's resource had too. */
export function sharedSecret(object: ExternalDatabase, database: Tagged): string | undefined {
  const served = taggedSecrets(database);
  return secretNames(object).find((name) => served.includes(shortChecksum(name)));
}

/**
 * Returns whether the database is the tenant's. An unreadable database may be locked or retained, and counts as such,
 * so that it is not ruled out as the tenant's data.
 */
export function belongsTo(tenant: Tenant, { tags, database, recovery }: Omit<Candidate, "id">): boolean {
  return tenancyOf(tags, database === undefined || isReleased(database), tenant, recovery) !== undefined;
}
