/** Property tests of the simulated cloud with random calls and faults. */
import fc from "fast-check";
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { CloudCall } from "../../../src/providers/http/protocol.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import type { Fault } from "../../../src/providers/simulated/faults.ts";
import { compareVersions } from "../../../src/providers/simulated/versions.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { LONG } from "../../support/long.ts";
import { ManualClock } from "../../support/manual_clock.ts";

const UIDS = ["u1", "u2", "u3"];

type Step =
  | { kind: "create"; uid: string; size: number }
  | { kind: "modify"; nth: number; size: number; version: string }
  | { kind: "delete"; nth: number }
  | { kind: "wait"; ms: number };

const step: fc.Arbitrary<Step & { fault?: Fault | undefined }> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant("create" as const),
      uid: fc.constantFrom(...UIDS),
      size: fc.constantFrom(10, 10, 10, 20),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("modify" as const),
      nth: fc.nat(4),
      size: fc.integer({ min: 1, max: 40 }),
      version: fc.constantFrom("13", "14", "14.1", "14.10", "14.9", "15"),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("delete" as const), nth: fc.nat(4) }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant("wait" as const), ms: fc.integer({ min: 1, max: 8_000 }) }),
  },
).chain((s: Step) =>
  fc.option(
    fc.record({
      response: fc.constantFrom("lost" as const, undefined),
      effect: fc.constantFrom("none" as const, "done" as const, "late" as const),
    }),
    { nil: undefined },
  ).map((fault) => ({
    ...s,
    fault: fault?.effect === "none" ? { response: "lost" as const, effect: "none" as const } : fault,
  }))
);

Deno.test("the cloud deduplicates tokens, never shrinks or downgrades, and applies calls within effectBoundMs", async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 40 }), fc.nat(), async (steps, seed) => {
      const clock = new ManualClock();
      const cloud = new SimulatedCloud({
        clock,
        random: seededRandom(seed),
        effectBoundMs: 6_000,
        latencyMs: 50,
      });
      const ids: string[] = [];
      const seen = new Map<string, { sizeGb: number; version: string }>();
      const check = () => {
        for (const r of cloud.databases()) {
          const before = seen.get(r.id);
          if (before !== undefined) {
            assert(r.sizeGb >= before.sizeGb, "a database shrank");
            assert(compareVersions(r.version, before.version) >= 0, "a version went down");
          } else ids.push(r.id);
          seen.set(r.id, { sizeGb: r.sizeGb, version: r.version });
        }
      };
      for (const s of steps) {
        if (s.kind === "wait") await clock.advance(s.ms);
        else {
          if (s.fault !== undefined) cloud.faults.add({ times: 1, fault: s.fault });
          const call = toCall(s, ids);
          await clock.resolve(cloud.call(call)).catch(() => {}); // Calls may fail. Only their effects are checked.
        }
        check();
      }
      await clock.advance(60_000);
      check();
      assertEquals(cloud.pendingEffects(), 0);
      const { ledger } = cloud;
      for (const uid of UIDS) {
        assert(ledger.createEffects(uid).length <= 1, `the token of ${uid} created two databases`);
      }
      for (const call of ledger.mutatingCalls()) {
        if (call.effectAt === undefined) continue;
        assert(
          call.effectAt - call.at <= 6_000 && call.effectAt >= call.at,
          "a call was applied outside effectBoundMs",
        );
      }
      const done = ledger.mutatingCalls().filter((c) => c.effect === "done").length;
      assertEquals(ledger.effects().filter((e) => e.kind !== "gone").length, done);
      for (const r of cloud.databases()) assert(r.state === "Available", `${r.id} is left in ${r.state}`);
    }),
    { numRuns: LONG ? 200 : 50 },
  );
});

function toCall(s: Exclude<Step, { kind: "wait" }>, ids: string[]): CloudCall {
  if (s.kind === "create") {
    const body = { name: "x", engine: "postgres", version: "14", sizeGb: s.size };
    return { verb: "create", body: { ...body, tags: { [TAG.uid]: s.uid }, clientToken: `${s.uid}-1` } };
  }
  const id = ids[s.nth] ?? "db-none";
  return s.kind === "delete"
    ? { verb: "delete", id }
    : { verb: "modify", id, body: { sizeGb: s.size, version: s.version } };
}

Deno.test("saving and loading after every step does not change the result", async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 20 }), async (steps) => {
      const run = async (restart: boolean) => {
        const clock = new ManualClock();
        const make = () =>
          new SimulatedCloud({
            clock,
            random: seededRandom(1),
            latencyMs: 0,
            jitter: 0,
            readLagMs: 0,
            effectBoundMs: 0,
          });
        let cloud = make();
        for (const s of steps) {
          if (s.kind === "wait") await clock.advance(s.ms);
          else await cloud.call(toCall(s, cloud.databases().map((r) => r.id))).catch(() => {});
          if (!restart) continue;
          const text = cloud.dump();
          cloud = make();
          cloud.load(text);
        }
        await clock.advance(30_000);
        return cloud.databases().map(({ state, sizeGb, version, tags }) => ({
          state,
          sizeGb,
          version,
          tags,
        }));
      };
      assertEquals(await run(true), await run(false));
    }),
    { numRuns: LONG ? 100 : 30 },
  );
});
