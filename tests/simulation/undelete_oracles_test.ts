/**
 * Runs short plans through locking, undelete and purging, and shows that each of their oracles can fail.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../src/api/schema.ts";
import type { DatabaseProvider } from "../../src/providers/provider.ts";
import { MINUTE } from "../support/fleet.ts";
import { LONG } from "../support/long.ts";
import { sample } from "../support/sample.ts";
import { EMPTY_PLAN, type Plan, type TimedAction } from "./harness/plans/plan.ts";
import { type RunOptions, runPlan } from "./harness/run.ts";
import type { Mutation } from "./harness/world/gates.ts";
import type { PlannedWorld } from "./harness/world/planned_world.ts";

const SPEC = { engine: "postgres", version: "14", sizeGb: 20, recoveryWindow: "1m", connectionSecretRef: {} };

/** Returns a plan that creates a resource, deletes it after 30 s and then performs `actions`. */
function afterDeletion(...actions: TimedAction[]): Plan {
  return {
    ...EMPTY_PLAN,
    cloud: { undelete: true, provisionMs: 100 },
    chaosMs: Math.max(3 * MINUTE, ...actions.map((a) => a.at + ("ms" in a ? a.ms : 0) + MINUTE)),
    actions: [
      { at: 0, do: "create", name: "a", spec: SPEC },
      { at: 30_000, do: "delete", name: "a" },
      ...actions,
    ],
  };
}

function reapply(change: Partial<ExternalDatabaseSpec> = {}, at = MINUTE): TimedAction {
  return { at, do: "reapply", name: "a", spec: { ...SPEC, ...change } };
}

const EXPIRES = afterDeletion();
const UNDELETES = afterDeletion(reapply());
const WAITS = afterDeletion(reapply({ engine: "mysql" }));
const OVERDUE = afterDeletion({ at: MINUTE, do: "downtime", ms: 80 * MINUTE });
/** A restore brings back a paused resource that records the locked database. */
const RECORDS = afterDeletion(
  { at: 15_000, do: "edit", name: "a", change: { paused: true } },
  { at: 25_000, do: "edit", name: "a", change: { paused: false } },
  { at: MINUTE, do: "restore", ms: 40_000, bump: 1_000 },
);
/**
 * Someone clones the locked database, including its tags. Then etcd is restored to a time before the resource had
 * `status.providerId`. Without idempotency tokens, the operator cannot tell which database is the original.
 */
const UNDECIDED: Plan = {
  ...afterDeletion(
    { at: 40_000, do: "duplicate", nth: 0 },
    { at: MINUTE, do: "restore", ms: MINUTE - 10, bump: 1_000 },
  ),
  cloud: { ...EXPIRES.cloud, clientTokens: false },
};

const STORIES: readonly [what: string, plan: Plan, steps: string[]][] = [
  ["an expired database is purged", EXPIRES, ["lock", "purge"]],
  ["a manifest that is applied again undeletes its database", UNDELETES, ["lock", "undelete"]],
  ["a spec that does not fit blocks the purge", WAITS, ["lock", "blocked purge"]],
  ["a resource that records the database blocks the purge", RECORDS, ["lock", "blocked purge"]],
  ["a resource that cannot tell its database from a clone blocks the purge", UNDECIDED, [
    "lock",
    "blocked purge",
  ]],
  [
    "a resource that the watch has not delivered blocks the purge",
    afterDeletion({ at: 80_000, do: "silenceWatches" }, reapply({ engine: "mysql" }, 81_000)),
    ["lock", "blocked purge"],
  ],
  [
    "a session delays the purge",
    afterDeletion({ at: MINUTE, do: "session", nth: 0, ms: 2 * MINUTE }),
    ["lock", "blocked purge", "purge"],
  ],
  [
    "a paused resource asks for an empty database, so the purge goes ahead",
    afterDeletion({ at: MINUTE, do: "reapply", name: "a", spec: { ...SPEC, paused: true }, skips: "all" }),
    ["lock", "purge"],
  ],
  ["a user selects the database instead of its clone after the window has ended", {
    ...UNDECIDED,
    actions: [...UNDECIDED.actions, { at: 2 * MINUTE, do: "repoint", name: "a", nth: 0 }],
  }, ["lock", "blocked purge", "unlock by the owner"]],
  ["a long overdue purge is postponed", OVERDUE, ["lock", "postponement"]],
];

for (const [what, plan, steps] of STORIES) {
  Deno.test(`No invariant is violated when ${what}`, async () => {
    const { violation, coverage } = await runPlan(plan);
    assertEquals([violation, Object.keys(coverage.undelete)], [undefined, steps]);
  });
}

Deno.test("A leader can crash at any call while a database is locked, undeleted, locked again and purged", async () => {
  // The steps are far enough apart for two changes of leader.
  const spec = { ...SPEC, recoveryWindow: "7m" };
  const plan: Plan = {
    ...EXPIRES,
    replicas: 2,
    pollMs: 5 * MINUTE,
    chaosMs: 17 * MINUTE,
    actions: [
      { at: 0, do: "create", name: "a", spec },
      { at: 3 * MINUTE, do: "delete", name: "a" },
      { at: 6 * MINUTE, do: "reapply", name: "a", spec },
      { at: 9 * MINUTE, do: "delete", name: "a" },
    ],
  };
  const { calls } = await runPlan({ ...plan, replicas: 1 });
  assert(calls > 0);
  for (let call = 0; call < calls; call += LONG ? 1 : 23) {
    // Either replica can become the first leader.
    const crash = { call, when: "sent" } as const;
    const { violation, coverage } = await runPlan({ ...plan, crashes: [crash, crash] });
    assertEquals([call, violation, coverage.undelete], [call, undefined, { lock: 2, undelete: 1, purge: 1 }]);
  }
});

Deno.test("A resource that is deleted at any point of its undelete leaves the database locked", async () => {
  for (let delay = 1; delay < 400; delay += LONG ? 10 : 70) {
    const { violation, coverage } = await runPlan(
      afterDeletion(reapply(), { at: MINUTE + delay, do: "delete", name: "a" }),
    );
    assertEquals([delay, violation, coverage.undelete["purge"]], [delay, undefined, 1]);
  }
});

function at(ms: number, act: (world: PlannedWorld, id: string) => unknown): RunOptions {
  return { onWorld: (w) => void w.clock.setTimeout(() => act(w, w.cloud.databases()[0]!.id), ms) };
}

/** Reports a mutating call to the oracles without sending it to the cloud. */
function send(world: PlannedWorld, verb: Mutation["verb"], target: string): void {
  world.oracles.mutation(world.working!, { verb, target, uid: undefined, changesValues: true })(undefined);
}

function replacing(methods: (inner: DatabaseProvider) => Partial<DatabaseProvider>): RunOptions {
  return { wrapProvider: (inner) => ({ ...inner, ...methods(inner) }) };
}

const VIOLATIONS: readonly [oracle: string, what: string, plan: Plan, planted: RunOptions][] = [
  [
    "purge-early",
    "a window that is too short",
    EXPIRES,
    replacing((p) => ({
      undelete: {
        ...p.undelete!,
        lock: (id, request, o) => p.undelete!.lock(id, { ...request, windowSeconds: 50 }, o),
      },
    })),
  ],
  [
    "purge-early",
    "a delete in place of a lock",
    EXPIRES,
    replacing((p) => ({
      undelete: {
        ...p.undelete!,
        lock: (id, _, o) => p.delete(id, o).then(() => p.get(id, { signal: o.signal })),
      },
    })),
  ],
  [
    "purge-early",
    "a long overdue purge",
    OVERDUE,
    at(82 * MINUTE, (w, id) => {
      w.cloud.edit(id, { purgeAt: w.clock.now() - 80 * MINUTE });
      send(w, "purge", id);
    }),
  ],
  [
    "purge-recorded",
    "the purge of a recorded database",
    RECORDS,
    at(150_000, (w, id) => send(w, "purge", id)),
  ],
  [
    "purge-unblocks",
    "a purge that a resource waits for",
    WAITS,
    at(150_000, (w, id) => send(w, "purge", id)),
  ],
  [
    "purge-unblocks",
    "the purge of a database that its resource has yet to select",
    UNDECIDED,
    at(150_000, (w, id) => send(w, "purge", id)),
  ],
  [
    "purge-expired",
    "a database that is never purged",
    EXPIRES,
    replacing((p) => ({ undelete: { ...p.undelete!, purge: () => Promise.resolve() } })),
  ],
  [
    "undelete",
    "an empty database in place of a locked one",
    WAITS,
    at(80_000, (w) => send(w, "create", w.store.all()[0]!.metadata.uid)),
  ],
  [
    "undelete",
    "the undelete of a database that does not fit",
    WAITS,
    at(80_000, (w, id) => {
      const unlock = { purgeAt: new Date(w.cloud.get(id)!.purgeAt!).toISOString() };
      const body = { unlock, tags: { [TAG.uid]: w.store.all()[0]!.metadata.uid } };
      return w.cloud.call({ verb: "modify", id, body }, { caller: "p1" });
    }),
  ],
  ["S3", "the lock of a database that is in use", UNDELETES, at(150_000, (w, id) => send(w, "lock", id))],
  [
    "L1",
    "a database that is never undeleted",
    UNDELETES,
    replacing((p) => ({ undelete: { ...p.undelete!, unlock: (id, { tags }, o) => p.tag(id, tags!, o) } })),
  ],
];

for (const [oracle, what, plan, planted] of sample(VIOLATIONS)) {
  Deno.test(`The ${oracle} oracle detects ${what}`, async () => {
    const { violation } = await runPlan(plan, planted);
    assertEquals(violation?.oracle, oracle, violation?.what);
  });
}
