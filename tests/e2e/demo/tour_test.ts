import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { shellEnv, startShell } from "../../docs/run.ts";
import { codeBlocks, readSection, ROOT } from "../../docs/support.ts";
import { eventually } from "../../support/eventually.ts";

Deno.test("the tour passes its checks, serves its statechart and prints what the README shows", async () => {
  // The tour waits after its first scene while the gate exists. A later scene restarts the dashboard.
  const gate = await Deno.makeTempFile();
  const keyboard = `echo; while [ -e ${gate} ]; do sleep 0.1; done`;
  await using tour = startShell(`{ ${keyboard}; } | deno task -q tour --step; echo "exit $?"`, {
    directory: ROOT,
    env: shellEnv(),
  });
  try {
    // Match ✓ only at the start of a line. The tour's introduction also contains one, before the URL is printed.
    await eventually("the first check passes", () => /^ +✓/m.test(tour.output()), 120_000, 100);
    const page = /http:\S+\/unlucky-db/.exec(tour.output())![0];
    for (const url of [page, page.replace("/databases/", "/api/databases/")]) {
      const response = await fetch(url);
      assertEquals(response.status, 200, `${url}: ${await response.text()}\n${tour.output()}`);
    }
  } finally {
    await Deno.remove(gate);
  }

  await tour.finished;
  const output = tour.output().replaceAll(/\nPress Enter.*\n/g, "");
  assertStringIncludes(output, "exit 0");
  assertEquals(output.split("\n").filter((line) => line.length > 100), []);
  const excerpt = codeBlocks(await readSection("README.md", "The statechart"))[0]!.text;
  const omittedLines = "(?: .*\\n)*";
  assertMatch(output, new RegExp(excerpt.split(/ *…\n/).map(RegExp.escape).join(omittedLines)));
});
