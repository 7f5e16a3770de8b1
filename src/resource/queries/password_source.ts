/**
 * Decides when to read the Secret in a user's `passwordSecretRef` (its *source*), and reports a source that is of no
 * use. Each query refers to the user in `ctx.secret`.
 *
 * @module
 */
import { NEVER, NOW } from "../../util/clock.ts";
import { equal } from "../../util/equal.ts";
import type { Context } from "../context.ts";
import { passwordSourceOf } from "../model/users.ts";
import type { SourceRead } from "../stores/secret_store.ts";
import { pollMs } from "./deadlines.ts";

/** One edit of a source can concern many logins, so a tenant could otherwise keep the operator busy. */
const MIN_INTERVAL_MS = 2_000;

/** Returns the last read of the source that the spec names now, if there was one. */
export function sourceRead({ object, secret: { user, sourceRead: read } }: Context): SourceRead | undefined {
  return read !== undefined && equal(read.source, passwordSourceOf(object, user)) ? read : undefined;
}

/** Returns when the source must be read again, in monotonic milliseconds. */
export function sourceDueAt(ctx: Context): number {
  const { object, view: { passwordSources }, secret: { user, published } } = ctx;
  const source = passwordSourceOf(object, user);
  if (source === undefined) return NEVER;
  const read = sourceRead(ctx);
  if (read === undefined || published.invalid) return NOW;
  // The operator does not remember the password, so checking it against a new minimum length takes another read.
  if (read.minLength !== ctx.view.class.allowed?.minPasswordLength) return NOW;

  // Without a working watch, as when the operator may not list Secrets, only polling finds an edit.
  const poll = read.at + Math.min(pollMs(ctx), ctx.view.pollMs);
  if (!passwordSources?.listed) return poll;
  const watched = passwordSources.versionOf(object.metadata.namespace, source.name);
  if (watched === read.version) return NEVER;
  // The versions differ. If the watch has reported nothing since the read, it lags. Otherwise, the source has changed.
  return watched === read.watched ? poll : read.at + MIN_INTERVAL_MS;
}
