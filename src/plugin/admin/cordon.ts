/**
 * `kubectl edb server cordon` and `uncordon` decide whether a server gets new databases.
 *
 * @module
 */
import type { StoredSecret } from "../../kube/secrets_port.ts";
import type { Invocation } from "../invocation.ts";
import { namedServer } from "./named_server.ts";
import {
  awaitCheck,
  type ListedServer,
  readForEdit,
  type ServerSecret,
  writeLines,
} from "./server_secret.ts";

/** Runs either command, and waits for the operator, so that a drain can follow. */
export async function setCordon(invocation: Invocation): Promise<void> {
  const { verb, name, print } = invocation;
  const secret = await readForEdit(invocation);
  const server = namedServer(name, secret.servers, invocation.server!);
  const cordons = verb === "server cordon";
  const { servers } = await awaitCheck(invocation, await writeCordon(invocation, secret, server, cordons));
  const state = cordons ? "cordoned. It keeps its databases, and gets no new ones" : "uncordoned";
  print(`${server.address} is ${state}.`);
  if (servers?.every(({ cordoned }) => cordoned)) {
    invocation.warn("All servers are cordoned, so new resources must wait.");
  }
}

/** Sets or removes the option, if need be, and returns the Secret. The rest of the line stays as it was written. */
export async function writeCordon(
  invocation: Invocation,
  { stored, lines }: ServerSecret,
  { line, cordoned }: ListedServer,
  cordons: boolean,
): Promise<StoredSecret> {
  if (cordons === (cordoned === true)) return stored;
  const url = lines[line - 1]!.trim();
  const [base = "", query = ""] = url.split(/\?(.*)/);
  const options = query.split("&").filter((each) =>
    each !== "" && !new URLSearchParams(each).has("cordoned")
  );
  if (cordons) options.push("cordoned=true");
  const changed = options.length === 0 ? base : `${base}?${options.join("&")}`;
  return await writeLines(
    invocation,
    stored,
    lines.with(line - 1, lines[line - 1]!.replace(url, () => changed)),
  );
}
