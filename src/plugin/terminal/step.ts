/**
 * What a command is waiting for.
 *
 * @module
 */

/** One moment of a wait. */
export interface Step {
  /** A few words, such as `Loading`. They never come from the cluster. */
  readonly phase: string;
  /** Such as `710Mi of about 1.2Gi`. */
  readonly amount?: string | undefined;
  /** The share that is done, from 0 to 1, if that is known. */
  readonly fraction?: number | undefined;
  /** Sentences on what holds up the phase. They are printed only if they last. */
  readonly detail?: string | undefined;
  /** Whether the phase usually passes at once. A log then has it only if it lasts. */
  readonly isBrief?: boolean | undefined;
}

/** The step of one resource, or the total of a batch. */
export interface Row {
  /** Empty if the command concerns only one resource. */
  readonly label: string;
  /** In monotonic milliseconds. */
  readonly startedAt: number;
  step: Step;
}
