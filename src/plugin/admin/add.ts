/**
 * `kubectl edb server add` adds a server to a class.
 *
 * Only the operator can tell whether it reaches a server, and it tries only listed ones. The command therefore lists
 * the server first, and takes it out again if it would hinder the others.
 *
 * @module
 */
import type { ClassStatus } from "../../api/class_schema.ts";
import { parseUrl } from "../../api/server_list.ts";
import { sentence } from "../../util/text.ts";
import type { Invocation } from "../invocation.ts";
import { readHidden } from "../terminal/programs.ts";
import { awaitCheck, readForEdit, revert, writeLines } from "./server_secret.ts";
import { publishedModes, tlsWarning } from "./tls_change.ts";

/** How long the operator may retry a server that does not respond. Its first check can simply be slow. */
const PATIENCE_MS = 20_000;

/** Throws unless the server works. */
export async function addServer(invocation: Invocation): Promise<void> {
  const { name, replace, print, warn, clock, timeoutMs } = invocation;
  const { stored, format, lines, servers } = await readForEdit(invocation);
  const example = `${format.schemes[0]}://USER:PASSWORD@HOST:${format.defaultPort}`;
  const url = (await readHidden(`URL, as in ${example} (not shown): `)).trim();
  const invalid = (why: string) => new Error(`The URL on the standard input is invalid: ${why}.`);
  if (/\p{Cc}/u.test(url)) throw invalid("it must be one line, without control characters");
  const { host, port } = parseUrl(url, format, invalid);
  const address = `${host}:${port}`;
  const index = (servers.find((each) => each.address === address)?.line ?? 0) - 1;
  const listed = lines[index];
  if (listed && !replace) {
    throw new Error(`${address} is already listed. To change its login or options, add --replace.`);
  }
  if (!listed && replace) throw new Error(`${address} is not listed. To add it, leave out --replace.`);

  const line = listed ? withOptionsOf(listed, url) : url;
  // Compare a new server with all listed ones. With --replace, compare the server with its previous URL.
  const compared = listed ? servers.filter((each) => each.address === address) : servers;
  const modesInUse = compared.length > 0 ? compared : await publishedModes(invocation);
  const warning = tlsWarning(parseUrl(line, format, invalid), modesInUse);

  const written = await writeLines(invocation, stored, listed ? lines.with(index, line) : [...lines, line]);
  print(`Waiting for the operator to check ${address}.`);
  const giveUpAt = clock.monotonic() + Math.min(PATIENCE_MS, timeoutMs / 2);
  const status = await awaitCheck(
    invocation,
    written,
    (status) => !isSilent(status, address) || clock.monotonic() >= giveUpAt,
  );
  const blocker = blockerIn(status, address);
  if (blocker !== undefined) {
    print(sentence(blocker));
    await revert(invocation, stored, written);
    throw new Error(
      `${address} does not work, so the Secret is as it was before. Fix the cause, and repeat the command.`,
    );
  }
  if (warning !== undefined) warn(warning);
  const { message, version } = status.servers!.find((each) => each.address === address)!;
  if (message !== undefined) {
    throw new Error(`${address} is now listed, but is not ready. ${sentence(message)}`);
  }
  print(`${address} works, and is in the class ${name}. Its version is ${version}.`);
}

function isSilent({ servers = [], conditions = [] }: ClassStatus, address: string): boolean {
  return !servers.some((each) => each.address === address && each.reachable) &&
    conditions.some(({ reason }) => reason === "ProviderUnavailable");
}

/** A new password must not undo a cordon, or weaken the TLS mode. */
function withOptionsOf(listed: string, url: string): string {
  const merged = new URL(url);
  const options = new Map([...new URL(listed).searchParams, ...merged.searchParams]);
  merged.search = `${new URLSearchParams([...options])}`;
  return merged.href;
}

/** Returns why the server must not stay. One that was never read holds up creates, and a clone disables its original. */
function blockerIn({ servers = [], conditions }: ClassStatus, address: string): string | undefined {
  const ready = conditions?.find(({ type }) => type === "Ready");
  const server = servers.find((each) => each.address === address);
  if (server === undefined || ready?.reason === "CredentialsMissing") {
    return ready?.message ?? "The class does not list it";
  }
  if (!server.reachable || server.message === undefined) return server.message;
  const duplicate = servers.find((each) =>
    each !== server && each.identity === server.identity && each.message !== undefined
  );
  return duplicate &&
    `${address} has the identity of ${duplicate.address}, which is already listed. It is the same server or a clone of it`;
}
