/**
 * Where the demo's databases live: a simulated cloud and, if PostgreSQL can be downloaded, two servers.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import type { Random } from "../util/random.ts";
import { messageOf } from "../util/text.ts";
import { SimulatedCloud } from "../providers/simulated/cloud.ts";
import { type Clients, findClients, INSTALL_CLIENTS, USUAL_VERSION } from "./postgres/clients.ts";
import { ServerPair } from "./postgres/pair.ts";

/** Options of {@linkcode openDemoCloud}. */
export interface DemoCloudOptions {
  readonly cloud?: "postgres" | "simulated" | undefined;
  readonly provisioningMs: number;
}

/** The services that host the demo's databases. */
export interface DemoCloud {
  readonly simulated: SimulatedCloud;
  /** The servers of the default class. Without them, the default class uses the simulated cloud. */
  readonly postgres?: ServerPair | undefined;
  /** The client programs for those servers. Without them, the class has no backups. */
  readonly clients?: Clients | undefined;
  /** Why the servers could not be started. */
  readonly fallbackReason?: string | undefined;
}

/** Dependencies of {@linkcode openDemoCloud}. */
export interface DemoCloudEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly signal: AbortSignal;
  readonly print: (text: string) => Promise<void>;
}

/** Starts the services. Continues without PostgreSQL if it fails, unless `options.cloud` requests it. */
export async function openDemoCloud(
  options: DemoCloudOptions,
  { clock, random, signal, print }: DemoCloudEnvironment,
): Promise<DemoCloud> {
  const simulated = new SimulatedCloud({
    clock,
    random,
    provisionMs: options.provisioningMs,
    account: "demo",
  });
  if (options.cloud === "simulated") return { simulated };
  try {
    await checkPermissions();
    const clients = await findClients(signal);
    const version = clients?.version ?? USUAL_VERSION;
    await print(`Starting two PostgreSQL ${version} servers. Only the first start needs a download.\n\n`);
    return { simulated, clients, postgres: await ServerPair.start(version, { clock, random, signal }) };
  } catch (error) {
    if (options.cloud === "postgres" || signal.aborted) throw error;
    return { simulated, fallbackReason: messageOf(error) };
  }
}

/** Returns the servers and their client programs. Throws an error with advice if the demo lacks either. */
export function requirePostgres(
  { postgres, clients, fallbackReason = "it was started with --cloud simulated" }: DemoCloud,
): { postgres: ServerPair; clients: Clients } {
  if (postgres === undefined) {
    throw new Error(`This needs PostgreSQL, which the demo does not run: ${fallbackReason}`);
  }
  if (clients === undefined) throw new Error(INSTALL_CLIENTS);
  return { postgres, clients };
}

/** Checks Deno permissions up front, so that no permission prompt interrupts the demo. */
async function checkPermissions(): Promise<void> {
  const wanted: Deno.PermissionDescriptor[] = [{ name: "run" }, { name: "sys", kind: "uid" }];
  for (const descriptor of wanted) {
    if ((await Deno.permissions.query(descriptor)).state !== "granted") {
      throw new Error(`running PostgreSQL requires --allow-${descriptor.name}`);
    }
  }
}
