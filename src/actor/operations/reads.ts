/**
 * The operations that change nothing.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { Database } from "../../providers/provider.ts";
import { isNotFound } from "../../statechart/guards/drift.ts";
import { belongsToOther, clonesOf } from "../../resource/model/ownership.ts";
import { isTerminating } from "../../resource/model/resource.ts";
import { isObserveOnly, observedId, specOf } from "../../resource/model/spec.ts";
import { expectedAccount, wasDeletedOnServer } from "../../resource/queries/account.ts";
import { isLoginCheckable } from "../connection_secret/login_check.ts";
import { checkImport } from "../connection_secret/password.ts";
import type { OperationRun } from "../env.ts";
import { checkAccount, lookUp, readById, readRecorded, storeRead } from "../requests.ts";
import { authorizeAccess, authorizeNamespace } from "./authorize.ts";
import { explainFailedUpdates } from "./explain.ts";
import { readTarget } from "./resolve.ts";

/** Reads the UID of the resource's namespace, which identifies its tenant, and its labels. */
export async function readNamespace({ env, stores, ctx, signal }: OperationRun): Promise<void> {
  const { uid, labels } = await env.readNamespace(ctx.object.metadata.namespace, { signal });
  stores.resource.putNamespaceUid(uid);
  stores.resource.putNamespaceLabels(labels);
}

/** Finds the databases tagged with the resource's UID. */
export async function lookup(run: OperationRun): Promise<void> {
  const { env, ctx } = run;
  // During a deletion, check which provider account the credentials belong to, before and after the search.
  // An empty result from the wrong account would cause the finalizer to be removed too early.
  const verified = isTerminating(ctx.object) && expectedAccount(ctx) !== undefined;
  if (verified && ctx.cache.lookup !== undefined) await checkAccount(run);
  await lookUp(run);
  if (verified) env.requestAccountCheck();
}

/**
 * Reads the resource's database. For an ObserveOnly resource, checks on every read that it is still
 * authorized.
 */
export async function observe(run: OperationRun): Promise<void> {
  const { env, ctx: { object }, signal } = run;
  env.metrics.cache(false);
  if (!isObserveOnly(object)) {
    await readRecorded(run);
    // An import's remaining problems show only from inside the database, so the check needs a working login.
    if (isLoginCheckable(run.stores.context())) await checkImport(run, "followUp");
    return await explainFailedUpdates(run);
  }

  const { uid: namespaceUid } = await authorizeNamespace(env, object, signal);
  const observation = await readTarget(run, observedId(object) ?? "", namespaceUid);
  // After a blue/green switchover, a name in `spec.providerId` belongs to the replacement. Resolve it again.
  const { observeOnly, resolvedProviderId: resolved } = object.status?.internal ?? {};
  const replaced = observation.kind === "absent" || observation.database.updates?.retiredFrom !== undefined;
  // `observeOnly` is unset if the resource owned the database before it began to observe. It then keeps that ID.
  if (replaced && observeOnly && resolved !== undefined && resolved.name === specOf(object).providerId) {
    await readTarget(run, resolved.name, namespaceUid, resolved.id);
  }

  if (observation.kind === "absent") return storeRead(run, observation);
  if (observation.database.tags[TAG.uid] !== object.metadata.uid) {
    await authorizeAccess(run, namespaceUid, observation.database);
  }
  storeRead(run, { ...observation, onlyObserved: true });
}

/** Checks whether the database exists: reads it by ID and, if that finds nothing, searches by tag. */
export async function confirm(run: OperationRun): Promise<void> {
  const { env, stores, ctx } = run;
  const id = ctx.object.status?.providerId;
  if (id === undefined) return await lookup(run);

  // "Not found" can lead to a new database or to the removal of the finalizer. It proves nothing if the credentials
  // lead to another account, so checks of the account surround the reads.
  if (isNotFound(ctx)) await checkAccount(run);
  if (await readRecorded(run) !== undefined) return;
  if (!isTerminating(ctx.object)) await findNameHolder(run);
  await checkAccount(run);
  const { found } = await lookUp(run);
  stores.cache.putClones(clonesOf(id, found.filter((d) => !belongsToOther(ctx, d))));

  // Each read from a database server checks the server's identity, so no check of the account needs to follow.
  if (wasDeletedOnServer(ctx)) return;
  // After the operator's own delete, only the account check holds up the finalizer, so run that check now.
  const deleted = isTerminating(ctx.object) && stores.log.sent("delete", id)?.outcome === "accepted";
  if (deleted && found.length === 0) await checkAccount(run, 0);
  else if (expectedAccount(ctx) !== undefined) env.requestAccountCheck();
}

/**
 * Finds and caches the database that took over a name of the resource's missing database. Someone may have
 * restored it as the replacement, with other tags, so that a lookup does not find it.
 */
export async function findNameHolder(run: OperationRun): Promise<Database | undefined> {
  const { providerId, identifier, internal } = run.ctx.object.status ?? {};
  for (const name of [identifier, internal?.previousIdentifier]) {
    const read = name === undefined ? undefined : await readById(run, name);
    if (read?.kind === "present" && read.database.id !== providerId && read.database.state !== "Deleting") {
      run.stores.cache.putNameHolder(read.database);
      return read.database;
    }
  }
  run.stores.cache.putNameHolder(undefined);
  return undefined;
}
