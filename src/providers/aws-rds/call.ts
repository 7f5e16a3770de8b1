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

/** Thrown through the SDK in place of the error from `beforeSend`, because the SDK modifies errors. */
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

  /** Whether a mutation was sent and not explicitly rejected. */
  get mayHaveEffect(): boolean {
    return this.#mayHaveEffect;
  }

  /** Must be called in the tick that sends a request. Runs `beforeSend` before every mutation. */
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

  /** The error thrown by `beforeSend`, if any. */
  get fence(): { readonly error: unknown } | undefined {
    return this.#fence;
  }
}
