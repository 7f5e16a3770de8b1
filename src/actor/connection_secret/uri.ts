/**
 * Builds connection URIs in the form that each engine's clients accept.
 *
 * @module
 */
import { type ConnectionDetails, isComplete } from "../../resource/model/connection_secret.ts";

type Parameters = Readonly<Record<string, string | undefined>>;

/**
 * The parameters of each JDBC driver for libpq's TLS modes. MariaDB's driver reads `sslMode` from version 3,
 * and the other parameters before that.
 */
const JDBC_TLS: Readonly<Record<string, Readonly<Record<string, Parameters>>>> = {
  mysql: {
    "require": { sslMode: "REQUIRED" },
    "verify-ca": { sslMode: "VERIFY_CA" },
    "verify-full": { sslMode: "VERIFY_IDENTITY" },
  },
  mariadb: {
    "require": { sslMode: "trust", useSsl: "true", trustServerCertificate: "true" },
    "verify-ca": { sslMode: "verify-ca", useSsl: "true", disableSslHostnameVerification: "true" },
    "verify-full": { sslMode: "verify-full", useSsl: "true" },
  },
};

/**
 * Returns the RFC 3986 connection URI, or `undefined` if the details are incomplete. A MySQL URI has no
 * parameters, because each driver's TLS parameter is an error in another driver.
 */
export function uriOf(facts: ConnectionDetails, password: string): string | undefined {
  if (!isComplete(facts)) return undefined;
  const login = [facts.username ?? "", password].map(percentEncoded).join(":");
  return `${facts.type}://${login}@${location(facts)}${query(libpqTls(facts))}`;
}

/** Returns the JDBC URL with credentials, or `undefined` if the details are incomplete or the engine is unsupported. */
export function jdbcUriOf(facts: ConnectionDetails, password: string): string | undefined {
  const { type, jdbcScheme = type, username: user, sslmode = "" } = facts;
  if (!isComplete(facts) || (type !== "postgresql" && type !== "mysql")) return undefined;
  const tls = JDBC_TLS[jdbcScheme]?.[sslmode] ?? libpqTls(facts);
  const address = `jdbc:${jdbcScheme}://${location(facts)}`;
  if (jdbcScheme !== "mariadb") return address + query({ user, password, ...tls });
  // MariaDB's driver decodes nothing, so its URL cannot hold a password with an ampersand.
  return address + query({ user, password: password.includes("&") ? undefined : password, ...tls }, String);
}

function libpqTls({ type, sslmode }: ConnectionDetails): Parameters {
  // Omit `sslmode` when TLS is optional. libpq treats TLS as optional by default, and node-postgres would
  // interpret `prefer` or `allow` as requiring TLS.
  return type !== "postgresql" || sslmode === "prefer" || sslmode === "allow" ? {} : { sslmode };
}

function location({ host = "", port, database = "" }: ConnectionDetails): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}/${percentEncoded(database)}`;
}

function query(parameters: Parameters, encode = percentEncoded): string {
  const pairs = Object.entries(parameters).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encode(value)}`
  );
  return pairs.length === 0 ? "" : `?${pairs.join("&")}`;
}

/** Escapes all RFC 3986 reserved characters, including those that `encodeURIComponent` skips. */
function percentEncoded(part: string): string {
  const escape = (c: string) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(part).replace(/[!'()*]/g, escape);
}
