/**
 * The entry point. Run it with `--help` to list the commands. To read the source, start with src/README.md.
 *
 * @module
 */
import { main } from "./src/cli/main.ts";

if (import.meta.main) Deno.exit(await main(Deno.args));
