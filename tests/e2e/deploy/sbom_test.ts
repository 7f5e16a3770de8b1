/** Checks which files the operator's bundle contains, and that its software bill of materials (SBOM) is correct. */
import { assert, assertEquals } from "@std/assert";
import { Ajv } from "ajv";
import { Buffer } from "node:buffer";
import { bundledSources } from "../../../tools/release/bundle.ts";
import { readFile, readModuleGraph, runtimePackages } from "../../../tools/release/packages.ts";
import { buildSbom } from "../../../tools/release/sbom.ts";
import { OPERATOR_VERSION } from "../../../tools/release/versions.ts";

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
      "@aws-sdk/client-s3",
      "age-encryption",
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
