/** Each operation checks the latest policies again before it sends a mutation. @module */
import { assertEquals } from "@std/assert";
import { adopt } from "../../../../src/actor/operations/adopt.ts";
import { create } from "../../../../src/actor/operations/create.ts";
import type { OperationFunction } from "../../../../src/actor/operations/env.ts";
import { modify } from "../../../../src/actor/operations/modify.ts";
import { discard, remove } from "../../../../src/actor/operations/remove.ts";
import { retain } from "../../../../src/actor/operations/retain.ts";
import { finalSnapshotName } from "../../../../src/statechart/model/snapshot.ts";
import { cr, type CrChange, db, deleting, inStep, known, seen } from "../../statechart/support.ts";
import { type Answers, failing, run } from "./fixture.ts";

const NAME = finalSnapshotName(cr(), "db-1");
const observing = { managementPolicy: "ObserveOnly" as const, providerId: "db-1" };
const TAKES = {
  provider: { account: "acct", clientTokens: true, readLagMs: 1_000, effectBoundMs: 10_000, snapshots: true },
};

const dying = (spec: CrChange["spec"], finalSnapshot?: string) =>
  deleting({
    spec: { ...spec },
    status: inStep({ deletingProviderId: "db-1", ...(finalSnapshot === undefined ? {} : { finalSnapshot }) }),
    meta: { resourceVersion: "101" },
  });
const doomed = (spec: CrChange["spec"], finalSnapshot?: string) =>
  known(dying(spec, finalSnapshot), { observation: seen() });

async function sends(
  effect: OperationFunction,
  k: ReturnType<typeof known>,
  answers: Answers,
): Promise<readonly string[]> {
  return (await run(effect, k, answers)).sent;
}

Deno.test("the Snapshot policy requires a recorded snapshot name and provider support before a delete", async () => {
  const k = doomed({ deletionPolicy: "Snapshot" }, NAME);
  const favour: Answers = { read: k.object, latest: k, view: TAKES };
  assertEquals(await sends(remove, k, favour), ["delete"]);
  const without = { ...favour, view: { provider: { ...TAKES.provider, snapshots: undefined } } };
  assertEquals(await sends(remove, k, without), [], "snapshots are unsupported");
  const unnamed = doomed({ deletionPolicy: "Snapshot" });
  assertEquals(
    await sends(remove, k, { ...favour, read: unnamed.object, latest: unnamed }),
    [],
    "no snapshot name is recorded",
  );
  const other = doomed({ deletionPolicy: "Snapshot" }, finalSnapshotName(cr(), "db-2"));
  assertEquals(
    await sends(remove, k, { ...favour, read: other.object, latest: other }),
    [],
    "the snapshot name belongs to another database",
  );
});

Deno.test("switching to Snapshot cancels a queued delete", async () => {
  const k = doomed({ deletionPolicy: "Delete" });
  const favour: Answers = { read: k.object, view: TAKES };
  assertEquals(await sends(remove, k, favour), ["delete"]);
  assertEquals(await sends(remove, k, { ...favour, latest: doomed({ deletionPolicy: "Snapshot" }) }), []);
});

Deno.test("deletionProtection and ObserveOnly each prevent a delete", async () => {
  const k = doomed({});
  for (const spec of [{ deletionProtection: true }, observing]) {
    const now = doomed(spec);
    assertEquals(await sends(remove, k, { read: now.object }), [], "seen by the live read");
    assertEquals(await sends(remove, k, { read: k.object, latest: now }), [], "seen by the watch");
  }
});

Deno.test("provider deletion protection is disabled only if the spec sets it to false", async () => {
  const guarded = db({ deletionProtection: true });
  const lifted = doomed({ deletionProtection: false });
  assertEquals(await sends(remove, lifted, { read: lifted.object, database: guarded }), ["modify", "delete"]);
  assertEquals(await sends(remove, lifted, { read: lifted.object, database: db() }), ["delete"]);
  const silent = doomed({});
  assertEquals(await sends(remove, silent, { read: silent.object, database: guarded }), ["delete"]);
});

Deno.test("switching to ObserveOnly cancels every pending mutation", async () => {
  const watcher = (change: CrChange = {}) =>
    cr({ ...change, spec: { ...observing, ...change.spec }, meta: { resourceVersion: "101" } });
  const grown = known(cr({ spec: { sizeGb: 50 }, status: inStep() }), { observation: seen() });
  const now = known(watcher({ spec: { sizeGb: 50 }, status: inStep() }));
  assertEquals(await sends(modify, grown, { latest: now }), []);
  assertEquals(await sends(create, known(cr()), { latest: known(watcher()) }), []);
  const failed = db({ state: "Failed", endpoint: undefined });
  const broken = known(cr({ status: inStep({ endpoint: undefined }) }), { observation: seen(failed) });
  const judged = watcher({ status: inStep({ endpoint: undefined }) });
  assertEquals(await sends(discard, broken, { read: judged, database: failed }), []);
  assertEquals(await sends(discard, broken, { latest: known(judged), database: failed }), []);
  const named = known(cr({ spec: { providerId: "db-1" } }));
  const free: Answers = { database: db({ tags: {} }), view: { allowAdoption: true } };
  assertEquals(await sends(adopt, named, { ...free, read: watcher() }), []);
  assertEquals(await sends(adopt, named, { ...free, read: named.object, latest: known(watcher()) }), []);
  const kept = doomed({ deletionPolicy: "Retain" });
  assertEquals(await sends(retain, kept, { read: kept.object }), ["modify"]);
  assertEquals(await sends(retain, kept, { read: dying({ deletionPolicy: "Retain", ...observing }) }), []);
  assertEquals(
    await sends(retain, kept, {
      read: kept.object,
      latest: known(
        deleting({
          spec: { deletionPolicy: "Retain", ...observing },
          status: inStep(),
          meta: { resourceVersion: "102" },
        }),
      ),
    }),
    [],
  );
});

Deno.test("adopting an observed database needs a grant, like any other adoption", async () => {
  const status = inStep({ adopted: true, observeOnly: true });
  const k = known(cr({ spec: { providerId: "db-1" }, status }), { observation: seen() });
  const retained = { "db.my.domain/uid": "before", "db.my.domain/retained": "before" };
  const otherCluster = { ...db().tags, "db.my.domain/uid": "owner", "db.my.domain/cluster": "other" };
  for (const tags of [{}, retained, otherCluster]) {
    const answers = { read: k.object, database: db({ tags }), then: db() };
    assertEquals(await sends(adopt, k, { ...answers, view: { allowAdoption: true } }), ["modify"]);
    const refused = await failing(adopt, k, { ...answers, view: { allowAdoption: false } });
    assertEquals(refused.errorClass, "taken");
  }
});
