/**
 * Healthy and failing scenarios, each with the exact alerts that it must raise. The operator runs in virtual
 * time.
 *
 * @module
 */
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { startLoopMonitor } from "../../../src/telemetry/event_loop.ts";
import { readOperator } from "../../../src/cli/runtime/metrics.ts";
import type { Phase } from "../../../src/controller/leader_runner.ts";
import { createMetrics, type PrometheusMetrics } from "../../../src/telemetry/prometheus.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import type { SimulatedCloudOptions } from "../../../src/providers/simulated/cloud.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { fleet, MINUTE } from "../fleet.ts";
import type { Method } from "../transfers/backend.ts";
import type { JobFate } from "../transfers/jobs.ts";
import { requestTransfer } from "../transfers/requests.ts";
import type { SimulatedTransfers } from "../transfers/transfers.ts";
import { twoServers } from "../transfers/two_servers.ts";
import { inWorld, type ProcessDeps, type World } from "../world.ts";
import { Scrapes, type Series } from "./series.ts";

export interface Scenario {
  readonly name: string;
  /** Every alert that fires during the scenario. */
  readonly fires: readonly string[];
  readonly minutes: number;
  readonly cloud?: Partial<SimulatedCloudOptions>;
  readonly deps?: (world: World) => ProcessDeps;
  /** The scraped instances. The first is the leader. Defaults to one instance. */
  readonly instances?: readonly string[];
  /** The number of resources to provision in minute 1. They are named `db-000`, `db-001` and so on. */
  readonly fleet?: number;
  /** Called before each minute. */
  minute?(context: ScenarioContext, minute: number): unknown;
  /** Edits the scraped text, for problems that cannot be simulated, such as high memory use. */
  editScrape?(text: string, minute: number): string;
}

export interface ScenarioContext {
  readonly world: World;
  readonly metrics: PrometheusMetrics;
  phase: Phase;
}

/** Runs a scenario and scrapes the metrics in `wanted` once per minute. */
export async function runScenario(
  scenario: Scenario,
  wanted: ReadonlySet<string>,
): Promise<{ readonly series: readonly Series[]; readonly minutes: number }> {
  const { minutes, instances = ["a"] } = scenario;
  let result: readonly Series[] = [];
  await inWorld(scenario.cloud ?? {}, async (world) => {
    const scrapes = new Scrapes(world.clock.now() / 1_000, wanted);
    const loop = startLoopMonitor(world.clock);
    const metrics = createMetrics({ loop, lostLogLines: () => 0 });
    const standby = createMetrics({ lostLogLines: () => 0 });
    const { operator } = world.start({ metrics, ...scenario.deps?.(world) });
    const context: ScenarioContext = { world, metrics, phase: "working" };
    metrics.attach(() => readOperator(operator, context.phase, world.clock));
    standby.attach(() => ({ leading: false, synced: false, actors: [], accounts: [] }));
    const end = world.clock.monotonic() + minutes * MINUTE;
    for (let minute = 0; world.clock.monotonic() < end; minute++) {
      const due = world.clock.monotonic() + MINUTE;
      if (minute === 1 && scenario.fleet) await fleet(world, scenario.fleet);
      await scenario.minute?.(context, minute);
      await world.run(Math.max(0, due - world.clock.monotonic()));
      const texts: Record<string, string> = {};
      for (const [i, instance] of instances.entries()) {
        const source: PrometheusMetrics = i === 0 ? metrics : standby;
        // This process also holds the simulated world and the other tests, so its memory is not the operator's.
        const text = withResidentMemory(await source.render(), 150e6);
        texts[instance] = scenario.editScrape?.(text, minute) ?? text;
      }
      scrapes.add(texts);
    }
    loop.stop();
    result = scrapes.series();
  });
  return { series: result, minutes };
}

function at(when: number, act: (context: ScenarioContext) => unknown) {
  return (context: ScenarioContext, minute: number) => minute === when && act(context);
}

function withResidentMemory(scrape: string, bytes: number): string {
  return scrape.replace(/^(process_resident_memory_bytes) \S+$/m, `$1 ${bytes}`);
}

/** A database is moved by a Job that reads for `jobMinutes`. Every call of the provider's method `broken` fails. */
function moving(name: string, fires: string[], fate: JobFate, jobMinutes: number, broken?: Method): Scenario {
  let transfers: SimulatedTransfers;
  return {
    name,
    fires,
    minutes: 75,
    cloud: { undelete: true },
    fleet: 1,
    deps(world) {
      const servers = twoServers(world);
      transfers = servers.transfers;
      transfers.jobs.fate = () => [fate, jobMinutes * MINUTE];
      if (broken) transfers.errors.set(broken, new ProviderError("busy", "The record is locked"));
      return servers.deps;
    },
    async minute({ world }, minute) {
      if (minute !== 5) return;
      requestTransfer(transfers, "db-000", { kind: "Move" });
      await world.waitFor(() => world.get("db-000")?.status?.transfer?.phase === "Filling");
    },
  };
}

/** A database is due for a backup and a trial every ten minutes. */
function backingUp(
  name: string,
  fires: string[],
  prepare?: (transfers: SimulatedTransfers) => void,
): Scenario {
  const backups = {
    url: "s3://bucket",
    secretRef: { name: "bucket" },
    interval: "10m",
    verifyInterval: "10m",
  };
  return {
    name,
    fires,
    minutes: 85,
    cloud: { undelete: true },
    fleet: 1,
    deps(world) {
      const { transfers, deps } = twoServers(world, { provider: "postgres", backups });
      transfers.jobs.fate = () => ["succeeds", 0];
      prepare?.(transfers);
      return deps;
    },
  };
}

export const SCENARIOS: readonly Scenario[] = [
  {
    name: "normal operation with edits, drift, deletions, a short outage and brief throttling",
    fires: [],
    minutes: 180,
    instances: ["a", "b"],
    fleet: 20,
    minute({ world }, minute) {
      if (minute === 20) world.cluster.edit("default", "db-001", { sizeGb: 40 });
      if (minute === 30) world.cloud.edit(world.cloud.databases()[3]!.id, { sizeGb: 5 });
      if (minute === 50) {
        world.cloud.faults.add({ fault: { response: API_ERRORS.unavailable }, forMs: 4 * MINUTE });
      }
      if (minute === 80) {
        world.cloud.faults.add({ fault: { response: API_ERRORS.throttled }, forMs: 2 * MINUTE });
      }
      if (minute === 110) { for (const i of [7, 8]) world.cluster.delete("default", `db-00${i}`); }
      if (minute % 25 === 0) world.cluster.create("default", `late-${minute}`);
    },
  },
  { name: "an operator without resources", fires: [], minutes: 60 },
  {
    name: "no replica is the leader",
    fires: ["ExternalDatabaseNotLeading"],
    minutes: 60,
    instances: ["a", "b"],
    minute: at(20, (context) => context.phase = "standby"),
  },
  { name: "no replica is running", fires: ["ExternalDatabaseOperatorDown"], minutes: 20, instances: [] },
  {
    name: "the Kubernetes API is unreachable",
    fires: ["ExternalDatabaseKubernetesUnreachable"],
    minutes: 60,
    fleet: 2,
    minute: at(10, ({ world }) => {
      world.cluster.fault = () => {
        throw new KubeError("network", "no route");
      };
      world.cluster.breakWatches();
    }),
  },
  {
    name: "the resources cannot be listed",
    fires: ["ExternalDatabaseKubernetesUnreachable"],
    minutes: 30,
    minute: at(0, ({ world }) => world.refuse("list", new KubeError("forbidden", "permission denied"))),
  },
  {
    name: "polls start failing",
    fires: ["ExternalDatabaseUnreachable"],
    minutes: 60,
    fleet: 3,
    minute: at(10, ({ world }) => {
      world.cloud.faults.add({ verbs: ["list"], fault: { response: API_ERRORS.unavailable } });
    }),
  },
  {
    name: "no poll ever succeeds",
    fires: ["ExternalDatabaseCreatingLong"],
    minutes: 60,
    minute: at(0, ({ world }) => {
      world.cloud.faults.add({ verbs: ["list"], fault: { response: API_ERRORS.unavailable } });
      world.cluster.create("default", "waiting");
    }),
  },
  ...([[3, "ExternalDatabaseUnreachable"], [0, "ExternalDatabaseClassNotReady"]] as const).map((
    [count, alert],
  ) => ({
    name: `the provider of ${count} databases rejects the credentials`,
    fires: [alert],
    minutes: 60,
    fleet: count,
    minute: at(1, ({ world }) => world.cloud.faults.add({ fault: { response: API_ERRORS.unauthenticated } })),
  })),
  {
    // The mock cloud has no servers. tests/e2e/providers/servers_test.ts checks this metric with real ones.
    name: "a database server is down",
    fires: ["ExternalDatabaseServerDown"],
    minutes: 20,
    editScrape: (text, minute) =>
      `${text}\nexternaldatabase_server_up{class="simulated",server="db:5432"} ${minute < 10 ? 1 : 0}\n`,
  },
  {
    // tests/e2e/providers/connection_limits.ts checks these metrics with real servers.
    name: "a database server is nearly full",
    fires: ["ExternalDatabaseServerNearlyFull"],
    minutes: 20,
    editScrape: (text) =>
      `${text}\nexternaldatabase_server_connections{class="simulated",server="db:5432"} 90\n` +
      'externaldatabase_server_max_connections{class="simulated",server="db:5432"} 97\n',
  },
  {
    // tests/e2e/docs/platform_logins_test.ts checks this metric with a real role.
    name: "a platform login loses its search_path",
    fires: ["ExternalDatabaseConnectRoleRefused"],
    minutes: 20,
    editScrape: (text, minute) =>
      `${text}\nexternaldatabase_unpinned_roles{class="simulated",server="db:5432"} ${minute < 10 ? 0 : 1}\n`,
  },
  backingUp("backups and trials succeed", []),
  backingUp(
    "no backup can be loaded",
    ["ExternalDatabaseBackupUnverified", "ExternalDatabaseNotBackedUp"],
    ({ jobs }) => {
      jobs.fate = () => ["unloadable", 0];
    },
  ),
  backingUp("the bucket is full from the start", [
    "ExternalDatabaseBackupOverdue",
    "ExternalDatabaseBackupUnverified",
    "ExternalDatabaseBackupsNotReady",
    "ExternalDatabaseNotBackedUp",
  ], ({ bucket }) => bucket.fault = "full"),
  backingUp("a database with backups stays empty", [], ({ oracle }) => oracle.emptyMs = Infinity),
  {
    ...backingUp("a database with backups is paused", ["ExternalDatabaseBackupOverdue"]),
    minute: at(5, ({ world }) => world.cluster.edit("default", "db-000", { paused: true })),
  },
  moving("a move takes 45 minutes", [], "succeeds", 45),
  moving("a move takes three hours", ["ExternalDatabaseMoveStuck"], "succeeds", 180),
  moving("a move fails, and reopens its database", [], "fails", 10),
  moving("a failed move cannot reopen its database", ["ExternalDatabaseUnreachable"], "fails", 10, "abort"),
  {
    name: "the account is throttled most of the time",
    fires: ["ExternalDatabaseThrottled"],
    minutes: 60,
    fleet: 5,
    minute({ world }, minute) {
      if (minute < 5) return;
      const answer = { ...API_ERRORS.throttled, retryAfterSeconds: 45 };
      world.cloud.faults.add({ fault: { response: answer }, times: 1 });
    },
  },
  {
    name: "the rate limiter delays updates",
    fires: ["ExternalDatabaseQueueSlow"],
    minutes: 90,
    deps: () => ({ ratePerSecond: 0.3 }),
    cloud: { modifyMs: 100 },
    fleet: 10,
    minute({ world }, minute) {
      if (minute >= 5) {
        for (let i = 0; i < 10; i++) world.cluster.edit("default", `db-00${i}`, { sizeGb: 20 + minute });
      }
    },
  },
  {
    name: "the provider rejects a new database",
    fires: ["ExternalDatabaseNeverReady"],
    minutes: 60,
    fleet: 30,
    minute: at(5, ({ world }) => {
      const answer = { status: 422, code: "Invalid", message: "No such version" };
      world.cloud.faults.add({ verbs: ["create"], fault: { response: answer } });
      world.cluster.create("default", "new");
    }),
  },
  {
    name: "a tenant asks for a Secret name that is taken",
    // Both are warnings. In an idle fleet, the retries of one Secret are most of the operations.
    fires: ["ExternalDatabaseMisconfigured", "ExternalDatabaseReconcileErrors"],
    minutes: 60,
    fleet: 2,
    minute({ world }, minute) {
      const spec = { connectionSecretRef: { name: "shared" } };
      if (minute === 5) world.cluster.edit("default", "db-000", spec);
      if (minute === 10) world.cluster.edit("default", "db-001", spec);
    },
  },
  {
    name: "drift needs manual action",
    fires: ["ExternalDatabaseNeedsAttention"],
    minutes: 90,
    fleet: 3,
    minute({ world }, minute) {
      if (minute === 5) world.cluster.edit("default", "db-001", { driftPolicy: "Report" });
      if (minute === 10) world.cloud.edit(world.get("db-001")!.status!.providerId!, { sizeGb: 5 });
    },
  },
  {
    name: "a database exceeds its quota",
    fires: ["ExternalDatabaseOverQuota"],
    minutes: 60,
    fleet: 3,
    minute: at(5, ({ world }) => world.cloud.edit(world.get("db-001")!.status!.providerId!, { usedGb: 21 })),
  },
  ...(["Recreate", "Report"] as const).map((onMissing): Scenario => ({
    name: `many databases with onMissing: ${onMissing} go missing at once`,
    fires: ["ExternalDatabaseMassAbsence"],
    minutes: 60,
    fleet: 10,
    minute({ world }, minute) {
      if (minute === 10) {
        for (let i = 0; i < 10; i++) world.cluster.edit("default", `db-00${i}`, { onMissing });
      }
      if (minute === 20) { for (const { id } of world.cloud.databases()) world.cloud.remove(id); }
    },
  })),
  {
    name: "a missing database is replaced",
    fires: ["ExternalDatabaseNotReady", "ExternalDatabaseReplaced"],
    minutes: 60,
    fleet: 10,
    minute: at(10, ({ world }) => world.cloud.remove(world.get("db-005")!.status!.providerId!)),
  },
  {
    name: "a resource is force-deleted",
    fires: ["ExternalDatabaseOrphans"],
    minutes: 60,
    fleet: 3,
    minute: at(10, ({ world }) => world.cluster.vanish("default", "db-001")),
  },
  {
    name: "a namespace with a database is no longer watched",
    fires: ["ExternalDatabaseNamespaceUnwatched"],
    minutes: 30,
    deps: () => ({ namespaces: ["other"] }),
    minute: at(1, async ({ world }) => {
      const earlier = world.start();
      await fleet(world, 1);
      await earlier.stop();
    }),
  },
  {
    name: "another login's session blocks a purge",
    fires: ["ExternalDatabasePurgeBlocked"],
    minutes: 60,
    cloud: { undelete: true },
    minute({ world }, minute) {
      if (minute === 1) world.cluster.create("default", "orders", { recoveryWindow: "1m" });
      if (minute !== 5) return;
      world.cloud.edit(world.cloud.databases()[0]!.id, { purgeRefusal: "backup has a session" });
      world.cluster.delete("default", "orders");
    },
  },
  {
    name: "new databases take 20 minutes",
    fires: ["ExternalDatabaseTimeToReadyBurn"],
    minutes: 120,
    cloud: { provisionMs: 20 * MINUTE },
    minute({ world }, minute) {
      if (minute % 10 === 5) world.cluster.create("default", `db-${minute}`);
    },
  },
  {
    name: "a database takes three hours",
    fires: ["ExternalDatabaseCreatingLong"],
    minutes: 90,
    cloud: { provisionMs: 180 * MINUTE },
    minute: at(5, ({ world }) => world.cluster.create("default", "slow")),
  },
  {
    name: "most operations fail",
    fires: ["ExternalDatabaseReconcileErrors"],
    minutes: 60,
    fleet: 5,
    minute: at(10, ({ world }) => {
      world.cluster.fault = ({ verb }) => {
        if (verb === "patch" || verb === "patchStatus") {
          throw new KubeError("server", "the webhook is down");
        }
      };
      for (let i = 0; i < 5; i++) world.cluster.edit("default", `db-00${i}`, { sizeGb: 30 });
    }),
  },
  {
    name: "an actor crashes",
    fires: ["ExternalDatabaseActorCrashes"],
    minutes: 40,
    fleet: 2,
    minute: at(10, async ({ world }) => {
      world.waive("operator-bug", "The test crashes an actor");
      const { status } = world.get("db-001")!;
      world.cluster.setStatus("default", "db-001", { ...status, conditions: 7 } as never);
      world.cluster.edit("default", "db-001", { sizeGb: 50 });
      await world.run(20_000);
      world.cluster.setStatus("default", "db-001", status!);
    }),
  },
  {
    name: "the event loop is blocked",
    fires: ["ExternalDatabaseEventLoopLag"],
    minutes: 60,
    async minute({ world }, minute) {
      if (minute < 10) return;
      for (let i = 0; i < 20; i++) {
        world.clock.freeze(2_000);
        await world.run(1_000);
      }
    },
  },
  {
    name: "resident memory is near the limit",
    fires: ["ExternalDatabaseMemory"],
    minutes: 40,
    editScrape: (text, minute) => minute < 10 ? text : withResidentMemory(text, 1e9),
  },
  {
    name: "the certificate expires soon",
    fires: ["ExternalDatabaseCertificate"],
    minutes: 30,
    minute: at(0, ({ world, metrics }) => metrics.certificate(world.clock.now() + 5 * 86_400_000)),
  },
  {
    name: "a certificate is rotated in time",
    fires: [],
    minutes: 60,
    minute({ world, metrics }, minute) {
      if (minute % 30 === 0) metrics.certificate(world.clock.now() + 30 * 86_400_000);
    },
  },
  {
    name: "a new certificate cannot be used",
    fires: ["ExternalDatabaseCertificate"],
    minutes: 30,
    minute({ world, metrics }, minute) {
      if (minute === 0) metrics.certificate(world.clock.now() + 30 * 86_400_000);
      if (minute === 10) metrics.certificate("failed");
    },
  },
  {
    name: "access reviews fail",
    fires: ["ExternalDatabaseAccessReviewsFail"],
    minutes: 40,
    minute: (context, minute) => context.metrics.access(minute < 10 ? "allowed" : "failed"),
  },
  {
    name: "the heap is near its limit",
    fires: ["ExternalDatabaseMemory"],
    minutes: 40,
    editScrape: (text, minute) => minute < 10 ? text : text.replace(/^(deno_heap_limit_bytes) \S+$/m, "$1 1"),
  },
];
