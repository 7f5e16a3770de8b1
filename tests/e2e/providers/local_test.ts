import { assertEquals } from "@std/assert";
import { processesOf } from "../../../src/providers/local/processes.ts";
import type { LocalProvider } from "../../../src/providers/local/provider.ts";
import type { Database, DatabaseProvider } from "../../../src/providers/provider.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { newFolder, providerIn, serversUnder } from "../local/support.ts";
import { logsInBy } from "./logins.ts";
import type { Backend } from "./in_process.ts";
import { runScenarios, type ScenarioName } from "./suite.ts";

/** A local provider that can be closed and reopened while the operator uses it. */
class Reopened implements Omit<DatabaseProvider, "name"> {
  readonly name = "local";

  private constructor(readonly folder: string, private at: LocalProvider) {}

  static async open(folder: string): Promise<Reopened> {
    return new Reopened(folder, await providerIn(folder));
  }

  info: DatabaseProvider["info"] = (call) => this.at.info(call);
  get: DatabaseProvider["get"] = (id, call) => this.at.get(id, call);
  list: DatabaseProvider["list"] = (call) => this.at.list(call);
  create: DatabaseProvider["create"] = (request, call) => this.at.create(request, call);
  modify: DatabaseProvider["modify"] = (id, request, call) => this.at.modify(id, request, call);
  delete: DatabaseProvider["delete"] = (id, call) => this.at.delete(id, call);

  async whileClosed(work: () => Promise<void>): Promise<void> {
    await this.at.close();
    await work();
    this.at = await providerIn(this.folder);
  }

  close(): Promise<void> {
    return this.at.close();
  }
}

async function setUp(): Promise<Backend> {
  const [folder, another] = [await newFolder(), await newFolder()];
  const provider = await Reopened.open(folder);
  const other = await providerIn(another, { keep: false });
  const taken: Deno.Listener[] = [];
  /** Kills a server and runs `work` before it restarts. */
  const crash = async ({ id }: Database, work: () => Promise<void>) => {
    const data = `${folder}/servers/${id}/data`;
    for (const pid of await processesOf(data)) Deno.kill(pid, "SIGKILL");
    // The port and files are released shortly after the kill.
    await eventually("the server to exit", () => work().then(() => true, () => false));
  };
  return {
    provider,
    other,
    version: "16",
    snapshots: false,
    logsIn: logsInBy,
    drop: (database) =>
      crash(database, () => Deno.remove(`${folder}/servers/${database.id}`, { recursive: true })),
    /** Kills the server and occupies its port, so that it restarts on a different port. */
    move: (database) =>
      crash(database, async () => {
        await Promise.resolve(
          taken.push(Deno.listen({ hostname: "127.0.0.1", port: Number(database.endpoint!.split(":")[1]) })),
        );
      }),

    async restore() {
      await provider.whileClosed(async () => {
        await Deno.rename(`${folder}/records`, `${another}.records`);
      });
      return () =>
        provider.whileClosed(async () => {
          await Deno.remove(`${folder}/records`); // Throws if a database was created meanwhile.
          await Deno.rename(`${another}.records`, `${folder}/records`);
        });
    },
    async close() {
      for (const listener of taken) listener.close();
      await provider.close();
      await other.close();
      await (await providerIn(folder, { keep: false })).close();
      assertEquals([await serversUnder(folder), await serversUnder(another)], [0, 0]);
    },
  };
}

Deno.test("operator scenarios on the local provider", async (t) => {
  // Creating a local database is slow, so most scenarios run only under `test:long`.
  const names: ScenarioName[] = ["deletion", "endpoint"];
  if (LONG) names.push("secret", "adoption", "account", "update", "massAbsence", "snapshot");
  await runScenarios(t, setUp, names);
});
