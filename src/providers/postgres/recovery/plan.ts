/**
 * Applies a recovery's plan to an older record, which can list users that were since removed, and lack newer ones.
 *
 * @module
 */
import type { Access } from "../../../api/users.ts";
import { MAIN_LOGIN } from "../../access.ts";
import type { RecoveryPlan, TransferRef } from "../../capabilities/transfers.ts";
import { allLogins, knownUsersIn, loginsIn, numberOf, slotOf, SLOTS, userAt } from "../../sql/logins.ts";
import { generatedName } from "../catalog/rows.ts";
import type { DatabaseRecord } from "../record.ts";
import { grantedUsers, labelOf } from "../users/users.ts";

/** Returns the plan of a recovery's `check` or `prepare`. */
export function planOf({ recovery }: TransferRef): RecoveryPlan {
  if (recovery === undefined) throw new Error("Bug in the caller: a recovery needs a plan");
  return recovery;
}

/**
 * Returns the fields of a record in which only the plan's users have a slot, and no login is enabled. A newer user
 * gets the slot that the username in its Secret stands for, unless it would inherit another user's roles there.
 */
export function presentUsers(key: string, record: DatabaseRecord, plan: RecoveryPlan) {
  const slots = new Map<number, { user: string; access: Access }>();
  for (const { name: user, access, username } of plan.users) {
    const named = slotOf(allLogins(SLOTS).find((n) => generatedName(key, n) === username) ?? 0);
    const isUnused = named > (record.users?.length ?? 0) && !slots.has(named);
    const slot = isUnused ? named : slotOf(numberOf(record, { user, access, alternate: false }) ?? 0);
    if (slot > 0) slots.set(slot, { user, access });
  }
  const lastSlot = Math.max(record.users?.length ?? 0, ...slots.keys());
  const users = Array.from(
    { length: lastSlot },
    (_, i) => slots.get(i + 1) ?? { ...userAt(record, loginsIn(i + 1)[0]), user: undefined },
  );
  const labels = [MAIN_LOGIN, ...plan.users.map(({ name: user, access }) => ({ user, access }))].map(labelOf);
  return {
    logins: [],
    knownUsers: knownUsersIn(record),
    ...(lastSlot > 0 && { users, lastSlot }),
    grantedUsers: grantedUsers(record).filter((label) => labels.includes(label)),
  };
}
