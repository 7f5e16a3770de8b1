import { assert, assertEquals, assertRejects } from "@std/assert";
import { buildOf } from "../../../src/providers/local/binaries.ts";
import { processesOf } from "../../../src/providers/local/processes.ts";
import { removeLocalFolder } from "../../../src/providers/local/provider.ts";
import { formatVersion } from "../../../src/providers/postgres/versions.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { CALL, waitFor } from "../../support/provider_calls.ts";
import { olderBuild } from "../support/postgres.ts";
import { inState, logsIn, newFolder, providerIn, requestFor, sql } from "./support.ts";

const PASSWORD = requestFor().password!;
const tools = { clock: systemClock, random: systemRandom };

/** Creates a data folder. Disposing of it closes the providers from `open` and removes the folder. */
async function dataFolder() {
  const folder = await newFolder();
  const cleanup = new AsyncDisposableStack();
  cleanup.defer(() => removeLocalFolder(folder, tools));
  const open = async (options?: Parameters<typeof providerIn>[1]) =>
    cleanup.adopt(await providerIn(folder, options), (provider) => provider.close());
  return { folder, open, [Symbol.asyncDispose]: () => cleanup.disposeAsync() };
}

function serverPids(folder: string, id: string): Promise<number[]> {
  return processesOf(`${folder}/servers/${id}/data`);
}

Deno.test("data, port and tags survive a restart, and a delete removes the process and files", async () => {
  await using data = await dataFolder();
  const { folder, open } = data;
  const first = await open();
  const request = requestFor();
  const { id } = await first.create(request, CALL);
  const made = await inState(first, id, "Available");
  await sql(made, PASSWORD, "CREATE TABLE kept AS SELECT 42 AS n");
  await first.close();
  assertEquals(await serverPids(folder, id), []);
  const second = await open();
  const { items } = await second.list({ ...CALL, tags: request.tags });
  assertEquals(items.map((d) => d.id), [id]);
  const again = await inState(second, id, "Available");
  assertEquals(again, made);
  assertEquals(await sql(again, PASSWORD, "SELECT n FROM kept"), [{ n: 42 }]);
  await second.delete(id, CALL);
  await waitFor(
    "the deletion",
    async () => (await second.list({ ...CALL, tags: {} })).items.length === 0,
  );
  assertEquals(await serverPids(folder, id), []);
  assertEquals([...Deno.readDirSync(`${folder}/servers`)], []);
  const error = await assertRejects(() => second.create(request, CALL), ProviderError);
  assertEquals([error.errorClass, error.code], ["exists", "TokenUsed"]);
});

Deno.test("a database with a missing record keeps its data and its id", async () => {
  await using data = await dataFolder();
  const { folder, open } = data;
  const request = requestFor();
  const first = await open();
  const { id } = await first.create(request, CALL);
  const made = await inState(first, id, "Available");
  await sql(made, PASSWORD, "CREATE TABLE kept AS SELECT 42 AS n");
  await first.close();
  await Deno.rename(`${folder}/records/${id}.json`, `${folder}/../${id}.json`);
  const second = await open();
  assertEquals((await second.list({ ...CALL, tags: {} })).items, []);
  const again = await assertRejects(() => second.create(request, CALL), ProviderError);
  assertEquals([again.errorClass, again.code], ["exists", "TokenUsed"]);
  await second.close();
  await Deno.rename(`${folder}/../${id}.json`, `${folder}/records/${id}.json`);
  const third = await open({ keep: false });
  assertEquals(
    await sql(await inState(third, id, "Available"), PASSWORD, "SELECT n FROM kept"),
    [{ n: 42 }],
  );
});

Deno.test("a killed server is reported as restarting and comes back with its data", async () => {
  await using data = await dataFolder();
  const { folder, open } = data;
  const provider = await open();
  const { id } = await provider.create(requestFor(), CALL);
  const made = await inState(provider, id, "Available");
  await sql(made, PASSWORD, "CREATE TABLE kept AS SELECT 42 AS n");
  const [pid] = await serverPids(folder, id);
  Deno.kill(pid!, "SIGKILL");
  const down = await inState(provider, id, "Restarting");
  assertEquals([down.state, down.unknownState, down.endpoint], ["Modifying", true, made.endpoint]);
  const back = await inState(provider, id, "Available");
  assertEquals(back.endpoint, made.endpoint);
  assertEquals(await sql(back, PASSWORD, "SELECT n FROM kept"), [{ n: 42 }]);
  assert((await serverPids(folder, id))[0] !== pid);
});

Deno.test("an existing server keeps its minor version when newer binaries are available", async () => {
  await using data = await dataFolder();
  const { open } = data;
  const [older, newest] = [olderBuild(), buildOf("16")!];
  assert(older.version.minor < newest.version.minor);
  const first = await open({ builds: [older] });
  const { id } = await first.create(requestFor(), CALL);
  const made = await inState(first, id, "Available");
  assertEquals(made.version, formatVersion(older.version));
  await sql(made, PASSWORD, "CREATE TABLE kept AS SELECT 42 AS n");
  await first.close();
  const second = await open({ builds: [newest] });
  const again = await inState(second, id, "Available");
  assertEquals(again, made);
  const [row] = await sql<{ n: number; version: string }>(
    again,
    PASSWORD,
    "SELECT n, current_setting('server_version') AS version FROM kept",
  );
  assertEquals(row, { n: 42, version: made.version });
  const { id: next } = await second.create(requestFor(), CALL);
  assertEquals((await inState(second, next, "Available")).version, formatVersion(newest.version));
});

Deno.test("unsupported requests are rejected, passwords are not stored, and the tenant is unprivileged", async () => {
  await using data = await dataFolder();
  const { folder, open } = data;
  const provider = await open();
  const refused = async (change: Parameters<typeof requestFor>[0]) => {
    const error = await assertRejects(() => provider.create(requestFor(change), CALL), ProviderError);
    assertEquals(error.errorClass, "rejected");
    return error.message;
  };
  assert(
    /"13".* 15\.\d+/.test(await refused({ version: "13" })),
  );
  assert((await refused({ version: "16.99" })).includes('"16.99"'));
  assert((await refused({ engine: "mysql", version: "8.0" })).includes('"mysql"'));
  const { id } = await provider.create(requestFor({ name: "postgres" }), CALL);
  const made = await inState(provider, id, "Available");
  assertEquals(made.access, { type: "postgresql", database: "postgres_db", username: "dbadmin" });
  assertEquals([await logsIn(made, PASSWORD), await logsIn(made, `${PASSWORD}x`)], [true, false]);
  const upgrade = await assertRejects(() => provider.modify(id, { version: "17" }, CALL), ProviderError);
  assertEquals(upgrade.errorClass, "rejected");
  const grep = await new Deno.Command("grep", {
    args: ["-rlaF", "--", PASSWORD, `${folder}/records`, `${folder}/servers`],
  })
    .output();
  assertEquals(new TextDecoder().decode(grep.stdout), "");

  const [role] = await sql(
    made,
    PASSWORD,
    "SELECT rolsuper, rolcreaterole, rolcreatedb FROM pg_roles WHERE rolname = current_user",
  );
  assertEquals(role, { rolsuper: false, rolcreaterole: false, rolcreatedb: false });
  assertEquals(
    await sql(made, PASSWORD, "SELECT setting FROM pg_settings WHERE name = 'listen_addresses'"),
    [
      { setting: "127.0.0.1" },
    ],
  );
  const other = { ...made, access: { ...made.access!, database: "postgres" } };
  await assertRejects(() => sql(other, PASSWORD, "SELECT 1"), Error, "permission denied");
});
