/**
 * `kubectl edb server list` shows the servers in a class's Secret, and what the operator knows about them.
 *
 * @module
 */
import type { ClassServer } from "../../api/class_schema.ts";
import { serverOf } from "../../api/provider_id.ts";
import { alignColumns } from "../../util/columns.ts";
import type { Invocation } from "../invocation.ts";
import { hasChecked, readServers } from "./server_secret.ts";
import { printJson } from "../terminal/json.ts";

/** Prints a row for each server, and then the class's problems. */
export async function listServers(invocation: Invocation): Promise<void> {
  const { kubectl, name, output, print, warn } = invocation;
  const databaseClass = await kubectl.databaseClass(name);
  const { status = {} } = databaseClass;
  const { servers, stored } = await readServers(invocation, databaseClass);
  const recorded = (await kubectl.listAll()).flatMap(({ status }) => status?.providerId ?? []);
  const rows = servers.map(({ address, cordoned = false, sslmode }) => {
    const seen = status.servers?.find((each) => each.address === address);
    const { version, databases: counted, identity, message } = seen ?? {};
    // A resource can be newer than the class's status.
    const inUse = new Set(recorded.filter((id) => serverOf(id) === identity)).size;
    const databases = counted === undefined ? undefined : Math.max(counted, inUse);
    return { address, state: stateOf(seen), cordoned, version, databases, sslmode, identity, message };
  });
  if (output === "json") printJson(invocation, { servers: rows });
  else {
    const cells = rows.map(({ address, state, cordoned, version, databases, sslmode, identity }) =>
      [address, cordoned ? `${state},Cordoned` : state, version, databases, sslmode, identity].map((cell) =>
        `${cell ?? "<unknown>"}`
      )
    );
    const header = ["SERVER", "STATUS", "VERSION", "DATABASES", "SSLMODE", "IDENTITY"];
    for (const line of alignColumns([header, ...cells])) print(line.trimEnd());
  }
  const problems = status.conditions?.filter(({ type, status }) =>
    ["Ready", "Configured"].includes(type) && status === "False"
  );
  const messages = [...status.servers ?? [], ...problems ?? []].flatMap(({ message }) => message ?? []);
  for (const message of messages) warn(message);
  if (!hasChecked(status, stored)) {
    warn("Nothing has answered since the Secret last changed. If this lasts, check that the operator runs.");
  }
}

function stateOf(server: ClassServer | undefined): string {
  if (server === undefined) return "Unchecked";
  if (!server.reachable) return "Unreachable";
  return server.message === undefined ? "Ready" : "NotReady";
}
