/** The workflows, and the files that the release workflow publishes. */
import { assertEquals } from "@std/assert";
import { globSync } from "node:fs";
import { writeAssets } from "../../../tools/release/assets.ts";
import { OPERATOR_VERSION } from "../../../tools/release/versions.ts";
import { findKind, helm, helmBinary, parseManifests, ROOT, succeeds } from "../support/helm.ts";
import { NAME } from "../support/installed.ts";
import { findBinary } from "../support/kube.ts";
import { run } from "../support/process.ts";

Deno.test("actionlint accepts the workflows", async () => {
  const files = globSync(`${ROOT}.github/workflows/*`);
  const { code, stdout, stderr } = await run(await findBinary("actionlint"), files, { cwd: ROOT });
  assertEquals([files.length, code, stdout + stderr], [3, 0, ""]);
});

Deno.test("the released plugin has the permissions of the documented installation", () => {
  const [released, documented] = [".github/workflows/checks.yaml", "deno.json"]
    .map((path) => /--allow-run=kubectl\S*( --\S+)*/.exec(Deno.readTextFileSync(ROOT + path))![0]);
  assertEquals(released, documented);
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
