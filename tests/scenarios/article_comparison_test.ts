/**
 * Runs each scenario against this operator and against the naive reconciler from the article that inspired
 * this project (see tests/simulation/harness/article/reconciler.ts). The naive reconciler is expected to fail
 * some scenarios, which shows that they detect real bugs.
 *
 * @module
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { KubeError } from "../../src/kube/port.ts";
import { createSimulatedProvider } from "../../src/providers/simulated/provider.ts";
import type { CloudSettings } from "../../src/providers/simulated/settings.ts";
import { ArticleController } from "../simulation/harness/article/controller.ts";
import { assertWithin } from "../support/crash_points.ts";
import { inWorld, type World } from "../support/world.ts";

/** Starts a controller and returns a function that stops it. */
type Subject = (world: World) => () => void;

const OPERATOR: Subject = (world) => {
  const process = world.start();
  return () => process.crash();
};

const ARTICLE: Subject = (world) => {
  const provider = createSimulatedProvider(world.cloud, { clock: world.clock });
  const controller = new ArticleController({ cluster: world.cluster, provider, clock: world.clock });
  const running = controller.run(new AbortController().signal);
  return () => void controller.drain(0).then(() => running);
};

interface Scenario {
  readonly name: string;
  readonly settings?: Partial<CloudSettings>;
  /** Throws if the controller misbehaves. */
  readonly run: (world: World) => Promise<void>;
  /**
   * The failure message expected from the naive reconciler. Omitted if that reconciler passes the scenario.
   */
  readonly articleFails?: string;
}

/** Triggers the article's reconciler, which only runs when the resource changes. */
async function touch(world: World): Promise<void> {
  await world.run(301_000); // Let the reconciler's five-minute cache expire.
  const labels = { touch: String(world.clock.monotonic()) };
  world.cluster.meta("default", "orders", { labels });
  await world.run(1_000);
}

/** Provisions a database with either controller and returns its ID. */
async function available(world: World): Promise<string> {
  world.cluster.create("default", "orders");
  await world.run(10_000);
  await touch(world);
  const { status } = world.get("orders")!;
  assertEquals(status?.state, "Available");
  return status!.providerId!;
}

const SCENARIOS: readonly Scenario[] = [
  {
    name: "a database is created and deleted",
    run: async (world) => {
      await available(world);
      world.cluster.delete("default", "orders");
      await world.run(30_000);
      assertEquals(world.get("orders"), undefined);
      assertEquals(world.cloud.databases(), []);
      assertEquals(world.cloud.ledger.createEffects().length, 1);
    },
  },
  {
    name: "a failed status write does not cause a second create",
    articleFails: "created more than once",
    run: async (world) => {
      let left = 2;
      world.cluster.fault = ({ verb, phase }) => {
        if (verb !== "patchStatus" || phase !== "before") return;
        if (world.cloud.databases().length === 0 || left-- <= 0) return;
        throw new KubeError("server", "etcdserver: request timed out", { status: 500 });
      };
      world.cluster.create("default", "orders");
      await world.run(60_000);
      assertEquals(world.cloud.ledger.createEffects().length, 1, "created more than once");
      assertEquals(world.get("orders")?.status?.providerId, world.cloud.databases()[0]?.id);
    },
  },
  {
    name: "a resource deleted before its ID is recorded leaves no orphan",
    articleFails: "an orphan is left",
    run: async (world) => {
      let once = true;
      world.cluster.fault = ({ verb, phase }) => {
        if (verb !== "patchStatus" || phase !== "before" || !once) return;
        if (world.cloud.databases().length === 0) return;
        once = false;
        world.cluster.delete("default", "orders");
        throw new KubeError("server", "etcdserver: request timed out", { status: 500 });
      };
      world.cluster.create("default", "orders");
      await world.run(120_000);
      assertEquals(world.get("orders"), undefined);
      assertEquals(world.cloud.databases().length, 0, "an orphan is left");
    },
  },
  {
    name: "a new database is polled until it is available",
    articleFails: "the endpoint was never reported",
    run: async (world) => {
      world.cluster.create("default", "orders");
      await world.run(3_600_000);
      assert(world.get("orders")?.status?.endpoint !== undefined, "the endpoint was never reported");
      assertEquals(world.get("orders")?.status?.state, "Available");
    },
  },
  {
    name: "drift is repaired without a change to the resource",
    articleFails: "drift was never seen",
    run: async (world) => {
      const id = await available(world);
      world.cloud.edit(id, { sizeGb: 10 });
      await world.run(3_600_000);
      assertEquals(world.cloud.get(id)?.sizeGb, 20, "drift was never seen");
    },
  },
  {
    name: "an engine change is reported",
    articleFails: "the change was not reported",
    run: async (world) => {
      const id = await available(world);
      const { spec } = world.get("orders")!;
      world.cluster.replaceSpec("default", "orders", { ...spec, engine: "mysql" });
      await touch(world);
      assertEquals(world.cloud.get(id)?.engine, "postgres");
      assertEquals(
        world.condition("orders", "Synced"),
        "False/ImmutableFieldChanged",
        "the change was not reported",
      );
    },
  },
  {
    name: "deletion waits for provisioning, and the resource outlives its database",
    settings: { provisionMs: 1_200_000, deleteMs: 60_000 },
    articleFails: "the database outlived its resource",
    run: async (world) => {
      world.cluster.create("default", "orders");
      await world.run(60_000);
      await world.delete("orders", 7_200_000, 500);
      const wrong: string[] = [];
      if (world.cloud.databases().length > 0) wrong.push("the database outlived its resource");
      const refused = world.cloud.ledger.mutatingCalls().filter((c) => c.outcome === "InvalidState").length;
      if (refused > 0) wrong.push(`${refused} deletes were refused`);
      if (world.clock.monotonic() > 1_000 + 1_260_000 + 60_000) {
        wrong.push("it took more than a minute too long");
      }
      assertEquals(wrong.join("; "), "", wrong.join("; "));
    },
  },
  {
    name: "a missing database is recreated",
    articleFails: "the database was not recreated",
    run: async (world) => {
      const id = await available(world);
      world.cloud.remove(id);
      await touch(world);
      await world.run(3_600_000);
      const [database] = world.cloud.databases();
      assert(database !== undefined, "the database was not recreated");
      assertEquals(world.get("orders")?.status?.providerId, database.id);
      world.assertSafe();
    },
  },
  {
    name: "a slow update is sent once",
    settings: { modifyMs: 120_000 },
    articleFails: "changes were sent",
    run: async (world) => {
      const id = await available(world);
      const mark = world.cloud.ledger.mark();
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.run(600_000);
      assertEquals(world.cloud.get(id)?.sizeGb, 50);
      const sent = world.cloud.ledger.calls({ verb: "modify", since: mark }).length;
      assertEquals(sent, 1, `${sent} changes were sent`);
    },
  },
  {
    name: "a rejected create is retried with backoff",
    settings: { engines: { postgres: ["14"] } },
    articleFails: "creates in the first minute",
    run: async (world) => {
      world.cluster.create("default", "orders", { version: "99" });
      await world.run(60_000);
      const sent = world.cloud.ledger.mutatingCalls().length;
      assert(sent <= 5, `${sent} creates in the first minute`);
    },
  },
];

async function runScenario(scenario: Scenario, subject: Subject): Promise<void> {
  await inWorld({ ...scenario.settings }, async (world) => {
    const end = subject(world);
    try {
      await world.run(1_000);
      await scenario.run(world);
      if (subject === OPERATOR) assertWithin(world, { writes: 20, calls: 200, mutations: 5 }, scenario.name);
    } finally {
      end();
      await world.run(1_000); // Let requests in flight abort.
    }
  });
}

for (const scenario of SCENARIOS) {
  const { name, articleFails } = scenario;
  Deno.test(`operator: ${name}`, () => runScenario(scenario, OPERATOR));
  Deno.test(
    `the article's reconciler ${articleFails === undefined ? "passes" : "fails"}: ${name}`,
    async () => {
      if (articleFails === undefined) await runScenario(scenario, ARTICLE);
      else await assertRejects(() => runScenario(scenario, ARTICLE), Error, articleFails);
    },
  );
}
