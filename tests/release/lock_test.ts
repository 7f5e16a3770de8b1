/** Pins the JSR packages in a copy of the project's lock files, against a stand-in for JSR. */
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { createHash } from "node:crypto";
import { cpSync } from "node:fs";
import { readFile, ROOT } from "../../tools/release/packages.ts";

const MODULE = "export {};\n";
const LOCKS = ["deno.lock", "tests/e2e/deno.lock"];

function serveJsr({ url }: Request): Response {
  if (url.endsWith("/meta.json")) return Response.json({ versions: { "1.0.0": {} } });
  if (url.endsWith(".ts")) return new Response(MODULE, { headers: { "content-type": "text/typescript" } });
  const checksum = `sha256-${createHash("sha256").update(MODULE).digest("hex")}`;
  return Response.json({
    exports: { ".": "./mod.ts" },
    manifest: { "/mod.ts": { size: MODULE.length, checksum } },
  });
}

Deno.test("a release needs `deno task pin-jsr`, and a build is frozen once its lock file is complete", async () => {
  await using stack = new AsyncDisposableStack();
  const cwd = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  let isReachable = false;
  const serve = (request: Request) => isReachable ? serveJsr(request) : new Response(null, { status: 403 });
  const jsr = stack.use(Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, serve));
  for (const path of ["deno.json", "tools/release/lock.ts", ...LOCKS]) cpSync(ROOT + path, `${cwd}/${path}`);
  for (const path of LOCKS) {
    const { jsr: _, specifiers, ...rest } = JSON.parse(readFile(path));
    const npm = Object.entries(specifiers).filter(([key]) => key.startsWith("npm:"));
    await Deno.writeTextFile(
      `${cwd}/${path}`,
      JSON.stringify({ ...rest, specifiers: Object.fromEntries(npm) }),
    );
  }
  async function deno(...args: string[]) {
    const env = { JSR_URL: `http://127.0.0.1:${jsr.addr.port}/`, NO_COLOR: "1" };
    const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), { args, cwd, env }).output();
    return { code, out: new TextDecoder().decode(stdout).trim(), err: new TextDecoder().decode(stderr) };
  }
  const lock = (mode: string) => deno("run", "--no-config", "--allow-read", "tools/release/lock.ts", mode);

  const refused = await lock("pinned");
  assertEquals(refused.code, 1);
  assertStringIncludes(refused.err, "deno task pin-jsr");
  assertEquals((await lock("jsr")).out, "");
  assertEquals((await lock("npm")).out, "--frozen --import-map=npm.import_map.json");
  assertNotEquals((await lock("")).code, 0);

  assertEquals((await deno("task", "pin-jsr")).code, 1);
  isReachable = true;
  const pinned = await deno("task", "pin-jsr");
  assertEquals(pinned.code, 0, pinned.err);
  assertEquals([(await lock("pinned")).code, (await lock("jsr")).out], [0, "--frozen"]);
  await Deno.writeTextFile(`${cwd}/main.ts`, 'import "@std/async";\nimport "@std/assert";\n');
  for (const path of LOCKS) {
    const { code, err } = await deno("cache", "--frozen", `--lock=${path}`, "main.ts");
    assertEquals(code, 0, err);
    assertEquals(JSON.parse(await Deno.readTextFile(`${cwd}/${path}`)).npm, JSON.parse(readFile(path)).npm);
  }
});
