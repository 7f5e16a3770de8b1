/**
 * Adopts an existing database by writing the resource's tags on it.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { ProviderClient } from "../../account/client.ts";
import { quote } from "../../statechart/model/drift.ts";
import { isAdopted, specOf } from "../../statechart/facts.ts";
import type { ExternalState, Observation } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import { emit } from "./events.ts";
import {
  isManaged,
  type OperationEnv,
  type OperationFunction,
  readObject,
  stillAllowed,
  SupersededError,
  tagsOf,
} from "./env.ts";
import { asksToAdopt, isOriginal, mayReclaim, originalTag } from "../../statechart/model/ownership.ts";
import { TagWriter } from "./tag_writer.ts";
import { accessRefused, authorizeAccess, authorizeNamespace } from "./authorize.ts";
import { isGranted } from "../../statechart/model/access.ts";

/** Authorizes the adoption, writes the tags and verifies them. */
export const adopt: OperationFunction = async (env, { knowledge, decision, latest }, signal) => {
  const readAt = env.clock.monotonic();
  const object = await readObject(env, knowledge.object, signal);
  if (object === undefined) return { gone: true };
  const id = decision.target ?? specOf(object).providerId;
  if (id === undefined) return { object };
  const isWanted = (now: ExternalDatabase) =>
    isManaged(now) && (now.status?.providerId ?? id) === id && asksToAdopt(now, id);
  if (!isWanted(object)) return { object };
  const writer = new TagWriter(env, { object, readAt }, latest, signal, isWanted);
  return await writer.run(() =>
    exclusively(env, id, object, async () => {
      const adoption = await prepareAdoption(writer, id);
      const recorded = object.status?.providerId === id;
      if (recorded && !mayReclaim(object, adoption.database)) {
        return { object, observation: await writer.read(id) };
      }
      const result = await writeOwnerTags(writer, adoption);
      // Otherwise, recording the ID emits the Event.
      if (recorded) {
        emit(env, object, {
          type: "Normal",
          reason: "Adopted",
          action: "Adopt",
          note: `Adopted database ${quote(id)}.`,
        });
      }
      return { object, ...result };
    })
  );
};

/** An adoption in progress. */
interface Lock {
  readonly uid: string;
  /** Until when its tags can still be written, in monotonic milliseconds. Infinite while it runs. */
  until: number;
  readonly finished: Promise<void>;
}

const underWay = new WeakMap<ProviderClient, Map<string, Lock>>();

function adoptionsOf({ client, clock }: OperationEnv) {
  const adoptions = underWay.get(client) ?? new Map<string, Lock>();
  underWay.set(client, adoptions);
  for (const [id, { until }] of adoptions) if (until <= clock.monotonic()) adoptions.delete(id);
  return adoptions;
}

/**
 * Runs `work` after other adoptions of the database finish. Two resources could otherwise both find it ownerless
 * and overwrite each other's tags. After an unknown outcome, the lock is held until the write can no longer take effect.
 */
export async function exclusively<T>(
  env: OperationEnv,
  id: string,
  object: ExternalDatabase,
  work: () => Promise<T>,
): Promise<T> {
  const adoptions = adoptionsOf(env);
  const { uid } = object.metadata;
  while (adoptions.get(id)?.until === Number.POSITIVE_INFINITY) await adoptions.get(id)?.finished;
  const earlier = adoptions.get(id);
  if (earlier !== undefined && earlier.uid !== uid) {
    throw new OperationError("busy", `The database ${quote(id)} is busy`);
  }
  const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
  const mine = { uid, until: Number.POSITIVE_INFINITY, finished };
  adoptions.set(id, mine);
  const settled = () => {
    if (earlier === undefined) adoptions.delete(id);
    else adoptions.set(id, earlier); // This resource's earlier write may still take effect.
  };
  try {
    const result = await work();
    settled();
    return result;
  } catch (error) {
    if (error instanceof OperationError && error.errorClass === "unknown") {
      const { provider } = env.view(uid);
      mine.until = env.clock.monotonic() + (provider?.effectBoundMs ?? 0);
    } else settled();
    throw error;
  } finally {
    finish();
  }
}

/** An authorized adoption whose tags may not be written yet. */
export interface Adoption {
  readonly database: ExternalState;
  readonly namespaceUid: string;
  /** The authorization depends on a grant, which must still exist when the tags are sent. */
  readonly byGrant: boolean;
}

/**
 * Reads the database and checks that it can be adopted now. Changes nothing.
 *
 * @throws {OperationError} If the database is missing, not authorized, or in a state that accepts no tags.
 */
export async function prepareAdoption(writer: TagWriter, id: string): Promise<Adoption> {
  const { env, object, signal } = writer;
  const namespaceUid = await authorizeNamespace(env, object, signal);
  const observation = await writer.read(id);
  if (observation.kind === "absent") throw notFound(id);
  const { database } = observation;
  const { byGrant } = await authorizeAccess(env, object, namespaceUid, database, signal);
  // A manifest that is applied again after a switchover still names the retired instance.
  if (
    object.status?.providerId === undefined && database.tags[TAG.uid] !== undefined &&
    !isOriginal(database) && /-old\d+$/.test(database.identifier ?? "")
  ) {
    throw new OperationError(
      "taken",
      `Database ${
        quote(id)
      } was retired by a switchover. Set spec.providerId to its successor, or rename it to adopt it.`,
    );
  }
  const { state, unknownState, providerState } = database;
  if (state !== "Available") {
    throw new OperationError(
      "busy",
      `Database ${quote(id)} cannot be adopted while it is ${unknownState ? quote(providerState) : state}`,
      {
        code: state === "Failed" ? "DatabaseFailed" : undefined,
      },
    );
  }
  return { database, namespaceUid, byGrant };
}

/** Writes the resource's tags, then reads them back because another writer may have overwritten them. */
export async function writeOwnerTags(
  writer: TagWriter,
  { database, namespaceUid, byGrant }: Adoption,
): Promise<OperationResult & { readonly observation: Observation & { readonly kind: "present" } }> {
  const { env, object } = writer;
  const { id } = database;
  const { namespace, uid } = object.metadata;
  // Restoring the tags of a database that this resource created does not make it adopted.
  const adopted = object.status?.providerId !== id || isAdopted(object);
  const provisioned = adopted && TAG.uid in database.tags && !(TAG.adopted in database.tags);
  const tags = {
    ...tagsOf(object, env.clusterId(), namespaceUid),
    [TAG.original]: originalTag(database),
    [TAG.retained]: null,
    ...(adopted ? { [TAG.adopted]: uid } : {}),
    ...(provisioned ? { [TAG.provisioned]: "true" } : {}),
  };
  const tagged = (): OperationResult => ({ tagged: { id, at: env.clock.monotonic() } });
  if (Object.entries(tags).some(([key, value]) => (database.tags[key] ?? null) !== value)) {
    await writer.write(id, tags, (now) => {
      stillAllowed(env, now);
      if (byGrant && !isGranted(namespace, database, env.view(uid))) {
        throw new SupersededError("The grant was revoked");
      }
    }).catch((error: unknown) => {
      throw error instanceof OperationError && error.errorClass === "unknown"
        ? error.withResult(tagged())
        : error;
    });
  }
  const result = tagged();
  const observation = await writer.read(id).catch((error: unknown) => {
    throw error instanceof OperationError ? error.withResult(result) : error;
  });
  if (observation.kind === "absent") throw notFound(id, result);
  if (observation.database.tags[TAG.uid] !== uid) throw accessRefused(id, result);
  return { ...result, observation };
}

function notFound(id: string, result: OperationResult = {}): OperationError {
  return new OperationError(
    "rejected",
    `The provider does not have database ${quote(id)}. Check spec.providerId`,
    { result },
  );
}
