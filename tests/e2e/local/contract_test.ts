import { assertEquals } from "@std/assert";
import { buildsFor } from "../../../src/providers/local/binaries.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { sleep } from "../../../src/util/wait.ts";
import { type ContractFixture, providerContract } from "../../contract/provider/suite.ts";
import { logsIn, newFolder, providerIn } from "./support.ts";

async function setUp(): Promise<ContractFixture> {
  const folder = await newFolder();
  let mutations = 0;
  let delayMs = 0;
  let onSend = () => {};
  const builds = buildsFor().filter(({ version }) => version.major === 16);
  const provider = await providerIn(folder, {
    keep: false,
    builds,
    onWrite: () => {
      mutations++;
      onSend();
    },
    beforeReturn: async (_verb, signal) => {
      if (delayMs > 0) await sleep(systemClock, delayMs, signal);
    },
  });
  const { major, minor } = builds[0]!.version;
  return {
    provider,
    versions: { first: `${major}.${minor}` },
    quickChanges: true,
    logsIn,
    mutations: () => mutations,
    stall: () => {
      delayMs = 60_000;
    },
    onSend: (fn) => {
      onSend = fn;
    },
    async close() {
      await provider.close();
      assertEquals(await Deno.stat(folder).then(() => "there", () => "gone"), "gone");
    },
  };
}

providerContract("local", setUp);
