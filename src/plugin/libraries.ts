// deno-lint-ignore-file no-import-prefix
/**
 * The plugin's libraries. It is installed without `deno.json`, which would download all of the operator's packages, so
 * the versions are pinned here.
 *
 * @module
 */
export { Command as Parser, CommanderError, InvalidArgumentError, Option } from "npm:commander@15.1.0";
export { default as cliProgress } from "npm:cli-progress@3.12.0";
