/**
 * Applies a recovery's plan to an older record, which can list users that were since removed, and lack newer ones.
 *
 * Suppose that `orders` is backed up on Monday. On Tuesday, the user `intern` is removed and `reports` is added. After
 * a recovery from Monday's backup, `intern` must stay out, and `reports` should keep the username in its Secret.
 * A generated username follows from the user's slot, so `reports` needs the same slot as before.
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
    // A tenant can edit its Secret, so the `named` slot counts only if no other user has or had it. Otherwise, the user
    // keeps its slot in the record. Slot 0 is the main user's, and here means that none was found.
    const named = slotOf(allLogins(SLOTS).find((n) => generatedName(key, n) === username) ?? 0);
    const isUnused = named > (record.users?.length ?? 0) && !slots.has(named);
    const slot = isUnused ? named : slotOf(numberOf(record, { user, access, alternate: false }) ?? 0);
    if (slot > 0) slots.set(slot, { user, access });
  }

  // The list's positions are the slots, so a removed user leaves an entry without a name.
  const lastSlot = Math.max(record.users?.length ?? 0, ...slots.keys());
  const users = Array.from(
    { length: lastSlot },
    (_, i) => slots.get(i + 1) ?? { ...userAt(record, loginsIn(i + 1)[0]), user: undefined },
  );
  const labels = [MAIN_LOGIN, ...plan.users.map(({ name: user, access }) => ({ user, access }))].map(labelOf);
  return {
    logins: [],
    // Only the record proves that a user existed. A Secret must not get a user past `allowed.maxUsers`.
    knownUsers: knownUsersIn(record),
    ...(lastSlot > 0 && { users, lastSlot }),
    grantedUsers: grantedUsers(record).filter((label) => labels.includes(label)),
  };
}
