import { assertEquals, assertMatch } from "@std/assert";
import { PINNED_CLASS } from "../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { classNameOf, notAllowed } from "../../../src/statechart/class_view.ts";
import type { ClassView } from "../../../src/statechart/view.ts";
import { decide } from "../../../src/statechart/decide.ts";
import { policiesOf } from "../../../src/statechart/facts.ts";
import { initialKnowledge } from "../../../src/statechart/knowledge.ts";
import { isNew } from "../../../src/statechart/model/resource.ts";
import { condition, cr, type CrChange, deleting, inStep, NOW, view } from "./support.ts";

const pinned = { annotations: { [PINNED_CLASS]: "gold" } };
const bare = (change: CrChange = {}) => cr({ ...change, meta: { finalizers: [], ...change.meta } });
const withReason = (reason: string) => ({ conditions: [condition("Synced", "False", reason)] });

for (
  const [what, object, name] of [
    ["a new resource uses the default class", bare(), "default"],
    ["a new resource uses spec.className", bare({ spec: { className: "silver" } }), "silver"],
    ["an empty className means unset", bare({ spec: { className: "" } }), "default"],
    ["a new resource ignores a copied class annotation", bare({ meta: pinned }), "default"],
    ["a resource that started without a class uses the account configured by flags", cr(), ""],
    [
      "setting spec.className after provisioning starts has no effect",
      cr({ spec: { className: "silver" } }),
      "",
    ],
    ["the pinned class overrides the spec", cr({ meta: pinned, spec: { className: "silver" } }), "gold"],
    ["the status overrides the pinned class", cr({ meta: pinned, status: { className: "iron" } }), "iron"],
    [
      "a database recorded without a class uses the account configured by flags",
      cr({ meta: pinned, status: inStep() }),
      "",
    ],
    [
      "the pinned class survives removal of the finalizer",
      bare({ meta: pinned, status: withReason("Creating") }),
      "gold",
    ],
    [
      "stripping the finalizer and pin does not bypass the default",
      bare({ status: withReason("Creating") }),
      "default",
    ],
    [
      "a recorded incarnation keeps the flags account",
      bare({ status: { ...withReason("Creating"), incarnation: 1 } }),
      "",
    ],
    [
      "a resource that was created paused uses the default class",
      bare({ status: withReason("Paused") }),
      "default",
    ],
    [
      "a resource whose class was missing uses the default class",
      bare({ status: withReason("ClassMissing") }),
      "default",
    ],
  ] as const
) {
  Deno.test(`Classes: ${what}`, () => assertEquals(classNameOf(object, "default"), name));
}

Deno.test("Classes: a resource blocked by its class is still new unless provisioning started", () => {
  assertEquals(isNew(bare({ status: withReason("ClassMissing") })), true);
  assertEquals(isNew(bare({ status: withReason("NotAllowed") })), true);
  for (
    const object of [
      cr({ status: withReason("ClassMissing") }),
      bare({ meta: pinned, status: withReason("ClassMissing") }),
      bare({ status: { ...withReason("ClassMissing"), className: "gold" } }),
      bare({ status: { ...withReason("ClassMissing"), providerId: "db-1" } }),
      bare({ status: { ...withReason("ClassMissing"), incarnation: 2 } }),
      bare({ status: withReason("Paused") }),
    ]
  ) assertEquals(isNew(object), false);
});

/** Returns the next step and the `Synced` condition for a resource in the given class. */
function decided(object: ExternalDatabase, of: Partial<ClassView> | undefined): string {
  const now = view(of === undefined ? {} : { class: { name: "gold", ...of } });
  const { step, synced, quiet } = decide(initialKnowledge(object, NOW), now);
  return `${step} ${synced.status}/${synced.reason}${quiet ? " quiet" : ""}`;
}

Deno.test("Classes: provisioning does not start if the class is missing, still loading or forbids the spec", () => {
  const asks = { spec: { className: "gold" } };
  assertEquals(decided(bare(asks), {}), "finalize Unknown/Pending");
  assertEquals(decided(bare(asks), { missing: "not found" }), "report False/ClassMissing");
  assertEquals(decided(bare(asks), { loading: true }), "idle Unknown/ClassMissing quiet");
  assertEquals(decided(bare(asks), { allowed: { engines: ["mysql"] } }), "report False/NotAllowed");
  assertEquals(decided(bare(), { name: "", loading: true }), "idle Unknown/ClassMissing quiet");
  const held = bare({
    spec: { className: "gold", paused: true },
    status: { state: "Pending", ...withReason("Paused") },
  });
  assertEquals(decided(held, {}), "finalize Unknown/Pending");
  assertEquals(decided(held, { missing: "not found" }).split(" ")[0] === "finalize", false);
  assertEquals(
    decided(bare({ status: withReason("Paused") }), { name: "", loading: true }).startsWith("finalize"),
    false,
  );
});

Deno.test("Classes: a missing class blocks updates and deletion, but not the abandon annotation", () => {
  const recorded = { meta: pinned, status: inStep({ className: "gold" }) };
  const gone = { missing: "not found" };
  assertEquals(decided(cr(recorded), gone), "report False/ClassMissing");
  assertEquals(decided(cr({ ...recorded, spec: { sizeGb: 40 } }), gone), "report False/ClassMissing");
  assertEquals(decided(deleting(recorded), gone), "report False/ClassMissing");
  const { uid } = cr().metadata;
  const abandoned = deleting({
    ...recorded,
    meta: { annotations: { ...pinned.annotations, "db.my.domain/abandon": uid } },
  });
  assertEquals(decided(abandoned, gone), "release False/Deleting");
  assertEquals(
    decided(cr({ meta: { ...pinned, finalizers: [] }, status: inStep({ className: "gold" }) }), gone),
    "finalize Unknown/Pending",
  );
  assertEquals(decided(cr({ ...recorded, spec: { className: "silver" } }), {}), "report False/Conflict");
  assertEquals(
    decided(deleting({ ...recorded, spec: { className: "silver" } }), {}),
    "confirm False/Deleting",
  );
});

Deno.test("Classes: limits match versions by component and engines case-insensitively", () => {
  const asked = (spec: NonNullable<CrChange["spec"]>, allowed: ClassView["allowed"]) =>
    notAllowed(cr({ spec }), { class: { name: "gold", allowed } });
  assertEquals(asked({ engine: "Postgres" }, { engines: ["postgreS"] }), undefined);
  assertEquals(asked({ version: "14.2" }, { versions: ["14"] }), undefined);
  assertEquals(asked({ version: "14" }, { versions: ["14"] }), undefined);
  assertMatch(asked({ version: "140" }, { versions: ["14"] }) ?? "", /^spec\.version is "140"/);
  assertMatch(asked({ version: "14" }, { versions: ["14.2"] }) ?? "", /^spec\.version is "14"/);
  assertEquals(asked({ sizeGb: 10 }, { sizeGb: { min: 10, max: 10 } }), undefined);
  assertMatch(asked({}, { engines: [] }) ?? "", /^spec\.engine/);
  assertEquals(asked({}, {}), undefined);
});

Deno.test("Classes: default policies apply to unset fields, except for adopted databases", () => {
  const defaults = { deletionPolicy: "Retain", driftPolicy: "Report", onMissing: "Report" } as const;
  const of = { name: "gold", defaults };
  assertEquals(policiesOf({ ...cr(), class: of }), {
    deletion: "Retain",
    drift: "Report",
    missing: "Report",
  });
  const spec = { deletionPolicy: "Delete", driftPolicy: "Repair", onMissing: "Recreate" } as const;
  assertEquals(policiesOf({ ...cr({ spec }), class: of }), {
    deletion: "Delete",
    drift: "Repair",
    missing: "Recreate",
  });
  const loose = { name: "gold", defaults: spec };
  const adopted = cr({ status: inStep({ adopted: true }) });
  assertEquals(policiesOf({ ...adopted, class: loose }), {
    deletion: "Retain",
    drift: "Report",
    missing: "Report",
  });
});
