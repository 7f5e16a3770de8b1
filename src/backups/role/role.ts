/**
 * The IAM role through which the operator and its Jobs reach a bucket.
 *
 * Only the operator can assume it. A Job has no identity, because its pod runs a tenant's code, and because whoever
 * can create a Job could use that identity.
 *
 * @module
 */
import { OPERATOR_NAME } from "../../api/constants.ts";
import type { AwsKeys } from "../../providers/aws/call.ts";
import { type Clock, LONG_AGO } from "../../util/clock.ts";
import { formatDuration } from "../../util/format_duration.ts";
import type { Environment, StreamTask } from "../bucket.ts";
import { sessionPolicy } from "./session_policy.ts";
import { RefusedError, type Session, Sts } from "./sts.ts";

const MINUTE_MS = 60_000;
/** A Job's deadline, and the longest session that AWS grants. A Job's Secret is immutable, so its keys are never renewed. */
const JOB_HOURS = 12;
/** S3 tolerates this difference between clocks, so a session can seem that much shorter than it is. */
const MAX_SKEW_MS = 15 * MINUTE_MS;
/**
 * How often the operator renews its own keys, which last an hour. So they outlast most outages of STS, and the class
 * soon reports a role that has stopped trusting the cluster.
 */
const RENEW_MS = 5 * MINUTE_MS;

/** Supplies the keys for one bucket. Its methods reject with a `BucketError`. */
export class Role {
  /** Set if the last Job's keys expire before its deadline. */
  warning: string | undefined;
  readonly #sts: Sts;
  /** The times are in monotonic milliseconds. */
  #own: { readonly keys: AwsKeys; readonly expiresAt: number } | undefined;
  #renewAt: number = LONG_AGO;

  /** `url` is that of the bucket. Throws if the operator has no web identity. */
  constructor(
    private readonly arn: string,
    private readonly url: string,
    env: Environment,
    private readonly clock: Clock,
  ) {
    this.#sts = new Sts(env, clock);
  }

  /** Returns the keys for the operator's own requests. */
  async ownKeys(): Promise<AwsKeys> {
    const { clock } = this;
    if (this.#own !== undefined && clock.monotonic() < this.#renewAt) return this.#own.keys;
    try {
      const { keys, lastsMs } = await this.#sts.assume({ roleArn: this.arn, name: OPERATOR_NAME, hours: 1 });
      this.#own = { keys, expiresAt: clock.monotonic() + lastsMs };
    } catch (error) {
      // During an outage of STS, go on with the current keys until they expire. The class reports the outage
      // then, or earlier if a Job needs keys. A refusal is reported at once.
      if (error instanceof RefusedError || !this.#own || clock.monotonic() >= this.#own.expiresAt) {
        throw error;
      }
    }
    const now = clock.monotonic();
    this.#renewAt = now + Math.min(RENEW_MS, (this.#own.expiresAt - now) / 2);
    return this.#own.keys;
  }

  /** Returns keys that can do only this task. */
  async jobKeys(task: StreamTask): Promise<AwsKeys> {
    const { keys, lastsMs } = await this.#longestSession(sessionPolicy(this.arn, this.url, task));
    this.warning = lastsMs < JOB_HOURS * 60 * MINUTE_MS - MAX_SKEW_MS
      ? shortSessionWarning(lastsMs)
      : undefined;
    return keys;
  }

  /** STS does not say how long a role's sessions can be, so this bisects the hours. Every role allows one hour. */
  async #longestSession(policy: string): Promise<Session> {
    let longest: Session | undefined;
    let [granted, refused] = [0, JOB_HOURS + 1];
    for (let hours = JOB_HOURS; hours > granted; hours = Math.floor((granted + refused) / 2)) {
      try {
        longest = await this.#sts.assume({ roleArn: this.arn, name: `${OPERATOR_NAME}-job`, hours, policy });
        granted = hours;
      } catch (error) {
        // Only a refusal that may be about the length is worth a shorter try.
        if (!(error instanceof RefusedError) || error.isAboutToken || hours === 1) throw error;
        refused = hours;
      }
    }
    return longest!;
  }
}

function shortSessionWarning(lastsMs: number): string {
  const length = formatDuration(Math.round(lastsMs / MINUTE_MS) * MINUTE_MS);
  return `The sessions of the role in AWS_ROLE_ARN end after ${length}, so a backup or restore that takes longer fails. ` +
    `An administrator must raise the role's maximum session duration to ${JOB_HOURS} hours.`;
}
