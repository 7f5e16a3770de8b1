/**
 * Parses the server list, which has one connection URL per line. The operator and the plugin must agree on it.
 *
 * @module
 */

/** The TLS modes of libpq, which are used for every engine. */
export const SSL_MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;

/** One of {@linkcode SSL_MODES}. */
export type SslMode = typeof SSL_MODES[number];

/** The parts of a connection URL that depend on the engine. */
export interface UrlFormat {
  /** The accepted URL schemes. Error messages suggest the first one. */
  readonly schemes: readonly string[];
  readonly defaultPort: number;
  readonly defaultDatabase: string;
}

/** The format of PostgreSQL connection URLs. */
export const POSTGRES_URL: UrlFormat = {
  schemes: ["postgres", "postgresql"],
  defaultPort: 5432,
  defaultDatabase: "postgres",
};

/** The format of MySQL and MariaDB connection URLs. */
export const MYSQL_URL: UrlFormat = {
  schemes: ["mysql", "mariadb"],
  defaultPort: 3306,
  defaultDatabase: "externaldatabase",
};

/** The formats of the providers that have a server list, by provider. */
export const URL_FORMATS: ReadonlyMap<string, UrlFormat> = new Map([["postgres", POSTGRES_URL], [
  "mysql",
  MYSQL_URL,
]]);

/** A parsed connection URL. */
export interface ServerAddress {
  /** The URL's line number in the server list, starting at 1. */
  readonly line: number;
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string | undefined;
  /** The maintenance database that the operator connects to. */
  readonly database: string;
  readonly sslmode: SslMode;
  /** Path of a CA bundle that replaces the system's. */
  readonly caFile: string | undefined;
  /** The certificates in `caFile`, or else in the class's Secret. The parser does not set them. */
  readonly caCert?: string | undefined;
  /** Time limit for connecting. If it is infinite, only the call's timeout applies. */
  readonly connectMs: number;
  /** The `host:port` to publish in connection Secrets instead of the server's, such as that of a pooler. */
  readonly clientEndpoint: string | undefined;
  /** The TLS mode to publish in connection Secrets instead of `sslmode`. */
  readonly clientSslmode: SslMode | undefined;
  /**
   * The URL's `identity` parameter: the server ID that forms the first part of each database's ID. It
   * replaces the ID that the server reports, so that database IDs survive `pg_upgrade` or a move to a new server.
   */
  readonly identity: string | undefined;
  /** Set if the server keeps its databases but gets no new ones, for example while they are moved away. */
  readonly cordoned?: true;
}

const PARAMETERS = [
  "sslmode",
  "sslrootcert",
  "connect_timeout",
  "identity",
  "clientEndpoint",
  "clientSslmode",
  "cordoned",
];
/** The class parameters that are parts of a URL, and so cannot be combined with a list. */
export const URL_PARTS: readonly string[] = ["host", "port", ...PARAMETERS];
const CONNECT_SECONDS = 10;
/** What messages call the list. */
export const LIST = "the server list in the class's Secret";
/** The form of a server's identity. */
export const IDENTITY = /^\d{15,20}$/;

/** Parses a server list. Errors give the line number but not the line, which contains a password. */
export function parseServers(text: string, format: UrlFormat): ServerAddress[] {
  const servers: ServerAddress[] = [];
  const lines = text.split("\n");
  for (const [index, raw] of lines.entries()) {
    const line = raw.trim();
    if (line === "" || line.startsWith("#")) continue;
    if (lines[index + 1]?.startsWith("@")) {
      throw invalidLine(index + 1, 'the password ends in a newline. Remove the line break before "@"');
    }
    servers.push({ line: index + 1, ...parseUrl(line, format, (why) => invalidLine(index + 1, why)) });
  }
  if (servers.length === 0) {
    throw new Error(`${LIST} has no servers. Add one ${format.schemes[0]}:// URL per line`);
  }
  const seen = new Map<string, number>();
  for (const { host, port, line } of servers) {
    const first = seen.get(`${host}:${port}`);
    if (first !== undefined) throw new Error(`Lines ${first} and ${line} of ${LIST} name the same server`);
    seen.set(`${host}:${port}`, line);
  }
  return servers;
}

/** Returns the error for a line of the list. */
export function invalidLine(line: number, why: string): Error {
  return new Error(`Line ${line} of ${LIST} is invalid: ${why}`);
}

const ENCODING_ADVICE =
  'Percent-encode the user and password: write "#" as %23, "/" as %2F, "?" as %3F, "@" as %40 and "%" as %25';

/** Parses one server's URL. `wrong` makes the error from a reason, which has no part of the URL. */
export function parseUrl(
  text: string,
  format: UrlFormat,
  wrong: (why: string) => Error,
): Omit<ServerAddress, "line"> {
  // These characters end the host, so a part of the password could be taken for the host, and be published.
  if (/^\w+:\/\/.*[#/?].*@/.test(text)) {
    throw wrong(`"#", "/" or "?" comes before an "@". ${ENCODING_ADVICE}`);
  }
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !format.schemes.includes(url.protocol.slice(0, -1))) {
    // The message describes the format piece by piece, because the logger would take a complete example URL
    // for real credentials and redact it.
    throw wrong(`expected "${format.schemes[0]}://", user:password, "@", then host:port/database`);
  }
  if (url.hostname === "") throw wrong("the host is missing");
  if (url.username === "") throw wrong("the user is missing");
  if (url.hash !== "") throw wrong(`unexpected "#". ${ENCODING_ADVICE}`);
  const options = parseOptions(url, wrong);
  const decode = (part: string, what: string) => {
    try {
      return decodeURIComponent(part);
    } catch {
      throw wrong(`the ${what} has an unescaped "%". ${ENCODING_ADVICE}`);
    }
  };
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, "$1"),
    port: url.port === "" ? format.defaultPort : Number(url.port),
    user: decode(url.username, "user"),
    password: url.password === "" ? undefined : decode(url.password, "password"),
    database: decode(url.pathname.slice(1), "database") || format.defaultDatabase,
    ...options,
  };
}

/** Parses the query parameters of a server's URL. */
function parseOptions(url: URL, wrong: (why: string) => Error) {
  for (const key of url.searchParams.keys()) {
    if (!PARAMETERS.includes(key)) throw wrong(`unknown URL parameter. Use only ${PARAMETERS.join(", ")}`);
  }
  // As in libpq, the last occurrence of a parameter applies.
  const parameters: Partial<Record<string, string>> = Object.fromEntries(url.searchParams);
  const { identity, clientEndpoint, sslrootcert: caFile, connect_timeout: seconds = `${CONNECT_SECONDS}` } =
    parameters;
  const modeOf = (key: string) => {
    const mode = SSL_MODES.find((mode) => mode === parameters[key]);
    if (mode !== parameters[key]) throw wrong(`${key} must be one of ${SSL_MODES.join(", ")}`);
    return mode;
  };
  const sslmode = modeOf("sslmode") ?? (caFile === "system" ? "verify-full" : "prefer");
  if (caFile === "system" && sslmode !== "verify-full") {
    throw wrong("sslrootcert=system requires verify-full");
  }
  if (!/^-?\d{1,9}$/.test(seconds)) throw wrong("connect_timeout must be a whole number of seconds");
  if (clientEndpoint !== undefined && !isEndpoint(clientEndpoint)) {
    throw wrong("clientEndpoint must be host:port");
  }
  if (identity !== undefined && !IDENTITY.test(identity)) {
    throw wrong("identity must be a system identifier of 15 to 20 digits");
  }
  const { cordoned = "false" } = parameters;
  if (cordoned !== "true" && cordoned !== "false") throw wrong("cordoned must be true or false");
  return {
    sslmode,
    caFile,
    connectMs: Number(seconds) > 0 ? Number(seconds) * 1_000 : Infinity,
    clientEndpoint,
    clientSslmode: modeOf("clientSslmode"),
    identity,
    ...(cordoned === "true" && { cordoned: true as const }),
  };
}

/** Returns whether the text has the form `host:port`. */
export function isEndpoint(text: string): boolean {
  return /^([\w.-]+|\[[\da-f:.]+\]):[1-9]\d*$/i.test(text) && URL.canParse(`tcp://${text}`);
}

/** Returns a Secret's server list, or else the URL of the server that the parameters and its keys describe. */
export function serversIn(
  secret: Partial<Record<string, string>>,
  scheme: string,
  options: Partial<Record<string, string>>,
): string {
  const { servers, password = "" } = secret;
  if (servers !== undefined) {
    const [option] = Object.keys(options);
    if (option === undefined) return servers;
    throw new Error(`parameters.${option} does not apply to the key "servers". Move it into the URLs`);
  }
  const key = (name: string) => secret[name]?.trim() ?? "";
  const { host = key("host"), port = key("port"), sslmode = key("sslmode"), ...others } = options;
  if (key("username") === "") {
    throw new Error(`The class's Secret has neither the key "servers" nor "username"`);
  }
  if (host === "") {
    throw new Error(`The class's Secret has neither the key "servers" nor "host". Set parameters.host`);
  }
  if (!isHost(host) || (port !== "" && !isPort(port))) {
    throw new Error(
      `The key "host" or "port" in the class's Secret is not valid. Correct it, or set the class parameter of that name`,
    );
  }
  const [user, secretPart, path] = [key("username"), password, key("database")].map(encodeURIComponent);
  const query = new URLSearchParams({
    ...others as Record<string, string>,
    ...(sslmode ? { sslmode } : {}),
  });
  return `${scheme}://${user}:${secretPart}@${urlHost(host)}:${port}/${path}?${query}`;
}

/** Puts brackets around an IPv6 address. */
function urlHost(host: string): string {
  return /^[\da-f]*:[\da-f.]*:[\da-f:.]*$/i.test(host) ? `[${host}]` : host;
}

/** Returns whether the text is a host name or an IP address. */
export function isHost(text: string): boolean {
  return isEndpoint(`${urlHost(text)}:1`);
}

/** Returns whether the text is a port number. */
export function isPort(text: string): boolean {
  return isEndpoint(`host:${text}`);
}

/** What to do when another server responds at a known address. It may have the data, as after `pg_upgrade`. */
export const NEW_IDENTITY_ADVICE = "Ask an administrator whether it was upgraded or replaced. " +
  "Both cases are in docs/reference/database-servers.md#when-a-server-has-a-new-identity";
