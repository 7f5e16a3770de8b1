/**
 * Serves the built dashboard.
 *
 * @module
 */
import { Hono } from "hono";
import { etag } from "hono/etag";
import { serveStatic } from "hono/serve-static";

/** The dashboard's Content Security Policy: same-origin resources only, and no inline code. */
export const ASSETS_CSP =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** Client-side routes, which all receive `index.html`. */
const VIEWS = ["/", "/chart", "/classes", "/reasons/:reason?", "/databases/:namespace/:name"];

/** Matches file names with a content hash, such as `page.0a1b2c3d4e5f.js`. These can be cached indefinitely. */
const HASHED = /\.[0-9a-f]{12}\.\w+$/;

/** Creates the routes for the output folder of `tools/build_dashboard.ts`, which may be missing. */
export function assetRoutes(folder: string): Hono {
  const files: Parameters<typeof serveStatic>[0] = {
    root: folder,
    join: (...parts) => parts.join("/"),
    getContent: readIfPresent,
    onFound(path, c) {
      c.header("cache-control", HASHED.test(path) ? "public, max-age=31536000, immutable" : "no-cache");
      c.header("content-security-policy", ASSETS_CSP);
    },
  };
  return new Hono()
    .get("/assets/:file{\\w[\\w.]*}", etag(), serveStatic(files))
    .on("GET", VIEWS, serveStatic({ ...files, path: "index.html" }))
    .get(
      "/",
      (c) =>
        c.text("The dashboard is not built. Start the operator with `deno task start` to build it.\n", 404),
    );
}

async function readIfPresent(path: string): Promise<Uint8Array<ArrayBuffer> | null> {
  try {
    return await Deno.readFile(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}
