/**
 * `kubectl edb server remove` takes a server out of a class. It changes nothing on the server.
 *
 * @module
 */
import type { ClassServer, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { pointsByPlace } from "../../api/listed_points.ts";
import { serverOf } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { isOpen } from "../../api/transfer.ts";
import type { StoredSecret } from "../../kube/secrets_port.ts";
import type { Invocation } from "../invocation.ts";
import { nameOf } from "../cluster/resource.ts";
import { DetailedError } from "../terminal/detailed_error.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { writeCordon } from "./cordon.ts";
import { isStandby, namedServer } from "./named_server.ts";
import { refreshClass } from "./refresh.ts";
import {
  awaitCheck,
  type EditableSecret,
  type ListedServer,
  readForEdit,
  revert,
  writeLines,
} from "./server_secret.ts";

/** Without `--lost`, throws unless the operator is known to keep no data on the server. */
export async function removeServer(invocation: Invocation): Promise<void> {
  const { name, lost, print } = invocation;
  const secret = await readForEdit(invocation);
  const server = namedServer(name, secret.servers, invocation.server!);
  const isLast = secret.servers.length === 1;
  if (isLast && !lost) {
    throw new Error(
      `${server.address} is the class's only server. Add another one first or, if it is lost, add --lost.`,
    );
  }
  if (lost) await requireLost(invocation, secret, server);
  const stored = lost ? secret.stored : await requireEmpty(invocation, secret, server);
  await awaitCheck(
    invocation,
    await writeLines(invocation, stored, secret.lines.toSpliced(server.line - 1, 1)),
  );
  print(`${server.address} is removed from the class ${name}. Nothing on the server was changed.`);
  const add = kubectlCommand(invocation, `edb server add ${name}`);
  if (lost) print(`Its databases are no longer managed. To undo this, give its URL to "${add}".`);
  if (isLast) print(`The class does nothing until it has a server. Run "${add}".`);
}

/** Throws if the server responds and has resources in service, unless `--confirm` repeats its address. */
async function requireLost(
  invocation: Invocation,
  { classes }: EditableSecret,
  { address }: ListedServer,
): Promise<void> {
  const { kubectl, name, confirmedAddress } = invocation;
  if (confirmedAddress === address) return;
  if (confirmedAddress !== undefined) {
    throw new Error(`--confirm must repeat the server's address, ${address}. Nothing was changed.`);
  }
  const readyResources = async ({ status: { servers = [] } = {} }: ExternalDatabaseClass) => {
    const { identity, reachable } = servers.find((each) => each.address === address) ?? {};
    if (!reachable || isStandby(address, servers)) return [];
    return (await kubectl.listAll()).filter(({ status: { className, providerId = "", conditions } = {} }) =>
      classes.some(({ metadata }) => metadata.name === className) && serverOf(providerId) === identity &&
      conditions?.some(({ type, status, reason }) =>
        type === "Ready" && (status === "True" || reason === "ServerReadOnly")
      )
    );
  };
  if ((await readyResources(await kubectl.databaseClass(name))).length === 0) return;
  // The server can have failed since the operator last checked it.
  const ready = await readyResources(await refreshClass(invocation));
  if (ready.length === 0) return;
  throw new DetailedError(`${address} responds, and these resources on it are in service:`, [
    ...ready.map((each) => `  ${nameOf(each)}`),
    "A recovery would give them older data while this server still takes writes. Nothing was changed.",
    `If it is the right server, turn it off first, or add --confirm=${address}`,
  ]);
}

/** Cordons the server, so that no database arrives after the operator has listed them. Returns that Secret. */
async function requireEmpty(
  invocation: Invocation,
  secret: EditableSecret,
  server: ListedServer,
): Promise<StoredSecret> {
  const { kubectl, print } = invocation;
  const { address } = server;
  await awaitCheck(invocation, secret.stored); // Without an operator, nothing should change.
  const cordoned = await writeCordon(invocation, secret, server, true);
  const isRead = (each: ClassServer) =>
    each.address !== address || each.held !== undefined || each.message !== undefined;
  const reasons: string[] = [];
  for (const { metadata: { name } } of secret.classes) {
    const { servers = [] } = await awaitCheck(
      { ...invocation, name },
      cordoned,
      ({ servers = [] }) => servers.every(isRead),
    );
    reasons.push(...reasonsToKeep(address, servers, await kubectl.listAll()));
  }
  if (reasons.length === 0) return cordoned;
  for (const reason of new Set(reasons)) print(reason);
  if (!server.cordoned) await revert(invocation, secret.stored, cordoned);
  throw new Error(
    `The operator may still keep data on ${address}, so the Secret is as it was before. Move or drop that data, ` +
      "or wait if it has an expiry. If the server is lost, or you give up its data, add --lost.",
  );
}

/** Describes the data that the operator keeps on a cordoned server, or why that is not known. */
export function reasonsToKeep(
  address: string,
  servers: readonly ClassServer[],
  resources: readonly ExternalDatabase[],
): string[] {
  const { identity, held, message } = servers.find((each) => each.address === address) ?? {};
  if (isStandby(address, servers)) return [];
  if (message !== undefined || held === undefined) {
    return [message ?? `The operator has not read ${address}.`];
  }
  // A resource can be newer than the last poll, and can have restore points although its database is missing.
  const users = resources.filter((each) => idsOf(each).some((id) => serverOf(id) === identity)).map(nameOf);
  return [
    ...held.map(({ id, resource = "unknown", state, purgeAt }) =>
      `${resource} (${id}): ${state}${purgeAt === undefined ? "" : `, and kept until at least ${purgeAt}`}`
    ),
    ...users.filter((name) => !held.some(({ resource }) => resource === name)).map((name) =>
      `${name} uses the server`
    ),
  ];
}

/** Returns the IDs of a resource's databases or, during a create, the identity of the chosen server. */
function idsOf(
  { status: { providerId, internal, restorePoints, transfer } = {} }: ExternalDatabase,
): string[] {
  const inTransfer = isOpen(transfer) ? [transfer.source.providerId, transfer.target] : [];
  const { leftBehind } = pointsByPlace({ restorePoints });
  return [providerId ?? internal?.server, ...leftBehind.map((old) => old.providerId), ...inTransfer].filter((
    id,
  ) => id !== undefined);
}
