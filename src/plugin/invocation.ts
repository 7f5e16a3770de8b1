/**
 * What each command receives.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import type { Command } from "./arguments.ts";
import type { Kubectl } from "./kubectl.ts";

/** A command line and the means to carry it out. */
export interface Invocation extends Command {
  readonly kubectl: Kubectl;
  readonly clock: Clock;
  /** Prints one line, with control characters escaped. */
  readonly print: (line: string) => void;
}
