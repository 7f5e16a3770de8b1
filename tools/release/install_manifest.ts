/** Renders the `install.yaml` of a release from the Helm chart. */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";

/** The path of the Helm chart. */
export const CHART = fileURLToPath(new URL("../../deploy/helm/externaldatabase-operator", import.meta.url));
const HEADER = "# Generated from the Helm chart.";
/**
 * The lines to drop from Helm's output: its own labels and comments, and blank lines, which vary by version.
 */
const OMITTED =
  /^\s*($|# Source:|# Generated|helm\.sh\/chart:|app\.kubernetes\.io\/(managed-by|instance|version):)/;

/** Renders the manifest with the given Helm binary. */
export function renderInstallManifest(helm: string, chart = CHART): string {
  const rendered = execFileSync(helm, [
    "template",
    "externaldatabase-operator",
    chart,
    "--namespace=externaldatabase-system",
    "--kube-version=1.30.0",
    "--set=renderNamespace=true,crds.keep=false",
  ], { encoding: "utf8" });
  return [HEADER, ...rendered.split("\n").filter((line) => !OMITTED.test(line)), ""].join("\n");
}
