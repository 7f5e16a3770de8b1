/** Tests for ActorRunner with a stub state machine. */
import { assertEquals } from "@std/assert";
import { assign, setup } from "xstate";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { ActorRunner, type RunnerEnv, type Transition } from "../../../src/actor/runner.ts";
import type { DatabaseContext } from "../../../src/statechart/context.ts";
import type { Decision } from "../../../src/statechart/decision.ts";
import type { Knowledge } from "../../../src/statechart/knowledge.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { cr, inStep, known, seen } from "../statechart/support.ts";

const yes = { status: "True", reason: "Available", message: "as before" } as const;
const no = { ...yes, status: "False" } as const;

/** Starts a runner whose actor has the given context and becomes idle on the first resource change. */
function idle(
  change: Partial<Knowledge> = {},
  decided: Partial<Decision> = {},
  spec: Partial<ExternalDatabaseSpec> = {},
) {
  const clock = new ManualClock();
  const transitions: Transition[] = [];
  const object = cr({ spec, status: inStep() });
  const decision: Decision = { state: "Available", step: "idle", ready: yes, synced: yes, ...decided };
  const knowledge = known(object, { observation: seen(), ...change });
  const machine = setup({
    types: { context: {} as Pick<DatabaseContext, "knowledge" | "decision" | "decidedOn"> },
    actions: { decide: assign(({ event }) => ({ decidedOn: event.type })) },
  }).createMachine({
    context: { knowledge, decision, decidedOn: "" },
    initial: "Pending",
    states: {
      Pending: { entry: "decide", on: { "object.changed": "Available" } },
      Available: { entry: "decide", initial: "idle", states: { idle: {} } },
    },
  });
  const env = {
    machine,
    world: {},
    clock,
    random: seededRandom(1),
    onTransition: (t: Transition) => void transitions.push(t),
    onCrash: () => {},
    onCacheHit: () => {},
    onSettling: () => {},
    onFinal: () => {},
  } as unknown as RunnerEnv;
  const runner = new ActorRunner(env, object);
  runner.start();
  return { clock, runner, transitions, object };
}

/** Returns whether the actor hibernates after ten idle seconds. */
async function hibernates(...of: Parameters<typeof idle>): Promise<boolean> {
  const { clock, runner, object } = idle(...of);
  runner.send({ type: "object.changed", object });
  await clock.advance(9_999);
  assertEquals(runner.hibernate(10_000), false, "must not hibernate before the idle timeout");
  await clock.advance(1);
  assertEquals(runner.hibernate(10_000), runner.hibernating);
  return runner.hibernating;
}

const failure = (until: number) => ({
  failures: {
    observe: { effect: "observe", state: "Available", errorClass: "busy", message: "", attempt: 1, until },
  } as const,
});

Deno.test("an actor with no pending work hibernates after the idle timeout", async () => {
  assertEquals(await hibernates(), true);
  assertEquals(await hibernates(failure(11_000)), true, "an expired backoff is not pending work");
});

Deno.test("pending work prevents hibernation", async () => {
  const cases: Record<string, Parameters<typeof idle>> = {
    "a scheduled retry": [failure(11_001)],
    "a failed poll": [{ unreadable: { errorClass: "retryable", message: "no" } }],
    "a duplicate": [{ copies: ["db-2"] }],
    "an update with an unknown outcome": [{ modifyUnknownSince: 0 }],
    "Synced is False": [{}, { synced: no }],
    "Ready is False": [{}, { ready: no }],
    "a custom poll interval": [{}, {}, { pollInterval: "10s" }],
    "an unwritten status change": [{}, { ready: { ...yes, message: "otherwise" } }],
    "no observation": [{ observation: undefined }],
  };
  for (const [name, of] of Object.entries(cases)) assertEquals(await hibernates(...of), false, name);
});

Deno.test("hibernation preserves the actor's newest copy of the resource", async () => {
  const written = cr({ meta: { resourceVersion: "150" }, status: inStep() });
  const { clock, runner, object } = idle({ object: written });
  runner.send({ type: "object.changed", object });
  await clock.advance(10_000);
  assertEquals([runner.hibernate(10_000), runner.object.metadata.resourceVersion], [true, "150"]);
});

Deno.test("each transition is reported with its states, event, reason and duration", async () => {
  const { clock, runner, transitions, object } = idle();
  await clock.advance(700);
  runner.send({ type: "object.changed", object });
  await clock.advance(300);
  runner.stop();
  assertEquals(
    transitions,
    [
      { object, from: undefined, to: "Pending", event: "xstate.init", reason: "Available", durationMs: 0 },
      {
        object,
        from: "Pending",
        to: "Available",
        event: "object.changed",
        reason: "Available",
        durationMs: 700,
      },
      {
        object,
        from: "Available",
        to: undefined,
        event: "xstate.stop",
        reason: "stop",
        durationMs: 300,
      },
    ] as readonly unknown[],
  );
});
