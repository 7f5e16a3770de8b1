/** `deno task tool tools/release.ts > sbom.json`: checks that all versions agree, then prints the SBOM. */
import { bundledSources } from "./release/bundle.ts";
import { runtimePackages } from "./release/packages.ts";
import { buildSbom } from "./release/sbom.ts";
import { checkVersions } from "./release/versions.ts";

const problems = checkVersions();
if (problems.length > 0) {
  console.error(problems.join("\n"));
  Deno.exit(1);
}
console.log(buildSbom(runtimePackages(bundledSources())));
