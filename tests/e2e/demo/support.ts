/** Runs the demo with its PostgreSQL servers. */
import { assertEquals } from "@std/assert";
import { Child } from "../../support/subprocess.ts";

/** The permissions of `deno task demo`. */
export const PERMISSIONS = [
  "--allow-net",
  "--allow-env",
  "--allow-read",
  "--allow-write=.demo,/tmp",
  "--allow-run",
  "--allow-sys=uid",
];

/** Hides the system's client programs from the demo. */
const NO_CLIENTS =
  "--deny-read=/usr/lib/postgresql,/usr/bin/pg_dump,/bin/pg_dump,/usr/local/opt,/opt/homebrew/opt";

/** Starts a demo that finds no client programs, so that it runs version 16 and takes no backups. */
export function demoIn(cwd: string, args: readonly string[] = [], env: Record<string, string> = {}): Child {
  // Pass on the proxy and registry settings.
  const network = Object.entries(Deno.env.toObject()).filter(([name]) =>
    /^(DENO_(CERT|TLS_CA_STORE)|NPM_CONFIG_\w+|(HTTPS?|NO)_PROXY|SSL_CERT_\w+|NODE_EXTRA_CA_CERTS)$/i.test(
      name,
    )
  );
  env = { ...Object.fromEntries(network), PATH: "/usr/bin:/bin:/usr/sbin", ...env };
  return new Child(["demo", "--cloud=postgres", "--listen=127.0.0.1:0", ...args], [
    ...PERMISSIONS,
    NO_CLIENTS,
  ], { cwd, env });
}

/** Returns the folder of the demo's server, given the `host:port` that it listens on. */
export async function folderOf(endpoint: string): Promise<string> {
  const { stdout } = await new Deno.Command("ps", { args: ["-ww", "-axo", "args="] }).output();
  const pattern = new RegExp(`^(\\S+)/bin/postgres -D .* -p ${endpoint.split(":")[1]} `, "gm");
  const folders = [...new TextDecoder().decode(stdout).matchAll(pattern)].map(([, folder]) => folder!);
  assertEquals(new Set(folders).size, 1);
  return folders[0]!;
}

/** Returns which of a server's port and folder are still in use. */
export async function remainsOf(endpoint: string, folder: string): Promise<string[]> {
  const connecting = Deno.connect({ hostname: "127.0.0.1", port: Number(endpoint.split(":")[1]) });
  return [
    ...await connecting.then((connection) => (connection.close(), [endpoint]), () => []),
    ...await Deno.stat(folder).then(() => [folder], () => []),
  ];
}
