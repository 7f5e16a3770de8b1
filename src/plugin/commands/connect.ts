/**
 * `kubectl edb connect` runs the engine's client with the credentials in a connection Secret.
 *
 * Anyone who can edit the Secret chooses its values. Each therefore reaches the client as the value of one
 * variable or option, and never as a URI or a positional argument, which could carry further options. The
 * password goes in the environment, because every user of the machine can read a process's arguments.
 *
 * @module
 */
import { escapeUnsafe, quote, shellWord } from "../../util/text.ts";
import type { Invocation } from "../invocation.ts";
import { KubectlFailed } from "../cluster/kubectl.ts";
import { runInForeground, spawn } from "../terminal/programs.ts";
import { isLost, missingSecret, problemOf, usersOf } from "../cluster/resource.ts";
import { kubectlCommand } from "../terminal/shell.ts";

interface Login {
  readonly host: string;
  readonly port: string;
  readonly database: string;
  readonly username: string;
  readonly password: string;
  readonly sslmode: string;
  /** The path of the CA certificate, if the mode verifies the server and the Secret has one. */
  readonly ca: string | undefined;
}

/** The valid values of the Secret's keys. libpq would read a host with `/`, `@` or `,` as a socket or a list. */
const FORMATS = {
  host: /^\w[\w.:-]*$|^::[\w.:]*$/,
  port: /^\d{1,5}$/,
  database: /^/, // A MySQL instance on RDS can lack a database.
  username: /./,
  password: /./,
  sslmode: /^(|disable|allow|prefer|require|verify-ca|verify-full)$/,
};

const CLIENTS = new Map([["postgresql", runPsql], ["mysql", runMysql]]);

/** Returns the client's exit code. */
export async function connect(invocation: Invocation): Promise<number> {
  const { kubectl, name, user, clientArgs } = invocation;
  const resource = await kubectl.database(name).catch((error) => {
    throw mistakenUser(invocation, error) ?? error;
  });
  if (isLost(resource)) console.error(escapeUnsafe(`Warning: ${problemOf(resource)}`));
  const selected = usersOf(resource).find(({ name }) => name === user);
  if (selected === undefined) throw new Error(`${name} has no user ${quote(user!)} in spec.users.`);
  if (selected.binding === undefined) throw missingSecret(resource);
  const secret = await kubectl.secret(selected.binding.name);
  const runClient = CLIENTS.get(secret["type"] ?? "");
  if (runClient === undefined) {
    throw new Error(
      `The plugin has no client for ${resource.spec.engine}. Use Secret ${selected.binding.name}.`,
    );
  }
  const login = Object.fromEntries(
    Object.entries(FORMATS).map(([key, format]) => {
      const value = secret[key] ?? "";
      // The clients repeat these values in prompts and errors.
      if (format.test(value) && escapeUnsafe(value) === value) return [key, value];
      throw new Error(`Secret ${selected.binding!.name} has an invalid ${key}. Check who edited it.`);
    }),
  ) as Omit<Login, "ca">;

  const certificate = login.sslmode.startsWith("verify-") ? secret["ca.crt"] : undefined;
  if (!certificate) return await runClient({ ...login, ca: undefined }, clientArgs);
  // The install command grants access to this folder, whatever TMPDIR is.
  const ca = await Deno.makeTempFile({ dir: "/tmp", prefix: "kubectl-edb-", suffix: ".crt" });
  try {
    await Deno.writeTextFile(ca, certificate);
    return await runClient({ ...login, ca }, clientArgs);
  } finally {
    await Deno.remove(ca);
  }
}

/** `--user` is valid, as a flag of kubectl, so only kubectl's failure suggests that it was meant for the database. */
function mistakenUser(invocation: Invocation, cause: unknown): Error | undefined {
  const { name, user, kubectlFlags } = invocation;
  const login = kubectlFlags.findLast((flag) => flag.startsWith("--user="))?.slice("--user=".length);
  if (login === undefined || user !== undefined || !(cause instanceof KubectlFailed)) return undefined;
  // The client's arguments are left out, because they can hold a password or any SQL.
  const command = kubectlCommand(invocation, `edb connect ${shellWord(name)} --db-user=${shellWord(login)}`);
  return new Error(`--user selects a user of the kubeconfig. Did you mean: ${command}`, { cause });
}

function runPsql(login: Login, args: readonly string[]): Promise<number> {
  // These would take precedence, and send the password to another server.
  for (const name of ["PGSERVICE", "PGHOSTADDR"]) Deno.env.delete(name);
  // From version 16, libpq can use the system's CAs.
  const fallback = login.sslmode === "verify-full" && !Deno.env.has("PGSSLROOTCERT") ? "system" : undefined;
  const ca = login.ca ?? fallback;
  return runInForeground("psql", args, {
    PGHOST: login.host,
    PGPORT: login.port,
    PGDATABASE: login.database,
    PGUSER: login.username,
    PGPASSWORD: login.password,
    PGCONNECT_TIMEOUT: Deno.env.get("PGCONNECT_TIMEOUT") ?? "10",
    ...(login.sslmode && { PGSSLMODE: login.sslmode }),
    ...(ca && { PGSSLROOTCERT: ca }),
  });
}

/** The options for libpq's TLS modes in the clients of Oracle and MariaDB. Both try TLS by default. */
const MYSQL_TLS: Readonly<Record<string, { oracle: string; mariadb: string }>> = {
  "disable": { oracle: "--ssl-mode=DISABLED", mariadb: "--skip-ssl" },
  // MariaDB's client insists on TLS only if it also verifies the certificate, and then always checks the host.
  "require": { oracle: "--ssl-mode=REQUIRED", mariadb: "--ssl" },
  "verify-ca": { oracle: "--ssl-mode=VERIFY_CA", mariadb: "--ssl-verify-server-cert" },
  "verify-full": { oracle: "--ssl-mode=VERIFY_IDENTITY", mariadb: "--ssl-verify-server-cert" },
};

async function runMysql(login: Login, args: readonly string[]): Promise<number> {
  // Either vendor's client can be called mysql. Newer MariaDB packages have only mariadb.
  const help = await spawn("mysql", { args: ["--no-defaults", "--help"], stdin: "null", stdout: "piped" })
    ?.output();
  const vendor = new TextDecoder().decode(help?.stdout).includes("--ssl-mode") ? "oracle" : "mariadb";
  const options = [
    "--no-defaults", // A password in ~/.my.cnf would take precedence.
    "--protocol=TCP",
    "--connect-timeout=10",
    "--local-infile=0", // Otherwise the server could ask for any file on this machine.
    `--host=${login.host}`,
    `--port=${login.port}`,
    `--user=${login.username}`,
    login.database && `--database=${login.database}`,
    vendor === "mariadb" && "--skip-ssl-verify-server-cert", // Version 11.4 verifies by default.
    MYSQL_TLS[login.sslmode]?.[vendor],
    login.ca && `--ssl-ca=${login.ca}`,
  ].filter((option): option is string => Boolean(option));
  return await runInForeground(help ? "mysql" : "mariadb", [...options, ...args], {
    MYSQL_PWD: login.password,
  });
}
