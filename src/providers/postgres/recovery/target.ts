/**
 * The target of a recovery from a backup or a copy. It is made like a move's (`../move/new_database.ts`). But the old
 * database is lost, so there is no switch, and the new database's record says whether the recovery has committed.
 * If the server still has the database from before a move, each step goes to `refill.ts` instead.
 *
 * @module
 */
import type { Target, TransferRef } from "../../capabilities/transfers.ts";
import type { Description } from "../dump/description.ts";
import { check, complete, discard, open, prepare, readUnopened } from "../move/new_database.ts";
import { discardStaging } from "../restore/target.ts";
import { saveRecord } from "../statements.ts";
import { outcomeOf } from "../transfer/request.ts";
import type { OpenedDatabase } from "../transfer/source.ts";
import { hasRecord, sizeOf, Step, type Steps } from "../transfer/step.ts";
import { blueprintFor } from "./blueprint.ts";
import { checkRefill, commitRefill, prepareRefill, readRefillable } from "./refill.ts";
import { preventReopening } from "./reopening.ts";
import { requireRoles, withLostLogins } from "../move/needed_roles.ts";

/** Returns the target that rebuilds a lost database. */
export function recoveryTarget(
  { read, change }: Steps,
  transfer: TransferRef,
): Target<Description, OpenedDatabase> {
  const { target: id } = transfer;
  return {
    check: (source, options) =>
      change(id, options, async (step) => {
        const [blueprint, old] = [blueprintFor(step, transfer, source), await readRefillable(step, transfer)];
        await requireRoles(step, blueprint, transfer.recovery?.withoutRoles);
        if (old) return await checkRefill(step, old, transfer, source);
        return await check(step, transfer, await withLostLogins(step, blueprint));
      }),
    // There is no record to write yet. Once a request has committed, its database has the name that any other needs.
    accept: (_, options) =>
      read(id, options, async (step) => {
        const last = (await step.readAny())?.record?.transfers?.last;
        return last?.request === transfer.request ? last : { outcome: "open", attempt: 0 };
      }),
    prepare: (source, login, options) =>
      change(id, options, async (step) => {
        const [blueprint, old] = [blueprintFor(step, transfer, source), await readRefillable(step, transfer)];
        await requireRoles(step, blueprint, transfer.recovery?.withoutRoles);
        if (old) return await prepareRefill(step, old, transfer, login, source);
        const { connection } = source;
        return await prepare(step, transfer, login, { ...await withLostLogins(step, blueprint), connection });
      }),
    size: (options) =>
      read(id, options, async (step) => {
        const staging = (await step.readAny())?.record?.transfers?.staging;
        return await sizeOf(step, [staging?.name ?? step.id.name]);
      }),
    commit: (windowSeconds, options) =>
      change(id, options, async (step) => {
        if (await hasCommitted(step, transfer)) return;
        const old = await readRefillable(step, transfer);
        if (old) return await commitRefill(step, old, transfer, windowSeconds);
        await complete(step, transfer);
        await open(step);
      }),
    abort: (mayRetry, options) =>
      change(id, options, async (step) => {
        if (await hasCommitted(step, transfer)) return "committed";
        await preventCommit(step, transfer);
        return mayRetry ? "open" : "aborted";
      }),
    finish: () => Promise.resolve(),
    discard: (options) =>
      change(id, options, async (step) => {
        // Only a refill has a staging database.
        const hasStaging = (await step.readAny())?.record?.transfers?.staging !== undefined;
        await (hasStaging ? discardStaging(step) : discard(step, transfer));
      }),
  };
}

async function hasCommitted({ readAny }: Step, transfer: TransferRef): Promise<boolean> {
  const found = await readAny();
  return hasRecord(found) && outcomeOf(found.record, transfer) === "committed";
}

/** Makes a late commit of this attempt fail, whether the attempt is a refill or has made a new database. */
async function preventCommit(step: Step, transfer: TransferRef): Promise<void> {
  const earlier = await step.readAny();
  if (hasRecord(earlier)) await preventReopening(step, earlier, transfer);
  const found = await readUnopened(step, transfer);
  if (found === undefined) return;
  const { record } = found;
  await step.session.mutate(saveRecord(found, { ...record, copy: { ...record.copy, stage: "aborted" } }));
}
