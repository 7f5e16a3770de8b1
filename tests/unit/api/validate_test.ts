import fc from "fast-check";
import { assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { validateSpec } from "../../../src/api/validate.ts";
import { checkClass as checkClassFor } from "../../../src/api/class_validate.ts";
import { parseDuration } from "../../../src/api/duration.ts";
import { PROVIDERS } from "../../../src/providers/index.ts";
import {
  EMPTY_SELECTORS,
  INVALID_CLASSES,
  INVALID_COMBINATIONS,
  INVALID_FIELDS,
  RESOURCE,
  VALID_CLASSES,
  VALID_FIELDS,
} from "../../support/invalid_specs.ts";

const checkClass = (value: unknown) => checkClassFor(value, PROVIDERS);

const seed = { engine: "postgres", version: "14.2", sizeGb: 20 };

Deno.test("unknown spec fields are dropped", () => {
  assertEquals(validateSpec({ ...seed, color: "red" }), { ok: true, spec: seed });
});

Deno.test("an invalid spec is reported with the field and its value", () => {
  const cases: [unknown, RegExp][] = [
    [undefined, /^spec /],
    [null, /^spec .*null/],
    [{ ...seed, engine: undefined }, /^spec.engine /],
    [{ ...seed, engine: "" }, /^spec.engine .*""/],
    [{ ...seed, sizeGb: "20" }, /^spec.sizeGb .*"20"/],
    [{ ...seed, sizeGb: 0 }, /^spec.sizeGb .*0/],
    [{ ...seed, sizeGb: 1.5 }, /^spec.sizeGb .*1.5/],
    [{ ...seed, deletionPolicy: "Keep" }, /^spec.deletionPolicy .*"Keep".*"Retain"/],
    [{ ...seed, managementPolicy: "ObserveOnly" }, /^spec.providerId /],
    [{ ...seed, managementPolicy: "Look", providerId: "db-1" }, /^spec.managementPolicy .*"Look"/],
    [{ ...seed, pollInterval: "90d" }, /^spec.pollInterval .*"90d"/],
  ];
  for (const [value, message] of cases) {
    const result = validateSpec(value);
    assertMatch(result.ok ? "" : result.message, message);
  }
});

Deno.test("the operator refuses the stored specs that the API server would refuse", () => {
  const problem = (fields: object) => {
    const result = validateSpec({ ...seed, ...fields }, RESOURCE);
    return result.ok ? "" : result.message;
  };
  for (const [field, fields] of [...INVALID_FIELDS, ...INVALID_COMBINATIONS]) {
    assertStringIncludes(problem(fields), `spec.${field}`, JSON.stringify(fields));
  }
  for (const fields of VALID_FIELDS) assertEquals(problem(fields), "");
});

Deno.test("the operator refuses the tags, limits and overrides of a stored class that the API server would refuse", () => {
  const problem = (fields: object) => checkClass({ provider: "aws-rds", ...fields }).problem ?? "";
  const checked = /^(tags|backups|allowed\.(sizeGb|recoveryWindow|parameters))$/;
  for (const [field, fields] of INVALID_CLASSES.filter(([field]) => checked.test(field))) {
    assertStringIncludes(problem(fields), `spec.${field}`, JSON.stringify(fields));
  }
  const tags = { "app.kubernetes.io/name": "", "Cost Center": "é 1" };
  for (const fields of [...VALID_CLASSES, { tags }]) assertEquals(problem(fields), "");
});

Deno.test("a stored copy grant with an empty selector is ignored and reported", () => {
  const valid = { namespace: "a", targetNamespaceSelector: { matchLabels: { a: "b" } } };
  for (const targetNamespaceSelector of EMPTY_SELECTORS) {
    const copyGrants = [{ namespace: "a", targetNamespaceSelector }, valid];
    const { spec, problem, clamped = "" } = checkClass({ provider: "postgres", copyGrants });
    assertEquals([spec?.copyGrants, problem], [[valid], undefined]);
    assertMatch(clamped, /spec\.copyGrants/);
  }
});

Deno.test("any input yields a valid spec or a short one-line message", () => {
  const spec = fc.record({
    engine: fc.oneof(fc.constant("postgres"), fc.anything()),
    version: fc.oneof(fc.constant("14.2"), fc.anything()),
    sizeGb: fc.oneof(fc.integer(), fc.anything()),
    pollInterval: fc.oneof(fc.constant("5m"), fc.constant(undefined), fc.string(), fc.anything()),
  });
  fc.assert(fc.property(fc.oneof(fc.anything(), spec), (value) => {
    const result = validateSpec(value);
    if (result.ok) return typeof result.spec.engine === "string" && Number.isInteger(result.spec.sizeGb);
    return result.message.startsWith("spec") && !result.message.includes("\n") && result.message.length < 400;
  }));
});

const PLAIN = { provider: "http", parameters: { url: "https://db.example" } } as const;

Deno.test("out-of-range values in a class are clamped and reported", () => {
  const { spec, pollMs, clamped, problem } = checkClass({
    ...PLAIN,
    defaults: { pollInterval: "90h" },
    rateLimit: { concurrency: 5_000, perSecond: 1_000_000 },
  });
  assertEquals([pollMs, problem, spec?.rateLimit], [
    86_400_000,
    undefined,
    { concurrency: 4_096, perSecond: 100_000 },
  ]);
  for (const field of ["concurrency", "perSecond", "pollInterval"]) assertStringIncludes(clamped!, field);
});

Deno.test("invalid optional fields of a class are dropped and reported", () => {
  const { spec, problem } = checkClass({
    ...PLAIN,
    allowed: { engines: "postgres" },
    rateLimit: { concurrency: 0.5 },
    defaults: { pollInterval: 5, onMissing: "Report" },
  });
  assertEquals(spec, { ...PLAIN, defaults: { onMissing: "Report" } });
  assertMatch(problem ?? "", /^spec\.allowed\.engines/);
});

Deno.test("a class is unusable if a field that selects the account is invalid", () => {
  const broken = [
    undefined,
    null,
    3,
    [],
    {},
    { ...PLAIN, provider: "abacus" },
    { ...PLAIN, parameters: [] },
    { ...PLAIN, credentialsSecretRef: { name: "a", namespace: "Bad NS" } },
    { ...PLAIN, credentialsSecretRef: "a" },
  ];
  for (const value of broken) {
    const { spec, problem } = checkClass(value);
    assertEquals(spec, undefined, JSON.stringify(value));
    assertMatch(problem ?? "", /^spec/);
  }
});

Deno.test("parseDuration converts a duration to milliseconds", () => {
  assertEquals(["250ms", "30s", "5m", "1h30m", "0s"].map(parseDuration), [
    250,
    30_000,
    300_000,
    5_400_000,
    0,
  ]);
});

for (const text of ["", "5", "m", "90w", "5 m", "-5m", "1e3s", "5m ", "5M", "9".repeat(400) + "h"]) {
  Deno.test(`parseDuration rejects "${text.slice(0, 9)}"`, () => {
    assertThrows(() => parseDuration(text), Error, `"${text.slice(0, 64)}"`);
  });
}

Deno.test("allowed.parameters can list only per-database settings with valid values", () => {
  const problem = (provider: string, name: string, values?: string[]) =>
    checkClass({ provider, allowed: { parameters: [{ name, values }] } }).problem ?? "";
  assertEquals([problem("aws-rds", "instanceClass"), problem("aws-rds", "storageType", ["gp3"])], ["", ""]);
  for (
    const name of [
      "region",
      "endpointUrl",
      "assumeRoleArn",
      "effectBoundSeconds",
      "constructor",
    ]
  ) {
    assertMatch(problem("aws-rds", name), /^spec\.allowed\.parameters/);
  }
  assertMatch(problem("postgres", "template"), /^spec\.allowed\.parameters/);
  for (const value of ["36", "07", "week"]) {
    assertMatch(problem("aws-rds", "backupRetentionDays", ["7", value]), /^spec\.allowed\.parameters/);
  }
});
