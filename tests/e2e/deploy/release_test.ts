/** The workflows, and the files that the release workflow publishes. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { globSync } from "node:fs";
import { writeAssets } from "../../../tools/release/assets.ts";
import { OPERATOR_VERSION } from "../../../tools/release/versions.ts";
import { findKind, helm, helmBinary, parseManifests, ROOT, succeeds } from "../support/helm.ts";
import { NAME } from "../support/installed.ts";
import { findBinary } from "../support/kube.ts";
import { run, runOrThrow } from "../support/process.ts";

Deno.test("actionlint accepts the workflows", async () => {
  const files = globSync(`${ROOT}.github/workflows/*`);
  const { code, stdout, stderr } = await run(await findBinary("actionlint"), files, { cwd: ROOT });
  assertEquals([files.length, code, stdout + stderr], [3, 0, ""]);
});

Deno.test("the released plugin prints no notice on a machine without database clients", async () => {
  const workflow = Deno.readTextFileSync(`${ROOT}.github/workflows/checks.yaml`).replaceAll("\\\n", "");
  const [, flagsAndScript] = /deno compile .* --output \S+ (.*)/.exec(workflow)!;
  // `deno compile` downloads a runtime from outside the package registries, so `deno run` gets its flags instead.
  const script = `deno() { "$0" "$@"; }; PATH=/nonexistent; deno run ${flagsAndScript} version`;
  await runOrThrow(Deno.execPath(), ["cache", "--no-config", `${ROOT}src/plugin/libraries.ts`]);
  const { code, stdout, stderr } = await run("bash", ["-c", script, Deno.execPath()], { cwd: ROOT });
  assertEquals([code, stderr], [0, ""]);
  assertStringIncludes(stdout, OPERATOR_VERSION);
});

Deno.test("the released chart and install.yaml run the published image", async () => {
  const [image, binary, folder] = ["ghcr.io/example/fork", await helmBinary(), await Deno.makeTempDir()];
  try {
    writeAssets(image, `${folder}/new`, binary);
    const chart = `${folder}/new/${NAME}-${OPERATOR_VERSION}.tgz`;
    const rendered = await succeeds(helm(["template", NAME, chart, "--kube-version=1.30.0"]));
    for (const text of [rendered, await Deno.readTextFile(`${folder}/new/install.yaml`)]) {
      const [container] = findKind(parseManifests(text), "Deployment").spec.template.spec.containers;
      assertEquals(container.image, `${image}:${OPERATOR_VERSION}`);
    }
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("the published stages of the Dockerfile run no command, because the release has no emulation", () => {
  const stages = Deno.readTextFileSync(`${ROOT}Dockerfile`).split(/^FROM /m).slice(1);
  const emulated = stages.filter((stage) => !stage.startsWith("--platform=$BUILDPLATFORM"));
  assertEquals(emulated.filter((stage) => /^RUN /m.test(stage)), []);
});
