/** Fills the caches that the tests would otherwise fill on first use, because the test node has no network. */
import { ROOT } from "../support/helm.ts";
import { runOrThrow } from "../support/process.ts";
import { installMoto } from "../support/rds.ts";

await installMoto();
// The SBOM needs the bundler, which Deno downloads when it first runs.
await runOrThrow(Deno.execPath(), ["bundle", "--no-config", "tools/release/omitted.ts"], { cwd: ROOT });
