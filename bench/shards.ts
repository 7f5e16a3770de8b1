/**
 * Compares three shards with one process: `deno task tool bench/shards.ts [RESOURCES]`.
 *
 * Each run starts a real API server, creates the resources in three classes, waits until they are ready, and
 * deletes them. The figures cover the whole life of each process.
 *
 * @module
 */
import { startKube } from "../tests/e2e/support/kube.ts";
import { ShardRig, SHARDS } from "../tests/e2e/support/shards.ts";
import { usageOf } from "./process_usage.ts";
import { eventually } from "../tests/support/eventually.ts";
import { printLine } from "../tools/output.ts";

const TIMEOUT_MS = 600_000;
const count = Number(Deno.args[0] ?? 1_500);

for (const shards of [[undefined], SHARDS]) {
  await using kube = await startKube();
  await using rig = await ShardRig.create(kube);
  const { ns, clouds } = rig;
  const pods = shards.map((shard) => [shard ?? "unsharded", rig.start("pod", shard)] as const);
  await rig.ready();
  for (let i = 0; i < count; i++) await ns.apply(`db-${i}`, { className: SHARDS[i % SHARDS.length] });
  const databases = () => [...clouds.values()].flatMap((cloud) => cloud.databases()).length;
  await eventually("all databases exist", () => databases() === count, TIMEOUT_MS, 1_000);
  await ns.allReady();
  await ns.deleteAll();
  for (const [name, { pid }] of pods) {
    const { cpuSeconds, peakMiB } = usageOf(pid);
    printLine(`${name}: ${cpuSeconds.toFixed(1)} s of CPU, ${peakMiB.toFixed(0)} MiB peak RSS`);
  }
}
