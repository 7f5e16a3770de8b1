/**
 * Tests how the built dashboard is served.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ASSETS_CSP } from "../../../../src/dashboard/server/assets.ts";
import { viewOf } from "../../../support/fleet_view.ts";
import { rawGet, serveView } from "../../../support/operator_server.ts";
import { tempDirectory } from "../../../support/subprocess.ts";

const HASHED = "assets/page.0a1b2c3d4e5f.js";

/** Serves a folder with these files. A secret file is next to the folder, and `link.js` points to it. */
async function withAssets(files: Readonly<Record<string, string>>, work: (url: string) => Promise<void>) {
  await using outer = await tempDirectory();
  const folder = `${outer.path}/page`;
  await Deno.mkdir(`${folder}/assets`, { recursive: true });
  await Deno.writeTextFile(`${outer.path}/secret.js`, "outside");
  await Deno.symlink(`${outer.path}/secret.js`, `${folder}/link.js`);
  for (const [path, text] of Object.entries(files)) await Deno.writeTextFile(`${folder}/${path}`, text);
  await using server = serveView({ view: viewOf(() => []), dashboardDir: folder });
  await work(server.url);
}

const PAGE = {
  "index.html": "<!doctype html><p>built",
  [HASHED]: "x".repeat(5_000),
  "assets/icon.svg": "<svg/>",
};

Deno.test("serves index.html for client-side routes with a strict Content Security Policy", () =>
  withAssets(PAGE, async (url) => {
    for (
      const path of [
        "/",
        "/chart",
        "/reasons",
        "/reasons/Conflict",
        "/databases/default/orders",
        "/?state=Drifted",
      ]
    ) {
      const response = await fetch(url + path);
      assertStringIncludes(await response.text(), "built", path);
      assertEquals(response.headers.get("content-security-policy"), ASSETS_CSP);
      assertEquals(response.headers.get("x-content-type-options"), "nosniff");
      assertEquals(response.headers.get("cache-control"), "no-cache");
      assertEquals(response.headers.get("content-type"), "text/html; charset=utf-8");
    }
    assert(!/unsafe|data:|\*|http/.test(ASSETS_CSP));
  }));

Deno.test("compresses assets and marks only content-hashed files as immutable", () =>
  withAssets(PAGE, async (url) => {
    const hashed = await fetch(`${url}/${HASHED}`, { headers: { "accept-encoding": "gzip" } });
    assertEquals((await hashed.text()).length, 5_000);
    assertEquals(hashed.headers.get("cache-control"), "public, max-age=31536000, immutable");
    assertEquals(hashed.headers.get("content-type"), "text/javascript; charset=utf-8");
    assertEquals(hashed.headers.get("vary"), "Accept-Encoding");
    const raw = await fetch(`${url}/${HASHED}`, { headers: { "accept-encoding": "identity" } });
    assertEquals([raw.headers.get("content-encoding"), (await raw.text()).length], [null, 5_000]);
    const icon = await fetch(`${url}/assets/icon.svg`);
    assertEquals([await icon.text(), icon.headers.get("cache-control")], ["<svg/>", "no-cache"]);
  }));

Deno.test("never serves a file outside the dashboard folder", () =>
  withAssets(PAGE, async (url) => {
    for (
      const path of [
        "/../secret.js",
        "/..%2fsecret.js",
        "/%2e%2e/secret.js",
        "/assets/../../secret.js",
        "/assets/..%5c..%5csecret.js",
        "//secret.js",
        "/link.js",
        "/assets",
        "/assets/",
        "/index.html%00.js",
        "/databases/a",
        "/databases/a/b/c",
      ]
    ) {
      const response = await rawGet(url, path);
      assert(!response.includes("outside"), path);
      assert(/^HTTP\/1\.1 40[04] /.test(response), `${path}: ${response.slice(0, 40)}`);
    }
  }));

Deno.test("returns 404 with build instructions if the dashboard is not built", () =>
  withAssets({}, async (url) => {
    const response = await fetch(url);
    assertEquals(response.status, 404);
    assertStringIncludes(await response.text(), "deno task start");
    assertEquals((await fetch(`${url}/chart`)).status, 404);
  }));
