/**
 * What the definitions of the SQL providers share.
 *
 * @module
 */
import * as z from "zod";
import { IDENTITY, isEndpoint, isHost, isPort, serversIn, SSL_MODES } from "../../api/server_list.ts";
import { ClassError, type ClassRequest } from "../definition.ts";
import type { ServerListOptions } from "./server_list.ts";

/** The class parameter that limits the connections of each user. */
export const connectionLimit = z.string().regex(/^[1-9]\d{0,5}$/, "must be a number from 1 to 999999")
  .transform(Number).optional();

/** A class parameter with which names must start. */
export const namePrefix = z.string().regex(
  /^([a-z][a-z0-9_]{0,15})?$/,
  "must start with a lowercase letter and have at most 16 lowercase letters, digits and _",
).optional();

/** The class parameter that lets resources rebuild the lost records of their databases. */
export const rebuildRecords = z.enum(["true", "false"]).transform((text) => text === "true").optional();

/** The parts of a server's URL that are class parameters, unless the Secret has the key `servers`. */
export const urlOptions = z.object({
  host: z.string().refine(isHost, "must be a host name or an IP address, without a port"),
  port: z.string().refine(isPort, "must be a number from 1 to 65535"),
  sslmode: z.enum(SSL_MODES),
  identity: z.string().regex(IDENTITY, "must have 15 to 20 digits"),
  clientEndpoint: z.string().refine(isEndpoint, "must be host:port"),
  clientSslmode: z.enum(SSL_MODES),
  sslrootcert: z.string(),
  connect_timeout: z.string().regex(/^\d{1,9}$/, "must be a whole number of seconds"),
}).partial();

type UrlOptions = z.output<typeof urlOptions>;

/** Describes the keys of the class's Secret. */
export const SECRET_KEYS =
  "servers, with one URL per line, or host, port, username, password, database and sslmode; optionally ca.crt. " +
  "The parameters host, port and sslmode override those keys";

/** Returns the provider options that read the server list. Throws a {@linkcode ClassError} if there is none. */
export function serverListOf(
  { provider, parameters, credentials }: ClassRequest<UrlOptions>,
): Omit<ServerListOptions, "clock"> {
  if (credentials === undefined) {
    throw new ClassError(
      'credentialsSecretRef is missing. Reference a Secret whose "servers" key has one URL per line',
    );
  }
  return {
    readServers: async () => serversIn(await credentials(), provider, urlOptions.parse(parameters)),
    readCa: async () => (await credentials())["ca.crt"],
  };
}
