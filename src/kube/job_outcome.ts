/**
 * Derives the outcome of a Job from those of its programs.
 *
 * @module
 */
import { describeExit } from "./job_messages.ts";
import {
  EXIT_BAD_DATA,
  EXIT_DISK_FULL,
  EXIT_GAVE_WAY,
  EXIT_PEER_FAILED,
  type JobFailure,
  type JobState,
} from "./jobs_port.ts";

const FAILURES = new Map<number, JobFailure>([
  [EXIT_GAVE_WAY, "gaveWay"],
  [EXIT_BAD_DATA, "badData"],
  [EXIT_DISK_FULL, "diskFull"],
]);

/** How a program ended. */
export interface ProgramExit {
  readonly exitCode: number;
  /** The contents of its `RESULT_FILE`. */
  readonly message?: string | undefined;
}

/** The exit of the main program, followed by the streamer's if the Job has one. Each is `undefined` until it ends. */
export type Exits<Exit = ProgramExit> = readonly (Exit | undefined)[];

/** Returns the state of a Job whose programs have all succeeded. */
export function successOf([program, streamer]: Exits): JobState {
  return {
    phase: "Succeeded",
    ...(program?.message && { message: program.message }),
    ...(streamer?.message && { streamerResult: streamer.message }),
  };
}

/** Returns the final state, or `undefined` while it depends on a program that has not ended. */
export function outcomeOf<Exit extends ProgramExit>(
  exits: Exits<Exit>,
  describe = (exit: Exit) => describeExit(exit.exitCode, exit.message),
): JobState | undefined {
  // The streamer comes last and is preferred, because a broken stream can look like bad data to its reader.
  const failures = exits.filter((exit) => exit !== undefined).filter(({ exitCode }) => exitCode !== 0);
  const rootCause = failures.findLast(({ exitCode }) => exitCode !== EXIT_PEER_FAILED);
  if (rootCause === undefined && exits.includes(undefined)) return undefined;
  const cause = rootCause ?? failures.at(-1);
  if (cause === undefined) return successOf(exits);
  const failure = FAILURES.get(cause.exitCode);
  return { phase: "Failed", message: describe(cause), ...(failure && { failure }) };
}
