/**
 * Reads the server list and the CA bundles that it names.
 *
 * @module
 */
import {
  invalidLine,
  LIST,
  parseServers,
  type ServerAddress,
  type UrlFormat,
} from "../../api/server_list.ts";
import type { Clock } from "../../util/clock.ts";
import { readConfigFile } from "../files.ts";

/** Where the server list comes from. */
export interface ServerListOptions {
  readonly clock: Clock;
  /** Returns the current list. It is called for every provider call, so it must be cheap. */
  readonly readServers: () => Promise<string>;
  /** Returns the CA bundle for URLs without `sslrootcert`. */
  readonly readCa?: (() => Promise<string | undefined>) | undefined;
}

/** Reads the server list and its CA bundles. Errors never include their content. */
export async function readServerList(
  options: ServerListOptions,
  format: UrlFormat,
): Promise<ServerAddress[]> {
  const addresses = parseServers(await options.readServers(), format);
  return await Promise.all(addresses.map((address) => withCa(address, options)));
}

async function withCa(
  address: ServerAddress,
  { clock, readCa }: ServerListOptions,
): Promise<ServerAddress> {
  const { caFile, line, sslmode, clientSslmode = sslmode } = address;
  if (caFile === "system" || (sslmode === "disable" && clientSslmode === "disable")) return address;
  const pem = caFile === undefined
    ? await readCa?.()
    : await readConfigFile(caFile, `the sslrootcert file on line ${line} of ${LIST}`, { clock });
  if (pem !== undefined) return { ...address, caCert: certificatesOf(pem) };
  // verify-ca skips the host name check, so trusting the public CAs would accept anyone's certificate.
  if (sslmode === "verify-ca") throw invalidLine(line, "verify-ca requires ca.crt or sslrootcert");
  return address;
}

/** Returns a likely cause of a refused login. Passwords are not trimmed, because whitespace can be a part of one. */
export function whitespaceHint({ password = "" }: ServerAddress): string | undefined {
  if (password === password.trim()) return undefined;
  const found = /[\r\n]$/.test(password) ? "ends in a newline" : "starts or ends with whitespace";
  return `The password in the class's Secret ${found}. Unless that is intended, an administrator must ` +
    "store it again, for example with printf %s instead of echo";
}

/** Returns only the certificates of a PEM bundle, because tenants receive it and it may include a private key. */
function certificatesOf(pem: string): string {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[\sA-Za-z0-9+/=]+-----END CERTIFICATE-----/g);
  if (blocks === null) throw new Error("the CA bundle has no PEM certificate");
  return `${blocks.join("\n")}\n`;
}
