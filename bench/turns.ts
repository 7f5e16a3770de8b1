/**
 * Measures what it costs to wait for a turn, with the real operator and simulated servers on the test clock.
 *
 *     deno task tool bench/turns.ts [DATABASES]
 *
 * @module
 */
import { cpuUsage } from "node:process";
import { setUpBackups } from "../tests/scenarios/backups/backup_rig.ts";
import { HOUR, MINUTE } from "../tests/support/fleet.ts";
import { inWorld, type World } from "../tests/support/world.ts";
import { printLine } from "../tools/output.ts";

const CLOUD = { undelete: true, provisionMs: 100, modifyMs: 100 };
/** Long enough for two polls of the servers and the bucket. */
const WAIT_MS = 10 * MINUTE;
const ROUND = { databases: 20, jobMs: 1_200, requestMs: 5 };

/** Creates databases in one namespace and on one server, so that their Jobs run one at a time. Then turns backups on. */
async function startRound(world: World, count: number, jobMs: (n: number) => number) {
  const rig = setUpBackups(world, { verifyInterval: "0s" }, ["a"]);
  rig.classes.apply("gold", { provider: "postgres" }, { isDefault: true });
  rig.jobs.fate = () => ["succeeds", jobMs(rig.jobs.started)];
  const names = Array.from({ length: count }, (_, n) => `db-${n}`);
  for (const name of names) rig.create(name);
  const areReady = () => names.every((name) => world.condition(name, "Ready") === "True/Available");
  await world.clock.until("the databases", areReady, HOUR, 10_000);
  rig.configure({});
  return rig;
}

await inWorld(CLOUD, async (world) => {
  const { databases, jobMs, requestMs } = ROUND;
  // The Jobs' times are spread around their mean, so that the result does not depend on when a Job is polled.
  const { stored } = await startRound(world, databases, (n) => jobMs + 50 * (n - (databases - 1) / 2));
  world.cluster.latencyMs = requestMs;
  world.cloud.configure({ latencyMs: requestMs });
  const startedAt = world.clock.monotonic();
  await world.waitFor(() => stored().length === databases, HOUR);
  const [roundMs, jobsMs] = [world.clock.monotonic() - startedAt, databases * jobMs];
  const ratio = (roundMs / jobsMs).toFixed(2);
  printLine(
    `A round of ${databases} takes ${roundMs / 1_000} s, ${ratio} times its Jobs' ${jobsMs / 1_000} s.`,
  );
});

await inWorld(CLOUD, async (world) => {
  const count = Number(Deno.args[0] ?? 2_000);
  const { jobs } = await startRound(world, count, () => HOUR);
  await world.clock.advance(MINUTE);
  const before = cpuUsage();
  await world.clock.advance(WAIT_MS);
  const { user, system } = cpuUsage(before);
  if (jobs.started !== 1) throw new Error(`Expected one Job to run, but ${jobs.started} have started`);
  const percent = (100 * (user + system) / 1_000 / WAIT_MS).toFixed(2);
  printLine(`While ${count} databases wait for a backup, the process uses ${percent}% of a core.`);
});
