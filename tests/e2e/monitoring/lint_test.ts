/** Lints the names, units and help texts of the running operator's metrics. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Child } from "../../support/subprocess.ts";
import { eventually } from "../../support/eventually.ts";
import { promtool } from "../support/promtool.ts";

Deno.test("the demo's metrics pass promtool's lint", async () => {
  const directory = await Deno.makeTempDir();
  const permissions = ["--allow-net=127.0.0.1", "--allow-env", "--allow-read", "--allow-write=.demo"];
  const child = new Child(
    ["demo", "--cloud", "simulated", "--listen", "127.0.0.1:0", "--samples", "1"],
    permissions,
    { cwd: directory },
  );
  try {
    const line = await child.line((l) => /http:\/\/127\.0\.0\.1:\d+\//.test(l) && /page|dashboard/i.test(l));
    const base = /http:\/\/127\.0\.0\.1:\d+/.exec(line)?.[0];
    let text = "";
    await eventually("the sample is Ready", async () => {
      text = await (await fetch(`${base}/metrics`)).text();
      return /^externaldatabase_time_to_ready_seconds_count\{[^}]*\} 1$/m.test(text);
    });
    const good = await promtool(["check", "metrics"], text);
    assertEquals([good.code, good.stdout, good.stderr], [0, "", ""]);
    const bad = await promtool(
      ["check", "metrics"],
      text.replaceAll("externaldatabase_transitions_total", "transitionsInMs"),
    );
    assert(bad.code !== 0, "promtool must reject a badly named metric");
    assertStringIncludes(bad.stdout + bad.stderr, "transitionsInMs");
  } finally {
    await child.end();
    await Deno.remove(directory, { recursive: true });
  }
});
