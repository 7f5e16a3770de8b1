import { assert, assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { Child } from "../../unit/cli/support.ts";
import { newFolder, serversUnder } from "./support.ts";

/** Time limit for a first start. The goal is 60 seconds, but the default allows for a busy test machine. */
const LIMIT_SECONDS = Number(Deno.env.get("EDB_COLD_START_SECONDS") ?? 240);

Deno.test("the demo starts three PostgreSQL databases with empty caches", { ignore: !LONG }, async () => {
  const directory = await newFolder();
  const emptyCache = await Deno.makeTempDir();
  // Pass on the proxy and registry settings.
  const network = Object.entries(Deno.env.toObject()).filter(([name]) =>
    /^(DENO_(CERT|TLS_CA_STORE)|NPM_CONFIG_\w+|(HTTPS?|NO)_PROXY|SSL_CERT_\w+|NODE_EXTRA_CA_CERTS)$/i.test(
      name,
    )
  );
  const started = performance.now();
  const demo = new Child(["demo", "--cloud", "local", "--listen", "127.0.0.1:0"], [
    ...["--allow-net", "--allow-env", "--allow-read", "--allow-write=.demo,/tmp", "--allow-run"],
    "--allow-sys=uid",
  ], { cwd: directory, env: { ...Object.fromEntries(network), DENO_DIR: emptyCache } });
  try {
    const ready = () => {
      assert(!/^error/m.test(demo.err), "the demo failed");
      return demo.out.includes("All 3 are Ready");
    };
    await eventually("Ready", ready, LIMIT_SECONDS * 1_000, 50).catch((error: Error) => {
      assert(false, `${error.message}\n${demo.out.slice(-2_000)}\n${demo.err.slice(-2_000)}`);
    });
    console.log(`Ready ${Math.round((performance.now() - started) / 100) / 10} s after a cold start`);
    assertEquals(await serversUnder(`${directory}/.demo`), 3);
    demo.kill("SIGINT");
    assertEquals(await demo.code(), 0);
    assertEquals(await serversUnder(`${directory}/.demo`), 0);
  } finally {
    await demo.end();
    await Deno.remove(directory, { recursive: true });
    await Deno.remove(emptyCache, { recursive: true });
  }
});
