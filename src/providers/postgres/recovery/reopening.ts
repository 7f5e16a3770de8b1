/**
 * The target of a recovery that puts a left-behind database back into service, where it is.
 *
 * @module
 */
import { TAG } from "../../../api/constants.ts";
import type { Target, TransferRef } from "../../capabilities/transfers.ts";
import { leftDataOf } from "../catalog/siblings.ts";
import { raiseStamp, STEP } from "../catalog/stamp.ts";
import { withArrival } from "../move/new_database.ts";
import { endSessionsIn, reopenDatabase, saveRecord } from "../statements.ts";
import { cannotRestore } from "../transfer/checks.ts";
import { rename } from "../transfer/rename.ts";
import { type Ledger, outcomeOf, saveLedger } from "../transfer/request.ts";
import { type Recorded, requireState, Step, type Steps } from "../transfer/step.ts";
import { regainRoles } from "../users/altered_users.ts";
import { planOf, presentUsers } from "./plan.ts";

const NOTICES = [
  "Logins that the operator did not create lost their access when the database was closed. Grant them CONNECT again if you need them.",
];

/** Returns the target that reopens a database. Until its commit, that stays a closed restore point. */
export function reopeningTarget({ read, change }: Steps, transfer: TransferRef): Target<undefined> {
  const { target: id, request, attempt } = transfer;
  return {
    check: (_, options) =>
      read(id, options, async (step) => {
        requireReopenable(await step.readRecord(), transfer);
        return { generation: planOf(transfer).generation, notices: NOTICES };
      }),
    // The operator asks only while the database is left behind, so this request has not committed.
    accept: () => Promise.resolve({ outcome: "open", attempt: 0 }),
    prepare: (_source, _login, options) =>
      change(id, options, async (step) => {
        const [found, plan] = [await step.readRecord(), planOf(transfer)];
        requireReopenable(found, transfer);
        const fields = {
          ...presentUsers(found.key, found.record, plan),
          tags: { ...plan.tags, [TAG.original]: id },
        };
        await saveReopening(step, found, {
          request,
          attempt,
          from: plan.from,
          generation: plan.generation,
          fields,
        });
        return { notices: NOTICES };
      }),
    size: () => Promise.resolve(0),
    commit: (_, options) => change(id, options, (step) => reopen(step, transfer)),
    abort: (mayRetry, options) =>
      change(id, options, async (step) => {
        const found = await step.readRecord();
        if (outcomeOf(found.record, transfer) === "committed") return "committed";
        if (reopeningOf(found, transfer) !== undefined) await saveReopening(step, found, undefined);
        return mayRetry ? "open" : "aborted";
      }),
    finish: () => Promise.resolve(),
    discard: () => Promise.resolve(),
  };
}

type Reopening = NonNullable<Ledger["move"]>["reopening"];

function reopeningOf({ record }: Recorded, { request, attempt }: TransferRef): Reopening {
  const reopening = record.transfers?.move?.reopening;
  return reopening?.request === request && reopening.attempt === attempt ? reopening : undefined;
}

async function saveReopening({ session }: Step, found: Recorded, reopening: Reopening): Promise<void> {
  const ledger = found.record.transfers!;
  await session.mutate(saveLedger(found, { ...ledger, move: { ...ledger.move!, reopening } }));
}

/** Returns the name that the data has now. Throws `rejected` if it is gone, or if its own name is taken. */
function requireReopenable(found: Recorded, { source }: TransferRef): string {
  const left = leftDataOf(found);
  if (left === undefined || left.point !== source.replaced || found.record.deleting) {
    throw cannotRestore(`The restore point ${source.replaced} no longer exists. Choose another.`);
  }
  requireState(found, source.owner, true);
  if (left.name !== found.name && found.row.owner !== null) {
    throw cannotRestore(
      `The database name ${found.name} is taken on the server. Choose another restore point.`,
    );
  }
  if (found.conflict !== undefined) throw cannotRestore(found.conflict);
  return left.name;
}

async function reopen({ session, server, readRecord }: Step, transfer: TransferRef): Promise<void> {
  const found = await readRecord();
  if (outcomeOf(found.record, transfer) === "committed") return;
  const current = requireReopenable(found, transfer);
  const reopening = reopeningOf(found, transfer);
  if (reopening === undefined) throw cannotRestore("The attempt was aborted. Try again.");
  const { request, attempt, from, generation, fields } = reopening;
  const { name, owner, record, row } = found;
  const ledger = record.transfers!;
  await regainRoles(session, found);
  const [stamp = record.stamp, stamping] = raiseStamp(found, STEP.newOwner);
  const save = saveRecord(found, {
    ...record,
    ...fields,
    address: server.label,
    lock: undefined,
    stamp,
    transfers: {
      ...ledger,
      generation,
      last: { request, outcome: "committed", attempt },
      move: undefined,
      arrivals: withArrival(ledger, {
        from,
        request,
        generation,
        time: row.now.toISOString(),
        isRecovery: true,
      }),
    },
  });
  const renaming = current === name ? [] : [endSessionsIn(current), rename(found, [[current, name]])];
  await session.mutate([...renaming, reopenDatabase(name, owner, null), save, ...stamping].join("; "));
}
