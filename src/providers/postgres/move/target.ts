/**
 * The target of a move: a database on another server, with the same key and therefore the same names of roles.
 *
 * No transaction spans two servers, so the commit is a single write to the old server's record, the *switch*.
 * This file orders the steps on both servers, so that a failure between any two never drops the only current data.
 * `gone` names the side whose server has been lost meanwhile.
 *
 * @module
 */
import { isLeftBehind, movedTo, type Target, type TransferRef } from "../../provider.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { accept, generationOf, outcomeOf } from "../transfer/request.ts";
import { hasRecord, sizeOf, type Steps } from "../transfer/step.ts";
import { cannotMove } from "./errors.ts";
import { check, complete, discard, open, prepare, readUnopened, type Unopened } from "./new_database.ts";
import { release } from "./old_database.ts";
import { abort, type Blueprint, type OpenedBlueprint, switchOver } from "./source.ts";

/** Returns the target of a move. Whether it may commit is recorded on the old server. */
export function moveTarget(
  { read, change }: Steps,
  transfer: TransferRef,
): Target<Blueprint, OpenedBlueprint> {
  const { source: { id: oldId }, target: newId, gone } = transfer;
  return {
    check: (source, options) =>
      change(newId, options, (step) => check(step, { ...transfer, attempt: 0 }, source)),
    accept: (generation, options) => change(oldId, options, (step) => accept(step, transfer, generation)),
    prepare: (source, login, options) =>
      change(newId, options, (step) => prepare(step, transfer, login, source)),
    size: (options) => read(newId, options, (step) => sizeOf(step, [step.id.name])),
    async commit(_, options) {
      const address = await change(newId, options, async (step) => {
        await complete(step, transfer);
        return step.server.label;
      });
      await change(oldId, options, (step) => switchOver(step, transfer, address));
    },
    abort: (mayRetry, options) => change(oldId, options, (step) => abort(step, transfer, mayRetry)),
    // The new database opens before the old one is released, so that a resource without a status always finds one.
    async finish(windowSeconds, options) {
      if (gone === "source") return await change(newId, options, (step) => open(step));
      const old = await read(oldId, options, (step) => step.readRecord());
      // Without the switch, the old database still counts as live, and opening the new one would make two.
      if (movedTo(old.database) !== newId) throw cannotMove("The old server has no record of the switch.");
      // The call is repeated, and both steps below are done.
      if (isLeftBehind(old.database)) return;
      if (gone !== "target") await change(newId, options, (step) => open(step, old));
      await change(oldId, options, (step) => release(step, windowSeconds));
    },
    async discard(options) {
      const target = await read(newId, options, (step) => readUnopened(step, transfer));
      if (target === undefined) return;

      const { attempt, move } = target.record.copy;
      // The old server is lost, so a filled database may be the only one with the data.
      if (gone === "source" && move.isFilled) return;
      // The database of a check (attempt 0) is empty, and without the old server, an unfilled one stays unfilled.
      const isWorthless = attempt === 0 || gone === "source";
      if (
        !isWorthless && !isAbandoned(target, await read(oldId, options, (step) => step.readAny()), transfer)
      ) {
        return;
      }
      await change(
        newId,
        options,
        (step) => discard(step, { ...transfer, attempt }),
      );
    },
  };
}

/**
 * Returns whether the old server's record proves that the target never becomes live. Without that record, or with
 * one from before the move, the target may be the only database that has the latest data.
 */
function isAbandoned({ record }: Unopened, old: CatalogEntry | undefined, transfer: TransferRef): boolean {
  if (!hasRecord(old) || !old.exists || old.record.transfers === undefined) return false;
  const { last, move, generation } = old.record.transfers;
  // A later request proves that this move has ended. An earlier request means that the record is from a backup.
  if (last.request !== transfer.request) return generation > generationOf(record);
  const outcome = outcomeOf(old.record, transfer);
  if (outcome !== "open") return outcome === "aborted";
  // The request is open, but a later attempt has begun, or this attempt was aborted, which removes its digest.
  return last.attempt > record.copy.attempt ||
    (last.attempt === record.copy.attempt && move?.digest === undefined);
}
