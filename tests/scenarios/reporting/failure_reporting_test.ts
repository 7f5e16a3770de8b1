/** Every failure is reported promptly in the status, and cleared promptly after it is fixed. @module */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION, TAG } from "../../../src/api/constants.ts";
import { API_ERRORS, type FaultRule } from "../../../src/providers/simulated/faults.ts";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { sample } from "../../support/sample.ts";
import { runScenario, runWithCrashes, type Simulation } from "../../support/scripted.ts";

interface Case {
  readonly fail: (sim: Simulation) => void;
  /** A field, value or provider error that the message must include. */
  readonly mentions?: string;
  readonly reason: string;
  readonly fix: (sim: Simulation) => void;
  /** Time allowed to report the failure. */
  readonly reportMs?: number;
  readonly recoverMs?: number;
  /** The failure happens before the database exists. */
  readonly first?: true;
}

/** One poll interval, plus jitter. */
const LIST_MS = 70 * SECOND;
const NOT_ALLOWED = { status: 400, code: "InvalidParameter", message: "Version 14.2 is not offered" };
const QUOTA = { status: 403, code: "QuotaExceeded", message: "The quota of databases is used up" };

function refuse(sim: Simulation, verbs: FaultRule["verbs"], answer: typeof NOT_ALLOWED): void {
  sim.cloud.faults.add({ verbs, fault: { response: answer, effect: "none" } });
}

const heal = (sim: Simulation) => sim.cloud.faults.clear();
const grow = (sim: Simulation) => sim.edit("a", { sizeGb: 40 });
const again = (sim: Simulation) =>
  sim.do({ do: "annotate", name: "a", key: ANNOTATION.reconcile, value: "again" });

const CASES: Readonly<Record<string, Case>> = {
  "a version that is not offered": {
    first: true,
    fail: (s) => refuse(s, ["create"], NOT_ALLOWED),
    reason: "CreateFailed",
    mentions: "is not offered",
    fix: (s) => (heal(s), s.edit("a", { version: "15.1" })),
  },
  "an exceeded quota": {
    first: true,
    fail: (s) => refuse(s, ["create"], QUOTA),
    reason: "CreateFailed",
    mentions: "quota",
    fix: (s) => (heal(s), again(s)),
  },
  "a create that returns 500": {
    first: true,
    fail: (s) => refuse(s, ["create"], API_ERRORS.internalError),
    reason: "CreateFailed",
    mentions: "Internal error",
    fix: heal,
    reportMs: 10 * SECOND,
    recoverMs: 75 * SECOND,
  },
  "a rejected update": {
    fail: (s) => (refuse(s, ["modify"], NOT_ALLOWED), grow(s)),
    reason: "UpdateFailed",
    mentions: "is not offered",
    fix: (s) => (heal(s), again(s)),
  },
  "an update that returns 503": {
    fail: (s) => (refuse(s, ["modify"], API_ERRORS.unavailable), grow(s)),
    reason: "UpdateFailed",
    mentions: "Service unavailable",
    fix: heal,
    recoverMs: 75 * SECOND,
  },
  "a database that failed": {
    fail: (s) => void s.cloud.edit(s.id("a"), { state: "Failed" }),
    reason: "DatabaseFailed",
    fix: (s) => void s.cloud.edit(s.id("a"), { state: "Available" }),
    reportMs: LIST_MS,
    recoverMs: LIST_MS,
  },
  "an unknown database state": {
    fail: (s) => void s.cloud.edit(s.id("a"), { word: "hibernated" }),
    reason: "ObserveFailed",
    mentions: "hibernated",
    fix: (s) => void s.cloud.edit(s.id("a"), { word: undefined }),
    reportMs: LIST_MS,
    recoverMs: LIST_MS,
  },
  "an engine mismatch": {
    fail: (s) => void s.cloud.edit(s.id("a"), { engine: "mysql" }),
    reason: "ImmutableFieldChanged",
    mentions: "mysql",
    fix: (s) => void s.cloud.edit(s.id("a"), { engine: "postgres" }),
    reportMs: LIST_MS,
    recoverMs: LIST_MS,
  },
  "a higher major version than requested": {
    fail: (s) => void s.cloud.edit(s.id("a"), { version: "16.0" }),
    reason: "DriftNotRepairable",
    mentions: "16.0",
    fix: (s) => s.edit("a", { version: "16" }),
    reportMs: LIST_MS,
  },
  "drift under driftPolicy Report": {
    fail: (s) => (s.edit("a", { driftPolicy: "Report" }), void s.cloud.edit(s.id("a"), { sizeGb: 10 })),
    reason: "DriftReported",
    mentions: "sizeGb",
    fix: (s) => s.edit("a", { driftPolicy: "Repair" }),
    reportMs: LIST_MS,
  },
  "a missing database under onMissing Report": {
    fail: (s) => (s.edit("a", { onMissing: "Report" }), s.cloud.remove(s.id("a"))),
    reason: "ExternalMissing",
    fix: (s) => s.edit("a", { onMissing: "Recreate" }),
    reportMs: LIST_MS,
    // Before it recreates a database, the operator verifies that its credentials point to the right account.
    recoverMs: MINUTE + 15 * SECOND,
  },
  "removed tags": {
    fail: (s) => s.do({ do: "retag", nth: 0 }),
    reason: "Conflict",
    mentions: "spec.providerId",
    fix: (s) => s.edit("a", { providerId: s.id("a"), driftPolicy: "Repair" }),
    reportMs: LIST_MS,
  },
  "an invalid spec": {
    fail: (s) => s.edit("a", { version: "!" }),
    reason: "InvalidSpec",
    mentions: "spec.version",
    fix: (s) => s.edit("a", { version: "14.2" }),
  },
  "a pause": {
    fail: (s) => s.edit("a", { paused: true }),
    reason: "Paused",
    mentions: "spec.paused",
    fix: (s) => s.edit("a", { paused: false }),
  },
};

for (const [label, failure] of sample(Object.entries(CASES))) {
  const { fail, mentions = "", reason, fix, reportMs = 5 * SECOND, recoverMs = 5 * SECOND, first } = failure;
  Deno.test(`The status reports ${label} until it is fixed`, () =>
    runWithCrashes({ minutes: 15 }, async (sim) => {
      // Allow extra time in runs with a crash, because a restarted operator waits for its first poll.
      const more = sim.crashes ? LIST_MS : 0;
      if (first) fail(sim);
      sim.create("a");
      if (!first) {
        await sim.available("a");
        await sim.advance(20 * SECOND);
        fail(sim);
      }
      const isReported = () => sim.condition("a", "Synced").endsWith(`/${reason}`);
      await sim.until("reported", isReported, reportMs + more);
      assert(sim.message("a").includes(mentions), sim.message("a"));
      const { status, metadata: { generation } } = sim.get("a");
      assertEquals(status?.observedGeneration, generation);
      for (const c of status?.conditions ?? []) {
        assert(c.observedGeneration === generation && c.message, c.type);
      }
      await sim.advance(100); // The Event follows the status write.
      if (!sim.crashes) assertEquals(sim.eventReasons("a").filter((r) => r === reason).length, 1);
      // observedGeneration advances even while the failure persists.
      sim.edit("a", { pollInterval: "1m" });
      await sim.until(
        "the new generation is observed",
        () => sim.get("a").status?.observedGeneration === sim.get("a").metadata.generation,
        30 * SECOND + more,
      );
      assert(sim.condition("a", "Synced") !== "True/Available", "the condition was cleared before the fix");
      await sim.until("reported again", isReported, MINUTE + more);
      fix(sim);
      await sim.available("a", recoverMs + more);
      for (const c of sim.get("a").status?.conditions ?? []) {
        assertEquals(c.observedGeneration, sim.get("a").metadata.generation);
      }
      assertEquals(sim.cloud.databases().length, 1);
      assertEquals(sim.database("a").tags[TAG.uid], sim.get("a").metadata.uid);
    }, 3));
}

Deno.test("A persistent failure updates the status for its first retries and then stops writing", () =>
  runScenario({ minutes: 130 }, async (sim) => {
    refuse(sim, ["create"], NOT_ALLOWED);
    sim.create("a");
    const { rv } = sim.world.store;
    await sim.reports("a", "False/CreateFailed", 5 * SECOND);
    await sim.until("nine attempts", () => sim.calls("create").length >= 9, 100 * MINUTE, SECOND);
    await sim.advance(SECOND);
    const writes = sim.writes("a", rv);
    assert(writes >= 9 && writes <= 12, `${writes} writes`);
    await sim.advance(20 * MINUTE);
    assertEquals(sim.writes("a", rv), writes);
    heal(sim);
    again(sim);
    await sim.available("a", 5 * SECOND);
  }));
