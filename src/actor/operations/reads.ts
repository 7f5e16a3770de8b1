/**
 * The read-only operations.
 *
 * @module
 */
import { OperationError } from "../../statechart/operation_error.ts";
import { isDeleteRequested, isObserveOnly, observedId } from "../../statechart/facts.ts";
import { ensureAccountChecked, lookUp, type OperationEnv, type OperationFunction, readById } from "./env.ts";
import type { Priority } from "../../account/rate_limiter.ts";
import type { Knowledge } from "../../statechart/knowledge.ts";
import { vanished } from "../../statechart/vanished.ts";
import { authorizeAccess, authorizeNamespace } from "./authorize.ts";
import { TAG } from "../../api/constants.ts";
import { copiesOf } from "../../statechart/model/ownership.ts";

function priorityOf(k: Knowledge): Priority {
  const { deletionTimestamp, generation } = k.object.metadata;
  const edited = k.object.status?.observedGeneration !== generation;
  return deletionTimestamp !== undefined || edited ? "urgent" : "followUp";
}

/** Finds the databases tagged with the resource's UID. */
export const lookup: OperationFunction = async (env, input, signal) => {
  const knowledge = vanished(input.knowledge) ?? input.knowledge;
  const { object } = knowledge;
  if (object.metadata.deletionTimestamp !== undefined && knowledge.lookup !== undefined) {
    await accountBefore(env, knowledge, signal);
  }
  const found = await lookUp(env, object.metadata.uid, priorityOf(knowledge), signal);
  // A deletion trusts the lookup only after the account is verified again.
  if (object.metadata.deletionTimestamp !== undefined && holderOf(knowledge) !== undefined) {
    env.requestAccountCheck();
  }
  return { lookup: found };
};

/** Reads the recorded database. */
export const observe: OperationFunction = async (env, { knowledge }, signal) => {
  const { object } = knowledge;
  const id = idOf(knowledge);
  const namespaceUid = isObserveOnly(object) ? await authorizeNamespace(env, object, signal) : undefined;
  const observation = await readById(env, id, priorityOf(knowledge), signal);
  env.metrics.cache(false);
  if (observation.kind === "absent") absent(env, knowledge);
  else {
    env.notePresent(knowledge.object.metadata.uid);
    if (namespaceUid !== undefined) {
      const { database } = observation;
      if (database.tags[TAG.uid] !== object.metadata.uid) {
        await authorizeAccess(env, object, namespaceUid, database, signal);
      }
      return { observation: { ...observation, onlyObserved: true } };
    }
  }
  return { observation };
};

/** Reads the recorded database. If it is not found, also looks it up by UID tag. */
export const confirm: OperationFunction = async (env, input, signal) => {
  const knowledge = vanished(input.knowledge) ?? input.knowledge;
  const priority = priorityOf(knowledge);
  if (knowledge.observation?.kind === "absent") await accountBefore(env, knowledge, signal);
  const observation = await readById(env, idOf(knowledge), priority, signal);
  if (observation.kind === "present") {
    env.notePresent(knowledge.object.metadata.uid);
    return { observation };
  }
  absent(env, input.knowledge);
  await accountBefore(env, knowledge, signal);
  const found = await lookUp(env, knowledge.object.metadata.uid, priority, signal);
  if (knowledge.account !== undefined) env.requestAccountCheck(); // An empty lookup needs an account check too.
  return { observation, lookup: found, copies: copiesOf(observation.id, found.found) };
};

/** Verifies the account before a read. "Not found" is trusted only between two account checks. */
async function accountBefore(env: OperationEnv, k: Knowledge, signal: AbortSignal): Promise<void> {
  if (holderOf(k) !== undefined) await ensureAccountChecked(env, signal);
}

/** Returns the account that holds the database, or that received a create with an unknown outcome. */
function holderOf(k: Knowledge): string | undefined {
  return k.account ?? k.seenUnder ?? k.unknownUnder;
}

/** Reports a missing database to the circuit breaker, unless the operator deleted it. */
export function absent(env: OperationEnv, k: Knowledge): void {
  // The circuit breaker counts only managed databases.
  if (isObserveOnly(k.object)) return;
  env.requestAccountCheck();
  const known = vanished(k) ?? k;
  if (isDeleteRequested(known, idOf(known))) return;
  // Skip a resource that was already removed, because nothing would clear its entry.
  if (known === k) env.noteAbsent(k.object.metadata.uid);
  env.requestPoll();
}

function idOf(k: Knowledge): string {
  const { object } = k;
  const id = isObserveOnly(object) ? observedId(object) : object.status?.providerId;
  if (id === undefined) throw new OperationError("bug", "Cannot read a database without a providerId");
  return id;
}
