/**
 * `demo kubectl` implements a few kubectl commands for the demo, for machines that do not have kubectl.
 *
 * @module
 */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { setTimeout as delay } from "node:timers/promises";
import { parseAllDocuments, stringify } from "yaml";
import { parseDuration } from "../../api/duration.ts";
import { messageOf } from "../../util/text.ts";
import { alignColumns } from "../../util/columns.ts";
import { ApiError } from "../kube_api/errors.ts";
import { queryJsonPath } from "../kube_api/jsonpath.ts";
import { BUILT_IN } from "../kube_api/resources/builtin.ts";
import { CRDS, customResource } from "../kube_api/resources/custom.ts";
import { type Column, pathOf, type Resource } from "../kube_api/resources/resource.ts";
import type { KubeObject } from "../kube_api/types.ts";
import { askDemo, DemoClient, type ToolEnvironment } from "./tool.ts";

const COMMANDS = [
  "get",
  "describe",
  "create",
  "apply",
  "patch",
  "annotate",
  "label",
  "delete",
  "wait",
] as const;
const USAGE = `Usage: demo kubectl ${COMMANDS.join("|")} ... For anything else, install kubectl.`;
const POLL_MS = 200;

const FLAGS = {
  namespace: { type: "string", short: "n", default: "default" },
  "all-namespaces": { type: "boolean", short: "A" },
  "no-headers": { type: "boolean" },
  output: { type: "string", short: "o", default: "" },
  filename: { type: "string", short: "f" },
  patch: { type: "string", short: "p", default: "" },
  "patch-file": { type: "string" },
  type: { type: "string", default: "merge" },
  for: { type: "string", default: "" },
  timeout: { type: "string", default: "30s" },
  wait: { type: "string" },
  watch: { type: "boolean", short: "w" },
  "output-watch-events": { type: "boolean" },
  overwrite: { type: "boolean" },
  "ignore-not-found": { type: "boolean" },
  "field-selector": { type: "string" },
  // The demo's API has no field managers.
  "field-manager": { type: "string" },
} as const;

interface Table {
  readonly columnDefinitions: Column[];
  readonly rows: { cells: unknown[]; object: KubeObject }[];
}

/** Runs `demo kubectl` with the given arguments. */
export async function runTool(args: readonly string[], environment: ToolEnvironment): Promise<void> {
  const { values, positionals: [verb, ...operands] } = parseFlags(args);
  const command = COMMANDS.find((name) => name === verb);
  if (command === undefined) throw new Error(USAGE);
  const api = await DemoClient.connect(environment.directory);
  const crds = await api.request<{ items: KubeObject[] }>("GET", pathOf(CRDS));
  const resources = [...BUILT_IN, ...crds.items.map(customResource)];
  await new Kubectl(api, resources, values, environment)[command](operands).catch((error) => {
    if (!values["ignore-not-found"] || !isNotFound(error)) throw error;
  });
}

function isNotFound(error: unknown): boolean {
  return error instanceof ApiError && error.code === 404;
}

function parseFlags(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], allowPositionals: true, options: FLAGS });
  } catch (error) {
    throw new Error(`${messageOf(error).split(". ")[0]}. ${USAGE}`);
  }
}

class Kubectl {
  constructor(
    readonly api: DemoClient,
    readonly resources: readonly Resource[],
    readonly flags: ReturnType<typeof parseFlags>["values"],
    readonly environment: ToolEnvironment,
  ) {}

  async get(operands: string[]): Promise<void> {
    const { path: all, type } = this.#select(operands);
    const { output, "field-selector": fieldSelector } = this.flags;
    const path = fieldSelector === undefined ? all : `${all}?${new URLSearchParams({ fieldSelector })}`;
    const { print } = this.environment;
    if (output === "" || output === "wide") return await this.#printTable(path);
    if (output === "json" && this.flags.watch) return await this.#printChanges(operands);

    const result = await this.api.request<KubeObject & { items?: KubeObject[] }>("GET", path);
    if (output === "yaml") return await print(stringify(result));
    if (output === "json") return await print(`${JSON.stringify(result, null, 4)}\n`);
    const objects = result.items ?? [result];
    if (output === "name") {
      return await print(objects.map(({ metadata }) => `${type}/${metadata.name}\n`).join(""));
    }
    if (output.startsWith("jsonpath=")) {
      return await print(renderJsonPath(result, output.slice("jsonpath=".length)));
    }
    throw new Error(
      `Unsupported output format "${output}". Use wide, name, yaml, json or jsonpath={.FIELD}.`,
    );
  }

  async describe(operands: string[]): Promise<void> {
    const { path } = this.#selectOne(operands);
    const { metadata, spec, status } = await this.api.request<KubeObject>("GET", path);
    const eventsPath = `/api/v1/events?fieldSelector=involvedObject.uid=${metadata.uid}`;
    const events = (await this.api.request<{ items: KubeObject[] }>("GET", eventsPath)).items
      .sort((a, b) => String(a.eventTime).localeCompare(String(b.eventTime)))
      .map(({ type, reason, message }) => [`  ${type}`, `${reason}`, `${message}`]);
    const table = alignColumns([["  Type", "Reason", "Message"], ...events]).join("");
    await this.environment.print(
      stringify({ Metadata: metadata, Spec: spec, Status: status }, { lineWidth: 0 }) +
        (events.length === 0 ? "Events:  <none>\n" : `Events:\n${table}`),
    );
  }

  async create(): Promise<void> {
    for await (const manifest of this.#manifests()) {
      const { path, type } = this.#select([manifest.kind], manifest.metadata.namespace);
      await this.#report(
        type,
        "created",
        await this.api.request("POST", `${path}?fieldValidation=Strict`, manifest),
      );
    }
  }

  async apply(): Promise<void> {
    for await (const manifest of this.#manifests()) {
      const { kind, metadata } = manifest;
      const { path, type, name } = this.#selectOne([kind, metadata.name], metadata.namespace);
      const before = await this.#find(path);
      const after = await this.#sendPatch(path, manifest, "apply-patch+yaml");
      const change = before?.metadata.resourceVersion === after.metadata.resourceVersion
        ? "unchanged"
        : "configured";
      await this.environment.print(`${type}/${name} ${before === undefined ? "created" : change}\n`);
    }
  }

  async patch(operands: string[]): Promise<void> {
    const { path, type } = this.#selectOne(operands);
    const file = this.flags["patch-file"];
    const text = file === undefined ? this.flags.patch : await this.#read(file);
    let patch: unknown;
    try {
      patch = JSON.parse(text);
    } catch (cause) {
      throw new Error("The value of -p or --patch-file must be JSON", { cause });
    }
    await this.#report(type, "patched", await this.#sendPatch(path, patch, `${this.flags.type}-patch+json`));
  }

  annotate(operands: string[]): Promise<void> {
    return this.#editMetadata(operands, "annotations", "annotated");
  }

  label(operands: string[]): Promise<void> {
    return this.#editMetadata(operands, "labels", "labeled");
  }

  async delete(operands: string[]): Promise<void> {
    const { path, type, name } = this.#selectOne(operands);
    const { namespace } = (await this.api.request<KubeObject>("DELETE", path)).metadata;
    await this.environment.print(
      `${type} "${name}" deleted${namespace ? ` from ${namespace} namespace` : ""}\n`,
    );
    if (this.flags.wait !== "false") await this.#waitFor(path, "delete");
  }

  async wait(operands: string[]): Promise<void> {
    const { path, type, name } = this.#selectOne(operands);
    // Without client programs, the demo takes no backups. This request then fails, and says what to install.
    if (this.flags.for === "condition=BackedUp") await askDemo(this.environment.directory, "client-path");
    await this.#waitFor(path, this.flags.for);
    await this.environment.print(`${type}/${name} condition met\n`);
  }

  async *#manifests(): AsyncIterable<KubeObject & { kind: string }> {
    const file = this.flags.filename;
    if (file === undefined) throw new Error("Specify a manifest with -f FILE, or -f - for standard input");
    for (const document of parseAllDocuments(await this.#read(file))) {
      if (document.errors[0] !== undefined) {
        throw new Error(`Cannot parse ${file}`, { cause: document.errors[0] });
      }
      const manifest = document.toJS();
      if (manifest === null) continue;
      if (typeof manifest.kind !== "string" || typeof manifest.metadata?.name !== "string") {
        throw new Error(`Every manifest in ${file} needs apiVersion, kind and metadata.name`);
      }
      yield manifest;
    }
  }

  async #read(file: string): Promise<string> {
    if (file === "-" || file === "/dev/stdin") {
      return this.environment.input ?? await new Response(Deno.stdin.readable).text();
    }
    // `deno task` changes to the project root and stores the original directory in INIT_CWD.
    return await Deno.readTextFile(resolve(Deno.env.get("INIT_CWD") ?? ".", file));
  }

  /** Prints the result of a write. */
  #report(type: string, verb: string, object: KubeObject): Promise<void> {
    const line = this.flags.output === "json"
      ? JSON.stringify(object)
      : `${type}/${object.metadata.name} ${verb}`;
    return this.environment.print(`${line}\n`);
  }

  /** Resolves `TYPE`, `TYPE NAME` or `TYPE/NAME` to an API path. */
  #select(operands: string[], namespace = this.flags.namespace) {
    const [typeName = "", name, ...extra] = operands.flatMap((operand) => operand.split("/"));
    if (extra.length > 0) throw new Error("Specify only one resource name at a time");
    const wanted = typeName.toLowerCase().replace(/\..*/, "");
    const resource =
      this.resources.find(({ plural, kind, shortNames = [] }) =>
        [plural, kind.toLowerCase(), ...shortNames].includes(wanted)
      ) ?? this.resources.findLast(({ categories }) => categories?.includes(wanted));
    if (resource === undefined) throw new Error(`The demo has no resource type "${typeName}"`);
    const collection = pathOf(resource, this.flags["all-namespaces"] ? undefined : namespace);
    return {
      type: resource.kind.toLowerCase() + (resource.group && `.${resource.group}`),
      name,
      collection,
      path: name ? `${collection}/${encodeURIComponent(name)}` : collection,
    };
  }

  /** Like `#select`, but requires a name, so that a write can never apply to a whole collection. */
  #selectOne(operands: string[], namespace?: string) {
    const selected = this.#select(operands, namespace);
    if (!/^\w/.test(selected.name ?? "") || this.flags["all-namespaces"]) {
      throw new Error("Specify one resource as TYPE NAME or TYPE/NAME, without -A");
    }
    return selected;
  }

  #find(path: string): Promise<KubeObject | undefined> {
    return this.api.request<KubeObject>("GET", path).catch((error) => {
      if (isNotFound(error)) return undefined;
      throw error;
    });
  }

  #sendPatch(path: string, patch: unknown, format: string): Promise<KubeObject> {
    return this.api.request("PATCH", `${path}?fieldValidation=Strict`, patch, {
      "content-type": `application/${format}`,
    });
  }

  /** Implements `label` and `annotate`: `KEY=VALUE` sets a key, and `KEY-` removes it. */
  async #editMetadata(operands: string[], field: string, verb: string): Promise<void> {
    const kindOf = (operand: string) => /=|-$/.test(operand) ? "edits" : "target";
    const { edits = [], target = [] } = Object.groupBy(operands, kindOf);
    const entries = edits.map((edit) =>
      edit.includes("=") ? edit.split(/=(.*)/s, 2) : [edit.slice(0, -1), null]
    );
    const { path, type, name } = this.#selectOne(target);
    await this.#sendPatch(path, { metadata: { [field]: Object.fromEntries(entries) } }, "merge-patch+json");
    await this.environment.print(`${type}/${name} ${verb}\n`);
  }

  async #waitFor(path: string, condition: string): Promise<void> {
    const isMet = parseCondition(condition);
    const deadline = performance.now() + parseDuration(this.flags.timeout);
    while (!isMet(await this.#find(path))) {
      if (performance.now() > deadline) {
        throw new Error(`Timed out after ${this.flags.timeout} waiting for ${condition}`);
      }
      await delay(POLL_MS);
    }
  }

  /** Prints each object, and then each change, as a line of JSON. */
  async #printChanges(operands: string[]): Promise<void> {
    const { flags, environment: { print, signal } } = this;
    const { collection, name } = this.#select(operands);
    const fieldSelector = name ? `metadata.name=${name}` : flags["field-selector"] ?? "";
    for await (
      const event of this.api.watch(`${collection}?${new URLSearchParams({ fieldSelector })}`, signal)
    ) {
      await print(`${flags["output-watch-events"] ? event : JSON.stringify(JSON.parse(event).object)}\n`);
    }
  }

  /** Prints a table. With `--watch`, keeps printing the rows of objects that change. */
  async #printTable(path: string): Promise<void> {
    const { flags, environment: { print, signal } } = this;
    let previous: Set<string> | undefined;
    while (!signal?.aborted) {
      const headers = { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" };
      const { columnDefinitions: columns, rows } = await this.api.request<Table>(
        "GET",
        path,
        undefined,
        headers,
      );
      if (rows.length === 0 && !flags.watch) {
        return await print(
          `No resources found${path.includes("/namespaces/") ? ` in ${flags.namespace} namespace.` : ""}\n`,
        );
      }
      const visible = (namespace: string, cells: unknown[]) => [
        ...flags["all-namespaces"] ? [namespace] : [],
        ...cells.filter((_, i) => flags.output === "wide" || !columns[i]?.priority).map((cell) =>
          `${cell ?? ""}`
        ),
      ];
      const [header = "", ...lines] = alignColumns([
        visible("NAMESPACE", columns.map(({ name }) => name.toUpperCase())),
        ...rows.map(({ object, cells }) => visible(object.metadata.namespace ?? "", cells)),
      ]);
      const versions = rows.map(({ object }) => object.metadata.resourceVersion);
      if (previous === undefined && !flags["no-headers"]) await print(header);
      await print(lines.filter((_, i) => !previous?.has(versions[i]!)).join(""));
      if (!flags.watch) return;
      previous = new Set(versions);
      await delay(POLL_MS);
    }
  }
}

/** Replaces each `{.path}` in a template with the matching values, and each `{"text"}` with the text. */
function renderJsonPath(object: unknown, template: string): string {
  return template.replace(/\{(.*?)\}/g, (_, path: string) => {
    const values = path.startsWith('"') ? [JSON.parse(path)] : queryJsonPath(object, path);
    return values.map((value) => typeof value === "string" ? value : JSON.stringify(value)).join(" ");
  });
}

/** Converts the value of `--for` to a predicate. */
function parseCondition(text: string): (object: KubeObject | undefined) => boolean {
  if (text === "delete") return (object) => object === undefined;
  const [, type, status = "True"] = /^condition=(\w+)(?:=(\w+))?$/.exec(text) ?? [];
  if (type !== undefined) {
    const template = `{.status.conditions[?(@.type=="${type}")].status}`;
    return (object) => renderJsonPath(object, template).toLowerCase() === status.toLowerCase();
  }
  const [, template, value] = /^jsonpath=(\{.*\})=(.+)$/.exec(text) ?? [];
  if (template !== undefined) return (object) => renderJsonPath(object, template) === value;
  throw new Error("Specify --for=condition=NAME, --for=jsonpath={.FIELD}=VALUE or --for=delete");
}
