/**
 * `demo console` changes databases directly in the demo's simulated cloud, bypassing the operator like a cloud console
 * would.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { Database } from "../../providers/provider.ts";
import { alignColumns } from "../../util/columns.ts";
import { readDemoFile, type ToolEnvironment } from "./tool.ts";

const USAGE =
  "Usage: demo console show | snapshots | create NAME FIELD=VALUE... | edit NAME FIELD=VALUE... | delete NAME";

/** Runs `demo console` with the given arguments. */
export async function runTool(args: readonly string[], { directory, print }: ToolEnvironment): Promise<void> {
  const [verb, name = "", ...fields] = args;
  const list = async () => (await request<{ items: Database[] }>(directory, "GET", "/v1/databases")).items;
  const findId = async () => {
    const database = (await list()).find(({ id, tags }) => id === name || tags[TAG.crName] === name);
    if (database === undefined) {
      throw new Error(
        `No simulated database has the ID "${name}" or belongs to an ExternalDatabase with that name`,
      );
    }
    return database.id;
  };

  if (verb === "show") {
    const rows = (await list())
      .map(({ id, tags, engine, version, sizeGb, state }) =>
        [id, tags[TAG.crName] ?? "-", engine, version, `${sizeGb}`, state] as const
      )
      .sort((a, b) => a[1].localeCompare(b[1]));
    await print(alignColumns([["ID", "RESOURCE", "ENGINE", "VERSION", "SIZE", "STATE"], ...rows]).join(""));
  } else if (verb === "snapshots") {
    const { items } = await request<{ items: { name: string }[] }>(directory, "GET", "/admin/snapshots");
    await print(items.map((snapshot) => `${snapshot.name}\n`).join(""));
  } else if (verb === "create" && fields.length > 0) {
    const body = { name, ...parseFields(fields) };
    const { id } = await request<Database>(directory, "POST", "/admin/databases", body);
    await print(`${id} created\n`);
  } else if (verb === "edit" && fields.length > 0) {
    const id = await findId();
    await request(directory, "PATCH", `/admin/databases/${id}`, parseFields(fields));
    await print(`${id} edited\n`);
  } else if (verb === "delete" && name !== "") {
    const id = await findId();
    await request(directory, "DELETE", `/v1/databases/${id}`);
    await print(`${id} deleted\n`);
  } else {
    throw new Error(USAGE);
  }
}

async function request<T>(directory: string, method: string, path: string, body?: object): Promise<T> {
  const response = await fetch(await readDemoFile(directory, "cloud-url") + path, {
    method,
    headers: { authorization: `Bearer ${await readDemoFile(directory, "cloud-token")}` },
    body: JSON.stringify(body),
  });
  const json = await response.json().catch(() => undefined); // Some responses have no body.
  if (response.ok) return json;
  throw new Error(`${method} ${path} failed: ${json?.error?.message ?? `HTTP ${response.status}`}`);
}

/** Converts arguments such as `sizeGb=10` to an object. */
function parseFields(fields: readonly string[]): object {
  return Object.fromEntries(fields.map((field) => {
    const [, key, value] = /^(\w+)=(.+)$/.exec(field) ?? [];
    if (key === undefined) throw new Error(`"${field}" is not in the form FIELD=VALUE, such as sizeGb=10`);
    return [key, key.endsWith("Gb") && !Number.isNaN(Number(value)) ? Number(value) : value];
  }));
}
