import { assert, assertEquals } from "@std/assert";
import { Child, tempDirectory } from "./support.ts";

const PERMISSIONS = ["--allow-net=127.0.0.1", "--allow-env", "--allow-read", "--allow-write"];
const HEADERS = { "content-type": "application/json" };

/** Starts `cloud --state file` and resolves with its URL. */
async function start(file: string): Promise<{ readonly child: Child; readonly url: string }> {
  const args = ["cloud", "--listen=127.0.0.1:0", `--state=${file}`, "--provision-time=50ms"];
  const child = new Child(args, PERMISSIONS);
  const line = await child.line((line) => line.includes("CloudListening"));
  return { child, url: /http:\/\/127\.0\.0\.1:\d+/.exec(line)![0] };
}

/** Creates databases, eight at a time, until the cloud is killed. Returns the confirmed IDs. */
async function createUntilKilled(url: string, kill: (confirmed: number) => void): Promise<string[]> {
  const ids: string[] = [];
  const runWorker = async (worker: number) => {
    for (let i = 0; i < 1_000; i++) {
      const body = JSON.stringify({
        name: `db-${worker}-${i}`,
        engine: "postgres",
        version: "14",
        sizeGb: 20,
      });
      try {
        const response = await fetch(`${url}/v1/databases`, {
          method: "POST",
          headers: HEADERS,
          body,
          signal: AbortSignal.timeout(10_000),
        });
        ids.push((await response.json()).id);
      } catch {
        return; // The cloud was killed.
      }
      kill(ids.length);
    }
  };
  await Promise.all(Array.from({ length: 8 }, (_, worker) => runWorker(worker)));
  return ids;
}

Deno.test("After SIGKILL, the cloud restarts with every database whose create it confirmed", async () => {
  await using directory = await tempDirectory();
  const file = `${directory.path}/state`;
  const known: string[] = [];
  for (const killAt of [1, 13, 40, 0]) { // Kill after this many creates. With 0, only verify.
    const { child, url } = await start(file);
    try {
      for (const id of known) {
        const response = await fetch(`${url}/v1/databases/${id}`);
        assertEquals([response.status, (await response.json()).id], [200, id]);
      }
      if (killAt === 0) break;
      known.push(
        ...await createUntilKilled(url, (confirmed) => {
          if (confirmed === killAt) child.kill("SIGKILL");
        }),
      );
    } finally {
      await child.end();
    }
  }
  assert(known.length >= 1 + 13 + 40, `${known.length} creates were confirmed`);
  assertEquals(new Set(known).size, known.length, "an ID was reused");
});
