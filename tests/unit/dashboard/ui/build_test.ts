import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { buildDashboard } from "../../../../tools/build_dashboard.ts";
import { tempDirectory } from "../../../support/subprocess.ts";

/** Maximum compressed size of the dashboard, in bytes. */
const LIMIT = 200_000;

Deno.test("the build is small, reproducible and has no inline code or external resources", async () => {
  await using folder = await tempDirectory();
  const target = new URL(`file://${folder.path}/page/`);
  const built = await buildDashboard(target);
  const total = built.reduce((sum, { gzipped }) => sum + gzipped, 0);
  assert(total < LIMIT, `${total} bytes compressed`);
  const html = await Deno.readTextFile(new URL("index.html", target));
  assertNotMatch(html, /<script(?![^>]*\ssrc=)|<style|\sstyle=|\son\w+=|https?:/i);
  const named = [...html.matchAll(/"\/(assets\/[^"]+)"/g)].map(([, path]) => path ?? "");
  assertEquals(named.length, 3);
  for (const path of named) {
    assertMatch(path, /\.[0-9a-f]{12}\.(js|css|svg)$/);
    const text = await Deno.readTextFile(new URL(path, target));
    // XML namespace URIs are never fetched.
    const addresses = (text.match(/https?:\/\/[\w./-]*/g) ?? []).filter((each) =>
      !/^https?:\/\/www\.w3\.org\//.test(each)
    );
    assertEquals(addresses, [], path);
    assertNotMatch(text, /@import|"node:|\beval\(|new Function\(/);
  }
  const again = await buildDashboard(target);
  assertEquals(
    again.map(({ name }) => name),
    built.map(({ name }) => name),
    "the same sources give the same names",
  );
});
