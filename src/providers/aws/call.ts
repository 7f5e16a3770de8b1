/**
 * Tracks what a provider call has sent to AWS, which determines how its errors are classified.
 *
 * @module
 */
import type { CallVerb } from "../classify.ts";

/** AWS credentials. Temporary ones have a session token and an expiration. */
export interface AwsKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

/**
 * Thrown inside the AWS SDK to abort a request when the leadership check (`beforeSend`) fails. The SDK
 * modifies errors that pass through it, so {@linkcode Call} stores the original error to be rethrown
 * unchanged.
 */
class FenceSignal extends Error {
  override readonly name = "FenceSignal";
}

/** The state of one provider call, which may send several requests. */
export class Call {
  #mayHaveEffect = false;
  #before = false;
  #fence: { readonly error: unknown } | undefined;
  /** The `Retry-After` header of the latest response. */
  retryAfter: string | undefined;
  /** The credentials that signed the requests. */
  keys: AwsKeys | undefined;

  constructor(
    readonly verb: CallVerb,
    readonly signal: AbortSignal,
    private readonly beforeSend?: (() => void) | undefined,
    /** Values to redact from error messages. */
    readonly secrets: readonly string[] = [],
  ) {}

  /** Whether this call may have changed something: it sent a mutation that AWS did not explicitly reject. */
  get mayHaveEffect(): boolean {
    return this.#mayHaveEffect;
  }

  /**
   * Records that a request is about to be sent. For a mutation, first runs the leadership check
   * (`beforeSend`). Send the request right after this returns. An `await` in between could let this replica
   * send it after losing leadership.
   */
  send(mutates: boolean): void {
    this.signal.throwIfAborted();
    this.retryAfter = undefined;
    if (!mutates) return;
    try {
      this.beforeSend?.();
    } catch (error) {
      this.#fence = { error };
      throw new FenceSignal();
    }
    this.#before = this.#mayHaveEffect;
    this.#mayHaveEffect = true;
  }

  /** Records that the latest request certainly changed nothing. */
  markNotApplied(): void {
    this.#mayHaveEffect = this.#before;
  }

  /** The error that `beforeSend` threw to block a request, for example because leadership was lost. */
  get fence(): { readonly error: unknown } | undefined {
    return this.#fence;
  }
}
