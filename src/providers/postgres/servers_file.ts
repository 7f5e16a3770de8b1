/**
 * Parses the server list, which has one connection URL per line. Using a file keeps passwords off the command
 * line.
 *
 * @module
 */

/** A parsed connection URL. */
export interface ServerAddress {
  /** The line number, starting at 1. */
  readonly line: number;
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string | undefined;
  /** The maintenance database that the operator connects to. */
  readonly database: string;
  readonly tls: boolean;
  /** Path of a CA bundle that replaces the system's. */
  readonly caFile: string | undefined;
  /** Overrides the system identifier in database ids, to keep them stable after `pg_upgrade`. */
  readonly identity: string | undefined;
}

const PARAMETERS = ["sslmode", "sslrootcert", "identity"];
const TLS_MODES = ["disable", "require", "verify-ca", "verify-full"];

/** Parses a server list. Errors give the line number but not the line, which contains a password. */
export function parseServers(text: string): ServerAddress[] {
  const servers: ServerAddress[] = [];
  for (const [index, raw] of text.split("\n").entries()) {
    const line = raw.trim();
    if (line === "" || line.startsWith("#")) continue;
    servers.push(parseLine(line, index + 1));
  }
  if (servers.length === 0) throw new Error("no servers are listed. Add one postgres:// URL per line");
  const seen = new Map<string, number>();
  for (const { host, port, line } of servers) {
    const first = seen.get(`${host}:${port}`);
    if (first !== undefined) throw new Error(`lines ${first} and ${line} name the same server`);
    seen.set(`${host}:${port}`, line);
  }
  return servers;
}

function parseLine(text: string, line: number): ServerAddress {
  const wrong = (what: string) => new Error(`line ${line}: ${what}`);
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !["postgres:", "postgresql:"].includes(url.protocol)) {
    // An example URL would be redacted in logs, so the format is described in parts.
    throw wrong('expected "postgres://", user:password, "@", then host:port/database');
  }
  if (url.hostname === "") throw wrong("the host is missing");
  if (url.username === "") throw wrong("the user is missing");
  if (url.hash !== "") throw wrong('unexpected "#". In a password, write it as %23');
  for (const key of url.searchParams.keys()) {
    if (!PARAMETERS.includes(key)) throw wrong(`unknown URL parameter. Use only ${PARAMETERS.join(", ")}`);
  }
  const mode = url.searchParams.get("sslmode") ?? "disable";
  if (!TLS_MODES.includes(mode)) throw wrong(`sslmode must be one of ${TLS_MODES.join(", ")}`);
  const identity = url.searchParams.get("identity") ?? undefined;
  if (identity !== undefined && !/^\d{15,20}$/.test(identity)) {
    throw wrong("identity must be a system identifier of 15 to 20 digits");
  }
  const decode = (part: string, what: string) => {
    try {
      return decodeURIComponent(part);
    } catch {
      throw wrong(`the ${what} has an unescaped "%". Write it as %25`);
    }
  };
  return {
    line,
    host: url.hostname.replace(/^\[(.*)\]$/, "$1"),
    port: url.port === "" ? 5432 : Number(url.port),
    user: decode(url.username, "user"),
    password: url.password === "" ? undefined : decode(url.password, "password"),
    database: decode(url.pathname.slice(1), "database") || "postgres",
    tls: mode !== "disable",
    caFile: url.searchParams.get("sslrootcert") ?? undefined,
    identity,
  };
}
