/**
 * The dependencies that every background loop needs.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import type { Random } from "../util/random.ts";
import type { Logger } from "./log.ts";

/** Time, randomness and logging, which are injected so that tests can control them. */
export interface Services {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}
