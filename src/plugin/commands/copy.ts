/**
 * `kubectl edb copy` creates a resource that copies another, one of its backups, or a database that it left behind.
 *
 * @module
 */
import { API_VERSION, COPY_OF_LABEL, KIND } from "../../api/constants.ts";
import { newCopyRequest } from "../../api/copy_request.ts";
import { GIB, parseQuantity } from "../../api/quantity.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Invocation } from "../invocation.ts";
import { chooseBackup } from "../transfer/chosen_backup.ts";
import { reach } from "../waiting/follow.ts";
import { isStalled, requirePostgres, unreadiness } from "../cluster/resource.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { isOpen } from "../../api/transfer.ts";
import { progressOf } from "../transfer/progress.ts";

/** Copies a database and waits until the copy is ready. */
export async function copy(invocation: Invocation): Promise<void> {
  const { kubectl, name, className, from, clock, print, ifStopped } = invocation;
  const source = requirePostgres(await kubectl.database(name));
  const onServer = source.status?.restorePoints?.find((each) => each.kind !== "Backup" && each.name === from);
  const isFromBackup = from !== undefined && onServer === undefined;
  const backup = isFromBackup ? chooseBackup(invocation, source, from) : undefined;
  if (isFromBackup && backup === undefined) {
    const list = kubectlCommand(invocation, `edb status ${name} --verbose`);
    throw new Error(`${name} has no restore point "${from}". To list them, run: ${list}`);
  }
  if (backup !== undefined) print(`Copying ${backup.description}.`);
  const date = new Date(clock.now()).toISOString().replace(/[-:]|\..*/g, "").replace("T", "-");
  const made = invocation.copy ?? `${shorten(name, 200)}-${date}`;
  const created = await kubectl.create(copyManifest(source, {
    name: made,
    labels: { [COPY_OF_LABEL]: shorten(name, 63) },
    annotations: newCopyRequest(clock.now()),
  }, {
    restoreFrom: { database: { name }, point: (backup ?? onServer)?.name },
    ...(className && { className }),
  }));
  const advice = `Check "${kubectlCommand(invocation, `edb status ${made}`)}".`;
  ifStopped(`The operator goes on with the copy ${made}. ${advice}`);
  await awaitCopy(invocation, created, advice);
  print(`${made} is ready`);
}

/** Returns a new resource that copies `source` into a database like its own. */
function copyManifest(
  source: ExternalDatabase,
  metadata: object,
  overrides: Partial<ExternalDatabase["spec"]>,
): object {
  const { spec, status } = source;
  // The size is only a quota, which the source may exceed.
  const usedGb = Math.ceil((parseQuantity(status?.observed?.used) ?? 0) / GIB);
  return {
    apiVersion: API_VERSION,
    kind: KIND,
    metadata,
    spec: {
      className: status?.className,
      engine: spec.engine,
      version: status?.observed?.version ?? spec.version,
      sizeGb: Math.max(spec.sizeGb, usedGb),
      parameters: spec.parameters,
      backupPolicy: "None",
      ...overrides,
    },
  };
}

/** Waits until a copy is ready, and prints what it lacks. Deletes it if it is refused before it has a database. */
async function awaitCopy(
  invocation: Invocation,
  resource: ExternalDatabase,
  advice: string,
): Promise<ExternalDatabase> {
  const ready = await reach(invocation, resource, {
    remaining(each) {
      const problem = unreadiness(each);
      if (problem === undefined) return undefined;
      const isRunning = isOpen(each.status?.transfer) && !isStalled(each, []);
      return isRunning ? progressOf(each) : problem;
    },
    isUnanswered: ({ status }) => status?.conditions === undefined,
    advice,
    async withdraw({ metadata, status }) {
      if (status?.providerId !== undefined) return undefined;
      await invocation.kubectl.delete(metadata.name);
      return "Nothing was copied.";
    },
  });
  for (const notice of ready.status?.transferHistory?.[0]?.notices ?? []) {
    invocation.warn(notice);
  }
  return ready;
}

/** Cuts a name so that it stays valid. */
function shorten(name: string, length: number): string {
  return name.slice(0, length).replace(/[.-]+$/, "");
}
