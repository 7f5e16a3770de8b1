/** Tests the `simulate` command: replays and workers. @module */
import { assert, assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { longTest } from "../../support/long.ts";
import { parseFlags } from "../../simulation/cli/flags.ts";
import { runSeeds } from "../../simulation/harness/batch.ts";
import { parsePin, pinFlags, type Pins } from "../../simulation/harness/plans/pins.ts";
import { denoFlags } from "../../support/subprocess.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/** Runs the command and returns its exit code and combined output. */
async function simulate(...args: readonly string[]): Promise<{ code: number; lines: string[] }> {
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      ...denoFlags(["--no-lock", "--allow-env", "--allow-read"]),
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

longTest("Seeds give the same digests with any number of workers", async () => {
  const { digests } = await runSeeds(4_000, 20, { digests: true });
  for (const workers of [1, 2, 3]) {
    const { code, lines } = await simulate("--seeds=20", "--from=4000", "--digests", `--workers=${workers}`);
    assertEquals(code, 0, lines.join("\n"));
    assertEquals(
      lines.filter((line) => line.startsWith("seed ")),
      Object.entries(digests).map(([name, digest]) => `${name} ${digest}`),
    );
  }
});

longTest("A replay prints the calls, the transitions and the pinned plan", async () => {
  const { code, lines } = await simulate("--seed", "4000", "--tokens", "no", "--read-lag", "20s");
  assertEquals(code, 0);
  assert(lines.some((l) => /^ +\d+\.\d{3} p\d+ +\w+: \w+ ⇒ \w+ \(/.test(l)), "no transition is shown");
  assert(lines.some((l) => /^ +\d+\.\d{3} p\d+ +→ cloud create /.test(l)), "no call is shown");
  assert(lines.some((l) => l.includes('"clientTokens":false') && l.includes('"readLagMs":20000')));
});

Deno.test("A replay command reproduces the pins", () => {
  const pins: Pins = { clientTokens: false, readLagMs: 20_000, engineCase: "upper", stubborn: ["sizeGb"] };
  const text = pinFlags(pins).trim().split(" ").map((w) => w.replaceAll("'", ""));
  assertEquals(parseFlags(["--seed", "1", ...text]).pins, pins);
  assertEquals(parsePin("account=other"), { account: "other" });
});
