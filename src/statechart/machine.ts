/**
 * The statechart of one `ExternalDatabase`.
 *
 * In each top-level state, `deciding` chooses the next step. That step either runs an operation or waits in
 * `idle`, `waiting` or `backingOff`. A deletion cancels a read, but never a mutating operation.
 *
 * The machine does no I/O. The caller provides the operations, and each receives an `AbortSignal` that fires
 * when its state exits.
 *
 * @module
 */
import { assign, type DoneActorEvent, type ErrorActorEvent, fromPromise, setup } from "xstate";
import { MAX_TIMER_MS } from "../util/clock.ts";
import type { Random } from "../util/random.ts";
import { messageOf } from "../util/text.ts";
import { secretName } from "./binding.ts";
import { inheriting } from "./class_view.ts";
import { decide } from "./decide.ts";
import { type Decision, isOperation } from "./decision.ts";
import type { DatabaseContext, DatabaseInput, OperationInput } from "./context.ts";
import type { DatabaseEvent } from "./events.ts";
import { initialKnowledge, type Knowledge } from "./knowledge.ts";
import type { OperationResult } from "./operation_result.ts";
import { fail, learn, succeed } from "./learn.ts";
import {
  OPERATION_MEANINGS,
  PASSIVE_MEANINGS,
  type PassiveState,
  STATE_MEANINGS,
} from "./state_descriptions.ts";
import { OperationError, retryDelayMs } from "./operation_error.ts";
import { MUTATING, type Operation, OPERATIONS, type TopState } from "./vocabulary.ts";

/** Maximum operations per second before the machine pauses. Provisioning a database needs fewer. */
const SPIN_LIMIT = 20;
const SPIN_WINDOW_MS = 1_000;

type OperationLogic = ReturnType<typeof notProvided>;

function notProvided(operation: Operation) {
  return fromPromise<OperationResult, OperationInput>(() =>
    Promise.reject(new Error(`The operation "${operation}" was not provided`))
  );
}

const setUp = setup({
  types: {
    context: {} as DatabaseContext,
    input: {} as DatabaseInput,
    events: {} as DatabaseEvent,
  },
  actors: Object.fromEntries(OPERATIONS.map((e) => [e, notProvided(e)])) as Record<Operation, OperationLogic>,
  actions: {
    decide: assign(({ context, event }) => ({ ...chooseStep(context), decidedOn: event.type })),
    learn: assign(({ context, event }) => ({ knowledge: learnEvent(context, event) })),
    succeed: assign(({ context, event }, { operation }: { operation: Operation }) => ({
      knowledge: learnDone(context, operation, (event as unknown as DoneActorEvent<OperationResult>).output),
    })),
    fail: assign(({ context, event }, { operation }: { operation: Operation }) => ({
      knowledge: learnError(context, operation, (event as unknown as ErrorActorEvent).error),
    })),
  },
  guards: {
    belongsTo: ({ context }, { state }: { state: TopState }) => context.decision.state === state,
    chose: ({ context }, { step }: { step: Decision["step"] }) => context.decision.step === step,
    bringsDeletion: ({ context, event }) =>
      event.type === "object.changed" && event.object.metadata.deletionTimestamp !== undefined &&
      context.knowledge.object.metadata.deletionTimestamp === undefined,
    /**
     * The first edit of a reconciled spec restarts the read, so that it does not stay queued at a low
     * priority.
     */
    bringsEdit: ({ context, event }) => {
      const { metadata, status } = context.knowledge.object;
      return event.type === "object.changed" && event.object.metadata.generation > metadata.generation &&
        status?.observedGeneration === metadata.generation;
    },
  },
  delays: {
    rest: ({ context }) => context.rest?.ms ?? MAX_TIMER_MS,
  },
});

function chooseStep(context: DatabaseContext): Partial<DatabaseContext> {
  const { world } = context;
  const view = world.view(context.knowledge.object);
  const knowledge = inheriting(context.knowledge, view);
  const decision = decide(knowledge, view);
  const begunAt = knowledge.stimuli;
  const rest = (chosen: Decision): Partial<DatabaseContext> => ({
    knowledge,
    decision: chosen,
    begunAt,
    rest: restOf(chosen, view.now, world.random),
  });
  if (!isOperation(decision.step)) return rest(decision);
  const { spin } = context;
  const operation = { knowledge, decision, begunAt, rest: undefined };
  if (view.now - spin.since > SPIN_WINDOW_MS) return { ...operation, spin: { count: 1, since: view.now } };
  if (spin.count < SPIN_LIMIT) return { ...operation, spin: { ...spin, count: spin.count + 1 } };
  return rest({ ...decision, step: "wait", waitMs: SPIN_WINDOW_MS });
}

/** Adds up to 10% jitter to a wait so that the timers of many actors do not fire together. */
function restOf({ waitMs }: Decision, now: number, random: Random): DatabaseContext["rest"] {
  if (waitMs === undefined) return undefined;
  const ms = Math.ceil(waitMs * (1 + random.next() / 10));
  return { ms, until: now + ms };
}

function now(context: DatabaseContext): number {
  return context.world.view(context.knowledge.object).now;
}

function learnEvent(context: DatabaseContext, event: DatabaseEvent): Knowledge {
  const { knowledge } = context;
  const at = now(context);
  const facts = factsOf(event, at);
  // A stale list can omit a live resource. Resume reconciling when the watch delivers it again.
  const alive = knowledge.gone && knowledge.goneRead !== true &&
    facts.object?.metadata.uid === knowledge.object.metadata.uid;
  return learn(knowledge, alive ? { ...facts, foundAlive: true } : facts, at);
}

function factsOf(event: DatabaseEvent, at: number): OperationResult {
  switch (event.type) {
    case "object.changed":
      return { object: event.object, lostVersion: event.lostVersion, fromWatch: true };
    case "object.gone":
      return { gone: true, goneFromWatch: true };
    case "external.listed":
      return {
        observation: { kind: "present", database: event.database, sentAt: event.sentAt },
        copies: event.copies,
        unreadable: null,
      };
    case "external.found":
      return { lookup: { found: event.found, sentAt: event.sentAt } };
    case "external.unlisted":
      return { unlistedAt: Math.min(event.sentAt, at), unreadable: null };
    case "external.unreadable":
      return { unreadable: { errorClass: event.errorClass, message: event.message } };
    case "binding.changed":
      return {
        watchedSecret: event.secret && { secret: event.secret, restored: event.restored },
        secretGone: event.gone,
      };
    case "world.changed":
      return {};
  }
}

function learnDone(context: DatabaseContext, operation: Operation, facts: OperationResult): Knowledge {
  return succeed(learn(context.knowledge, facts, now(context)), operation);
}

function learnError(context: DatabaseContext, operation: Operation, error: unknown): Knowledge {
  const step = error instanceof OperationError
    ? error
    : new OperationError("bug", messageOf(error), { cause: error });
  const known = learn(context.knowledge, step.result, now(context));
  const attempt = (known.attempts[operation] ?? 0) + 1;
  // If the user changed the resource during the operation, retry immediately.
  const backoffReset = context.knowledge.stimuli !== context.begunAt;
  return fail(known, {
    effect: operation,
    state: context.decision.state,
    errorClass: step.errorClass,
    code: step.code,
    message: step.message,
    delayMs: backoffReset
      ? 0
      : retryDelayMs(operation, step.errorClass, attempt, step.retryAfterMs, context.world.random),
    ...(step.retryAfterMs === undefined ? {} : { asked: true as const }),
  }, now(context));
}

const toDeciding = { target: "deciding", actions: "learn" } as const;
const learnOnly = { actions: "learn" } as const;

/** In a waiting state, every event triggers a new decision. */
const onRest = {
  "object.changed": toDeciding,
  "object.gone": toDeciding,
  "external.listed": toDeciding,
  "external.found": toDeciding,
  "external.unlisted": toDeciding,
  "external.unreadable": toDeciding,
  "binding.changed": toDeciding,
  "world.changed": { target: "deciding" },
} as const;

/** While an operation runs, events only update the context. */
const onWork = {
  "object.changed": learnOnly,
  "object.gone": learnOnly,
  "external.listed": learnOnly,
  "external.found": learnOnly,
  "external.unlisted": learnOnly,
  "external.unreadable": learnOnly,
  "binding.changed": learnOnly,
} as const;

/** A deletion or a spec edit cancels a read. */
const onRead = {
  ...onWork,
  "object.changed": [
    { guard: "bringsDeletion", ...toDeciding },
    { guard: "bringsEdit", ...toDeciding },
    learnOnly,
  ],
  "object.gone": toDeciding,
} as const;

const READS: ReadonlySet<Operation> = new Set<Operation>(["lookup", "observe", "confirm"]);

function working<E extends Operation>(operation: E) {
  return setUp.createStateConfig({
    description: OPERATION_MEANINGS[operation],
    tags: MUTATING.has(operation) ? ["working", "mutating"] : ["working"],
    invoke: {
      src: operation,
      input: ({ context, self }): OperationInput => ({
        knowledge: context.knowledge,
        decision: context.decision,
        world: context.world,
        latest: () => (self.getSnapshot() as { context: DatabaseContext }).context.knowledge,
      }),
      onDone: { target: "deciding", actions: { type: "succeed", params: { operation } } },
      onError: { target: "deciding", actions: { type: "fail", params: { operation } } },
    },
    on: READS.has(operation) ? onRead : onWork,
  });
}

/** The operations that each top-level state can run. */
export const STEPS = {
  Pending: ["finalize", "lookup", "adopt", "observe", "record", "reincarnate", "report"],
  Creating: ["bind", "create", "record", "observe", "setPassword", "discard", "reincarnate", "report"],
  Available: ["observe", "bind", "setPassword", "report"],
  Drifted: [
    "lookup",
    "adopt",
    "repoint",
    "record",
    "modify",
    "bind",
    "setPassword",
    "observe",
    "confirm",
    "reincarnate",
    "report",
  ],
  Deleting: ["record", "lookup", "remove", "confirm", "retain", "release", "report"],
} as const satisfies Record<Exclude<TopState, "Finalized">, readonly Operation[]>;

/** Transitions between top-level states. Only a cluster restore can undo a deletion. */
const NEXT = {
  Pending: ["Creating", "Available", "Drifted", "Deleting", "Finalized"],
  Creating: ["Pending", "Available", "Drifted", "Deleting", "Finalized"],
  Available: ["Pending", "Creating", "Drifted", "Deleting", "Finalized"],
  Drifted: ["Pending", "Creating", "Available", "Deleting", "Finalized"],
  Deleting: ["Pending", "Creating", "Available", "Drifted", "Finalized"],
} as const satisfies Record<Exclude<TopState, "Finalized">, readonly TopState[]>;

function resting(state: PassiveState) {
  return setUp.createStateConfig({
    description: PASSIVE_MEANINGS[state],
    tags: ["rest"],
    on: onRest,
    after: { rest: "deciding" },
  });
}

/** Builds a top-level state from its target states and operations. */
function topState<const E extends Operation>(
  state: TopState,
  next: readonly TopState[],
  operations: readonly E[],
) {
  return setUp.createStateConfig({
    description: STATE_MEANINGS[state],
    initial: "deciding",
    states: {
      deciding: setUp.createStateConfig({
        description: PASSIVE_MEANINGS.deciding,
        entry: "decide",
        always: [
          ...next.map((to) => ({
            guard: { type: "belongsTo" as const, params: { state: to } },
            target: `#database.${to}`,
          })),
          ...operations.map((operation) => ({
            guard: { type: "chose" as const, params: { step: operation } },
            target: operation,
          })),
          { guard: { type: "chose" as const, params: { step: "wait" as const } }, target: "waiting" },
          { guard: { type: "chose" as const, params: { step: "backOff" as const } }, target: "backingOff" },
          { target: "idle" },
        ],
      }),
      idle: resting("idle"),
      waiting: resting("waiting"),
      backingOff: resting("backingOff"),
      ...(Object.fromEntries(operations.map((operation) => [operation, working(operation)])) as Record<
        E,
        ReturnType<typeof working<E>>
      >),
    },
    meta: { state },
  });
}

/** The state machine. Supply its operations with `provide()` before running it. */
export const databaseMachine = setUp.createMachine({
  id: "database",
  context: ({ input }) => {
    const view = input.world.view(input.object);
    const name = secretName(input.object);
    const knowledge: Knowledge = {
      ...initialKnowledge(input.object, view.now, input.kept),
      secret: view.secrets?.find((s) => s.kind === "ours" && s.name === name),
    };
    const condition = { status: "Unknown", reason: "Pending", message: "" } as const;
    return {
      knowledge,
      world: input.world,
      decision: { state: "Pending", step: "idle", ready: condition, synced: condition },
      spin: { count: 0, since: Number.NEGATIVE_INFINITY },
      decidedOn: "",
      begunAt: 0,
    };
  },
  initial: "Pending",
  states: {
    Pending: topState("Pending", NEXT.Pending, STEPS.Pending),
    Creating: topState("Creating", NEXT.Creating, STEPS.Creating),
    Available: topState("Available", NEXT.Available, STEPS.Available),
    Drifted: topState("Drifted", NEXT.Drifted, STEPS.Drifted),
    Deleting: topState("Deleting", NEXT.Deleting, STEPS.Deleting),
    Finalized: { type: "final", description: STATE_MEANINGS.Finalized },
  },
  options: { maxIterations: 200 },
});

/** The type of {@linkcode databaseMachine}. */
export type DatabaseMachine = typeof databaseMachine;
