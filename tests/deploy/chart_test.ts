/** Checks of the chart that do not need Helm. */
import { assert, assertEquals } from "@std/assert";
import { Ajv } from "ajv";
import { parse } from "yaml";
import { fileURLToPath } from "node:url";
import { START_FLAGS } from "../../src/cli/flags/start.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const CHART = `${ROOT}deploy/helm/externaldatabase-operator`;
const read = (path: string) => Deno.readTextFile(path);
const schema = JSON.parse(await read(`${CHART}/values.schema.json`));
const values = parse(await read(`${CHART}/values.yaml`));
const validate = new Ajv({ allErrors: true, strict: false }).compile(schema);

// deno-lint-ignore no-explicit-any
type Any = any;

Deno.test("values.yaml matches the schema and has a default for every value", () => {
  assertEquals(validate(values), true, JSON.stringify(validate.errors));
  const check = (node: Any, defaults: Any, path: string) => {
    const { properties = {} } = node.$ref ? schema.definitions[node.$ref.split("/").at(-1)] : node;
    for (const [key, child] of Object.entries(properties)) {
      assert(key in defaults, `${path}${key} is missing from values.yaml`);
      check(child, defaults[key], `${path}${key}.`);
    }
  };
  // These come from a parent chart. A default for `enabled` would override that chart's tags.
  check(schema, { ...values, global: {}, enabled: true }, "");
});

/**
 * Operator flags that the chart computes from other Helm values, instead of exposing them under `operator`.
 */
const DERIVED_FLAGS = new Set([
  "provider",
  "cloud-url",
  "cloud-token-file",
  "namespace",
  "listen",
  "leader-elect",
  "lease-name",
  "job-namespace",
  "job-pod",
  "dashboard",
  "http-auth",
  "tls-cert-file",
  "tls-key-file",
]);
/** Flags that a pod does not need. */
const UNUSED_FLAGS = new Set([
  "kubeconfig",
  "context",
  "local-jobs",
  "lease-namespace",
  "operator-namespace",
]);

Deno.test("every flag has a Helm value with the same choices", () => {
  const camel = (name: string) => name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
  const offered = schema.properties.operator.properties;
  for (const { name, choices } of START_FLAGS) {
    if (DERIVED_FLAGS.has(name) || UNUSED_FLAGS.has(name)) {
      assert(!(camel(name) in offered), `operator.${camel(name)} must not be a Helm value`);
      continue;
    }
    assert(
      camel(name) in offered,
      `--${name} has no value: add operator.${camel(name)}, or name it in this test`,
    );
    if (choices !== undefined) assertEquals(offered[camel(name)].enum, [...choices, null]);
  }
  const known = new Set(START_FLAGS.map(({ name }) => camel(name)));
  assertEquals(Object.keys(offered).filter((key) => !known.has(key)), []);
  const providers = START_FLAGS.find(({ name }) => name === "provider")!.choices!;
  assertEquals(schema.properties.provider.enum.toSorted(), providers.toSorted());
});

Deno.test("deno task start uses the image's V8 flags", async () => {
  const flags = (text: string) => /--v8-flags=[^\s"]+/.exec(text)![0];
  const { tasks } = JSON.parse(await read(`${ROOT}deno.json`));
  assertEquals(flags(tasks.start.command), flags(await read(`${ROOT}Dockerfile`)));
});
