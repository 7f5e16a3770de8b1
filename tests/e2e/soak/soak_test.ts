/** Runs one-minute soak tests. Use `deno task tool tests/soak/main.ts` for longer runs. @module */
import { assert, assertEquals } from "@std/assert";
import { LONG } from "../../support/long.ts";
import { mapFlags } from "../../unit/cli/support.ts";

const MAIN = new URL("../../soak/main.ts", import.meta.url).pathname;
const LIMIT_MS = 480_000;

Deno.test(
  "The system converges after random failures of the operator, API server, etcd, cloud and network",
  { ignore: !LONG },
  () => soak("--minutes=1", "--databases=200", "--seed=1"),
);

Deno.test(
  "With two replicas under random failures, a replaced leader sends no more mutations",
  { ignore: !LONG },
  () => soak("--minutes=1", "--databases=100", "--rate=10", "--seed=2", "--leader-elect"),
);

async function soak(...flags: string[]): Promise<void> {
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-check", ...mapFlags(), MAIN, ...flags],
    env: { NO_COLOR: "1" },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const timer = setTimeout(() => child.kill("SIGINT"), LIMIT_MS); // On SIGINT, the soak stops its child processes.
  try {
    const { code, stdout, stderr } = await child.output();
    const text = new TextDecoder();
    const out = text.decode(stdout);
    console.log(out);
    assertEquals(code, 0, `${out}\n${text.decode(stderr)}`);
    assert(out.trimEnd().endsWith("0 violations"), out);
  } finally {
    clearTimeout(timer);
  }
}
