import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { PINNED_CLASS } from "../../../../src/api/constants.ts";
import type { ClassView } from "../../../../src/resource/view.ts";
import { isNew } from "../../../../src/resource/model/resource.ts";
import {
  buildCondition,
  buildResource,
  RESOURCE_UID,
  type ResourceOverrides,
} from "../../../support/builders.ts";
import {
  adjustedDuration,
  classNameOf,
  notAllowed,
  withClass,
} from "../../../../src/resource/model/class.ts";

const pinned = { annotations: { [PINNED_CLASS]: "gold" } };
const withoutFinalizer = (change: ResourceOverrides = {}) =>
  buildResource({ ...change, meta: { finalizers: [], ...change.meta } });
const withReason = (reason: string) => ({ conditions: [buildCondition("Synced", "False", reason)] });

for (
  const [what, object, name] of [
    ["a new resource uses the default class", withoutFinalizer(), "default"],
    ["a new resource uses spec.className", withoutFinalizer({ spec: { className: "silver" } }), "silver"],
    ["an empty className means unset", withoutFinalizer({ spec: { className: "" } }), "default"],
    ["a new resource ignores a copied class annotation", withoutFinalizer({ meta: pinned }), "default"],
    [
      "the pinned class overrides the spec",
      buildResource({ meta: pinned, spec: { className: "silver" } }),
      "gold",
    ],
    [
      "the status overrides the pinned class",
      buildResource({ meta: pinned, status: { className: "iron" } }),
      "iron",
    ],
    [
      "the pinned class survives removal of the finalizer",
      withoutFinalizer({ meta: pinned, status: withReason("Creating") }),
      "gold",
    ],
    [
      "stripping the finalizer and pin does not bypass the default",
      withoutFinalizer({ status: withReason("Creating") }),
      "default",
    ],
    [
      "a resource that was created paused uses the default class",
      withoutFinalizer({ status: withReason("Paused") }),
      "default",
    ],
    [
      "a resource whose class was missing uses the default class",
      withoutFinalizer({ status: withReason("ClassMissing") }),
      "default",
    ],
  ] as const
) {
  Deno.test(what, () => assertEquals(classNameOf(object) ?? "default", name));
}

Deno.test("a blocked resource is still new unless provisioning started", () => {
  for (const reason of ["ClassMissing", "NotAllowed", "InvalidSpec", "ProviderUnavailable", "Paused"]) {
    assertEquals(isNew(withoutFinalizer({ status: withReason(reason) })), true);
  }
  for (
    const object of [
      buildResource({ status: withReason("ClassMissing") }),
      withoutFinalizer({ meta: pinned, status: withReason("ClassMissing") }),
      withoutFinalizer({ status: { ...withReason("ClassMissing"), className: "gold" } }),
      withoutFinalizer({ status: { ...withReason("ClassMissing"), providerId: "db-1" } }),
      withoutFinalizer({ status: { ...withReason("ClassMissing"), incarnation: 2 } }),
      withoutFinalizer({ status: { ...withReason("Paused"), internal: { resourceUid: RESOURCE_UID } } }),
    ]
  ) assertEquals(isNew(object), false);
});

Deno.test("limits match versions by component and engines case-insensitively", () => {
  const violation = (spec: NonNullable<ResourceOverrides["spec"]>, allowed: ClassView["allowed"]) =>
    notAllowed(buildResource({ spec }), { class: { name: "gold", allowed } });
  assertEquals(violation({ engine: "Postgres" }, { engines: ["postgreS"] }), undefined);
  assertEquals(violation({ version: "14.2" }, { versions: ["14"] }), undefined);
  assertEquals(violation({ version: "14" }, { versions: ["14"] }), undefined);
  assertMatch(violation({ version: "140" }, { versions: ["14"] }) ?? "", /^spec\.version is "140"/);
  assertMatch(violation({ version: "14" }, { versions: ["14.2"] }) ?? "", /^spec\.version is "14"/);
  assertEquals(violation({ sizeGb: 10 }, { sizeGb: { min: 10, max: 10 } }), undefined);
  assertMatch(violation({}, { engines: [] }) ?? "", /^spec\.engine/);
  assertEquals(violation({}, {}), undefined);
});

Deno.test("a refusal names the field of the class that would allow the spec", () => {
  const cases: [string, ResourceOverrides["spec"], ClassView["allowed"]][] = [
    ["extensions", { extensions: ["pg_trgm"] }, undefined],
    ["parameters", { parameters: { locale: "C" } }, {}],
    ["parameters", { parameters: { locale: "C" } }, { parameters: [{ name: "locale", values: ["sv_SE"] }] }],
    ["engines", {}, { engines: [] }],
    ["versions", {}, { versions: [] }],
    ["sizeGb", { sizeGb: 2 }, { sizeGb: { max: 1 } }],
    ["deletionPolicies", { deletionPolicy: "Retain" }, { deletionPolicies: ["Delete"] }],
    ["recoveryWindow", { recoveryWindow: "90d" }, {}],
    ["minRotationInterval", { rotation: { interval: "1m" } }, {}],
  ];
  for (const [field, spec = {}, allowed] of cases) {
    const [object, view] = [buildResource({ spec }), { class: { name: "gold", allowed } }];
    const message = notAllowed(object, view) ?? adjustedDuration(withClass(object, view));
    assertStringIncludes(message ?? "", `spec.allowed.${field} `);
  }
});

Deno.test("a class allows only the extensions that it lists", () => {
  const object = buildResource({ spec: { extensions: ["citext", "hstore"] } });
  const allows = (allowed: ClassView["allowed"]) => !notAllowed(object, { class: { name: "gold", allowed } });
  assertEquals([undefined, {}, { extensions: ["citext"] }].map(allows), [false, false, false]);
  assertEquals(allows({ extensions: ["hstore", "citext"] }), true);
});
