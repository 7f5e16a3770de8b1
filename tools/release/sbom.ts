/** Builds a reproducible software bill of materials (SBOM) that lists Deno and the packages bundled in the image. */
import { Enums, Models, Serialize, SPDX, Spec } from "@cyclonedx/cyclonedx-library";
import { Buffer } from "node:buffer";
import { readFile, type RuntimePackages } from "./packages.ts";
import { DENO_VERSION, OPERATOR_VERSION } from "./versions.ts";

const { Application, Library, Platform } = Enums.ComponentType;

function parseLicense(text: string): Models.License {
  if (SPDX.isSupportedSpdxId(text)) return new Models.SpdxLicense(text);
  return / (AND|OR|WITH) /.test(text) ? new Models.LicenseExpression(text) : new Models.NamedLicense(text);
}

/** Returns the SBOM as CycloneDX 1.6 JSON. */
export function buildSbom({ direct, npm, jsr }: RuntimePackages): string {
  const lock = JSON.parse(readFile("deno.lock"));
  const operator = new Models.Component(Application, "externaldatabase-operator", {
    version: OPERATOR_VERSION,
    bomRef: "operator",
  });
  operator.licenses.add(parseLicense("Apache-2.0"));

  const components = new Map<string, Models.Component>();
  const add = (bomRef: string, type: Enums.ComponentType, name: string, version: string, source: string) => {
    const purl = `pkg:${source}/${name.replace("@", "%40")}@${version}`;
    const component = new Models.Component(type, name, { bomRef, version, purl });
    components.set(bomRef, component);
    return component;
  };
  add("deno", Platform, "deno", `v${DENO_VERSION}`, "github/denoland");
  for (const [name, version] of jsr) add(name, Library, name, version, "jsr");
  for (const [key, { name, version, localPath }] of npm) {
    const { hashes, licenses } = add(key, Library, name, version, "npm");
    const [algorithm, digest] = lock.npm[key].integrity.split("-");
    if (algorithm !== "sha512") throw new Error(`${key} has no SHA-512 digest in deno.lock.`);
    hashes.set(Enums.HashAlgorithm["SHA-512"], Buffer.from(digest, "base64").toString("hex"));
    const { license } = JSON.parse(Deno.readTextFileSync(`${localPath}/package.json`));
    if (typeof license === "string") licenses.add(parseLicense(license));
  }

  const link = (parent: Models.Component, keys: readonly string[]) =>
    keys.forEach((key) => parent.dependencies.add(components.get(key)!.bomRef));
  link(operator, ["deno", ...jsr.keys(), ...direct]);
  for (const [key, { dependencies }] of npm) link(components.get(key)!, dependencies);

  const bom = new Models.Bom({
    metadata: new Models.Metadata({ component: operator }),
    components: new Models.ComponentRepository(components.values()),
  });
  const serializer = new Serialize.JsonSerializer(new Serialize.JSON.Normalize.Factory(Spec.Spec1dot6));
  return serializer.serialize(bom, { sortLists: true, space: 2 });
}
