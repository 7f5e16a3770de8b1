/**
 * Marks a database as retained: it outlives its resource and can be adopted again.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { isRenamed, isRetained, policiesOf } from "../../statechart/facts.ts";
import type { Observation } from "../../statechart/knowledge.ts";
import { isOriginal, originalTag } from "../../statechart/model/ownership.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import { allowsCleanup, type OperationFunction, readObject } from "./env.ts";
import { absent } from "./reads.ts";
import { TagWriter } from "./tag_writer.ts";

/** Retains the recorded database, and the target of an unfinished repointing. */
export const retain: OperationFunction = async (env, { knowledge, latest }, signal) => {
  const readAt = env.clock.monotonic();
  const object = await readObject(env, knowledge.object, signal);
  if (object === undefined) return { gone: true };
  const { providerId: id, repointingTo } = object.status ?? {};
  const kept = policiesOf(object).deletion === "Retain" || knowledge.crdTerminating;
  if (id === undefined || !kept || !allowsCleanup(object)) return { object };
  const writer = new TagWriter(
    env,
    { object, readAt },
    latest,
    signal,
    (now) => now.metadata.deletionTimestamp !== undefined && allowsCleanup(now),
  );
  return await writer.run(async () => {
    if (repointingTo !== undefined) await retainTarget(writer, repointingTo);
    const observation = await writer.read(id);
    if (observation.kind === "absent") absent(env, { ...knowledge, object });
    else env.notePresent(object.metadata.uid);
    if (observation.kind === "present" && isRenamed(object, observation.database)) {
      return { object, observation };
    }
    await setRetained(writer, observation, true);
    return { object, observation, retained: true };
  });
};

/** Retains the target of an unfinished repointing, unless it is a copy that was not adopted yet. */
export async function retainTarget(writer: TagWriter, id: string): Promise<void> {
  const target = await writer.read(id);
  if (target.kind === "present" && isOriginal(target.database)) await setRetained(writer, target, true);
}

/** Sets or removes the retained tag. Does nothing if the database is gone, being deleted or not the resource's. */
export async function setRetained(
  writer: TagWriter,
  observation: Observation,
  retained: boolean,
): Promise<void> {
  if (observation.kind === "absent") return;
  const { database } = observation;
  if (!writer.isTagged(database) || database.state === "Deleting" || isRetained(database) === retained) {
    return;
  }
  try {
    await writer.write(database.id, {
      [TAG.retained]: retained ? writer.object.metadata.uid : null,
      [TAG.original]: originalTag(database),
    });
  } catch (error) {
    // A failed database may refuse tags indefinitely. It is kept without the tag, and the Event names it.
    const refused = error instanceof OperationError && error.errorClass === "busy" &&
      database.state === "Failed";
    if (!refused) throw error;
  }
}
