/**
 * CustomResourceDefinitions and the resource types they define. Only the first version of a CRD is served.
 *
 * @module
 */
import { queryJsonPath } from "../jsonpath.ts";
import type { KubeObject, Schema } from "../types.ts";
import { AGE, ANY_OBJECT, type Column, NAME, objectSchema, type Resource } from "./resource.ts";

interface CrdSpec {
  readonly group: string;
  readonly scope: string;
  readonly names: Pick<Resource, "plural" | "kind" | "shortNames" | "categories">;
  readonly versions: [{
    readonly name: string;
    readonly schema: { readonly openAPIV3Schema: Schema };
    readonly subresources?: { readonly status?: unknown };
    readonly additionalPrinterColumns?: (Omit<Column, "value"> & { readonly jsonPath: string })[];
  }];
}

const CRD_VERSION: Schema = {
  ...ANY_OBJECT,
  required: ["name", "schema"],
  properties: { schema: { ...ANY_OBJECT, required: ["openAPIV3Schema"] } },
};

const CRD_SPEC: Schema = {
  ...ANY_OBJECT,
  required: ["group", "scope", "names", "versions"],
  properties: {
    names: { ...ANY_OBJECT, required: ["plural", "kind"] },
    versions: { type: "array", minItems: 1, items: CRD_VERSION },
  },
};

/** The CustomResourceDefinition type. A CRD is established as soon as it is stored. */
export const CRDS: Resource = {
  group: "apiextensions.k8s.io",
  version: "v1",
  plural: "customresourcedefinitions",
  kind: "CustomResourceDefinition",
  shortNames: ["crd", "crds"],
  namespaced: false,
  schema: objectSchema({ required: ["spec"], properties: { spec: CRD_SPEC, status: ANY_OBJECT } }),
  columns: [NAME, { name: "Created At", value: AGE.value }],
  toStored: (crd) => ({ ...crd, status: { conditions: [{ type: "Established", status: "True" }] } }),
};

/** Returns the resource type that a CRD defines. */
export function customResource(crd: KubeObject): Resource {
  const { group, scope, names, versions: [version] } = crd.spec as CrdSpec;
  const columns = version.additionalPrinterColumns?.map(({ jsonPath, ...column }): Column => ({
    ...column,
    value: (object) => queryJsonPath(object, jsonPath)[0],
  }));
  return {
    ...names,
    group,
    version: version.name,
    namespaced: scope === "Namespaced",
    custom: true,
    hasStatus: version.subresources?.status !== undefined,
    schema: objectSchema(version.schema.openAPIV3Schema),
    columns: [NAME, ...columns ?? [AGE]],
  };
}
