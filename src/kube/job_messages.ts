/**
 * The messages of a Job that are the same in a pod and in a local process.
 *
 * @module
 */

/** The message of a Job whose program has started, but has not created `READY_FILE`. */
export const LOGGING_IN = "The program is logging in to the database servers";

/** Shells and container runtimes report a signal as this plus its number. */
const SIGNAL_BASE = 128;
/** The highest signal on Linux. A higher exit code, such as 255, is an ordinary failure. */
const MAX_SIGNAL = 64;
/** The signals whose numbers are the same on Linux and macOS. */
const SIGNALS: Readonly<Record<number, string>> = {
  1: "SIGHUP",
  2: "SIGINT",
  3: "SIGQUIT",
  6: "SIGABRT",
  9: "SIGKILL",
  11: "SIGSEGV",
  13: "SIGPIPE",
  15: "SIGTERM",
};

/** Returns the number of the signal that an exit code stands for, if it stands for one. */
export function signalOf(exitCode: number): number | undefined {
  const signal = exitCode - SIGNAL_BASE;
  return signal > 0 && signal <= MAX_SIGNAL ? signal : undefined;
}

/** Explains an exit code other than 0. `result` is what the program wrote to `RESULT_FILE`. */
export function describeExit(exitCode: number, result = ""): string {
  const signal = signalOf(exitCode);
  // A program that is killed has no time to write a cause, so its result is about something else.
  const cause = signal !== undefined
    ? `The program was ended by ${SIGNALS[signal] ?? `signal ${signal}`}`
    : result.trim() || "The program failed without a message";
  return `${cause} (exit code ${exitCode})`;
}
