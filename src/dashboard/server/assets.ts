/**
 * Serves the built dashboard from memory.
 *
 * The folder is read once, on the first request. Request paths are only used as map keys, which rules out
 * path traversal.
 *
 * @module
 */
import { once } from "../../util/once.ts";
import { acceptsGzip } from "./body.ts";

/** The dashboard's Content Security Policy: same-origin resources only, and no inline code. */
export const ASSETS_CSP =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** Maximum size of one file. */
const MAX_BYTES = 8_388_608;
const MAX_FILES = 500;

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  css: "text/css; charset=utf-8",
  html: "text/html; charset=utf-8",
  ico: "image/x-icon",
  js: "text/javascript; charset=utf-8",
  json: "application/json; charset=utf-8",
  map: "application/json; charset=utf-8",
  png: "image/png",
  svg: "image/svg+xml",
  txt: "text/plain; charset=utf-8",
  webmanifest: "application/manifest+json",
  woff2: "font/woff2",
};
/** File types that are already compressed. */
const PRECOMPRESSED: ReadonlySet<string> = new Set(["png", "woff2", "ico"]);

/** Client-side routes, which all receive `index.html`. */
const ROUTES = /^\/(?:chart|classes|reasons(?:\/[A-Za-z]*)?|databases\/[^/]+\/[^/]+)?$/;

/** Matches file names with a content hash, such as `main-5f3c9a1b.js`. These can be cached indefinitely. */
const HASHED = /[-.](?=[\w-]*\d)[\w-]{8,}\.[a-z0-9]+(?:\.map)?$/i;

interface Asset {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly type: string;
  readonly immutable: boolean;
  gzipped?: Promise<Uint8Array<ArrayBuffer>> | undefined;
}

/** An in-memory copy of a folder of static files. */
export class Assets {
  readonly #files: () => Promise<ReadonlyMap<string, Asset>>;

  /** A missing folder is treated as empty. */
  constructor(folder: string) {
    this.#files = once(() => readFiles(folder));
  }

  /** Returns the file for a URL, or undefined if there is none. Rejects if the folder is unreadable. */
  async serve(request: Request, url: URL): Promise<Response | undefined> {
    const files = await this.#files();
    const file = files.get(ROUTES.test(url.pathname) ? "/index.html" : url.pathname);
    if (file === undefined) return undefined;
    const headers = new Headers({
      "content-type": file.type,
      "cache-control": file.immutable ? "public, max-age=31536000, immutable" : "no-cache",
      "content-security-policy": ASSETS_CSP,
      vary: "accept-encoding",
    });
    if (file.gzipped !== undefined && acceptsGzip(request)) {
      headers.set("content-encoding", "gzip");
      return new Response(await file.gzipped, { headers });
    }
    return new Response(file.bytes, { headers });
  }
}

async function readFiles(folder: string): Promise<ReadonlyMap<string, Asset>> {
  const files = new Map<string, Asset>();
  await readFolder(folder, "", files).catch((error: unknown) => {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  });
  return files;
}

async function readFolder(folder: string, prefix: string, files: Map<string, Asset>): Promise<void> {
  for await (const { name, isFile, isDirectory } of Deno.readDir(`${folder}${prefix}`)) {
    const path = `${prefix}/${name}`;
    if (isDirectory) await readFolder(folder, path, files);
    const extension = name.slice(name.lastIndexOf(".") + 1).toLowerCase();
    const type = CONTENT_TYPES[extension];
    if (!isFile || type === undefined) continue; // `isFile` is also false for symbolic links.
    const bytes = await Deno.readFile(`${folder}${path}`);
    if (bytes.length > MAX_BYTES || files.size >= MAX_FILES) {
      throw new Error(`Cannot serve ${path}: the dashboard folder exceeds the file size or file count limit`);
    }
    files.set(path, {
      bytes,
      type,
      immutable: HASHED.test(name),
      gzipped: PRECOMPRESSED.has(extension) || bytes.length < 1_400 ? undefined : gzip(bytes),
    });
  }
}

async function gzip(bytes: Uint8Array<ArrayBuffer>): Promise<Uint8Array<ArrayBuffer>> {
  const gzipped = new Blob([bytes]).stream().pipeThrough(new CompressionStream("gzip"));
  return new Uint8Array(await new Response(gzipped).arrayBuffer());
}
