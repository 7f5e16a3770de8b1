/** `deno task generate`: rewrites all generated files. Tests fail if any of them is out of date. */
import { scenarioIndex } from "../tests/support/suites.ts";
import { CRD_FILES } from "./crds.ts";
import { PAGES } from "./reference/mod.ts";

const write = (path: string | URL, text: string) =>
  Deno.writeTextFile(new URL(path, import.meta.resolve("../")), text);

await write("tests/scenarios.ts", scenarioIndex());
for (const { file, yaml } of CRD_FILES) await write(file, yaml());
for (const { path, make } of PAGES) await write(path, await make());
