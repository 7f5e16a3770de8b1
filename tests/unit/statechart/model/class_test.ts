import { assertEquals, assertMatch } from "@std/assert";
import { ANNOTATION, PINNED_CLASS } from "../../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import type { ClassView } from "../../../../src/statechart/view.ts";
import { isNew } from "../../../../src/statechart/model/resource.ts";
import {
  availableStatus,
  buildCondition,
  buildContext,
  buildResource,
  RESOURCE_UID,
  type ResourceOverrides,
  terminatingResource,
} from "../../../support/builders.ts";
import { classNameOf, notAllowed, UNRESOLVED_CLASS } from "../../../../src/statechart/model/class.ts";
import { policiesOf } from "../../../../src/statechart/model/policies.ts";
import { initialTransition } from "xstate";
import { databaseMachine } from "../../../../src/statechart/machine.ts";
import { pathOf } from "../../../../src/statechart/path.ts";
import { metaOf } from "../../../../src/statechart/snapshot.ts";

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

/** Returns the state in which an actor starts, and the reason if it is suspended. */
function initialState(object: ExternalDatabase, classView: Partial<ClassView> = {}): string {
  const { host } = buildContext(object, { class: { name: "gold", ...classView } });
  const [snapshot] = initialTransition(databaseMachine, host);
  const path = pathOf(snapshot.value);
  return path.endsWith(".suspended") ? metaOf(snapshot).synced(snapshot.context).reason : path;
}

const missing = { missing: "not found" };

Deno.test("provisioning does not start if the class is missing, still loading or forbids the spec", () => {
  const gold = withoutFinalizer({ spec: { className: "gold" } });
  assertEquals(initialState(gold), "Pending.addingFinalizer");
  assertEquals(initialState(gold, missing), "ClassMissing");
  assertEquals(initialState(gold, { loading: true }), "ClassMissing");
  assertEquals(initialState(gold, { allowed: { engines: ["mysql"] } }), "NotAllowed");
  const status = withReason("Paused");
  for (const object of [withoutFinalizer(), withoutFinalizer({ status })]) {
    assertEquals(initialState(object, { name: UNRESOLVED_CLASS, loading: true }), "ClassMissing");
  }
  const paused = withoutFinalizer({ spec: { className: "gold", paused: true }, status });
  assertEquals(initialState(paused), "Paused");
  assertEquals(initialState(paused, missing), "Paused");
});

Deno.test("a missing class blocks updates and deletion, but not the abandon annotation", () => {
  const recorded = { meta: pinned, status: availableStatus({ className: "gold" }) };
  assertEquals(initialState(buildResource({ ...recorded, spec: { sizeGb: 40 } }), missing), "ClassMissing");
  assertEquals(initialState(terminatingResource(recorded), missing), "ClassMissing");
  const annotations = { ...pinned.annotations, [ANNOTATION.abandon]: RESOURCE_UID };
  assertEquals(
    initialState(terminatingResource({ ...recorded, meta: { annotations } }), missing),
    "Deleting.removingFinalizer",
  );
  assertEquals(initialState(withoutFinalizer(recorded), missing), "Pending.addingFinalizer");
  const moved = { ...recorded, spec: { className: "silver" } };
  assertEquals(initialState(buildResource(moved)), "Conflict");
  assertEquals(initialState(terminatingResource(moved)), "Deleting.refreshing");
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

Deno.test("a class allows only the extensions that it lists", () => {
  const object = buildResource({ spec: { extensions: ["citext", "hstore"] } });
  const allows = (allowed: ClassView["allowed"]) => !notAllowed(object, { class: { name: "gold", allowed } });
  assertEquals([undefined, {}, { extensions: ["citext"] }].map(allows), [false, false, false]);
  assertEquals(allows({ extensions: ["hstore", "citext"] }), true);
});

Deno.test("default policies apply to unset fields, except for adopted databases", () => {
  const defaults = { deletionPolicy: "Retain", driftPolicy: "Report", onMissing: "Report" } as const;
  const strict = { name: "gold", defaults };
  assertEquals(policiesOf({ ...buildResource(), class: strict }), {
    deletion: "Retain",
    drift: "Report",
    missing: "Report",
  });
  const spec = { deletionPolicy: "Delete", driftPolicy: "Repair", onMissing: "Recreate" } as const;
  assertEquals(policiesOf({ ...buildResource({ spec }), class: strict }), {
    deletion: "Delete",
    drift: "Repair",
    missing: "Recreate",
  });
  const loose = { name: "gold", defaults: spec };
  const adopted = buildResource({ status: availableStatus({ adopted: true }) });
  assertEquals(policiesOf({ ...adopted, class: loose }), {
    deletion: "Retain",
    drift: "Report",
    missing: "Report",
  });
});
