/**
 * Browser test dependencies. They are pinned in `tests/e2e/deno.lock`, because anything in deno.json is also
 * installed with the operator.
 *
 * @module
 */
// deno-lint-ignore-file no-import-prefix -- see above

export {
  type Browser,
  type BrowserContext,
  default as puppeteer,
  type Page,
} from "npm:puppeteer-core@^25.16.0";
export { default as axe } from "npm:axe-core@^4.14.1";
