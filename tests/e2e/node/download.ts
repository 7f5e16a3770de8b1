/** Fills the caches that the tests would otherwise fill on first use, because the test node has no network. */
import { readModuleGraph, ROOT } from "../../../tools/release/packages.ts";
import { runOrThrow } from "../support/process.ts";
import { installMoto } from "../support/rds.ts";

await installMoto();
// The SBOM needs the operator's packages and the bundler. Deno downloads each when it is first used.
readModuleGraph();
await runOrThrow(Deno.execPath(), ["bundle", "--no-config", "tools/release/omitted.ts"], { cwd: ROOT });
