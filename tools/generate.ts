/** `deno task generate`: rewrites all generated files. Tests fail if any of them is out of date. */
import { CRD_FILES } from "./crds.ts";
import { renderCopiesManifest, renderInstallManifest } from "./install_manifest.ts";
import { PAGES } from "./reference/mod.ts";

const write = (path: string | URL, text: string) =>
  Deno.writeTextFile(new URL(path, import.meta.resolve("../")), text);

for (const { file, yaml } of CRD_FILES) await write(file, yaml());
try {
  const helm = Deno.env.get("HELM") || "helm";
  await write("deploy/install.yaml", renderInstallManifest(helm));
  await write("deploy/copies/namespace.yaml", renderCopiesManifest(helm));
} catch (error) {
  console.error(`Cannot generate deploy/install.yaml. Helm must be on the PATH or set in HELM.\n${error}`);
  Deno.exitCode = 1;
}
for (const { path, make } of PAGES) await write(path, await make());
