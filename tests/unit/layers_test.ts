import { assert, assertEquals } from "@std/assert";
import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { PROVIDERS } from "../../src/providers/index.ts";

/** The folders of `src/`. Each can import only from itself and from those after it. */
const LAYERS = [
  "cli",
  "demo",
  "plugin",
  "dashboard",
  "controller",
  "actor",
  "account",
  "statechart",
  "resource",
  "backups",
  "providers",
  "kube",
  "telemetry",
  "api",
  "util",
];

const root = join(import.meta.dirname!, "../../src");
const files = readdirSync(root, { recursive: true, encoding: "utf8" }).filter((file) => /\.tsx?$/.test(file));

/** The relative imports of each file, including type-only and dynamic imports. */
const imports = new Map(files.map((file) => {
  const matches = Deno.readTextFileSync(join(root, file)).matchAll(
    /\b(?:from|import)[\s(]+"(\.[^"]+\.tsx?)"/g,
  );
  return [file, [...matches].map((match) => join(dirname(file), match[1]!))];
}));

Deno.test("src/ folders import only from lower layers", () => {
  const layerOf = (file: string) => LAYERS.indexOf(file.split("/")[0]!);
  for (const file of files) assert(layerOf(file) >= 0, `${file} is in no layer`);
  const upward = [...imports].flatMap(([file, targets]) =>
    targets.filter((target) => layerOf(target) < layerOf(file)).map((target) => `${file} -> ${target}`)
  );
  assertEquals(upward, []);
});

Deno.test("the kubectl plugin imports only the API types, the Kubernetes client and utilities", () => {
  const targets = [...imports].flatMap(([file, targets]) => file.startsWith("plugin/") ? targets : []);
  assert(targets.length > 0);
  assertEquals(targets.filter((target) => !/^(plugin|api|kube|util)\//.test(target)), []);
});

Deno.test("the demo's subcommands load neither the operator nor a package from JSR", () => {
  const reached = new Set(["cli/demo_tools.ts"]);
  for (const file of reached) imports.get(file)?.forEach((target) => reached.add(target));
  const usesJsr = (file: string) => Deno.readTextFileSync(join(root, file)).includes('from "@std/');
  assertEquals(
    [...reached].filter((file) => /^(controller|actor|statechart)\//.test(file) || usesJsr(file)),
    [],
  );
});

Deno.test("the dashboard's server and page share only its model and its diagrams", () => {
  const partOf = (file: string) => /^dashboard\/(server|ui)\//.exec(file)?.[1];
  const wrong = [...imports].filter(([file]) => file.startsWith("dashboard/")).flatMap(([file, targets]) =>
    targets.filter((target) => partOf(target) !== undefined && partOf(target) !== partOf(file))
      .map((target) => `${file} -> ${target}`)
  );
  assertEquals(wrong, []);
});

Deno.test("src/ has no import cycles", () => {
  const cycles: string[] = [];
  const visited = new Set<string>();
  const visit = (file: string, path: string[]) => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(" -> "));
    if (visited.has(file)) return;
    visited.add(file);
    for (const target of imports.get(file) ?? []) visit(target, [...path, file]);
  };
  for (const file of files) visit(file, []);
  assertEquals(cycles, []);
});

Deno.test("the core names no provider, and none of a provider's states or error codes", () => {
  const names = PROVIDERS.map(({ name }) => `"${name}"`).join("|");
  const vendorTerms =
    /\b(RDS|AWS|SQLSTATE|DBInstance\w*|Invalid(DB|Parameter)\w*|storage-full)\b|-old\b|"\d\d[\dA-Z]{3}"/;
  const rawStatus = /\.test\([^)]*\)?\.?providerState\)|providerState(\.\w+\(| [!=]== ")/;
  const providerModule = /providers\/[\w-]+\//;
  const banned = new RegExp([names, vendorTerms.source, rawStatus.source, providerModule.source].join("|"));
  const found = files.filter((file) => /^(statechart|resource|actor|account|controller)\//.test(file))
    // Connection URIs depend on the engine, which can have the same name as a provider.
    .filter((file) => file !== "actor/connection_secret/uri.ts")
    .flatMap((file) =>
      Deno.readTextFileSync(join(root, file)).split("\n").filter((line) => banned.test(line))
        .map((line) => `${file}: ${line.trim()}`)
    );
  assertEquals(found, []);
});

Deno.test("a provider's folder is imported only by the code that chooses between providers", () => {
  const providerOf = (file: string) => PROVIDERS.find(({ name }) => file.startsWith(`providers/${name}/`));
  const chooses = /^(cli\/|demo\/|providers\/(index|setting_aliases)\.ts$)/;
  const wrong = [...imports].filter(([file]) => !chooses.test(file)).flatMap(([file, targets]) =>
    targets.filter((target) => providerOf(target) !== undefined && providerOf(target) !== providerOf(file))
      // The simulated cloud serves the API that the provider `http` calls.
      .filter((target) => providerOf(file)?.name !== "simulated" || target !== "providers/http/protocol.ts")
      .map((target) => `${file} -> ${target}`)
  );
  assertEquals(wrong, []);
});

Deno.test("only an engine's provider names its character sets", () => {
  const names = /utf8mb\d|LATIN\d|SQL_ASCII|ISO_8859/;
  const others = files.filter((file) => !/^providers\/(postgres|mysql)\//.test(file));
  assertEquals(others.filter((file) => names.test(Deno.readTextFileSync(join(root, file)))), []);
});

Deno.test("the folders of the PostgreSQL provider import in one direction", () => {
  /** Each rank imports only from later ones. The files beside the folders come first or last. */
  const ranks = [
    ["backup", "recovery"],
    ["copy", "restore", "move"],
    ["transfer"],
    ["dump"],
    ["lifecycle"],
    ["users"],
    ["server"],
    [
      "catalog",
    ],
  ];
  const entryPoints = ["definition.ts", "provider.ts", "transfers.ts"];
  const partOf = (file: string) => /^providers\/postgres\/([^/]+)/.exec(file)?.[1];
  const rankOf = (part: string) => {
    if (part.endsWith(".ts")) return entryPoints.includes(part) ? 0 : ranks.length + 1;
    const index = ranks.findIndex((folders) => folders.includes(part));
    assert(index >= 0, `${part} has no rank`);
    return index + 1;
  };
  const wrong = [...imports].flatMap(([file, targets]) =>
    targets.filter((target) => {
      const [from, to] = [partOf(file), partOf(target)];
      if (from === undefined || to === undefined || from === to) return false;
      return rankOf(to) < rankOf(from) || (rankOf(to) === rankOf(from) && !to.endsWith(".ts"));
    }).map((target) => `${file} -> ${target}`)
  );
  assertEquals(wrong, []);
});
