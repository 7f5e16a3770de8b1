import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import * as z from "zod";
import { classResourceDefinition, customResourceDefinition, structuralSchema } from "../../../src/api/crd.ts";
import { statusSchema } from "../../../src/api/schema.ts";
import {
  INVALID_CLASSES,
  INVALID_COMBINATIONS,
  INVALID_FIELDS,
  RESOURCE,
  VALID_CLASSES,
  VALID_FIELDS,
} from "../../support/invalid_specs.ts";
import { CRD_FILES } from "../../../tools/crds.ts";
import { API_VERSION, CLASS_KIND, CLASS_PLURAL, KIND, PLURAL } from "../../../src/api/constants.ts";
import { PROVIDERS } from "../../../src/providers/index.ts";
import { embeddedApi } from "../../fuzz/rig.ts";

Deno.test("the generated CRD files are up to date", async () => {
  for (const { file, yaml } of CRD_FILES) {
    assertEquals(await Deno.readTextFile(file), yaml(), 'run "deno task generate"');
  }
});

Deno.test("the status has only the top-level fields that are meant for users", () => {
  const fields = [
    "account",
    "adopted",
    "binding",
    "className",
    "conditions",
    "copiedFrom",
    "endpoint",
    "finalSnapshot",
    "identifier",
    "incarnation",
    "internal",
    "lastBackupAt",
    "lastHandledReconcile",
    "latestBackup",
    "lostProviderId",
    "observed",
    "observedGeneration",
    "policies",
    "providerId",
    "providerState",
    "recoveryBlock",
    "recoveryPoint",
    "recoveryProblem",
    "restorePoints",
    "state",
    "transfer",
    "transferHistory",
    "userBindings",
  ];
  assertEquals(Object.keys(statusSchema.shape).sort(), fields, "put bookkeeping under status.internal");
});

for (
  const [what, schema, message] of [
    ["a union", z.object({ a: z.union([z.string(), z.number()]) }), '".a" has no single type'],
    [
      "a strict object",
      z.object({ a: z.strictObject({ b: z.string() }) }),
      '".a" uses "additionalProperties"',
    ],
    ["a loose object", z.object({ a: z.looseObject({ b: z.string() }) }), '".a" uses "additionalProperties"'],
    ["an untyped value", z.object({ a: z.any() }), '".a" has no single type'],
    ["an untyped list entry", z.object({ a: z.array(z.unknown()) }), '".a[]" has no single type'],
    ["two patterns", z.object({ a: z.string().regex(/a/).regex(/b/) }), '".a" uses "allOf"'],
    ["a pattern", z.object({ a: z.string().regex(/^a$/) }), '".a" has the pattern ^a$'],
    ["a lookahead", z.object({ a: z.string().regex(/^(?!x)/) }), '".a" has the pattern ^(?!x)'],
    ["a back reference", z.object({ a: z.string().regex(/(a)\1/) }), '".a" has the pattern (a)\\1'],
    ["a read-only field", z.object({ a: z.string().readonly() }), '".a" uses "readOnly"'],
    ["an example", z.object({ a: z.string().meta({ examples: ["x"] }) }), '".a" uses "examples"'],
    ["a deprecated field", z.object({ a: z.string().meta({ deprecated: true }) }), '".a" uses "deprecated"'],
    ["an id", z.object({ a: z.string().meta({ id: "shared" }) }), '".a" has no single type'],
    ["a tuple", z.object({ a: z.tuple([z.string()]) }), ".a"],
  ] as const
) {
  Deno.test(`the CRD generator rejects ${what}`, () => {
    assertThrows(() => structuralSchema(schema), Error, message);
  });
}

// deno-lint-ignore no-explicit-any
type Schema = Record<string, any>;

/** Returns a schema and all that it contains, each with its path. */
function flatten(path: string, schema: Schema): [string, Schema][] {
  const children: Schema = { ...schema.properties, "[]": schema.items, "*": schema.additionalProperties };
  const nested = Object.entries(children).filter(([, child]) => child);
  return [[path, schema], ...nested.flatMap(([name, child]) => flatten(`${path}.${name}`, child))];
}

const SCHEMAS = ([customResourceDefinition(), classResourceDefinition(PROVIDERS)] as Schema[])
  .flatMap(({ spec }) => flatten(spec.names.kind, spec.versions[0].schema.openAPIV3Schema));

Deno.test("every field has a description for kubectl explain", () => {
  // The API server documents apiVersion, kind and metadata. Entries of lists and maps are not fields.
  const fields = SCHEMAS.filter(([path]) => !/^\w+(\.(apiVersion|kind|metadata.*))?$|[\]*]$/.test(path));
  assert(fields.length > 50, `${fields.length} fields`);
  assertEquals(fields.filter(([, { description = "" }]) => !/^[A-Z].{8,}[.]$/s.test(description)), []);
});

Deno.test("every string, list and map of both CRDs is bounded, and every list has a list type", () => {
  for (const [path, schema] of SCHEMAS) {
    const needed = [
      ...(schema.type === "string" && !schema.enum ? ["maxLength"] : []),
      ...(schema.type === "array" ? ["maxItems", "x-kubernetes-list-type"] : []),
      ...(schema.type === "object" && !schema.properties ? ["maxProperties"] : []),
    ];
    for (const keyword of needed) assert(keyword in schema, `${path} has no ${keyword}`);
  }
});

const SPEC = { engine: "postgres", version: "14.2", sizeGb: 20 };

/** Installs one CRD in the embedded API. Requests assert their HTTP status and return the response body. */
async function install(kind: typeof KIND | typeof CLASS_KIND) {
  const api = await embeddedApi(
    kind === KIND ? customResourceDefinition() : classResourceDefinition(PROVIDERS),
  );
  const send = async (method: string, path: string, object: unknown, status: number) => {
    const headers = {
      "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
    };
    const body = JSON.stringify(object);
    const response = await api.fetch(`/apis/${path}`, { method, headers, body });
    assertEquals(response.status, status, body);
    return await response.text();
  };
  const path = `${API_VERSION}/${kind === KIND ? `namespaces/default/${PLURAL}` : CLASS_PLURAL}`;
  return {
    create: (name: string, spec: object, status = 201) =>
      send("POST", path, { apiVersion: API_VERSION, kind, metadata: { name }, spec }, status),
    patch: (name: string, patch: object, status = 200) => send("PATCH", `${path}/${name}`, patch, status),
    remove: (name: string) => send("DELETE", `${path}/${name}`, {}, 200),
  };
}

Deno.test("the embedded API refuses the same resources as a real API server", async () => {
  const { create, patch, remove } = await install(KIND);
  for (const [field, fields] of [...INVALID_FIELDS, ...INVALID_COMBINATIONS]) {
    assertStringIncludes(await create(RESOURCE, { ...SPEC, ...fields }, 422), field);
  }
  for (const fields of VALID_FIELDS) {
    await create(RESOURCE, { ...SPEC, ...fields });
    await remove(RESOURCE);
  }
  await create(RESOURCE, SPEC);
  for (const [, spec] of INVALID_FIELDS) await patch(RESOURCE, { spec }, 422);
  for (const [, spec] of INVALID_COMBINATIONS) await patch(RESOURCE, { spec });
});

Deno.test("the embedded API refuses the same classes as a real API server", async () => {
  const { create } = await install(CLASS_KIND);
  for (const [field, fields] of INVALID_CLASSES) {
    assertStringIncludes(await create("invalid", { provider: "aws-rds", ...fields }, 422), field);
  }
  for (const [n, fields] of VALID_CLASSES.entries()) {
    await create(`valid-${n}`, { provider: "aws-rds", ...fields });
  }
});
