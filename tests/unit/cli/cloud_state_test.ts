import { assert, assertEquals } from "@std/assert";
import { createHttpProvider } from "../../../src/providers/http/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { CALL, createRequest } from "../../support/provider_calls.ts";
import { longTest } from "../../support/long.ts";
import { Child, tempDirectory } from "../../support/subprocess.ts";

const PERMISSIONS = ["--allow-net=127.0.0.1", "--allow-env", "--allow-read", "--allow-write"];

/** Creates databases, eight at a time, until the cloud is killed. Returns the confirmed IDs. */
async function createUntilKilled(url: string, kill: (confirmed: number) => void): Promise<string[]> {
  const provider = createHttpProvider({ url, clock: systemClock });
  const ids: string[] = [];
  // Eight clients create databases until the mock cloud is killed, so their final errors are expected.
  await Promise.allSettled(Array.from({ length: 8 }, async () => {
    for (let i = 0; i < 1_000; i++) kill(ids.push((await provider.create(createRequest(), CALL)).id));
  }));
  return ids;
}

longTest("After SIGKILL, the cloud restarts with every database whose create it confirmed", async () => {
  await using directory = await tempDirectory();
  const file = `${directory.path}/state`;
  const known: string[] = [];
  for (const killAt of [1, 13, 40, 0]) { // Kill after this many creates. With 0, only verify.
    const args = ["cloud", "--listen=127.0.0.1:0", `--state=${file}`, "--provision-time=50ms"];
    await using child = new Child(args, PERMISSIONS);
    const url = /http:\/\/127\.0\.0\.1:\d+/.exec(
      await child.line((line) => line.includes("CloudListening")),
    )![0];
    for (const id of known) {
      const response = await fetch(`${url}/v1/databases/${id}`);
      assertEquals([response.status, (await response.json()).id], [200, id]);
    }
    if (killAt === 0) break;
    known.push(...await createUntilKilled(url, (confirmed) => confirmed === killAt && child.kill("SIGKILL")));
  }
  assert(known.length >= 1 + 13 + 40, `${known.length} creates were confirmed`);
  assertEquals(new Set(known).size, known.length, "an ID was reused");
});
