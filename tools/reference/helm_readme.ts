/** Generates the Helm chart's README. It has no links, because the packaged chart lacks the other pages. @module */
import { CHART } from "../release/install_manifest.ts";
import { generatedFrom, page } from "./markdown.ts";

const fenced = (language: string, ...lines: string[]) => ["```" + language, ...lines, "```"].join("\n");

/** Returns the page that `helm show readme` prints. */
export async function helmReadme(): Promise<string> {
  const values = await Deno.readTextFile(`${CHART}/values.yaml`);
  return page(
    generatedFrom("values.yaml and tools/reference/helm_readme.ts"),
    "# externaldatabase-operator",
    "This chart installs an operator that provisions PostgreSQL and MySQL databases from `ExternalDatabase` resources, and its CRDs. It needs Kubernetes 1.30 or later.",
    "## Install",
    "Build the image, and run this in the root of the operator's repository:",
    fenced(
      "shell",
      "helm install externaldatabase-operator deploy/helm/externaldatabase-operator \\",
      "  --namespace externaldatabase-system --create-namespace --set image.repository=REGISTRY/externaldatabase-operator",
    ),
    "That repository has files to start from in `examples/production/`. Read `docs/tasks/administrator/install.md` before you upgrade or uninstall.",
    "## Use as a dependency",
    "A parent chart can list this one with an `alias`, and with `condition: NAME.enabled`. The chart itself ignores `enabled` and `global`.",
    "The guides assume that the Deployment and its ServiceAccount are named `externaldatabase-operator`, so set `fullnameOverride` to that. In place of their `helm` commands, upgrade the parent. Put classes and databases in a later release, because Helm needs their CRDs first.",
    "## Values",
    fenced("yaml", values.trim()),
  );
}
