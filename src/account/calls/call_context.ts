/**
 * What the provider calls of one operation share.
 *
 * @module
 */
import type {
  CreateRequest,
  DisableRequest,
  PasswordRequest,
  TagPatch,
  UpdateRequest,
} from "../../providers/provider.ts";

/**
 * The context of one operation's calls to one provider account. The operation sets the read-only fields, and the
 * account's client keeps the others.
 */
export interface CallContext {
  readonly signal: AbortSignal;
  /** The namespace whose shares the calls count toward. Work without one, such as a poll, has no limit. */
  readonly namespace?: string | undefined;
  /** Called after each call, whether it succeeded or failed. */
  readonly onCall?: ((call: ProviderCall) => void) | undefined;
  /** The last read of each database, by ID. A change is refused if the database was tagged or renamed since. */
  reads?: Map<string, { readonly sentAt: number; readonly identifier?: string | undefined }>;
  /** Set while the operation holds a concurrency permit. Taking it has `prepaid` the first call's rate limit. */
  permit?: { prepaid: boolean } | undefined;
  /** How long the operation waited for that permit, until the span of its first call has reported it. */
  permitWaitMs?: number | undefined;
  /** The namespace's shares that the operation holds. */
  shares?: Set<string>;
}

/** The parts of a request that a history can describe. */
export type ShownRequest =
  & Partial<Omit<CreateRequest, "tags"> | UpdateRequest | PasswordRequest | DisableRequest>
  & { readonly tags?: TagPatch | undefined; readonly password?: string | undefined };

/** A finished provider call. */
export interface ProviderCall {
  readonly verb: string;
  readonly outcome: string;
  /** Send time in monotonic milliseconds. */
  readonly sentAt: number;
  readonly request?: ShownRequest | undefined;
  readonly error?: unknown;
  readonly response?: unknown;
}
