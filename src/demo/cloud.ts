/**
 * Where the demo's databases live: a simulated cloud and, if it can be downloaded, a PostgreSQL server.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import type { Random } from "../util/random.ts";
import { messageOf } from "../util/text.ts";
import { SimulatedCloud } from "../providers/simulated/cloud.ts";
import { type PostgresServer, startPostgres } from "./postgres/server.ts";

/** The version of the demo's server. The samples and the examples ask for it. */
export const POSTGRES_VERSION = "16";

/** Options of {@linkcode openDemoCloud}. */
export interface DemoCloudOptions {
  readonly cloud?: "postgres" | "simulated" | undefined;
  readonly provisioningMs: number;
}

/** The services that host the demo's databases. */
export interface DemoCloud {
  readonly simulated: SimulatedCloud;
  /** The server of the default class. Without it, the default class uses the simulated cloud. */
  readonly postgres?: PostgresServer | undefined;
  /** Why the server could not be started. */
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
    await print(`Downloading and starting PostgreSQL ${POSTGRES_VERSION}...\n\n`);
    return { simulated, postgres: await startPostgres(POSTGRES_VERSION, { clock, signal }) };
  } catch (error) {
    if (options.cloud === "postgres" || signal.aborted) throw error;
    return { simulated, fallbackReason: messageOf(error) };
  }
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
