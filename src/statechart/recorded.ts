/**
 * Builds the status that records a database ID. It includes all other fields to save a second write.
 *
 * @module
 */
import type { Decision } from "./decision.ts";
import { plan } from "./decide.ts";
import { TAG } from "../api/constants.ts";
import { incarnationOf, isAdopted, isObserveOnly, isRetained, specOf, wasAdopted } from "./facts.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { statusOf, type TimelessStatus } from "./status.ts";
import type { View } from "./view.ts";
import { isSuccessor, repointTarget } from "./model/ownership.ts";
import type { ExternalDatabaseStatus } from "../api/schema.ts";

/** Returns the status and the next decision once `database` is recorded. */
export function recordedStatus(
  k: Knowledge,
  database: ExternalState,
  view: View,
): { readonly status: TimelessStatus; readonly decision: Decision } {
  const { object } = k;
  const { adopted: _, observeOnly: __, ...status } = object.status ?? {};
  const known = k.observation?.kind === "present" && k.observation.database.id === database.id
    ? k.observation
    : undefined;
  const adopted = wasAdopted(object, database) || (isSuccessor(object, database) && isAdopted(object));
  const recorded: Knowledge = {
    ...k,
    failure: undefined,
    copies: k.copies.filter((id) => id !== database.id),
    observation: { kind: "present", sentAt: view.now, ...known, database },
    object: {
      ...object,
      status: {
        ...status,
        providerId: database.id,
        resourceUid: object.metadata.uid,
        ...identityOf(k, database),
        incarnation: incarnationOf(object),
        ...(view.provider?.account === undefined ? {} : { account: view.provider.account }),
        ...(adopted ? { adopted: true } : {}),
        ...(isObserveOnly(object) && database.tags[TAG.uid] !== object.metadata.uid
          ? { observeOnly: true }
          : {}),
      },
    },
  };
  const decision = plan(recorded, view);
  return { status: statusOf(recorded, decision), decision };
}

/** Returns the status fields that depend on how `database` relates to the previously recorded database. */
function identityOf({ object, lookup }: Knowledge, database: ExternalState): ExternalDatabaseStatus {
  const { id, identifier } = database;
  const { status = {} } = object;
  if (id === status.providerId) return { identifier, previousIdentifier: status.identifier };
  const named = specOf(object).providerId;
  // With no ID recorded, a tagged database that the spec names is passed over only if a switchover retired it.
  const switched = status.providerId === undefined
    ? lookup?.found.some((d) => d.id === named && !isRetained(d))
    : repointTarget(object) === undefined;
  return {
    identifier,
    previousIdentifier: undefined,
    supersededProviderId: switched && named !== id ? named : undefined,
    repointingTo: undefined,
    endpoint: status.providerId === undefined || isSuccessor(object, database) ? status.endpoint : undefined,
    lostProviderId: status.lostProviderId === id ? undefined : status.lostProviderId,
  };
}
