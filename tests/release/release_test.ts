/** The version check, the SBOM and the lock files. tests/e2e/node compares the SBOM with a built image. */
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { Ajv } from "ajv";
import { Buffer } from "node:buffer";
import { bundledSources } from "../../tools/release/bundle.ts";
import { copyNotices } from "../../tools/release/notices.ts";
import { readFile, readModuleGraph, runtimePackages } from "../../tools/release/packages.ts";
import { buildSbom } from "../../tools/release/sbom.ts";
import { checkVersions, DENO_VERSION, OPERATOR_VERSION } from "../../tools/release/versions.ts";

const graph = readModuleGraph();
const sources = bundledSources();
const lock = JSON.parse(readFile("deno.lock"));

function assertValidCycloneDx(sbom: unknown): void {
  const library = "@cyclonedx/cyclonedx-library";
  const folder = `${
    Object.values(graph.npmPackages).find(({ name }) => name === library)!.localPath
  }/res/schema`;
  const load = (name: string) => JSON.parse(Deno.readTextFileSync(`${folder}/${name}.SNAPSHOT.schema.json`));
  const ajv = new Ajv({ strict: false, validateFormats: false });
  for (const name of ["spdx", "jsf-0.82"]) {
    ajv.addSchema({ ...load(name), $id: `http://cyclonedx.org/schema/${name}.SNAPSHOT.schema.json` });
  }
  assert(ajv.validate(load("bom-1.6"), sbom), ajv.errorsText());
}

Deno.test("all files use the same operator version and Deno version", () => {
  assertEquals(checkVersions(), []);
});

Deno.test("the version check names the file that has a wrong or missing version", () => {
  const versions = {
    "deploy/helm/externaldatabase-operator/Chart.yaml": OPERATOR_VERSION,
    "docs/install.md": OPERATOR_VERSION,
    ".ci/run": DENO_VERSION,
  };
  for (const [file, version] of Object.entries(versions)) {
    for (const text of [readFile(file).replace(version, "9.9.9"), ""]) {
      assertStringIncludes(checkVersions((path) => path === file ? text : readFile(path)).join(), file);
    }
  }
});

Deno.test("the bundle contains no demo or test code", () => {
  assert(sources.includes("src/cli/commands/start.ts"));
  assertEquals(sources.filter((path) => /^(src\/demo|tests|bench)\//.test(path)), []);
});

Deno.test("the SBOM is valid and reproducible, and lists runtime packages with digests, licenses and dependencies", () => {
  const packages = runtimePackages(sources, graph);
  assertEquals(buildSbom(packages), buildSbom(packages));
  const sbom = JSON.parse(buildSbom(packages));
  assertValidCycloneDx(sbom);
  assertEquals(sbom.metadata.component.version, OPERATOR_VERSION);

  const names = sbom.components.map(({ name }: { name: string }) => name);
  for (
    const name of [
      "deno",
      "xstate",
      "pg",
      "pg-protocol",
      "lru-cache",
      "@aws-sdk/client-rds",
      "@preact/signals",
    ]
  ) {
    assert(names.includes(name), name);
  }
  for (const name of ["fast-check", "@cyclonedx/cyclonedx-library", "ajv", "@types/node"]) {
    assert(!names.includes(name), name);
  }

  for (const { "bom-ref": key, hashes, licenses, purl } of sbom.components) {
    if (!purl.startsWith("pkg:npm/")) continue;
    assertEquals(
      `sha512-${Buffer.from(hashes[0].content, "hex").toString("base64")}`,
      lock.npm[key].integrity,
    );
    assertEquals(licenses?.length, 1, key);
    const { dependsOn = [] } = sbom.dependencies.find(({ ref }: { ref: string }) => ref === key);
    assertEquals(new Set(dependsOn), new Set(packages.npm.get(key)!.dependencies));
  }
});

Deno.test("the SBOM lists JSR packages, and an unresolved import is an error", () => {
  const specifier = "https://registry.example/@std/async/1.2.3/mod.ts";
  const sbom = buildSbom(runtimePackages([], { modules: [{ specifier }], npmPackages: {} }));
  assertStringIncludes(sbom, "pkg:jsr/%40std/async@1.2.3");
  assertThrows(
    () => runtimePackages([], { modules: [{ specifier, error: "offline" }], npmPackages: {} }),
    Error,
    specifier,
  );
});

Deno.test("@std from JSR gets its license, and a package without a license text fails the build", () => {
  const folder = Deno.makeTempDirSync();
  try {
    copyNotices(folder, { npm: new Map(), jsr: new Map([["@std/async", "1.2.3"]]) });
    assertStringIncludes(
      Deno.readTextFileSync(`${folder}/third_party/@std/async@1.2.3/LICENSE`),
      "Deno authors",
    );
    const localPath = Deno.makeTempDirSync({ dir: folder });
    Deno.writeTextFileSync(`${localPath}/package.json`, '{"license":"MIT"}');
    const npm = new Map([["bare@1", { name: "bare", version: "1", dependencies: [], localPath }]]);
    assertThrows(() => copyNotices(folder, { npm, jsr: new Map() }), Error, "bare");
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("the end-to-end tests use the released package versions, and only they install browser packages", () => {
  const { npm } = JSON.parse(readFile("tests/e2e/deno.lock"));
  const keys = Object.keys(lock.npm);
  const different = keys.filter((key) => npm[key]?.integrity !== lock.npm[key].integrity);
  assertEquals(different, [], "Run `deno task ok` to update tests/e2e/deno.lock.");
  assertEquals(keys.filter((key) => /^(puppeteer|axe)-core@/.test(key)), []);
});
