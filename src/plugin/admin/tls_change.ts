/**
 * Compares the TLS modes of a new server URL with those in use. A database that is moved or recovered gets the
 * modes of its new server, and applications notice that only when they restart.
 *
 * @module
 */
import { type ServerAddress, SSL_MODES, type SslMode } from "../../api/server_list.ts";
import type { Invocation } from "../invocation.ts";

/** The operator's mode and, if it differs, that of applications. */
export type TlsModes = Pick<ServerAddress, "sslmode" | "clientSslmode">;

/** Returns a warning if `added` is weaker than a mode in use, or is the first to make applications need a CA. */
export function tlsWarning(added: TlsModes, inUse: readonly TlsModes[]): string | undefined {
  if (inUse.length === 0) return undefined;
  const ofOperator = strongest(inUse.map(({ sslmode }) => sslmode));
  const ofApplications = strongest(inUse.map(clientMode));
  const mode = clientMode(added);
  const sslmode = strongest([added.sslmode, ofOperator]);
  const needsClientMode = added.clientSslmode !== undefined || ofApplications !== sslmode;
  const options = `sslmode=${sslmode}${needsClientMode ? `&clientSslmode=${ofApplications}` : ""}`;
  const fix = `repeat the command with --replace, and with "${options}" in the URL.`;

  if (isWeaker(mode, ofApplications)) {
    return `Applications get sslmode=${mode} on this server, which is weaker than their current ` +
      `${ofApplications}. To keep that mode, ${fix}`;
  }
  if (isWeaker(added.sslmode, ofOperator)) {
    return `The operator uses sslmode=${added.sslmode} on this server, which is weaker than its current ` +
      `${ofOperator}. To keep that mode, ${fix}`;
  }
  if (needsCa(mode) && !needsCa(ofApplications)) {
    return `Applications get sslmode=${mode} on this server, so they cannot connect without its CA certificate. ` +
      `If they do not have that yet, ${fix}`;
  }
  return undefined;
}

/**
 * Returns the mode in one connection Secret of the class. After the class's only server was removed, nothing else
 * records it. Returns none if there is no such Secret, or the user may not read it.
 */
export async function publishedModes({ kubectl, name }: Invocation): Promise<TlsModes[]> {
  const resource = (await kubectl.listAll()).find(({ status }) =>
    status?.className === name && status.binding
  );
  if (resource === undefined) return [];
  const { metadata, status } = resource;
  const secret = await kubectl.inNamespace(metadata.namespace).visibleSecret(status!.binding!.name);
  if (secret === undefined) return [];
  return [{
    sslmode: SSL_MODES.find((mode) => mode === secret.sslmode) ?? "prefer",
    clientSslmode: undefined,
  }];
}

function clientMode({ sslmode, clientSslmode }: TlsModes): SslMode {
  return clientSslmode ?? sslmode;
}

function isWeaker(mode: SslMode, other: SslMode): boolean {
  return SSL_MODES.indexOf(mode) < SSL_MODES.indexOf(other);
}

function strongest(modes: readonly SslMode[]): SslMode {
  return modes.reduce((best, mode) => isWeaker(best, mode) ? mode : best);
}

function needsCa(mode: SslMode): boolean {
  return !isWeaker(mode, "verify-ca");
}
