/**
 * Descriptions that the machine attaches to its states.
 *
 * @module
 */
import type { Operation, TopState } from "./vocabulary.ts";

/** Descriptions of the top-level states. */
export const STATE_MEANINGS: Readonly<Record<TopState, string>> = {
  Pending: "The operator is looking up, adopting or preparing to create the database",
  Creating: "The database is being provisioned",
  Available: "The database matches the spec",
  Drifted: "The database differs from the spec, is being updated, is missing or has another owner",
  Deleting: "The resource is being deleted, and the operator is applying its deletion policy",
  Finalized: "The finalizer or the resource was removed, and the actor stops",
};

/** The nested states that run no operation. */
export type PassiveState = "deciding" | "idle" | "waiting" | "backingOff";

/** Descriptions of the states that run no operation. */
export const PASSIVE_MEANINGS: Readonly<Record<PassiveState, string>> = {
  deciding: "Chooses the next step and exits immediately",
  idle: "Waits for an event or the next poll",
  waiting: "Waits for a timer, such as the end of the consistency window",
  backingOff: "Waits before retrying a failed operation",
};

/** Descriptions of the operations. Each runs in a state of the same name. */
export const OPERATION_MEANINGS: Readonly<Record<Operation, string>> = {
  finalize: "Adds the finalizer before a database is created",
  lookup: "Searches the provider for a database tagged with the resource's UID",
  repoint: "Retains the current database and adopts the one that `spec.providerId` names.",
  adopt: "Tags an existing database as owned by the resource",
  create: "Sends the create request with an idempotency token",
  record: "Records the database ID in the status",
  observe: "Reads the database",
  confirm: "Checks by ID and by tag whether the database still exists",
  modify: "Rereads the database and updates it to match the spec",
  bind: "Creates, updates, renames or deletes the connection Secret",
  setPassword: "Applies the Secret's password to the database",
  discard: "Deletes a database that failed before it was ever available",
  reincarnate: "Clears the database ID from the status so that a replacement can be created",
  remove: "Rereads the resource and the database, then deletes the database",
  retain: "Tags the database as retained so that it can be adopted later",
  release: "Removes the finalizer so that Kubernetes can delete the resource",
  report: "Writes the changed status",
};
