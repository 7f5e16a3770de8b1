/**
 * The operation that updates a database to match its spec.
 *
 * @module
 */
import { ProviderError } from "../../providers/provider.ts";
import { notAllowed } from "../../statechart/class_view.ts";
import { type Change, describeChange, driftOf, isEmpty } from "../../statechart/model/drift.ts";
import { ownership, policiesOf } from "../../statechart/facts.ts";
import { countAttempts, partsOf, permitted } from "../../statechart/model/update_attempts.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import {
  changeFailed,
  type OperationFunction,
  present,
  readById,
  stillAllowed,
  stillWanted,
  SupersededError,
  timestamp,
  withCurrentClass,
} from "./env.ts";
import { emit } from "./events.ts";
import { liveRead, recheckResult } from "./precondition_check.ts";
import { checkNamespaceSelector } from "./authorize.ts";
import { repointTarget } from "../../statechart/model/ownership.ts";

/** Recomputes the drift from a fresh read, and sends an update if one is still needed. */
export const modify: OperationFunction = async (env, { knowledge, latest }, signal) => {
  const id = knowledge.object.status?.providerId;
  if (id === undefined) throw new OperationError("bug", "Cannot update a database without status.providerId");
  await checkNamespaceSelector(env, knowledge.object, signal);
  const observation = await readById(env, id, "urgent", signal);
  if (observation.kind === "absent") return { observation };
  const { database } = observation;
  const now = latest();
  const object = withCurrentClass(env, now.object);
  const view = env.view(object.metadata.uid);
  if (ownership(now, database, view) !== "ours" || database.state !== "Available") return { observation };
  const drift = driftOf(object.spec, database);
  const { change } = permitted(now, view, drift.change);
  // A spec that names another database describes that database, not this one.
  if (notAllowed(object, view) !== undefined || repointTarget(object) !== undefined) return { observation };
  if (isEmpty(change) || policiesOf(object).drift === "Report") return { observation };
  const generation = object.metadata.generation;
  const recheck = liveRead(env, object, signal);
  let sentAt = env.clock.monotonic();
  const send = async (part: Change): Promise<OperationResult> => {
    const wanted = () => {
      stillWanted(latest, "change")();
      sentAt = env.clock.monotonic();
      if (latest().object.metadata.generation !== generation) {
        throw new SupersededError("The spec changed before the update was sent");
      }
      stillAllowed(env, object);
      if (policiesOf(withCurrentClass(env, object)).drift === "Report") {
        throw new SupersededError("The class's drift policy changed to Report");
      }
    };
    const response = await env.client.modify(id, part, "urgent", signal, wanted, () => recheck.runIfStale());
    const repair = countAttempts(latest().repair, part, timestamp(env.clock));
    emit(env, object, {
      type: "Normal",
      reason: "Updating",
      action: "Update",
      note: `Updating ${describeChange(part, database)} because ${
        object.status?.observedGeneration === generation
          ? "the database drifted from the spec"
          : "the spec was edited"
      }.`,
    });
    return {
      observation: present(response),
      modify: { outcome: "answered", at: response.receivedAt },
      repair,
    };
  };
  const failed = (error: unknown) =>
    changeFailed(env, error, { id, sentAt, seen: { observation, ...recheckResult(recheck) } });
  // One invalid field fails the whole update, so try the fields separately until the provider accepts one.
  const parts = partsOf(change);
  let refusal: unknown;
  for (const part of parts.length > 1 ? [change, ...parts] : parts) {
    try {
      return await send(part);
    } catch (error) {
      if (!mayBeFieldError(error)) return failed(error);
      refusal ??= error;
    }
  }
  return failed(refusal);
};

/**
 * Returns whether the requested fields may have caused the error. An unrecognized conflict can mean that they
 * cannot be combined.
 */
function mayBeFieldError(error: unknown): boolean {
  if (!(error instanceof ProviderError)) return false;
  const { errorClass, code } = error;
  return errorClass === "rejected" ||
    errorClass === "busy" && code !== undefined && !BY_ANOTHER_OPERATION.has(code);
}

/**
 * Codes that the HTTP, RDS and PostgreSQL providers return when other work on the database is in progress.
 */
const BY_ANOTHER_OPERATION: ReadonlySet<string> = new Set([
  "InvalidState",
  "InvalidDBInstanceState",
  "55006",
  "55P03",
]);
