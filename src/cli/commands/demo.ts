/**
 * The `demo` command, which runs an embedded Kubernetes API, a cloud, the operator and sample databases locally.
 *
 * The servers listen on loopback by default. The Kubernetes and cloud APIs require the credentials in `.demo/`.
 *
 * @module
 */
import { bucketOpener } from "../../backups/open_bucket.ts";
import { hostOf } from "../../util/address.ts";
import { createProvider } from "../../providers/index.ts";
import type { Clock } from "../../util/clock.ts";
import { pause } from "../../util/wait.ts";
import { DemoClient } from "../../demo/tools/tool.ts";
import { serveEmbeddedApi } from "../../demo/kube_api/serve.ts";
import { loadClusterConfig } from "../../kube/config/load.ts";
import { createSimulatedProvider } from "../../providers/simulated/provider.ts";
import { openDemoCloud } from "../../demo/cloud.ts";
import { serveControl } from "../../demo/control.ts";
import { LocalJobs } from "../../kube/local_jobs/jobs.ts";
import { openDemoDirectory } from "../../demo/directory.ts";
import { introduction, limitations, resourceTable, suggestions } from "../../demo/instructions.ts";
import { fleetRows } from "../../dashboard/server/operator/rows.ts";
import { type HostEnvironment, hostOperator } from "../runtime/host.ts";
import { listenOn } from "../runtime/listen.ts";
import type { DemoOptions } from "../flags/start.ts";
import { createClasses, createSamples, fillSamples, installCrds } from "../../demo/samples.ts";
import type { Operator } from "../../controller/manager.ts";
import { serveCloud } from "../../providers/simulated/server.ts";

/** Dependencies of {@linkcode runDemo}. */
export interface DemoEnvironment extends HostEnvironment {
  readonly print: (text: string) => Promise<void>;
  readonly directory: string;
}

const CALL_TIMEOUT_MS = 10_000;
const READY_POLL_MS = 200;
const READY_TIMEOUT_MS = 120_000;

/** Runs the demo until the signal aborts, then deletes its data. Rejects if an address or the directory is in use. */
export async function runDemo(options: DemoOptions, environment: DemoEnvironment): Promise<void> {
  const cleanups: (() => Promise<unknown>)[] = [];
  try {
    await serveDemo(options, environment, (cleanup) => cleanups.unshift(cleanup));
  } catch (error) {
    // Ctrl-C also ends the programs that the start is running, such as initdb, so their failure is expected.
    if (!environment.signal.aborted) throw error;
  } finally {
    for (const cleanup of cleanups) {
      await cleanup().catch((error: unknown) =>
        environment.log.log("error", "Failed to clean up after the demo", {
          code: "DemoCleanupFailed",
          error: String(error),
        })
      );
    }
  }
  await environment.print("\nStopped the demo and deleted its data.\n");
}

async function serveDemo(
  options: DemoOptions,
  environment: DemoEnvironment,
  defer: (cleanup: () => Promise<unknown>) => void,
): Promise<void> {
  const { clock, random, log, print } = environment;
  const directory = await openDemoDirectory(environment.directory, clock);
  defer(() => directory.remove());

  const apiOptions = { ...options.apiListen, clock, random, log, secretPath: crypto.randomUUID() };
  const apiServer = await listenOn(options.apiListen, "api-listen", () => serveEmbeddedApi(apiOptions));
  defer(() => apiServer.close());
  const api = new DemoClient(apiServer.url);
  await installCrds(api);

  const cloud = await openDemoCloud(options, environment);
  defer(async () => await cloud.postgres?.stop());
  await createClasses(api, cloud, directory.bucket);
  const token = crypto.randomUUID();
  const cloudServer = serveCloud(cloud.simulated, {
    tokens: () => [token],
    adminToken: token,
    onError: (error) =>
      log.log("error", "A cloud API request failed", { code: "CloudRequestFailed", error: String(error) }),
  });
  defer(() => cloudServer.close());

  const kubeconfig = await directory.write("kubeconfig", apiServer.kubeconfig());
  const tokenFile = await directory.write("cloud-token", `${token}\n`);
  await directory.write("cloud-url", `${cloudServer.url}\n`);
  const endpoints = { api: new URL(apiServer.url).origin, kubeconfig, cloud: cloudServer.url, tokenFile };

  const failed = new AbortController();
  const signal = AbortSignal.any([environment.signal, failed.signal]);
  async function welcome(dashboard: string, operator: Operator): Promise<void> {
    const control = serveControl({ operator, cloud, dashboard, clock, signal });
    defer(control.close);
    await directory.write("control-url", `${control.url}\n`);
    await print(introduction({ ...endpoints, dashboard }, cloud));
    if (options.samples > 0) {
      await createSamples(api, options.samples, cloud.postgres?.version);
      const table = await waitForSamples(operator, options.samples, clock, signal);
      await fillSamples(api, options.samples);
      await print(table + suggestions(cloud));
    }
    await print(limitations(cloud));
  }

  const providerOptions = { clock, random, timeoutMs: CALL_TIMEOUT_MS };
  const simulated = createSimulatedProvider(cloud.simulated, providerOptions);
  let welcomed = Promise.resolve();
  using jobs = new LocalJobs({ clock, searchPath: Deno.env.get("PATH") ?? "", temporaryFolder: "/tmp" });
  await hostOperator({
    jobs,
    config: await loadClusterConfig({ clock, kubeconfig, env: () => undefined }),
    classes: {
      ownNamespace: "default",
      openBucket: bucketOpener({ localJobs: true }, clock, (name) => Deno.env.get(name)),
      // Simulated classes share the cloud that `demo console` changes.
      createProvider: (request) =>
        request.provider === "simulated" ? simulated : createProvider(request, providerOptions),
    },
    identity: `demo_${crypto.randomUUID()}`,
    listen: options.listen,
    pollIntervalMs: options.pollIntervalMs,
    cacheTtlMs: options.pollIntervalMs,
    missingGraceMs: 3_000,
    callTimeoutMs: CALL_TIMEOUT_MS,
  }, {
    ...environment,
    signal,
    onListen(address, operator) {
      welcomed = welcome(`http://${hostOf(address)}/`, operator).catch((error) => failed.abort(error));
    },
  });
  await welcomed;
  failed.signal.throwIfAborted();
}

/** Waits until the samples are Ready or the timeout passes, and returns a table of their states. Rejects on abort. */
async function waitForSamples(
  operator: Operator,
  samples: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<string> {
  const startedAt = clock.monotonic();
  while (true) {
    signal.throwIfAborted();
    const rows = fleetRows(operator, clock);
    const count = Math.max(samples, rows.length); // The user may already have applied more.
    const elapsedMs = clock.monotonic() - startedAt;
    // The operator's in-memory state can be Ready before the resource's status is written. The endpoint comes
    // from the status, so waiting for it too ensures that kubectl also shows the resource as Ready.
    const ready = rows.filter((row) => row.ready === "True" && row.endpoint !== undefined).length;
    if (ready >= count || elapsedMs > READY_TIMEOUT_MS) {
      const amount = ready >= count ? "All" : `${ready} of`;
      return resourceTable(rows, `${amount} ${count} are Ready after ${(elapsedMs / 1_000).toFixed(1)} s:`);
    }
    await pause(clock, READY_POLL_MS, signal);
  }
}
