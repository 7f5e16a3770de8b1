/**
 * What a command is waiting for.
 *
 * @module
 */

/** The progress to display while a command waits. */
export interface Step {
  /** A few words, such as `Loading`. They never come from the cluster. */
  readonly phase: string;
  /** Such as `710Mi of about 1.2Gi`. */
  readonly amount?: string | undefined;
  /** The share that is done, from 0 to 1, if that is known. */
  readonly fraction?: number | undefined;
  /** What the phase is waiting for. It is printed only if it stays the same for several seconds. */
  readonly detail?: string | undefined;
  /**
   * Whether the phase usually ends at once. Without a terminal, it is then printed only after several
   * seconds.
   */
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
