/**
 * The modify effect (rule 8): read first, under the newest CR; one mutation in flight per database.
 *
 * @module
 */
import { ProviderError } from "../../providers/provider.ts";
import { notAllowed } from "../../statechart/class_view.ts";
import { type Change, describeChange, driftOf, isEmpty } from "../../statechart/model/drift.ts";
import { ownership, policiesOf } from "../../statechart/facts.ts";
import { countRepairs, partsOf, permitted } from "../../statechart/model/update_attempts.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import {
  byClassOfNow,
  changeFailed,
  type EffectFunction,
  present,
  readById,
  stillAllowed,
  stillWanted,
  SupersededError,
  timestamp,
} from "./env.ts";
import { emit } from "./events.ts";
import { liveRead, showed } from "./precondition_check.ts";
import { checkNamespaceSelector } from "./authorize.ts";
import { repointTarget } from "../../statechart/model/ownership.ts";

/** Sends the one change that the newest CR and a fresh read ask for, or the part that is taken; nothing when they ask for none. */
export const modify: EffectFunction = async (env, { knowledge, latest }, signal) => {
  const id = knowledge.object.status?.providerId;
  if (id === undefined) throw new OperationError("bug", "There is no providerId to modify");
  await checkNamespaceSelector(env, knowledge.object, signal);
  const observation = await readById(env, id, "urgent", signal);
  if (observation.kind === "absent") return { observation };
  const { database } = observation;
  const now = latest();
  const object = byClassOfNow(env, now.object);
  const view = env.view(object.metadata.uid);
  if (ownership(now, database, view) !== "ours" || database.state !== "Available") return { observation };
  const drift = driftOf(object.spec, database);
  const { change } = permitted(now, view, drift.change);
  // A spec that names another database describes that database, not this one.
  if (notAllowed(object, view) !== undefined || repointTarget(object) !== undefined) return { observation };
  if (isEmpty(change) || policiesOf(object).drift === "Report") return { observation };
  const generation = object.metadata.generation;
  const again = liveRead(env, object, signal);
  let sentAt = env.clock.monotonic();
  const send = async (part: Change): Promise<OperationResult> => {
    const wanted = () => {
      stillWanted(latest, "change")();
      sentAt = env.clock.monotonic();
      if (latest().object.metadata.generation !== generation) {
        throw new SupersededError("The spec changed meanwhile");
      }
      stillAllowed(env, object);
      if (policiesOf(byClassOfNow(env, object)).drift === "Report") {
        throw new SupersededError("The class only reports by now");
      }
    };
    const answer = await env.gateway.modify(id, part, "urgent", signal, wanted, () => again.whenLate());
    const repair = countRepairs(latest().repair, part, timestamp(env.clock));
    emit(env, object, {
      type: "Normal",
      reason: "Updating",
      action: "Update",
      note: `Changing ${describeChange(part, database)}: ${
        object.status?.observedGeneration === generation
          ? "at the provider it is not as the spec asks"
          : "the spec was edited"
      }`,
    });
    return { observation: present(answer), modify: { outcome: "answered", at: answer.answeredAt }, repair };
  };
  const failed = (error: unknown) =>
    changeFailed(env, error, { id, sentAt, seen: { observation, ...showed(again) } });
  // What is refused is refused as a whole: of several fields each is then sent alone, until one is taken (R5). What
  // another operation holds up is not (rule 8).
  const parts = partsOf(change);
  let refusal: unknown;
  for (const part of parts.length > 1 ? [change, ...parts] : parts) {
    try {
      return await send(part);
    } catch (error) {
      if (!isOfWhatIsAsked(error)) return failed(error);
      refusal ??= error;
    }
  }
  return failed(refusal);
};

/** Whether a refusal may be of what is asked: a conflict under a code of the cloud's own may mean "not both at once". */
function isOfWhatIsAsked(error: unknown): boolean {
  if (!(error instanceof ProviderError)) return false;
  const { errorClass, code } = error;
  return errorClass === "rejected" ||
    errorClass === "busy" && code !== undefined && !BY_ANOTHER_OPERATION.has(code);
}

/** Codes of "busy" that name another operation: of the contract, and of AWS and PostgreSQL. */
const BY_ANOTHER_OPERATION: ReadonlySet<string> = new Set([
  "InvalidState",
  "InvalidDBInstanceState",
  "55006",
  "55P03",
]);
