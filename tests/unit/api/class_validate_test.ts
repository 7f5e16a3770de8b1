/**
 * What of a stored class can be used (H2).
 *
 * @module
 */
import { assertEquals, assertMatch } from "@std/assert";
import { checkClass } from "../../../src/api/class_validate.ts";

const PLAIN = { provider: "http", parameters: { url: "https://db.example" } } as const;

Deno.test("H2: a class within its bounds is used as it is", () => {
  const spec = { ...PLAIN, defaults: { onMissing: "Report" }, rateLimit: { concurrency: 4 } } as const;
  assertEquals(checkClass(spec), { spec, pollMs: undefined, clamped: undefined, problem: undefined });
  const { pollMs, clamped } = checkClass({ ...PLAIN, defaults: { pollInterval: "90s" } });
  assertEquals([pollMs, clamped], [90_000, undefined]);
});

Deno.test("H2: times and limits of a class beyond a bound are taken as the bound, and told", () => {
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
  for (
    const field of [
      "concurrency is 5000",
      "perSecond is 1000000",
      'pollInterval is "90h" and is taken as 24h',
    ]
  ) {
    assertMatch(clamped ?? "", new RegExp(field));
  }
});

Deno.test("H2: a field of a class that means nothing is left out, and named with the way out", () => {
  const { spec, problem } = checkClass({
    ...PLAIN,
    allowed: { engines: "postgres" },
    rateLimit: { concurrency: 0.5 },
    defaults: { pollInterval: 5, onMissing: "Report" },
  });
  assertEquals(spec, { ...PLAIN, defaults: { onMissing: "Report" } });
  assertMatch(problem ?? "", /^spec\.allowed\.engines is "postgres": .*; edit the class to mend it$/);
});

Deno.test("H2: a class whose account cannot be known is not used at all, and nothing that is stored throws", () => {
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
    assertMatch(problem ?? "", /^spec.*; edit the class to mend it$/);
  }
});
