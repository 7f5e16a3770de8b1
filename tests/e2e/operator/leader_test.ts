/** Leader election between operator processes. The cloud records which process made each call. */
import { assertEquals, assertNotEquals } from "@std/assert";
import { deadline } from "@std/async";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { installCrd } from "../support/crd.ts";
import { sharedKube } from "../support/kube.ts";
import { Namespace, until } from "../support/namespace.ts";
import { fastCloud } from "../support/operator.ts";
import { probe, waitForLog } from "../../support/operator_process.ts";
import { inOrder } from "../support/steps.ts";
import { assertOneDatabaseEach, serve, spawnOperator, terminate, waitForReadiness } from "./support.ts";

const COUNT = LONG ? 200 : 24;
const CONCURRENCY = 4;
const LATENCY_MS = 100;
/** The 15-second lease duration, plus two retry periods and a margin. */
const TAKEOVER_MS = 24_000;

Deno.test("only the leader calls the cloud", async (t) => {
  const step = inOrder(t);
  const kube = await sharedKube();
  await installCrd(kube);
  const ns = await Namespace.create(kube);
  const cloud = fastCloud({ effectBoundMs: 2_000, latencyMs: LATENCY_MS });
  await using server = serve(cloud);
  const args = ["--leader-elect", `--lease-namespace=${ns.name}`, `--concurrency=${CONCURRENCY}`];
  const start = (pod: string) => spawnOperator(ns, server.url, { args, env: { POD_NAME: pod } });
  const callsOf = (pod: string, since = 0) =>
    cloud.ledger.calls({ since }).filter(({ caller }) => caller?.startsWith(`${pod}_`));

  /**
   * Slows down the cloud until the pod has its maximum number of calls in flight, so that it cannot start
   * another. Otherwise, the test could freeze the pod just after a leadership check, and the pod would send
   * that request after losing its Lease.
   */
  async function saturate(pod: string, verb: "create" | "modify"): Promise<void> {
    await eventually(
      `${pod} sends a ${verb}`,
      () => callsOf(pod).some((call) => call.verb === verb),
      60_000,
      20,
    );
    cloud.configure({ latencyMs: 3_000 });
    const mark = cloud.ledger.mark();
    const pending = () => callsOf(pod, mark).filter(({ outcome }) => outcome === "pending").length;
    await eventually(`${pod} reaches its concurrency limit`, () => pending() === CONCURRENCY, 60_000, 20);
    cloud.configure({ latencyMs: LATENCY_MS });
  }

  await using a = start("pod-a");
  await waitForLog(a, "LeaseAcquired");
  await using b = start("pod-b");
  await step("the standby is ready and reports the leader", () => waitForReadiness(b, 200, "pod-a_"));

  await step("only the leader answers questions about databases", async () => {
    for (const path of ["databases", "orphans", "recoverable", "retained"]) {
      const statuses = await Promise.all(
        [a, b].map(async (pod) => (await probe(pod, `/api/${path}`)).status),
      );
      assertEquals(statuses, [200, 503], path);
    }
  });

  await step("a frozen leader is replaced when its Lease expires", async () => {
    await Promise.all([ns.applyMany(COUNT), saturate("pod-a", "create").then(() => a.kill("SIGSTOP"))]);
    assertEquals(callsOf("pod-b"), []);
    await deadline(waitForLog(b, "LeaseAcquired"), TAKEOVER_MS);
    await until("the new leader calls the cloud", () => callsOf("pod-b").length > 0);
  });

  await step("the old leader resumes, makes no calls and exits with an error", async () => {
    const mark = cloud.ledger.mark();
    a.kill("SIGCONT");
    assertNotEquals(await deadline(a.code(), 10_000), 0);
    assertEquals(callsOf("pod-a", mark), []);
    await waitForLog(a, "LeaseLost");
  });

  await using c = start("pod-c");
  await step("every resource gets exactly one database", async () => {
    await ns.allReady();
    assertOneDatabaseEach(cloud, COUNT);
  });

  await step(
    "on SIGTERM, the leader finishes its calls and hands over before the Lease expires",
    async () => {
      await waitForReadiness(c, 200, "pod-b_");
      const editing = ns.applyMany(COUNT, { sizeGb: 50 });
      await saturate("pod-b", "modify");
      const mark = cloud.ledger.mark();
      await terminate(b);
      await deadline(waitForLog(c, "LeaseAcquired"), 8_000);
      const updates = callsOf("pod-b").filter(({ verb }) => verb === "modify");
      assertEquals(updates.filter(({ outcome, seq }) => outcome !== "ok" || seq > mark), []);
      await editing;
      await ns.allReady();
      assertEquals(cloud.ledger.effects({ kind: "modify", by: "api" }).length, COUNT);
    },
  );
});
