/**
 * Builds connection URIs in the form that each engine's clients accept.
 *
 * @module
 */
import { type ConnectionDetails, isComplete } from "../../statechart/model/connection_secret.ts";

type Parameters = Readonly<Record<string, string | undefined>>;

/** MySQL's names for libpq's TLS modes. */
const MYSQL_MODES: Parameters = {
  "require": "REQUIRED",
  "verify-ca": "VERIFY_CA",
  "verify-full": "VERIFY_IDENTITY",
};

/** Returns the RFC 3986 connection URI, or `undefined` if the details are incomplete. */
export function uriOf(facts: ConnectionDetails, password: string): string | undefined {
  if (!isComplete(facts)) return undefined;
  const login = [facts.username ?? "", password].map(percentEncoded).join(":");
  return `${facts.type}://${login}@${location(facts)}${query(tlsParameters(facts))}`;
}

/** Returns the JDBC URL with credentials, or `undefined` if the details are incomplete or the engine is unsupported. */
export function jdbcUriOf(facts: ConnectionDetails, password: string): string | undefined {
  const { type, username: user, sslmode = "" } = facts;
  if (!isComplete(facts) || (type !== "postgresql" && type !== "mysql")) return undefined;
  const tls = type === "mysql" ? { sslMode: MYSQL_MODES[sslmode] } : tlsParameters(facts);
  return `jdbc:${type}://${location(facts)}${query({ user, password, ...tls })}`;
}

function tlsParameters({ type, sslmode }: ConnectionDetails): Parameters {
  // Omit `sslmode` when TLS is optional. libpq treats TLS as optional by default, and node-postgres would
  // interpret `prefer` or `allow` as requiring TLS.
  if (sslmode === undefined || sslmode === "prefer" || sslmode === "allow") return {};
  if (type === "postgresql") return { sslmode };
  if (type !== "mysql" || sslmode === "disable") return {};
  // mysql2 ignores the standard ssl-mode parameter and would connect in plaintext.
  const ssl = { rejectUnauthorized: sslmode !== "require", verifyIdentity: sslmode === "verify-full" };
  return { "ssl-mode": MYSQL_MODES[sslmode], ssl: JSON.stringify(ssl) };
}

function location({ host = "", port, database = "" }: ConnectionDetails): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}/${percentEncoded(database)}`;
}

function query(parameters: Parameters): string {
  const pairs = Object.entries(parameters).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${percentEncoded(value)}`
  );
  return pairs.length === 0 ? "" : `?${pairs.join("&")}`;
}

/** Escapes all RFC 3986 reserved characters, including those that `encodeURIComponent` skips. */
function percentEncoded(part: string): string {
  return encodeURIComponent(part).replace(
    /[!'()*]/g,
    (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
