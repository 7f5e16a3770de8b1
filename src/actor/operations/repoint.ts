/**
 * Repoints a resource to the database that `spec.providerId` names, and retains the previous database.
 *
 * Every step is idempotent, so the operation resumes after a crash by running again. While `status.repointingTo` is set,
 * deleting the resource retains both databases.
 *
 * @module
 */
import { isSameEngine } from "../../api/engines.ts";
import { patchStatus } from "../../kube/patches.ts";
import { quote } from "../../statechart/model/drift.ts";
import { repointingSettlesInMs } from "../../statechart/facts.ts";
import { repointTarget } from "../../statechart/model/ownership.ts";
import { recordedStatus } from "../../statechart/recorded.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import { exclusively, prepareAdoption, writeOwnerTags } from "./adopt.ts";
import { emit } from "./events.ts";
import { archiveCredentials } from "../connection_secret/archive.ts";
import { isManaged, type OperationFunction, readObject } from "./env.ts";
import { retainTarget, setRetained } from "./retain.ts";
import { TagWriter } from "./tag_writer.ts";
import { statusPatch, writeStatus } from "./writes.ts";

/** Repoints the resource, or rolls back an unfinished attempt whose target the spec no longer names. */
export const repoint: OperationFunction = async (env, { knowledge, latest }, signal) => {
  const readAt = env.clock.monotonic();
  const object = await readObject(env, knowledge.object, signal);
  if (object === undefined) return { gone: true };
  const { providerId: from, repointingTo } = object.status ?? {};
  if (from === undefined || !isManaged(object)) return { object };
  const to = repointTarget(object);
  const writer = new TagWriter(
    env,
    { object, readAt },
    latest,
    signal,
    (now) => isManaged(now) && now.status?.providerId === from && repointTarget(now) === to,
  );
  const setIntent = (repointingTo: string | undefined) =>
    statusPatch(env, object, signal, patchStatus(object, { repointingTo }));

  return await writer.run(async () => {
    if (repointingTo !== undefined && repointingTo !== to) {
      if (repointingSettlesInMs({ ...latest(), object }, env.view(object.metadata.uid)) > 0) {
        return { object };
      }
      await retainTarget(writer, repointingTo);
      await setRetained(writer, await writer.read(from), false);
      return await setIntent(undefined);
    }
    if (to === undefined) return { object };
    return await exclusively(env, to, object, async () => {
      const adoption = await prepareAdoption(writer, to);
      if (!isSameEngine(adoption.database.engine, object.spec.engine)) {
        throw new OperationError(
          "rejected",
          `Database ${quote(to)} does not run spec.engine. Check spec.providerId`,
        );
      }
      if (repointingTo === undefined) return await setIntent(to);
      await archiveCredentials(env, object, signal);
      await setRetained(writer, await writer.read(from), true);
      const { observation } = await writeOwnerTags(writer, adoption);

      const view = env.view(object.metadata.uid);
      const k = { ...latest(), object, observation };
      const written = await writeStatus(
        env,
        object,
        recordedStatus(k, observation.database, view).status,
        signal,
      );
      if (written.object === undefined) return written;
      emit(env, object, {
        type: "Normal",
        reason: "Repointed",
        action: "Adopt",
        note: `Repointed from database ${quote(from)} to ${quote(to)}. The previous database is not deleted.`,
      });
      return { ...written, observation, copies: [], modify: { outcome: "answered", at: observation.sentAt } };
    });
  });
};
