/** Tests the `simulate` command: flags, replays, workers and reports. @module */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { API_ERRORS } from "../../src/providers/simulated/faults.ts";
import { LONG } from "../support/long.ts";
import { mapFlags } from "../unit/cli/support.ts";
import { parseFlags } from "./cli/flags.ts";
import type { Job } from "./cli/job.ts";
import { runJobs } from "./cli/pool.ts";
import { progressLine } from "../../tools/progress.ts";
import { runSeeds } from "./harness/batch.ts";
import { Coverage, coverageGaps } from "./harness/coverage.ts";
import { drawPlan } from "./harness/plans/generate.ts";
import { parsePin, pinFlags, pinned, type Pins } from "./harness/plans/pins.ts";
import { runPlan } from "./harness/run.ts";
import type { PlannedWorld } from "./harness/world/planned_world.ts";

const ROOT = new URL("../../", import.meta.url).pathname;

/** Runs the command and returns its exit code and combined output. */
async function simulate(...args: readonly string[]): Promise<{ code: number; lines: string[] }> {
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "--no-check",
      "--no-lock",
      "--allow-env",
      "--allow-read",
      ...mapFlags(),
      "tests/simulation/cli/main.ts",
      ...args,
    ],
    cwd: ROOT,
    stdin: "null",
    env: { NO_COLOR: "1" },
  }).output();
  const decoder = new TextDecoder();
  return { code, lines: `${decoder.decode(stdout)}${decoder.decode(stderr)}`.split("\n") };
}

Deno.test("Seeds give the same digests in another process, with any number of workers", async () => {
  const seeds = LONG ? 20 : 2;
  const { digests } = await runSeeds(4_000, seeds, { digests: true });
  for (const workers of LONG ? [1, 2, 3] : [2]) {
    const { code, lines } = await simulate(
      `--seeds=${seeds}`,
      "--from=4000",
      "--digests",
      `--workers=${workers}`,
    );
    assertEquals(code, 0, lines.join("\n"));
    assertEquals(
      lines.filter((line) => line.startsWith("seed ")),
      Object.entries(digests).map(([name, digest]) => `${name} ${digest}`),
    );
  }
});

Deno.test("A replay prints the calls, the transitions and the pinned plan", async () => {
  const args = ["--seed", "4000", "--tokens", "no", "--read-lag", "20s"];
  const first = await simulate(...args);
  assertEquals(first.code, 0);
  assert(first.lines.some((l) => /^ +\d+\.\d{3} p\d+ +\w+: \w+ ⇒ \w+ \(/.test(l)), "no transition is shown");
  assert(first.lines.some((l) => /^ +\d+\.\d{3} p\d+ +→ cloud create /.test(l)), "no call is shown");
  assert(first.lines.some((l) => l.includes('"clientTokens":false') && l.includes('"readLagMs":20000')));
  if (LONG) assertEquals((await simulate(...args)).lines, first.lines);
});

Deno.test("An invalid flag exits with 2 and is named in the error", async () => {
  const invalid = [
    "--pin nosuch=1",
    "--pin latencyMs=soon",
    "--read-lag long",
    "--exhaustive --tokens no",
    "--seeds 0",
  ];
  for (const flags of LONG ? invalid : invalid.slice(0, 1)) {
    const args = flags.split(" ");
    const { code, lines } = await simulate(...args);
    assertEquals(code, 2, args.join(" "));
    assert(lines.join("\n").includes(args[0]!), lines.join("\n"));
  }
});

Deno.test("A replay command reproduces the pins", () => {
  const pins: Pins = { clientTokens: false, readLagMs: 20_000, engineCase: "upper", stubborn: ["sizeGb"] };
  const text = pinFlags(pins).trim().split(" ").map((w) => w.replaceAll("'", ""));
  assertEquals(parseFlags(["--seed", "1", ...text]).pins, pins);
  assertEquals(parsePin("account=other"), { account: "other" });
});

Deno.test("A pinned cloud stays within the provider contract", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const { cloud } = pinned(drawPlan(seed), { readLagMs: 20_000, effectBoundMs: 40_000 });
    assertEquals([cloud.readLagMs, cloud.effectBoundMs], [20_000, 40_000]);
    assert(cloud.tokenMemoryMs === 0 || (cloud.tokenMemoryMs ?? 0) >= 40_000);
  }
  assertEquals(pinned(drawPlan(3), {}), drawPlan(3));
});

for (const [lag, least] of [[1_000, 11_000], [20_000, 30_000]] as const) {
  Deno.test(`With a read lag of ${lag} ms, a create of unknown outcome is not repeated for ${least} ms`, async () => {
    const base = drawPlan(1);
    const plan = pinned({
      ...base,
      replicas: 1,
      chaosMs: 300_000,
      crashes: [],
      cloud: { latencyMs: 5, provisionMs: 100, effectBoundMs: 10_000, jitter: 0 },
      kube: { ...base.kube, ...{ failBefore: 0, failAfter: 0, timeout: 0, conflict: 0, throttle: 0 } },
      actions: [{
        // By now, the operator no longer waits for a previous process's requests to take effect.
        at: 60_000,
        do: "create",
        name: "a",
        spec: { engine: "postgres", version: "14", sizeGb: 20 },
      }],
    }, { clientTokens: false, readLagMs: lag });
    let seen: PlannedWorld | undefined;
    const { violation } = await runPlan(plan, {
      onWorld: (world) => {
        seen = world;
        world.cloud.faults.refuse("create", API_ERRORS.internalError);
      },
    });
    assertEquals(violation, undefined);
    const [first, second, ...more] = seen?.cloud.ledger.calls({ verb: "create" }) ?? [];
    assert(first !== undefined && second !== undefined);
    assertEquals(more.length, 0);
    assert(second.at - first.at >= least, `sent again after ${second.at - first.at} ms`);
    assert(second.at - first.at < least + 30_000, `sent again only after ${second.at - first.at} ms`);
  });
}

const JOBS: readonly Job[] = [1, 2].map((from) => ({
  kind: "seeds",
  from,
  count: 1,
  pins: {},
  digests: false,
}));

for (
  const [how, code, text] of [
    ["throws", "onmessage = () => { throw new Error('planted') }", "planted"],
    ["exits", "onmessage = () => close()", "0.5 s"],
    ["rejects", "onmessage = () => Promise.reject(new Error('planted'))", "planted"],
  ] as const
) {
  Deno.test(`A worker that ${how} fails the run with an error that names its seeds`, async () => {
    const module = new URL(`data:application/javascript,${encodeURIComponent(code)}`);
    const error = await assertRejects(() =>
      runJobs(JOBS, { workers: 2, module, deadlineMs: how === "exits" ? 500 : 60_000 }, () => {})
    );
    const { message } = error as Error;
    assert(/^A worker died at seeds [12] to [12]: /.test(message) && message.includes(text), message);
  });
}

Deno.test("The progress line shows the count, rate and remaining time", () => {
  assertEquals(
    progressLine(250, 1_000, 10, "seeds", 0),
    `${"█".repeat(6)}${"░".repeat(18)} 250 of 1000 seeds (25 %), 25.0/s, 30 s left, no violation`,
  );
  assert(progressLine(0, 10, 0, "seeds", 0).includes("? left"));
});

Deno.test("--strict reports the states and reasons that never occurred", () => {
  const coverage = new Coverage();
  const all = coverageGaps(coverage.counts);
  coverage.add("states", "Drifted");
  coverage.add("reasons", "Paused");
  assertEquals(all.filter((gap) => !coverageGaps(coverage.counts).includes(gap)), ["Drifted", "Paused"]);
});
