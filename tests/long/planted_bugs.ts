/**
 * Plants each bug of `bugs.ts` in a temporary copy of the repository and checks that its tests catch it.
 * Arguments select bugs by a part of their name.
 *
 * @module
 */
import { cp } from "node:fs/promises";
import { mapFlags } from "../support/subprocess.ts";
import { checkOut } from "../docs/run.ts";
import { type Bug, BUGS } from "./bugs.ts";

const copy = await checkOut();

/**
 * Runs tests in the copy of the repository. Returns `broken` if they time out, fail to load or do not exist, which does not
 * count as catching the bug.
 */
async function runTest([file, filter]: Bug["test"]): Promise<"passed" | "failed" | "broken"> {
  const { success, stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["test", "-A", "--no-check", "--fail-fast", ...mapFlags(), "--filter", filter, file],
    cwd: copy,
    env: { NO_COLOR: "1", LONG_TESTS: "0" },
    signal: AbortSignal.timeout(300_000),
  }).output();
  const output = new TextDecoder().decode(stdout);
  if (success) return output.includes("| 0 passed") ? "broken" : "passed";
  // After a minute, Deno puts a test's result on a line of its own.
  return /(\.\.\.|^) FAILED \(/m.test(output) ? "failed" : "broken";
}

/** The tests that have passed without a bug. Several bugs can name the same one. */
const passing = new Set<string>();

/** Returns why the bug was not caught, or `undefined` if it was. */
async function check({ file, edit: [before, after], test }: Bug): Promise<string | undefined> {
  const path = `${copy}/${file}`;
  const source = await Deno.readTextFile(path).catch(() => "");
  if (!source.includes(before)) return `${file} no longer contains this code. Update bugs.ts`;
  if (!passing.has(`${test}`) && await runTest(test) !== "passed") return `${test[0]} fails without the bug`;
  passing.add(`${test}`);
  await Deno.writeTextFile(path, source.split(before).join(after));
  const result = await runTest(test);
  await Deno.writeTextFile(path, source);
  return result === "failed" ? undefined : `${test[0]}: ${result}`;
}

try {
  await cp(new URL("../", import.meta.url), `${copy}/tests`, { recursive: true });
  await cp(new URL("../../docs", import.meta.url), `${copy}/docs`, { recursive: true }); // Tests run its SQL.
  await cp(new URL("../../README.md", import.meta.url), `${copy}/README.md`);
  for (const [name, bug] of Object.entries(BUGS)) {
    if (Deno.args.length > 0 && !Deno.args.some((part) => name.includes(part))) continue;
    const problem = await check(bug);
    console.log(problem === undefined ? `caught: ${name}` : `NOT CAUGHT: ${name} (${problem})`);
    if (problem !== undefined) Deno.exitCode = 1;
  }
} finally {
  await Deno.remove(copy, { recursive: true });
}
