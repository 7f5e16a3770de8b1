/**
 * `kubectl edb move` asks the operator to move a database to another server of its class.
 *
 * @module
 */
import { isImportId } from "../../api/provider_id.ts";
import { replacedWindow } from "../../api/replaced_window.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Invocation } from "../invocation.ts";
import { reach } from "../waiting/follow.ts";
import { confirm } from "../terminal/programs.ts";
import {
  currentCondition,
  nameOf,
  problemOf,
  requirePostgres,
  unreadiness,
  usersOf,
} from "../cluster/resource.ts";
import {
  announceRestart,
  type Applications,
  findApplications,
  restartOrAdvise,
  restartReminder,
} from "../transfer/restart.ts";
import { diskSpaceLine } from "../transfer/disk_space.ts";
import { check, finish, otherRequest, start } from "../transfer/transfer.ts";
import { acceptedIntent, isBusy } from "../cluster/transfer_status.ts";

/** How long the operator has to update the Secrets after the switch, in milliseconds. */
const SECRETS_TIMEOUT_MS = 120_000;

/** A move or a recovery that the operator was asked to make. */
export interface StartedMove {
  /** The resource with the request. */
  readonly requested: ExternalDatabase;
  readonly applications: Applications;
  /** The restore point of a recovery, for the result. */
  readonly description?: string | undefined;
}

/** Moves a database. If that is already under way, follows it. */
export async function move(invocation: Invocation): Promise<void> {
  await finishMove(
    invocation,
    await startMove(invocation, await invocation.kubectl.database(invocation.name)),
  );
}

/** Has the operator check the move, asks the user, and makes the request. */
export async function startMove(
  invocation: Invocation,
  database: ExternalDatabase,
): Promise<StartedMove> {
  const { name, version, yes, print, warn } = invocation;
  const { metadata: { namespace }, status } = requirePostgres(database);
  if (isBusy(database)) {
    const intent = acceptedIntent(database);
    if (intent?.kind !== "Move" || intent.version !== version) throw otherRequest(invocation);
    return { requested: database, applications: await findApplications(invocation, database) };
  }
  if (status?.endpoint === undefined) throw new Error(`${name} is not ready. ${unreadiness(database)}`);
  const applications = await findApplications(invocation, database);
  const checked = await check(invocation, database, { kind: "Move", version });

  print(`This moves ${namespace}/${name} away from ${status.endpoint}.`);
  print(`  ${checked.message}`);
  print(diskSpaceLine(checked, "The new server"));
  print("  Its applications are down while the data is copied. The downtime grows with that size.");
  print("  No committed write is lost. The Secrets keep their passwords.");
  print("  An application stays down until it reads the new address from its Secret.");
  announceRestart(invocation, applications);
  printWayBack(invocation, database);
  for (const notice of checked.notices ?? []) warn(notice);
  if (!yes && !await confirm("Move?")) throw new Error("The move was not confirmed. In a script, add --yes.");
  const intent = { kind: "Move", version, target: checked.target } as const;
  return { requested: await start(invocation, database, intent, checked), applications };
}

function printWayBack(invocation: Invocation, { spec, status }: ExternalDatabase): void {
  const { version, print, warn } = invocation;
  const window = isImportId(status?.providerId ?? "") ? undefined : replacedWindow(spec, status?.policies);
  const kept = window ? `for at least ${window}` : "until an administrator drops it";
  print(`  The old database is locked, and kept as a restore point ${kept}.`);
  if (window) {
    print("  If you delete the resource, it is purged with the new database, even if that is sooner.");
  }
  const running = Number.parseInt(status?.observed?.version ?? spec.version);
  if (Number(version) > running) {
    warn(
      `An upgrade is final. There is no way back from PostgreSQL ${version} to ${running}, ` +
        `because a restore also loads its data into ${version}.`,
    );
  } else print("  It cannot move back to the old server while the old database is kept.");
}

/** Waits until the database has moved and its Secrets lead to it, and sees to the restart. Throws if either fails. */
export async function finishMove(
  invocation: Invocation,
  { requested, applications, description }: StartedMove,
): Promise<void> {
  const { name, timeoutMs, print } = invocation;
  const reminder = restartReminder(invocation, applications);
  const { kind, target, elapsed } = await finish(invocation, requested, reminder);
  const done = `${name} ${kind === "Move" ? "has moved" : "is recovered"}`;
  const todo = `Wait until it is ready. ${reminder}`;
  invocation.ifStopped(`${done}, and the operator updates its Secrets. ${todo}`);
  const moved = await reach(
    { ...invocation, timeoutMs: Math.min(timeoutMs, SECRETS_TIMEOUT_MS) },
    requested,
    {
      advice: `${done}, but not all of its Secrets are ready. ${todo}`,
      despite: "any",
      remaining(each) {
        const isPublished = usersOf(each).every(({ binding }) =>
          binding === undefined || binding.id === target
        );
        const isSyncing = currentCondition(each, "Synced")?.reason === "SecretPending";
        const detail = isPublished && !isSyncing
          ? unreadiness(each)
          : problemOf(each) ?? "Updating the Secrets.";
        return detail === undefined ? undefined : { phase: "Finishing", detail };
      },
    },
  );
  const origin = description === undefined ? "" : ` from ${description}`;
  const verb = kind === "Move" ? "Moved" : "Recovered";
  print(`✓ ${verb} ${nameOf(moved)}${origin} to ${moved.status!.endpoint} in ${elapsed}.`);
  await restartOrAdvise(invocation, moved, applications);
}
