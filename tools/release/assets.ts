/**
 * `assets.ts IMAGE TAG FOLDER` writes the chart package and `install.yaml` of a release. Both refer to the
 * published image. Needs Helm.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { CHART, renderInstallManifest } from "./install_manifest.ts";
import { OPERATOR_VERSION } from "./versions.ts";

/** Writes the files to `folder`. `image` has no tag. Throws if the Git tag is not this version's. */
export function writeAssets(image: string, tag: string, folder: string, helm = "helm"): void {
  if (tag !== `v${OPERATOR_VERSION}`) {
    throw new Error(`The tag is ${tag}, but deno.json has version ${OPERATOR_VERSION}. Correct one of them.`);
  }
  const chart = Deno.makeTempDirSync();
  try {
    cpSync(CHART, chart, { recursive: true });
    const values = Deno.readTextFileSync(`${chart}/values.yaml`);
    Deno.writeTextFileSync(`${chart}/values.yaml`, values.replace(/^( {2}repository:) .*/m, `$1 ${image}`));
    execFileSync(helm, ["package", chart, `--destination=${folder}`]);
    Deno.writeTextFileSync(`${folder}/install.yaml`, renderInstallManifest(helm, chart));
  } finally {
    Deno.removeSync(chart, { recursive: true });
  }
}

if (import.meta.main) {
  const [image, tag, folder] = Deno.args;
  if (!image || !tag || !folder) throw new Error("Usage: assets.ts IMAGE TAG FOLDER");
  writeAssets(image, tag, folder);
}
