/**
 * Implements `deno task simulate --exhaustive`. Instead of choosing faults at random, it runs short scripts
 * of user actions with every combination of:
 *
 * - the call at which the operator crashes
 * - one additional fault
 * - whether the cloud supports client tokens (idempotency keys)
 * - whether a new database appears in the cloud's lists only after a delay (read lag)
 *
 * Each combination is called a schedule.
 *
 * @module
 */
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { type Batch, Tally } from "./batch.ts";
import { OTHER_FAULTS } from "./plans/exhaustive_faults.ts";
import { CRASH_MOMENTS, type CrashPoint, EMPTY_PLAN, type Plan, type TimedAction } from "./plans/plan.ts";

const SPEC = { engine: "postgres", version: "14.2", sizeGb: 20 };
const create = (at: number, name = "a"): TimedAction => ({ at, do: "create", name, spec: SPEC });
const grow = (at: number): TimedAction => ({ at, do: "edit", name: "a", change: { sizeGb: 40 } });
const remove = (at: number, name = "a"): TimedAction => ({ at, do: "delete", name });
const retain: TimedAction = { at: 1, do: "edit", name: "a", change: { deletionPolicy: "Retain" } };
const adoption: readonly TimedAction[] = [
  { at: 0, do: "foreign", name: "theirs" },
  { at: 500, do: "adopt", name: "a", nth: 0, spec: SPEC },
];
const drift: TimedAction = { at: 3_000, do: "console", nth: 0, change: { kind: "shrink", by: 10 } };

/** Creates a resource, and then a second resource that tries to adopt the first one's database. */
const takeOver = (spec: ExternalDatabaseSpec): readonly TimedAction[] => [
  create(0),
  { at: 3_000, do: "takeOver", name: "b", nth: 0, spec },
];
const repointing: readonly TimedAction[] = [
  { at: 0, do: "create", name: "a", spec: { ...SPEC, connectionSecretRef: {} } },
  { at: 2_500, do: "duplicate", nth: 0 },
  { at: 3_000, do: "repoint", name: "a", nth: 1 },
];

const restoring: readonly TimedAction[] = [create(0), create(0, "b"), {
  at: 6_000,
  do: "restoreData",
  name: "a",
  copy: "b",
}];
const moving: readonly TimedAction[] = [create(0), { at: 6_000, do: "move", name: "a" }];

/** Scripts that run on database servers with transfers. A Job reads for half a second. */
const TRANSFER_SCRIPTS: Readonly<Record<string, readonly TimedAction[]>> = {
  "copied": [
    create(0, "b"),
    { at: 6_000, do: "create", name: "a", spec: { ...SPEC, restoreFrom: { database: { name: "b" } } } },
  ],
  "restored": restoring,
  "restored, undone": [...restoring, { at: 12_000, do: "restoreData", name: "a" }],
  "moved": moving,
  "moved, canceled": [...moving, { at: 7_000, do: "cancel", name: "a" }],
};

/** Short sequences of user actions, by name. Times are in milliseconds, and provisioning takes 500 ms. */
export const SCRIPTS: Readonly<Record<string, readonly TimedAction[]>> = {
  "create": [create(0)],
  "create, edited at once": [create(0), grow(60)],
  "create, edited when available": [create(0), grow(3_000)],
  "create, deleted at once": [create(0), remove(60)],
  "create, deleted while provisioning": [create(0), remove(300)],
  "create, deleted when available": [create(0), remove(3_000)],
  "create, edited, deleted": [create(0), grow(3_000), remove(3_100)],
  "create, deleted, created again": [create(0), remove(3_000), create(20_000)],
  "create, retained and deleted": [create(0), retain, remove(3_000)],
  "create, deleted in the cloud": [create(0), { at: 3_000, do: "vanish", nth: 0 }],
  "create, drifted": [create(0), drift],
  "create, drifted, deleted": [create(0), drift, remove(3_100)],
  "adoption": adoption,
  "adoption, deleted": [...adoption, remove(3_000)],
  "takeover refused, deleted": [...takeOver({ ...SPEC, deletionPolicy: "Delete" }), remove(3_100, "b")],
  "takeover refused, the owner deleted": [...takeOver(SPEC), remove(3_100)],
  "retained, taken over": [...takeOver(SPEC), retain, remove(3_100)],
  "repointed to a copy": repointing,
  "deleted while repointing": [...repointing, remove(3_200)],
  "two at once": [create(0), create(0, "b")],
  "two, one deleted": [create(0), create(0, "b"), remove(3_000)],
  ...TRANSFER_SCRIPTS,
};

export interface Schedule {
  readonly name: string;
  readonly plan: Plan;
}

let known: readonly Schedule[] | undefined;

/**
 * Returns every combination of script, cloud settings and fault, in a fixed order. Each entry stands for a
 * group of runs that differ only in where the operator crashes. {@linkcode runGroup} executes those runs.
 */
export function groups(): readonly Schedule[] {
  return known ??= Object.entries(SCRIPTS).flatMap(([script, actions]) =>
    [true, false].flatMap((clientTokens) =>
      [0, 2_000].flatMap((readLagMs) =>
        Object.entries(OTHER_FAULTS).map(([fault, change]) => ({
          name: `${script}; ${clientTokens ? "tokens" : "no tokens"}; lag ${readLagMs} ms; ${fault}`,
          plan: change(basePlan(actions, clientTokens, readLagMs, script in TRANSFER_SCRIPTS)),
        }))
      )
    )
  );
}

/**
 * Lists the points at which a run with `calls` calls can crash, and keeps every `step`th one. `group` shifts
 * the selection, so that different groups of runs try different points.
 */
function crashes(group: number, calls: number, step: number): CrashPoint[] {
  return Array.from({ length: calls * CRASH_MOMENTS.length }, (_, n) => n)
    .filter((n) => (n + group) % step === 0)
    .map((n) => ({
      call: Math.floor(n / CRASH_MOMENTS.length),
      when: CRASH_MOMENTS[n % CRASH_MOMENTS.length]!,
    }));
}

function crashing({ name, plan }: Schedule, crashPoint: CrashPoint): Schedule {
  return {
    name: `${name}; crash at call ${crashPoint.call} (${crashPoint.when})`,
    plan: { ...plan, crashes: [crashPoint, ...plan.crashes.slice(1)] },
  };
}

/**
 * Returns the indexes of the {@linkcode groups} to run, so that about one in `sample` of all runs is
 * executed. For example, with a `sample` of 100, this function selects every tenth group, and
 * {@linkcode runGroup} tries every tenth crash point in it.
 */
export function sampledGroups(sample: number): number[] {
  const step = Math.ceil(Math.sqrt(sample));
  const faults = Object.keys(OTHER_FAULTS).length;
  return groups().map((_, n) => n).filter((n) => (n + Math.floor(n / faults)) % step === 0);
}

/** Runs the `n`th entry of {@linkcode groups} once without a crash, then once per sampled crash point. */
export async function runGroup(n: number, sample: number): Promise<Batch> {
  const group = groups()[n];
  if (group === undefined) throw new Error(`There is no group ${n} of schedules`);
  const tally = new Tally();
  const run = ({ name, plan }: Schedule) => {
    const replay = `echo '${JSON.stringify(plan)}' | deno task simulate --plan -`;
    return tally.run({ name, seed: plan.seed, replay }, plan, { digest: false });
  };
  const result = await run(group);
  for (const crashPoint of crashes(n, result?.calls ?? 0, Math.ceil(Math.sqrt(sample)))) {
    await run(crashing(group, crashPoint));
  }
  return tally.batch;
}

function basePlan(
  actions: readonly TimedAction[],
  clientTokens: boolean,
  readLagMs: number,
  hasTransfers: boolean,
): Plan {
  return {
    ...EMPTY_PLAN,
    adoption: "all",
    missingGraceMs: 5_000,
    ...(hasTransfers && { transfers: { servers: ["a", "b"], faultRate: 0, jobFaultRate: 0, jobMs: 500 } }),
    cloud: {
      ...(hasTransfers && { undelete: true, snapshots: false }),
      clientTokens,
      readLagMs,
      tokenMemoryMs: 3_000,
      effectBoundMs: 3_000,
      latencyMs: 40,
      provisionMs: 500,
      modifyMs: 300,
      deleteMs: 300,
    },
    actions,
  };
}
