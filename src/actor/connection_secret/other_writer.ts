/**
 * Reports another writer that keeps changing a connection Secret, and spaces out the repairs.
 *
 * Suppose that another controller also writes `orders-connection`. Each side would undo the other's write in a tight
 * loop. If the password is affected, each repair also sets a password, which can lock out applications.
 *
 * @module
 */
import type { StoredSecret } from "../../kube/secrets_port.ts";
import type { Context } from "../../resource/context.ts";
import { passwordField, secretName } from "../../resource/model/users.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import type { Repair } from "../../resource/stores/repair_log.ts";
import { LONG_AGO } from "../../util/clock.ts";
import { quote } from "../../util/text.ts";
import type { OperationRun } from "../env.ts";
import { emit } from "../status/events.ts";
import { KEYS, summarizeSecret } from "./secret.ts";

/** Call this before each write. Throws if the write would only repeat a recent repair. See `WrittenSecret.inputs`. */
export function paceRepair(
  { env, ctx }: OperationRun,
  existing: StoredSecret | undefined,
  inputs: string,
): void {
  const { object, view, backoff, secret: { repairs } } = ctx;
  const repair = neededRepair(ctx, existing);
  if (repair !== undefined) {
    const message = describeConflict(ctx, existing);
    // A new address, a new chosen password or a user's request must not wait.
    const isRepeat = inputs === repairs.written?.inputs && backoff.resetAt <= repairs.repairedAt;
    if (isRepeat && view.now < repairs.nextRepairAt(repair)) throw new OperationError("taken", message);
    repairs.countRepair(repair, view.now);
    // A slow writer never makes a repair wait, so no condition reports it.
    if (repairs.isContested(repair)) {
      emit(env, object, { type: "Warning", reason: "SecretConflict", action: "Bind", note: `${message}.` });
    }
  }
  repairs.putWritten(undefined);
}

/** Returns how to undo another writer's change: `reset` sets a password, and `rewrite` changes only the Secret. */
function neededRepair(
  { object, secret: { user, repairs } }: Context,
  existing: StoredSecret | undefined,
): Repair | undefined {
  const found = existing && summarizeSecret(existing);
  const written = repairs.written?.secret;
  if (written === undefined) {
    // After a restart, only the password's checksum reveals an edit.
    const isEdited = found !== undefined && found.revision === undefined;
    // `written` is also unset while a repair is in progress. `repairedAt` keeps that repair from counting again.
    return isEdited && repairs.repairedAt === LONG_AGO ? "reset" : undefined;
  }
  // The spec now names another Secret, so the difference is not another writer's.
  if (written.name !== secretName(object, user)) return undefined;
  if (found === undefined || found.revision !== written.revision) return "reset";
  return found.damaged || found.facts !== written.facts || found.extras !== written.extras
    ? "rewrite"
    : undefined;
}

function describeConflict(
  { object, view, secret: { user } }: Context,
  existing: StoredSecret | undefined,
): string {
  const manager = ["password", ...KEYS].map((key) => existing?.otherManagers?.[key]).find(Boolean);
  const writer = manager === undefined ? "Another writer" : `The field manager ${quote(manager)}`;
  const name = quote(secretName(object, user) ?? "");
  const message =
    `${writer} keeps changing Secret ${name}, so repairs are up to 5 minutes apart. Stop that writer`;
  if (!view.provider?.fields?.includes("passwordSecretRef")) return message;
  const field = passwordField(object, user);
  return `${message}. If it provides the password, let it write another Secret, and name that in ${field}`;
}
