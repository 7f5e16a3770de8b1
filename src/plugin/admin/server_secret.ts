/**
 * Reads and edits the list of servers in a class's Secret. No message has a line of it, which holds a password.
 *
 * @module
 */
import type { ClassStatus, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { isOlderVersion } from "../../api/resource_version.ts";
import {
  parseServers,
  type ServerAddress,
  serversIn,
  URL_FORMATS,
  URL_PARTS,
  type UrlFormat,
} from "../../api/server_list.ts";
import { secretTexts, type StoredSecret } from "../../kube/secrets_port.ts";
import { formatDuration } from "../../util/format_duration.ts";
import type { Invocation } from "../invocation.ts";
import { poll, watchedClass } from "../waiting/poll.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { managingTool } from "./managing_tool.ts";

/** A server in the Secret, with the identity that the class reports for it. */
export interface ListedServer extends ServerAddress {
  readonly address: string;
}

/** One version of a class's Secret. */
export interface ServerSecret {
  readonly stored: StoredSecret;
  readonly format: UrlFormat;
  /** The lines of the key `servers`, or else the URL that the keys of a single server describe. */
  readonly lines: readonly string[];
  readonly servers: readonly ListedServer[];
}

/** A Secret that the plugin may change. */
export interface EditableSecret extends ServerSecret {
  /** The classes that use it. */
  readonly classes: readonly ExternalDatabaseClass[];
}

/** Reads the Secret of a class. */
export async function readServers(
  { kubectl }: Invocation,
  databaseClass: ExternalDatabaseClass,
): Promise<ServerSecret> {
  const { metadata, spec: { provider, credentialsSecretRef: ref }, status } = databaseClass;
  const format = URL_FORMATS.get(provider);
  if (format === undefined || ref === undefined) {
    throw new Error(`The class ${metadata.name} has no list of servers.`);
  }
  // A guess could put the operator's password into a tenant's Secret of the same name.
  const namespace = secretNamespace(databaseClass);
  if (namespace === undefined) {
    throw new Error(
      `Nothing has answered for the class ${metadata.name}, so the namespace of its Secret is not known. ` +
        "Check that the operator runs, or set spec.credentialsSecretRef.namespace.",
    );
  }
  const stored = await kubectl.inNamespace(namespace).storedSecret(ref.name);
  const text = serversIn(secretTexts(stored.data), provider, urlParameters(databaseClass));
  const hasUrl = /^\s*[^#\s]/m.test(text);
  const servers = (hasUrl ? parseServers(text, format) : []).map((server) => {
    const address = `${server.host}:${server.port}`;
    return {
      ...server,
      address,
      identity: status?.servers?.find((each) => each.address === address)?.identity,
    };
  });
  return { stored, format, servers, lines: text === "" ? [] : text.replace(/\n$/, "").split("\n") };
}

/** Reads the Secret of the command's class. Throws unless the plugin may change it. */
export async function readForEdit(invocation: Invocation): Promise<EditableSecret> {
  const { kubectl } = invocation;
  const secret = await readServers(invocation, await kubectl.databaseClass(invocation.name));
  const { namespace, name } = secret.stored.metadata;
  const tool = managingTool(secret.stored.metadata);
  if (tool !== undefined) {
    throw new Error(
      `The Secret ${namespace}/${name} is managed by ${tool}, which could revert a change. ` +
        "Edit it at its source, as in docs/reference/database-servers.md#the-server-list.",
    );
  }
  const classes = (await kubectl.classes()).filter((each) =>
    each.spec.credentialsSecretRef?.name === name && secretNamespace(each) === namespace
  );
  for (const each of classes) {
    const [parameter] = Object.keys(urlParameters(each));
    if (parameter === undefined) continue;
    throw new Error(
      `The class ${each.metadata.name} sets parameters.${parameter}, which does not work with a list of servers. ` +
        "Move it into a URL, as in docs/tasks/administrator/prepare-for-production.md#if-the-class-has-connection-parameters.",
    );
  }
  return { ...secret, classes };
}

function secretNamespace({ spec, status }: ExternalDatabaseClass): string | undefined {
  return spec.credentialsSecretRef?.namespace ?? status?.observedSecret?.namespace;
}

function urlParameters({ spec }: ExternalDatabaseClass): Record<string, string> {
  return Object.fromEntries(Object.entries(spec.parameters ?? {}).filter(([key]) => URL_PARTS.includes(key)));
}

/** Stores a list in place of the version `before`, and returns the new version. */
export async function writeLines(
  invocation: Invocation,
  before: StoredSecret,
  lines: readonly string[],
): Promise<StoredSecret> {
  const text = lines.map((line) => `${line}\n`).join("");
  const after = await setList(invocation, before, new TextEncoder().encode(text).toBase64());
  if (before.data?.servers === undefined) {
    invocation.print(
      'The Secret now has the key "servers", which takes precedence over "host", "password" and the like.',
    );
  }
  return after;
}

/** Undoes the change from `before` to `after`. It waits for the operator, because the next command may read the status. */
export async function revert(
  invocation: Invocation,
  before: StoredSecret,
  after: StoredSecret,
): Promise<void> {
  await awaitCheck(invocation, await setList(invocation, after, before.data?.servers ?? null));
}

async function setList(
  invocation: Invocation,
  before: StoredSecret,
  servers: string | null,
): Promise<StoredSecret> {
  const { kubectl, name, ifStopped } = invocation;
  const check = `Check "${kubectlCommand(invocation, `edb server list ${name}`)}"`;
  ifStopped(`If the Secret has changed meanwhile, it was not overwritten. ${check}, and try again.`);
  const after = await kubectl.inNamespace(before.metadata.namespace).patchSecret(before, { servers });
  ifStopped(`The Secret was changed. ${check}.`);
  return after;
}

/** Returns whether the operator has checked the servers in this version of the Secret. */
export function hasChecked({ observedSecret }: ClassStatus, { metadata }: StoredSecret): boolean {
  const version = observedSecret?.resourceVersion;
  return version !== undefined && !isOlderVersion(version, metadata.resourceVersion);
}

/** Returns the class's status once it describes this version of the Secret, and `isComplete`. */
export async function awaitCheck(
  invocation: Invocation,
  secret: StoredSecret,
  isComplete: (status: ClassStatus) => boolean = () => true,
): Promise<ClassStatus> {
  const { kubectl, name, timeoutMs } = invocation;
  const known = await kubectl.databaseClass(name);
  const read = async () => (await watchedClass(invocation, known)).status ?? {};
  const isDone = (status: ClassStatus) => hasChecked(status, secret) && isComplete(status);
  const status = await poll(invocation, { read, isDone });
  if (isDone(status)) return status;
  const list = kubectlCommand(invocation, `edb server list ${name}`);
  throw new Error(
    `Timed out after ${formatDuration(timeoutMs)}. The operator has not checked the servers, and any ` +
      `change stays in the Secret. Make sure that the operator runs, and check "${list}".`,
  );
}
