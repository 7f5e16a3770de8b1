/** Kills the operator with SIGKILL during creates, updates and deletes, while the cloud drops 5% of its responses. */
import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { seededRandom } from "../../../src/util/random.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { installCrd } from "../support/crd.ts";
import { sharedKube } from "../support/kube.ts";
import { Namespace } from "../support/namespace.ts";
import { fastCloud } from "../support/operator.ts";
import { concurrently } from "../support/steps.ts";
import { assertOneDatabaseEach, serve, spawnOperator } from "./support.ts";
import { liveByUid } from "../../support/cloud_queries.ts";

const COUNT = LONG ? 200 : 8;
const KILLS_PER_PHASE = LONG ? 7 : 1;

const kube = await sharedKube();
await installCrd(kube);

async function runWithKills(clientTokens: boolean, readLagMs: number): Promise<void> {
  const ns = await Namespace.create(kube);
  const random = seededRandom(readLagMs + Number(clientTokens));
  const cloud = fastCloud({
    random,
    clientTokens,
    readLagMs,
    effectBoundMs: 2_000,
    latencyMs: 250,
    loseAnswers: 0.05,
  });
  await using server = serve(cloud);
  const start = () => spawnOperator(ns, server.url, { args: ["--concurrency=6"] });

  async function runPhase(converged: () => Promise<void>): Promise<void> {
    for (let kill = 0; kill < KILLS_PER_PHASE; kill++) {
      const mark = cloud.ledger.mark();
      const inFlight = () => cloud.ledger.mutatingCalls(mark).some(({ outcome }) => outcome === "pending");
      await using operator = start();
      await eventually("a mutation is in flight", inFlight, 120_000, 25);
      // The first kill always interrupts a mutation. Later kills happen at a random point.
      if (kill > 0) await delay(random.next() * 300);
      operator.kill("SIGKILL");
    }
    await using _operator = start();
    await converged();
  }

  for (const sizeGb of [20, 50]) {
    await ns.applyMany(COUNT, { sizeGb });
    await runPhase(() => ns.allReady());
    assertOneDatabaseEach(cloud, COUNT);
  }
  await ns.kubectl("delete edb --all --wait=false");
  await runPhase(() => ns.allGone());
  assertEquals(liveByUid(cloud).size, 0);
}

Deno.test("killing the operator neither duplicates nor leaks a database", (t) =>
  concurrently(t, {
    "no client tokens, stale reads": () => runWithKills(false, LONG ? 5_000 : 2_000),
    ...LONG && {
      "client tokens, consistent reads": () => runWithKills(true, 0),
      "no client tokens, consistent reads": () => runWithKills(false, 0),
      "client tokens, stale reads": () => runWithKills(true, 5_000),
    },
  }));
