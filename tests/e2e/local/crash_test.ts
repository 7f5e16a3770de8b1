/**
 * Kills a process that uses the local provider, and checks that the next process recovers.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { type LocalProvider, removeLocalFolder } from "../../../src/providers/local/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { LONG } from "../../support/long.ts";
import { CALL, waitFor } from "../../support/provider_calls.ts";
import { denoFlags } from "../../unit/cli/support.ts";
import { inState, logsIn, newFolder, providerIn, serversUnder } from "./support.ts";

/** Delays between the start of an operation and the kill, in milliseconds. */
const MOMENTS = LONG ? [0, 5, 20, 60, 120, 250, 400, 600, 900, 1_300, 1_800, 2_500] : [20, 600];

const WORKER = new URL("worker.ts", import.meta.url).pathname;

function killedAt(ms: number, folder: string, what: string): Promise<void> {
  return killedOnce(() => delay(ms), folder, what);
}

/** Starts an operation in a worker process, and kills the worker when `moment` resolves. */
async function killedOnce(moment: () => Promise<unknown>, folder: string, what: string): Promise<void> {
  const child = new Deno.Command(Deno.execPath(), {
    args: [...denoFlags(["-A"]), WORKER, folder, what],
    stdin: "null",
    stdout: "piped",
    stderr: "inherit",
  }).spawn();
  const reader = child.stdout.getReader();
  await reader.read(); // Wait for the operation to start.
  await moment();
  try {
    child.kill("SIGKILL");
  } catch {
    // The worker has already exited.
  }
  await child.status;
  await reader.cancel();
}

/** Returns the number of server processes and the names of the server folders. */
async function found(folder: string): Promise<{ readonly processes: number; readonly folders: string[] }> {
  const folders = [...Deno.readDirSync(`${folder}/servers`)].map(({ name }) => name);
  return { processes: await serversUnder(folder), folders };
}

async function withProvider(folder: string, work: (provider: LocalProvider) => Promise<void>): Promise<void> {
  const provider = await providerIn(folder);
  try {
    await work(provider);
  } finally {
    await provider.close();
  }
}

const removed = (folder: string) => removeLocalFolder(folder, { clock: systemClock, random: systemRandom });

Deno.test("a killed create is completed or leaves nothing behind", async () => {
  for (const ms of MOMENTS) {
    const folder = await newFolder();
    try {
      await killedAt(ms, folder, "create");
      await withProvider(folder, async (provider) => {
        const { items } = await provider.list({ ...CALL, tags: {} });
        for (const { id } of items) {
          const database = await inState(provider, id, "Available");
          assertEquals(await logsIn(database, "first-0123456789"), true, `killed after ${ms} ms`);
        }
        assertEquals(await found(folder), { processes: items.length, folders: items.map(({ id }) => id) });
      });
      assertEquals((await found(folder)).processes, 0);
    } finally {
      await removed(folder);
    }
  }
});

Deno.test("an orphaned server without a record runs until its folder is removed", async () => {
  const folder = await newFolder();
  try {
    const runs = () => waitFor("the server to start", async () => (await serversUnder(folder)) === 1);
    await killedOnce(runs, folder, "create");
    for (const { name } of Deno.readDirSync(`${folder}/records`)) {
      await Deno.remove(`${folder}/records/${name}`);
    }
    await withProvider(folder, async (provider) => {
      assertEquals((await provider.list({ ...CALL, tags: {} })).items, []);
    });
    assertEquals((await found(folder)).processes, 1);
    await (await providerIn(folder, { keep: false })).close();
    assertEquals(await serversUnder(folder), 0);
    assertEquals(await Deno.stat(folder).then(() => true, () => false), false);
  } finally {
    await removed(folder);
  }
});

Deno.test("a killed password change leaves one valid password, and a killed delete resumes", async () => {
  const folder = await newFolder();
  try {
    for (const ms of MOMENTS) {
      await withProvider(folder, async (provider) => {
        for (const { id } of (await provider.list({ ...CALL, tags: {} })).items) {
          await provider.delete((await inState(provider, id, "Available")).id, CALL);
        }
        await waitFor("the previous database to be deleted", async () => {
          return (await provider.list({ ...CALL, tags: {} })).items.length === 0;
        });
        const request = {
          name: "o",
          engine: "postgres",
          version: "16",
          sizeGb: 1,
          tags: {},
          clientToken: `t${ms}`,
        };
        await inState(
          provider,
          (await provider.create({ ...request, password: "first-0123456789" }, CALL)).id,
          "Available",
        );
      });
      await killedAt(ms, folder, "rotate");
      await withProvider(folder, async (provider) => {
        const [item] = (await provider.list({ ...CALL, tags: {} })).items;
        const database = await inState(provider, item!.id, "Available");
        const works = [
          await logsIn(database, "first-0123456789"),
          await logsIn(database, "second-0123456789"),
        ];
        assertEquals(works.filter(Boolean).length, 1, `killed after ${ms} ms: ${works}`);
      });
      await killedAt(ms, folder, "delete");
      await withProvider(folder, async (provider) => {
        const items = async () => (await provider.list({ ...CALL, tags: {} })).items;
        await waitFor("any deletion to finish", async () => {
          return (await items()).every(({ state }) => state === "Available");
        });
        const left = (await items()).map(({ id }) => id);
        assertEquals(await found(folder), { processes: left.length, folders: left });
      });
    }
  } finally {
    await removed(folder);
  }
});
