/** Inspects the images from inside a pod, and runs their commands. */
import { assert, assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { readFile, USES_NPM_STD } from "../../../tools/release/packages.ts";
import { OPERATOR_VERSION } from "../../../tools/release/versions.ts";
import { type Manifest, ROOT } from "../support/helm.ts";
import { runOrThrow } from "../support/process.ts";
import { connect, IMAGE } from "./cluster.ts";
import { Pod } from "./pod.ts";
import { LONG } from "../../support/long.ts";

const ENTRYPOINT: string[] = JSON.parse(
  /^ENTRYPOINT (.*)$/m.exec(readFile("Dockerfile").replaceAll("\\\n", ""))![1]!,
);

Deno.test("the image", async (t) => {
  await using kube = await connect();
  // The pod sets no user, and hides the cluster from the program.
  await using pod = await Pod.start(kube, "default", {
    automountServiceAccountToken: false,
    containers: [{
      name: "idle",
      image: IMAGE,
      command: ["deno", "eval", "setInterval(() => {}, 60_000)"],
      env: [{ name: "KUBERNETES_SERVICE_HOST", value: "" }],
      securityContext: { readOnlyRootFilesystem: true },
    }],
  });

  if (LONG) {
    await t.step("contains exactly the packages in the SBOM, each with its license", async () => {
      const flags = USES_NPM_STD ? ["--import-map=npm.import_map.json"] : [];
      const sbom = JSON.parse(
        await runOrThrow(Deno.execPath(), ["run", "-A", ...flags, "tools/release.ts"], { cwd: ROOT }),
      );
      const listed = sbom.components.filter(({ purl }: Manifest) => /^pkg:(npm|jsr)\//.test(purl));
      const ids = new Set<string>(listed.map(({ name, version }: Manifest) => `${name}@${version}`));
      const [sources, folders, notices] = await pod.evaluate<[string[], string[], string[]]>(`[
      fs.globSync("/app/node_modules/**/*.map").flatMap((map) => JSON.parse(fs.readFileSync(map)).sources),
      fs.globSync(["[!@]*", "@*/*"], { cwd: "/app/third_party" }),
      fs.globSync("**", { cwd: "/app/third_party" }),
    ]`);
      const mapped = sources
        .flatMap((path) =>
          /\/npm\/[^/]+\/((?:@[^/]+\/)?[^/]+)\/([^/_]+)/.exec(path)?.slice(1).join("@") ?? []
        );
      assert(mapped.length > 0);
      assertEquals(new Set(mapped).difference(ids), new Set());
      assertEquals(new Set(folders), ids);
      const licensed = notices.flatMap((path) => /^(.*)\/[^/]*licen[sc]e[^/]*$/i.exec(path)?.[1] ?? []);
      assertEquals(ids.difference(new Set(licensed)), new Set());
    });
  }

  await t.step("runs as a non-root user who cannot modify the program", async () => {
    const actual = await pod.evaluate(`{
      user: [Deno.uid(), Deno.gid()],
      writable: fs.globSync("/app/**").filter((path) => fs.statSync(path).uid !== 0 || fs.statSync(path).mode & 0o002),
    }`);
    assertEquals(actual, { user: [65532, 65532], writable: [] });
  });

  const outputs = {
    "--version": [OPERATOR_VERSION],
    "--help": ["statechart"],
    "start --help": ["--provider"],
    "statechart": ["Pending", "Creating", "Available", "Drifted", "Deleting", "Finalized"],
  };
  for (const [args, expected] of Object.entries(outputs)) {
    await t.step(`runs ${args}`, async () => {
      const { code, stdout, stderr } = await pod.exec(...ENTRYPOINT, ...args.split(" "));
      assertEquals([code, stderr], [0, ""]);
      for (const word of expected) assertStringIncludes(stdout, word);
    });
  }

  await t.step("explains that it omits the development commands", async () => {
    for (const command of ["demo", "cloud"]) {
      const { code, stderr } = await pod.exec(...ENTRYPOINT, command);
      assertEquals(code, 1);
      assertStringIncludes(stderr, "source");
    }
  });

  await t.step("suggests the demo when started outside a cluster", async () => {
    const { code, stderr } = await pod.exec(...ENTRYPOINT, "start");
    assert(code !== 0);
    assertStringIncludes(stderr, "demo");
    assertNotMatch(stderr, /Uncaught|NotCapable|\n +at /);
  });
});

Deno.test("the plugin's image runs its programs without root, a writable folder or a download", async () => {
  await using kube = await connect();
  await using pod = await Pod.start(kube, "default", {
    containers: [{
      name: "idle",
      image: `kubectl-edb:${OPERATOR_VERSION}`,
      command: ["sleep", "600"],
      securityContext: { readOnlyRootFilesystem: true, runAsNonRoot: true },
    }],
  });
  const { code, stdout, stderr } = await pod.exec(
    "bash",
    "-ec",
    "kubectl edb version; psql -V; kubectl auth whoami",
  );
  assertEquals([code, stderr], [0, ""]);
  for (const words of [OPERATOR_VERSION, "PostgreSQL", "system:serviceaccount:default:default"]) {
    assertStringIncludes(stdout, words);
  }
});
