/**
 * Finds the database that a resource undeletes: one that an earlier resource of the same tenant has left, whether it
 * is locked, retained or still in use.
 *
 * @module
 */
import type { Database } from "../../providers/provider.ts";
import type { Context } from "../context.ts";
import { expectsDataOf, undeleteBlocker } from "../model/choice.ts";
import { isManaged } from "../model/spec.ts";
import { choiceOf, situationOf, tenantOf } from "./choice.ts";
import { presentDatabase } from "./observation.ts";

/**
 * Returns the database that the resource undeletes, if any. A resource that records a locked database can
 * undelete that one. This happens after the cluster or the database server is restored from a backup.
 */
export function undeleteTarget(ctx: Context): Database | undefined {
  if (!isManaged(ctx.object)) return undefined;
  const choice = choiceOf(ctx);
  if (choice !== undefined) return choice.outcome === "undelete" ? choice.database : undefined;
  const database = presentDatabase(ctx);
  return database && canUndelete(ctx, database) ? database : undefined;
}

/** Returns whether the resource can have the database back without an adoption. */
export function canUndelete(ctx: Context, database: Database): boolean {
  const { object, view } = ctx;
  if (!isManaged(object) || undeleteBlocker(database, situationOf(ctx)) !== undefined) return false;
  const candidate = { id: database.id, tags: database.tags, database, recovery: view.class.recovery };
  // A resource without a recorded database must also want the data. For example, it may have skipped this database.
  return object.status?.providerId !== undefined || expectsDataOf(object, candidate, tenantOf(ctx));
}
