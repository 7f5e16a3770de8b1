/**
 * The demo's provider: local PostgreSQL servers if possible, and a simulated cloud otherwise.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import type { Logger } from "../telemetry/log.ts";
import type { Random } from "../util/random.ts";
import { messageOf } from "../util/text.ts";
import { withDeadline } from "../util/wait.ts";
import type { DatabaseProvider } from "../providers/provider.ts";
import type { CloudBackend } from "../providers/http/server.ts";
import { handleAdmin } from "../providers/simulated/admin.ts";
import { SimulatedCloud } from "../providers/simulated/cloud.ts";
import { createSimulatedProvider } from "../providers/simulated/provider.ts";
import type { DemoDirectory } from "./directory.ts";
import { LOCAL_VERSION } from "./samples.ts";

/** Options of {@linkcode openDemoCloud}. */
export interface DemoCloudOptions {
  readonly cloud?: "local" | "simulated" | undefined;
  readonly provisioningMs: number;
  readonly samples: number;
}

/** A provider and the handlers for its HTTP API. */
export interface DemoCloud {
  readonly kind: "local" | "simulated";
  readonly provider: DatabaseProvider;
  /** Handles requests to the cloud API. */
  readonly backend: CloudBackend;
  /** Handles `/admin/` requests, on the simulated cloud only. The caller must check the token. */
  readonly admin?: ((request: Request) => Promise<Response>) | undefined;
  /** The reason for falling back to the simulated cloud. */
  readonly fallbackReason?: string | undefined;
  /** Stops and deletes all databases. */
  close(): Promise<void>;
}

/** Dependencies of {@linkcode openDemoCloud}. */
export interface DemoCloudEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly signal: AbortSignal;
  readonly directory: DemoDirectory;
  /** Prints a progress message. */
  readonly print: (text: string) => Promise<void>;
  readonly callTimeoutMs: number;
}

/** How long to wait for the PostgreSQL download before falling back to the simulated cloud. */
const DOWNLOAD_TIMEOUT_MS = 40_000;

/** Opens the provider. Falls back to the simulated cloud unless `local` was explicitly requested. */
export async function openDemoCloud(
  options: DemoCloudOptions,
  environment: DemoCloudEnvironment,
): Promise<DemoCloud> {
  if (options.cloud !== "simulated") {
    try {
      return await openLocal(options, environment);
    } catch (error) {
      if (options.cloud === "local" || environment.signal.aborted) throw error;
      return {
        ...openSimulated(options, environment),
        fallbackReason: messageOf(error),
      };
    }
  }
  return openSimulated(options, environment);
}

function openSimulated(options: DemoCloudOptions, environment: DemoCloudEnvironment): DemoCloud {
  const { clock, random, callTimeoutMs: timeoutMs } = environment;
  const cloud = new SimulatedCloud({ clock, random, provisionMs: options.provisioningMs, account: "demo" });
  return {
    kind: "simulated",
    provider: createSimulatedProvider(cloud, { clock, timeoutMs }),
    backend: (call, about) => cloud.call(call, about),
    admin: (request) => handleAdmin(cloud, request),
    close: () => Promise.resolve(),
  };
}

async function openLocal(options: DemoCloudOptions, environment: DemoCloudEnvironment): Promise<DemoCloud> {
  const { clock, random, log, signal, directory, print, callTimeoutMs: timeoutMs } = environment;
  await checkPermissions();
  const { openLocalProvider } = await import("../providers/local/provider.ts");
  const { providerBackend: answeringBy } = await import("../providers/http/provider_backend.ts");
  const folder = await directory.folder("databases", { clock, random });
  const provider = await openLocalProvider({ clock, random, log, timeoutMs, folder, keep: false });
  try {
    if (options.samples > 0) {
      await print(`Downloading PostgreSQL ${LOCAL_VERSION} from npm...\n\n`);
      const action = `Downloading PostgreSQL ${LOCAL_VERSION} from npm`;
      await withDeadline(
        { clock, ms: DOWNLOAD_TIMEOUT_MS, action, signal },
        () => provider.prepare(LOCAL_VERSION),
      );
    }
  } catch (error) {
    await provider.close();
    throw error;
  }
  return { kind: "local", provider, backend: answeringBy(provider), close: () => provider.close() };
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
