/** Checks that all files use the same operator version and the same Deno version. */
import { readFile } from "./packages.ts";

export const OPERATOR_VERSION: string = JSON.parse(readFile("deno.json")).version;
export const DENO_VERSION = /^ARG DENO_VERSION=(\S+)$/m.exec(readFile("Dockerfile"))![1]!;

const IMAGE_TAG = /(?:externaldatabase-operator|kubectl-edb):(\d[\w.-]*\w)/g;
const LOCATIONS = [
  ["deploy/helm/externaldatabase-operator/Chart.yaml", /^(?:version|appVersion): (\S+)$/gm, OPERATOR_VERSION],
  ["Dockerfile", /image\.version=(\S+)/g, OPERATOR_VERSION],
  ["docs/tasks/administrator/install.md", IMAGE_TAG, OPERATOR_VERSION],
  ["docs/tasks/administrator/set-up-server.md", IMAGE_TAG, OPERATOR_VERSION],
  ["docs/tasks/developer/pipelines.md", IMAGE_TAG, OPERATOR_VERSION],
  ["examples/pipelines/release/values.yaml", IMAGE_TAG, OPERATOR_VERSION],
  ["examples/pipelines/refresh/cronjob.yaml", IMAGE_TAG, OPERATOR_VERSION],
  ["docs/quickstart.md", IMAGE_TAG, OPERATOR_VERSION],
  ["docs/contributing/testing.md", IMAGE_TAG, OPERATOR_VERSION],
  [".ci/run", /^deno_version=(\S+)$/gm, DENO_VERSION],
  [".github/workflows/checks.yaml", /deno-version: (\S+)/g, DENO_VERSION],
  [".github/workflows/release.yaml", /deno-version: (\S+)/g, DENO_VERSION],
  ["README.md", /deno@(\d[\d.]*\d)/g, DENO_VERSION],
  ["docs/tutorials/first-database.md", /deno@(\d[\d.]*\d)/g, DENO_VERSION],
  ["CONTRIBUTING.md", /deno@(\d[\d.]*\d)/g, DENO_VERSION],
] as const;

/** Returns a message for each file in which the version is wrong or missing. */
export function checkVersions(read = readFile): string[] {
  return LOCATIONS.flatMap(([file, pattern, expected]) => {
    const found = [...new Set(read(file).matchAll(pattern).map((match) => match[1]))].join(", ");
    return found === expected ? [] : `${file}: expected version ${expected}, found ${found || "none"}.`;
  });
}
