/** The adopt effect alone (rule 18): what it learns where it fails, and whom it keeps from trying meanwhile. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { TAG } from "../../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import { KubeError } from "../../../../src/kube/port.ts";
import { adopt } from "../../../../src/actor/operations/adopt.ts";
import { ProviderError } from "../../../../src/providers/provider.ts";
import { ManualClock } from "../../../support/manual_clock.ts";
import { cr, db, inStep, known, tags } from "../../statechart/support.ts";
import { type Answers, EffectRig as BaseRig } from "./fixture.ts";

/** Grants adoption unless the test provides its own view. */
class EffectRig extends BaseRig {
  override run(...[effect, knowledge, answers]: Parameters<BaseRig["run"]>) {
    return super.run(effect, knowledge, { view: { allowAdoption: true }, ...answers });
  }
}
const run: BaseRig["run"] = (...args) => new EffectRig().run(...args);
const failing: BaseRig["failing"] = (...args) => new EffectRig().failing(...args);
const ownerTags = tags({
  [TAG.namespaceUid]: "default-uid",
  [TAG.original]: "db-1",
  [TAG.adopted]: cr().metadata.uid,
});
const adopted = db({ tags: ownerTags });

const taker = known(cr({ spec: { providerId: "db-1" } }));
/** What a read of the taker shows that nobody told of yet. */
const read = cr({ meta: { resourceVersion: "101" }, spec: { providerId: "db-1" } });
const bare = db({ tags: {} });
const foreign = db({ tags: tags({ [TAG.uid]: "another" }) });
/** Databases that someone has, who is not the taker. */
const owned = (more: Record<string, string> = {}) =>
  db({ tags: tags({ [TAG.uid]: "another", [TAG.crName]: "owner", ...more }) });
const without = (tag: string) => {
  const { [tag]: _, ...rest } = owned().tags;
  return db({ tags: rest });
};
const owner = cr({ meta: { uid: "another", name: "owner" } });
const going = cr({ meta: { uid: "another", name: "owner", deletionTimestamp: "2026-01-01T00:00:00Z" } });
const lost = new ProviderError("unknown", "no answer in time");

Deno.test("rule 18: an adoption that fails tells what it read of its resource, and why it failed", async () => {
  const cases: Record<string, readonly [errorClass: string, answers: Answers]> = {
    "it is changing": ["busy", { database: db({ tags: {}, state: "Modifying" }) }],
    "it is another's": ["taken", { database: owned(), other: owner }],
    "there is none": ["rejected", { database: "absent" }],
    "it vanished once it was tagged": ["rejected", { database: bare, then: "absent" }],
    "another tagged it after us": ["taken", { database: bare, then: foreign }],
    "it could not be read again": ["unknown", { database: bare, then: lost }],
    "its tags were refused": ["rejected", { database: bare, refusal: new ProviderError("rejected", "no") }],
    "its tags lost their answer": ["unknown", { database: bare, refusal: lost }],
  };
  for (const [words, [errorClass, answers]] of Object.entries(cases)) {
    const error = await failing(adopt, taker, { read, ...answers });
    assertEquals([error.errorClass, error.result.object], [errorClass, read], words);
  }
});

Deno.test("L4: a database that failed can only be adopted once a person mended it, which is told apart from one that is changing", async () => {
  const codeOf = async (state: "Failed" | "Modifying") =>
    (await failing(adopt, taker, { read, database: db({ tags: {}, state }) })).code;
  assertEquals([await codeOf("Failed"), await codeOf("Modifying")], ["DatabaseFailed", undefined]);
});

Deno.test("rule 15: a tag of ours may be on a database once it was sent, unless the provider refused it", async () => {
  const tagged = async (answers: Answers) =>
    (await failing(adopt, taker, { database: bare, ...answers })).result.tagged;
  assertEquals(await tagged({ then: "absent" }), { id: "db-1", at: new ManualClock().monotonic() });
  assertEquals(await tagged({ then: lost }), { id: "db-1", at: new ManualClock().monotonic() });
  assertEquals(await tagged({ refusal: lost, slowMs: 50 }), {
    id: "db-1",
    at: new ManualClock().monotonic() + 50,
  });
  assertEquals(await tagged({ refusal: new ProviderError("rejected", "no") }), undefined);
});

Deno.test("rule 18: an adoption that failed leaves the database to the next at once; one whose answer was lost, when it can take effect no more", async () => {
  const next = known(cr({ meta: { uid: "next", name: "next" }, spec: { providerId: "db-1" } }));
  const takes: Answers = { database: bare, then: db({ tags: tags({ [TAG.uid]: "next" }) }) };
  const refused: Answers[] = [{ database: owned() }, { database: "absent" }, {
    database: bare,
    refusal: new ProviderError("rejected", "no"),
  }];
  for (const answers of refused) {
    const rig = new EffectRig();
    await rig.failing(adopt, taker, { ...answers, other: owner });
    assertEquals((await rig.run(adopt, next, takes)).sent, ["modify"]);
  }
  const rig = new EffectRig();
  await rig.failing(adopt, taker, { database: bare, refusal: lost });
  await rig.clock.advance(9_999);
  const busy = await rig.failing(adopt, next, takes);
  assertEquals([busy.errorClass, busy.result.object, rig.sent], ["busy", next.object, []]);
  await rig.clock.advance(1);
  assertEquals((await rig.run(adopt, next, takes)).sent, ["modify"]);
});

Deno.test("rule 18: an adoption that succeeds after one whose answer was lost ends its claim with the first's", async () => {
  const rig = new EffectRig();
  await rig.failing(adopt, taker, { database: bare, refusal: lost });
  assertEquals((await rig.run(adopt, taker, { database: bare, then: db() })).sent, ["modify"]);
  const next = known(cr({ meta: { uid: "next", name: "next" }, spec: { providerId: "db-1" } }));
  assertEquals((await rig.failing(adopt, next, { database: bare })).errorClass, "busy");
  await rig.clock.advance(10_000);
  assertEquals((await rig.failing(adopt, next, { database: owned(), other: owner })).errorClass, "taken");
  assertEquals((await rig.run(adopt, taker, { database: adopted })).sent, []);
  assertEquals((await rig.failing(adopt, next, { database: owned(), other: owner })).errorClass, "taken");
});

Deno.test("a grant allows adopting a database with no live owner", async () => {
  const cases: Record<string, Answers> = {
    "it is nobody's": { database: bare },
    "its owner retained it": { database: owned({ [TAG.retained]: "another" }), other: going },
    "it comes from another cluster": {
      database: owned({ [TAG.cluster]: "cluster-2", [TAG.namespace]: "far" }),
    },
    "its owner is gone": { database: owned() },
    "its owner is gone, whose cluster is not named": { database: without(TAG.cluster) },
    "its owner's name is another's": { database: owned(), other: cr({ meta: { uid: "x", name: "owner" } }) },
  };
  for (const [words, answers] of Object.entries(cases)) {
    const { sent, requests, asked } = await run(adopt, taker, { ...answers, then: db() });
    if (/owner.* is /.test(words)) assert(asked.includes("default/owner"), words);
    assertEquals(sent, ["modify"], words);
    assertEquals(requests, [["db-1", {
      tags: {
        ...ownerTags,
        [TAG.retained]: null,
        ...(answers.database === bare ? {} : { [TAG.provisioned]: "true" }),
      },
    }]], words);
  }
});

Deno.test("a refused adoption sends nothing and does not identify the owner", async () => {
  const cases: Record<string, Answers> = {
    "its owner lives": {
      database: owned(),
      other: owner,
    },
    "its owner is of another namespace": {
      database: owned({ [TAG.namespace]: "far" }),
      other: owner,
    },
    "its owner is of another cluster": {
      database: owned({ [TAG.cluster]: "cluster-2" }),
      view: { allowAdoption: false },
    },
    "a copy of the taker in another cluster has it": {
      database: db({ tags: tags({ [TAG.cluster]: "cluster-2" }) }),
      view: { allowAdoption: false },
    },
    "no name is on it": { database: without(TAG.crName) },
    "no namespace is on it": { database: without(TAG.namespace) },
    "its cluster is not named": {
      database: without(TAG.cluster),
      other: owner,
    },
  };
  for (const [words, answers] of Object.entries(cases)) {
    const rig = new EffectRig();
    const error = await rig.failing(adopt, taker, { read, ...answers });
    assertEquals([error.errorClass, rig.sent], ["taken", []], words);
    assertMatch(
      error.message,
      /^Access to database "db-1" is not authorized(?!.*(another|owner|far|cluster-))/,
      words,
    );
    assertEquals(error.result.object, answers.read ?? read, words);
  }
});

Deno.test("rule 18: an owner that cannot be read is not gone", async () => {
  const rig = new EffectRig();
  const other = new KubeError("unavailable", "try later");
  const error = await rig.failing(adopt, taker, { database: owned(), other });
  assertEquals([error.errorClass, rig.sent], ["kubernetes", []]);
});

Deno.test("rule 14: an adoption that is no longer wanted when its turn comes is not sent, nor a failure", async () => {
  const latest = known(cr({ meta: { resourceVersion: "102" }, spec: { providerId: "db-1", paused: true } }));
  const { sent, learned } = await run(adopt, taker, { database: bare, latest });
  assertEquals([sent, learned], [[], { object: latest.object }]);
});

Deno.test("D4: an adoption reads that its resource is paused, which no watch has told yet, and writes no tags", async () => {
  const paused = cr({ meta: { resourceVersion: "101" }, spec: { providerId: "db-1", paused: true } });
  const { sent, learned } = await run(adopt, taker, { read: paused, database: bare, then: db() });
  assertEquals([sent, learned], [[], { object: paused }]);
});

Deno.test("W5: an adoption that is interrupted ends with the interruption itself", async () => {
  const end = new Error("stopped");
  const error = await assertRejects(() => run(adopt, taker, { database: bare, then: end }));
  assert(error === end);
});

Deno.test("rule 18: nothing is adopted for a resource that is gone, dying, names none, or has another", async () => {
  const notFound = new KubeError("notFound", "no such resource");
  assertEquals((await run(adopt, taker, { read: notFound })).learned, { gone: true });
  for (
    const object of [
      cr(),
      cr({ spec: { providerId: "db-1" }, meta: { deletionTimestamp: "2026-01-01T00:00:00Z" } }),
      cr({ spec: { providerId: "db-1" }, status: inStep({ providerId: "db-2" }) }),
    ]
  ) {
    const { asked, learned } = await run(adopt, taker, { read: object });
    assertEquals([asked, learned], [["resource"], { object }]);
  }
});

Deno.test("rule 18: a recorded database whose tags were lost gets them again; one that has some is left to be judged", async () => {
  const recorded = cr({ spec: { providerId: "db-1" }, status: inStep() });
  assertEquals((await run(adopt, taker, { read: recorded, database: bare, then: db() })).sent, ["modify"]);
  const unwritten = { ...cr({ spec: { providerId: "db-1" } }), status: undefined };
  const first = await run(adopt, taker, {
    read: unwritten as unknown as ExternalDatabase,
    database: bare,
    then: db(),
  });
  assertEquals(first.sent, ["modify"]);
  const { sent, learned } = await run(adopt, taker, { read: recorded, database: foreign });
  assertEquals([sent, learned.object, learned.observation?.kind], [[], recorded, "present"]);
});

Deno.test("rule 18: a database that carries our UID already is read again, not tagged; one that is marked as retained is", async () => {
  const ours = await run(adopt, taker, { read, database: adopted });
  assertEquals([ours.sent, ours.learned.object, ours.learned.tagged?.id], [[], read, "db-1"]);
  const retained = db({ tags: tags({ [TAG.retained]: "x" }) });
  assertEquals((await run(adopt, taker, { database: retained, then: db() })).sent, ["modify"]);
});
