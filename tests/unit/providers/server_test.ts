import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { runCloud } from "../../../src/cli/commands/cloud.ts";
import { parseCommandLine } from "../../../src/cli/flags/parse.ts";
import { createHttpProvider } from "../../../src/providers/http/provider.ts";
import type { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { type CloudHandlerOptions, serveCloud } from "../../../src/providers/simulated/server.ts";
import { silentLogger } from "../../../src/telemetry/log.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { CALL, classOf, createRequest, waitFor } from "../../support/provider_calls.ts";
import { tempDirectory } from "../../support/subprocess.ts";
import { liveByUid } from "../../support/cloud_queries.ts";
import { fastCloud } from "../../e2e/support/operator.ts";

async function withServer(
  body: (base: string, cloud: SimulatedCloud) => Promise<void>,
  options: CloudHandlerOptions = {},
): Promise<void> {
  const cloud = fastCloud({ latencyMs: 0, provisionMs: 20, effectBoundMs: 10_000 });
  const errors: unknown[] = [];
  const server = serveCloud(cloud, { ...options, onError: (e) => errors.push(e) });
  try {
    await body(server.url, cloud);
  } finally {
    await server.close();
  }
  assertEquals(errors, []);
}

async function send(url: string, method = "GET", body?: unknown): Promise<[number, Record<string, unknown>]> {
  const init = body === undefined
    ? { method }
    : { method, body: typeof body === "string" ? body : JSON.stringify(body) };
  const response = await fetch(url, init);
  return [response.status, await response.json()];
}

Deno.test("the server returns the documented statuses, bodies and error codes", async () => {
  await withServer(async (base, cloud) => {
    cloud.configure({ provisionMs: 60_000 }); // Stay in Provisioning for the whole test.
    const db = `${base}/v1/databases`;
    assertEquals(await send(`${base}/v1`), [200, {
      account: "simulated",
      clientTokens: true,
      readLagSeconds: 0,
      effectBoundSeconds: 10,
      passwords: "asked",
      snapshots: true,
    }]);
    const wanted = {
      name: "o",
      engine: "postgres",
      version: "14.2",
      sizeGb: 20,
      tags: { a: "b c" },
      clientToken: "t",
    };
    const [status, made] = await send(db, "POST", wanted);
    assertEquals([status, made["state"], made["endpoint"]], [201, "Provisioning", undefined]);
    assertEquals((await send(db, "POST", wanted))[0], 200);
    const mismatch = await send(db, "POST", { ...wanted, sizeGb: 21 });
    assertEquals([mismatch[0], (mismatch[1]["error"] as { code: string }).code], [
      409,
      "IdempotencyMismatch",
    ]);
    const page = await send(`${db}?tag=a%3Db%20c&limit=1`);
    assertEquals((page[1]["items"] as { id: string }[]).map((d) => d.id), [made["id"]]);
    assertEquals((await send(`${db}?tag=a%3Dother`))[1], { items: [] });
    const id = String(made["id"]);
    assertEquals((await send(`${db}/${id}`, "DELETE"))[0], 409);
    cloud.edit(id, { state: "Available", endpoint: "here:5432" });
    assertEquals((await send(`${db}/${id}`, "PATCH", { sizeGb: 30 }))[1]["state"], "Modifying");
    assertEquals((await send(`${db}/none`))[0], 404);
    for (const bad of ["{", "[]", "null", '{"name":1}', "x".repeat(1_100_000)]) {
      const [code, body] = await send(db, "POST", bad);
      assertEquals([code, (body["error"] as { code: string }).code], [400, "InvalidParameter"]);
    }
    for (const query of ["limit=0", "limit=101", "limit=x", "tag=novalue", "pageToken=zzz"]) {
      assertEquals((await send(`${db}?${query}`))[0], 400, query);
    }
    assertEquals((await send(`${base}/v2`))[0], 404);
  });
});

Deno.test("the admin API exposes the ledger, faults, databases and settings", async () => {
  await withServer(async (base, cloud) => {
    const admin = `${base}/admin`;
    const provider = createHttpProvider({ url: base, clock: systemClock, caller: "one" });
    const rule = { verbs: ["create"], times: 1, fault: { answer: "lost", effect: "done" } };
    assertEquals(await send(`${admin}/faults`, "POST", rule), [200, { items: [rule] }]);
    const request = createRequest({ tags: { [TAG.uid]: "u" } });
    assertEquals(await classOf(provider.create(request, CALL)), "unknown");
    const effects = (await send(`${admin}/effects?kind=create&uid=u`))[1]["items"] as {
      id: string;
      caller: string;
    }[];
    assertEquals([effects.length, effects[0]?.caller], [1, "one"]);
    const calls = (await send(`${admin}/calls?verb=create`))[1]["items"] as {
      outcome: string;
      effect: string;
    }[];
    assertEquals(calls.map((c) => [c.outcome, c.effect]), [["lost", "done"]]);
    const { id } = effects[0]!;
    assertEquals(
      (await send(`${admin}/databases/${id}`, "PATCH", { sizeGb: 35, state: "Available" }))[0],
      200,
    );
    assertEquals((await provider.get(id, CALL)).sizeGb, 35);
    assertEquals((await send(`${admin}/databases/${id}`, "DELETE"))[0], 200);
    assertEquals(cloud.get(id), undefined);
    assertEquals(
      (await send(`${admin}/databases`, "POST", { name: "f", tags: { x: "1" } }))[1]["state"],
      "Available",
    );
    assertEquals((await send(`${admin}/settings`, "PATCH", { loseAnswers: 0.5 }))[1]["loseAnswers"], 0.5);
    for (
      const bad of [
        { loseAnswers: 2 },
        { loseAnswers: "1" },
        { nothing: 1 },
        { latencyMs: -1 },
        { jitter: 2 },
        { burst: 0 },
        { account: "" },
        { passwords: "x" },
        { engines: 1 },
      ]
    ) {
      const [status, body] = await send(`${admin}/settings`, "PATCH", { failAfter: 0.1, ...bad });
      assertEquals([status, cloud.settings.failAfter], [400, 0], JSON.stringify(bad));
      assertStringIncludes(JSON.stringify(body), Object.keys(bad)[0]!);
    }
    assertEquals((await send(`${admin}/faults`, "POST", { fault: { answer: "never" } }))[0], 400);
    assertEquals((await send(`${admin}/databases/none`, "DELETE"))[0], 400);
    assertEquals((await send(`${admin}/unknown`))[0], 404);
    assertEquals(await send(`${admin}/faults`, "DELETE"), [200, { items: [] }]);
    assertEquals(await send(`${admin}/snapshots`), [200, { items: [] }]);
    await send(`${admin}/ledger`, "DELETE");
    assertEquals(cloud.ledger.calls(), []);
  });
});

Deno.test("the server can require a bearer token and disable the admin API", async () => {
  const options = { tokens: () => ["good"], admin: false };
  await withServer(async (base) => {
    const provider = (token?: string) => createHttpProvider({ url: base, clock: systemClock, token });
    assertEquals((await provider("good").info(CALL)).account, "simulated");
    for (const token of ["bad", undefined]) {
      assertEquals(await classOf(provider(token).info(CALL)), "unauthorized");
    }
    const response = await fetch(`${base}/admin/settings`);
    await response.body?.cancel();
    assertEquals(response.status, 401);
  }, options);
});

Deno.test("a call is applied even if its client disconnects", async () => {
  await withServer(async (base, cloud) => {
    cloud.faults.add({ fault: { response: "stall", effect: "late", delayMs: 200 } });
    const provider = createHttpProvider({ url: base, clock: systemClock });
    const request = createRequest({ tags: { [TAG.uid]: "u" } });
    const abort = new AbortController();
    const outcome = classOf(provider.create(request, { signal: abort.signal }));
    await waitFor("the request", () => cloud.ledger.calls().length > 0);
    abort.abort();
    assertEquals(await outcome, "unknown");
    await waitFor("the database", () => liveByUid(cloud).get("u"));
  });
});

/** Runs the `cloud` command in this process while `use` runs. */
async function withCommand(flag: string, use: (url: string) => Promise<void> = () => Promise.resolve()) {
  const args = ["cloud", "--listen=127.0.0.1:0", flag];
  const invocation = await parseCommandLine(args, { inPod: false, version: "0" });
  assert(invocation.command === "cloud");
  const stop = new AbortController();
  const url = Promise.withResolvers<string>();
  const environment = { log: silentLogger, clock: systemClock, random: seededRandom(1), signal: stop.signal };
  const running = runCloud(invocation.options, { ...environment, onListen: url.resolve });
  running.catch(url.reject);
  try {
    await use(await url.promise);
  } finally {
    stop.abort();
    await running;
  }
}

Deno.test("the cloud command keeps its databases and settings across a restart and rejects a corrupt state file", async () => {
  await using directory = await tempDirectory();
  const state = `${directory.path}/cloud.json`;
  const flag = `--state=${state}`;
  const request = createRequest({ tags: { a: "1" } });
  let id = "";
  await withCommand(flag, async (url) => {
    id = (await createHttpProvider({ url, clock: systemClock }).create(request, CALL)).id;
    await send(`${url}/admin/settings`, "PATCH", { readLagMs: 7_000 });
  });
  await withCommand(flag, async (url) => {
    const provider = createHttpProvider({ url, clock: systemClock });
    assertEquals((await provider.get(id, CALL)).tags, { a: "1" });
    assertEquals((await provider.create(request, CALL)).id, id);
    assertEquals((await provider.info(CALL)).readLagSeconds, 7);
  });
  await Deno.writeTextFile(state, '{"half');
  await assertRejects(() => withCommand(flag), Error, "corrupt");
  assertEquals([...Deno.readDirSync(directory.path)].map((e) => e.name), ["cloud.json"]);
});

Deno.test("the cloud command rereads its token file, and refuses requests if the file is empty or missing", async () => {
  await using directory = await tempDirectory();
  const file = `${directory.path}/tokens`;
  await assertRejects(() => withCommand(`--token-file=${file}`), Error, file);

  await Deno.writeTextFile(file, "old\r\n\n new \n");
  await withCommand(`--token-file=${file}`, async (url) => {
    const statuses = () =>
      Promise.all(["old", "new", ""].map(async (token) => {
        const headers = { authorization: `Bearer ${token}` };
        const response = await fetch(`${url}/v1/databases`, { headers });
        await response.body?.cancel();
        return response.status;
      }));
    assertEquals(await statuses(), [200, 200, 401]);
    await Deno.writeTextFile(file, "new\n");
    assertEquals(await statuses(), [401, 200, 401]);
    await Deno.writeTextFile(file, "\n");
    assertEquals(await statuses(), [401, 401, 401]);
    await Deno.remove(file);
    assert((await statuses()).every((status) => status >= 400));
  });
});
