/**
 * The benchmark's baseline: the least that a controller can do. It has one watch and 64 workers, and makes
 * three writes to create a database and two to delete it. It has no safety checks, retries or Events.
 *
 * @module
 */
import { FINALIZER, TAG } from "../src/api/constants.ts";
import type { ExternalDatabase } from "../src/api/schema.ts";
import { Semaphore } from "../src/util/semaphore.ts";
import { Api } from "./api.ts";

const [kubeUrl, caFile, token, cloudUrl, pollMs] = Deno.args;
const caCerts = [Deno.readTextFileSync(caFile!)];
const api = new Api(kubeUrl!, { caCerts }, { authorization: `Bearer ${token}` });
const workers = new Semaphore(64);
const resources = new Map<string, ExternalDatabase>();
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

async function cloud(method: string, path: string, body?: unknown) {
  const init = { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  return await (await fetch(`${cloudUrl}/v1/databases${path}`, init)).json();
}

/** Reads a database every second while it is in this state. The wait does not occupy a worker. */
async function pollWhile(id: string, state: string) {
  while (true) {
    await sleep(1_000);
    const database = await cloud("GET", `/${id}`);
    if (database.state !== state) return database;
  }
}

function setStatus({ metadata }: ExternalDatabase, state: string, fields = {}): Promise<void> {
  const conditions = ["Ready", "Synced"].map((type) => ({
    type,
    status: state === "Available" ? "True" : "False",
    reason: state,
    message: `The database is in state ${state}.`,
    lastTransitionTime: new Date().toISOString(),
  }));
  const status = { state, conditions, observedGeneration: metadata.generation, ...fields };
  return api.send("PATCH", `/${metadata.name}/status`, { status });
}

async function create(object: ExternalDatabase): Promise<void> {
  const { metadata: { name, uid }, spec: { engine, version, sizeGb } } = object;
  const id = await workers.run(async () => {
    await api.send("PATCH", `/${name}`, { metadata: { finalizers: [FINALIZER] } });
    const { id } = await cloud("POST", "", { name, engine, version, sizeGb, tags: { [TAG.uid]: uid } });
    await setStatus(object, "Creating", { providerId: id });
    return id;
  });
  const { endpoint } = await pollWhile(id, "Provisioning");
  await workers.run(() => setStatus(object, "Available", { endpoint }));
}

async function update(object: ExternalDatabase): Promise<void> {
  const id = object.status!.providerId!;
  await workers.run(() => cloud("PATCH", `/${id}`, { sizeGb: object.spec.sizeGb }));
  await pollWhile(id, "Modifying");
  await workers.run(() => setStatus(object, "Available"));
}

async function remove(object: ExternalDatabase): Promise<void> {
  const id = object.status!.providerId!;
  await workers.run(async () => {
    await setStatus(object, "Deleting");
    await cloud("DELETE", `/${id}`);
  });
  await pollWhile(id, "Deleting");
  await workers.run(() => api.send("PATCH", `/${object.metadata.name}`, { metadata: { finalizers: null } }));
}

async function repairDrift(): Promise<void> {
  let pageToken = "";
  do {
    const page = await cloud("GET", `?limit=100${pageToken && `&pageToken=${pageToken}`}`);
    for (const { tags, state, sizeGb } of page.items) {
      const object = resources.get(tags[TAG.uid]);
      const isSettled = object?.status?.observedGeneration === object?.metadata.generation;
      if (object && isSettled && state === "Available" && sizeGb < object.spec.sizeGb) void update(object);
    }
    pageToken = page.nextPageToken;
  } while (pageToken);
}

void api.watch((type, object) => {
  const { uid, generation, finalizers, deletionTimestamp } = object.metadata;
  if (type === "DELETED") return void resources.delete(uid);
  const before = resources.get(uid);
  resources.set(uid, object);
  if (before === undefined && finalizers === undefined) void create(object);
  else if (before && before.metadata.generation !== generation) {
    void (deletionTimestamp ? remove(object) : update(object));
  }
}, new AbortController().signal);

while (true) {
  await repairDrift();
  await sleep(Number(pollMs));
}
