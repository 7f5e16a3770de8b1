/**
 * Serializes the simulated cloud, so that it survives a restart.
 *
 * @module
 */
import * as z from "zod";
import type { Clock } from "../../util/clock.ts";
import type { CloudModel } from "./model.ts";
import { type CloudSettings, parseSettings } from "./settings.ts";
import type { Job, Timeline } from "./timeline.ts";
import type { TokenRecord } from "./tokens.ts";
import type { CloudRecord, SnapshotRecord } from "./types.ts";

const FORMAT = 1;

const schema = z.object({
  format: z.literal(FORMAT),
  savedAt: z.number(),
  monotonic: z.number(),
  settings: z.unknown().transform(parseSettings),
  seq: z.int(),
  records: z.array(z.looseObject({ id: z.string(), seq: z.int(), account: z.string() })),
  tokens: z.array(z.looseObject({ account: z.string(), token: z.string(), id: z.string() })),
  snapshots: z.array(z.looseObject({ name: z.string() })),
  jobs: z.array(z.looseObject({ at: z.number(), kind: z.string() })),
});

/** Serializes the simulated cloud's state, including its scheduled jobs, as JSON. */
export function dumpState(
  settings: CloudSettings,
  model: CloudModel,
  timeline: Timeline,
  clock: Clock,
): string {
  return JSON.stringify({
    format: FORMAT,
    savedAt: clock.now(),
    monotonic: clock.monotonic(),
    settings,
    seq: model.seq,
    records: [...model.store.all()],
    tokens: model.tokens.all(),
    snapshots: model.snapshots,
    jobs: timeline.jobs().filter((j) => j.kind !== "call" || j.call.verb !== "list"),
  });
}

/**
 * Loads the result of {@linkcode dumpState} into an empty cloud, converting monotonic times to this process's
 * clock. Returns the saved settings.
 */
export function loadState(text: string, model: CloudModel, timeline: Timeline, clock: Clock): CloudSettings {
  let state: z.infer<typeof schema>;
  try {
    state = schema.parse(JSON.parse(text));
  } catch (cause) {
    throw new Error(
      "Cannot load the simulated cloud's state: the data is corrupt or from another version of the simulator",
      { cause },
    );
  }
  const slept = Math.max(0, clock.now() - state.savedAt);
  const shift = clock.monotonic() - state.monotonic - slept;
  model.seq = state.seq;
  for (const record of state.records as unknown as CloudRecord[]) {
    model.store.add({ ...record, listedFrom: record.listedFrom + shift });
  }
  for (const token of state.tokens as unknown as TokenRecord[]) {
    model.tokens.restore({ ...token, lastUsed: token.lastUsed + shift });
  }
  model.snapshots.push(...state.snapshots as unknown as SnapshotRecord[]);
  for (const job of state.jobs as unknown as Job[]) {
    const moved = { ...job, at: job.at + shift };
    // The call log is not saved, so a call that was still queued has no log entry. -1 matches no entry.
    timeline.push(moved.kind === "call" ? { ...moved, entry: -1 } : moved);
  }
  return state.settings;
}
