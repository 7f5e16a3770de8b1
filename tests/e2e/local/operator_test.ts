// @ts-types="@types/pg"
import pg from "pg";
import { assertEquals } from "@std/assert";
import { processesOf } from "../../../src/providers/local/processes.ts";
import { removeLocalFolder } from "../../../src/providers/local/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { TestCluster } from "../providers/cluster.ts";
import { newFolder, serversUnder } from "./support.ts";

async function query(uri: string, text: string): Promise<Record<string, unknown>[]> {
  const client = new pg.Client({ connectionString: uri, connectionTimeoutMillis: 10_000 });
  await client.connect();
  try {
    return (await client.query<Record<string, unknown>>(text)).rows;
  } finally {
    await client.end();
  }
}

Deno.test("local databases keep their data across SIGKILL and SIGTERM of the operator", async () => {
  await using cleanup = new AsyncDisposableStack();
  const folder = await newFolder();
  cleanup.defer(() => removeLocalFolder(folder, { clock: systemClock, random: systemRandom }));
  const cluster = cleanup.use(await TestCluster.open());
  cluster.launch = {
    flags: ["--provider=local", `--local-folder=${folder}`],
    permissions: [
      "--allow-net",
      "--allow-env",
      "--allow-read",
      `--allow-write=${folder}`,
      "--allow-run",
      "--allow-sys=uid",
    ],
  };
  await cluster.restart();
  const id = await cluster.create("orders", { connectionSecretRef: undefined });
  const secret = await cluster.secret("orders");
  await query(secret["uri"]!, "CREATE TABLE t AS SELECT 42 AS n");
  const assertData = async () => assertEquals(await query(secret["uri"]!, "TABLE t"), [{ n: 42 }]);
  const pids = () => processesOf(`${folder}/servers/${id}/data`);
  const restart = async () => {
    await cluster.restart();
    for (const code of ["OperatorStarted", "LocalDatabaseRunning"]) {
      await cluster.operator!.line((line) => line.includes(code));
    }
    assertEquals([(await cluster.ready("orders")).providerId, await cluster.secret("orders")], [id, secret]);
    await assertData();
  };

  // The server outlives a killed operator, and the next operator reattaches to it.
  const before = await pids();
  await cluster.operator!.end();
  await assertData();
  await restart();
  assertEquals(await pids(), before);

  // A graceful shutdown stops the server.
  await cluster.stop();
  assertEquals(await serversUnder(folder), 0);
  await restart();

  await cluster.delete("orders");
  assertEquals([...Deno.readDirSync(`${folder}/servers`), ...Deno.readDirSync(`${folder}/records`)], []);
  await cluster.stop([secret["password"]!]);
});
