/**
 * Operations that delete a database, either with its resource or after provisioning failed.
 *
 * @module
 */
import {
  isProvisioningOrUpdating,
  leftUnrecordedCreate,
  mayDelete,
} from "../../statechart/guards/deletion.ts";
import { quote } from "../../statechart/model/drift.ts";
import { isTerminating } from "../../statechart/model/resource.ts";
import { snapshotOf } from "../../statechart/model/snapshot.ts";
import { specOf } from "../../statechart/model/spec.ts";
import { databaseOf, everAvailable } from "../../statechart/queries/observation.ts";
import { type OperationRun, precondition } from "../env.ts";
import { guardedMutation } from "../guarded_mutation.ts";
import { emit } from "../status/events.ts";
import { StatusWriter } from "../status/status_writer.ts";

/** Before a delete is sent, writes the database's ID and the name of any final snapshot to the status. */
export function recordIntent(run: OperationRun): Promise<void> {
  const { object } = run.ctx;
  const database = databaseOf(run.ctx);
  const finalSnapshot = isTerminating(object) ? snapshotOf(object, database) : undefined;
  return new StatusWriter(run).publish({
    deletingProviderId: database.id,
    ...(finalSnapshot && { finalSnapshot }),
  });
}

/** Deletes the database of a terminating resource. */
export function deleteDatabase(run: OperationRun): Promise<void> {
  const { env, stores, signal } = run;
  return guardedMutation(run, { priority: "urgent", isWanted: mayDelete }, async (mutation) => {
    // Deleting the CRD deletes all its resources, which must not delete their databases.
    stores.resource.crdTerminating = await env.crd.read(signal) !== "established";
    await env.crd.whileWaiting(async () => {
      const database = await mutation.readOwned();
      const ctx = stores.context();
      const { object } = ctx;
      precondition(database.state !== "Deleting" && !isProvisioningOrUpdating(ctx));
      if (
        database.deletionProtection && specOf(object).deletionProtection === false &&
        database.state === "Available"
      ) {
        await mutation.update(database.id, { deletionProtection: false });
      }
      if (leftUnrecordedCreate(ctx)) logUnrecorded(run, database.id);
      const snapshot = snapshotOf(object, database);
      await mutation.delete(
        database.id,
        snapshot,
        (now) => env.crd.isEstablished && snapshotOf(now.object, database) === snapshot,
      );
      reportDelete(run, database.id, snapshot);
    });
  });
}

/** Deletes a database that failed before it was ever available, so that it can be replaced. */
export function discard(run: OperationRun): Promise<void> {
  return guardedMutation(
    run,
    { priority: "followUp", isWanted: (ctx) => !everAvailable(ctx) },
    async (mutation) => {
      const database = await mutation.readOwned();
      precondition(database.state === "Failed");
      await mutation.delete(database.id);
      reportDelete(run, database.id);
    },
  );
}

function reportDelete({ env, ctx }: OperationRun, id: string, snapshot?: string): void {
  const note = `Deleting database ${quote(id)}${snapshot ? ` with final snapshot ${quote(snapshot)}` : ""}.`;
  emit(env, ctx.object, { type: "Normal", reason: "Deleting", action: "Delete", note });
}

function logUnrecorded({ env, ctx }: OperationRun, id: string): void {
  const { namespace, name, uid } = ctx.object.metadata;
  env.log.log(
    "warn",
    "Deleting a new database because its resource was removed while the database was being created",
    { code: "UnrecordedDatabaseDeleted", namespace, name, uid, providerId: id },
  );
}
