/**
 * `assets.ts IMAGE FOLDER` writes the chart package and `install.yaml` of a release. Both refer to the
 * published image. Needs Helm.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { CHART, renderInstallManifest } from "./install_manifest.ts";

/** Writes the files to `folder`. `image` has no tag. */
export function writeAssets(image: string, folder: string, helm = "helm"): void {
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
  const [image, folder] = Deno.args;
  if (!image || !folder) throw new Error("Usage: assets.ts IMAGE FOLDER");
  writeAssets(image, folder);
}
