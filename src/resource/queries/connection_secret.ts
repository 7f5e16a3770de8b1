/**
 * Determines whether a resource needs a connection Secret, and whether that Secret is up to date. Each query
 * refers to the Secret in `ctx.secret`.
 *
 * A Secret and a database cannot change in one transaction. So a new password is first saved in a *pending* Secret,
 * where it survives a crash. It is then *applied* at the provider, and only then *published* in the connection Secret.
 * A password's random ID, its *revision*, shows how far it has come. The status keeps the applied revision in a
 * *binding*. The main user has `user === undefined`. A rotation with an *overlap* switches between a user's first and
 * *alternate* login, so that the old password works until applications have the new one.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { hasHadId } from "../../api/provider_id.ts";
import type { Binding } from "../../api/schema.ts";
import { hasFormerId } from "../../providers/database.ts";
import { type Database, type EnabledLogin, isSameLogin } from "../../providers/provider.ts";
import { NEVER, NOW } from "../../util/clock.ts";
import { storedCondition } from "../conditions/condition.ts";
import type { Context, SecretReader } from "../context.ts";
import {
  type ConnectionDetails,
  connectionDetails,
  extrasVersion,
  isComplete,
  type OwnSecret,
  serializeDetails,
} from "../model/connection_secret.ts";
import { mayHaveStoppedLogins } from "../model/transfer.ts";
import { ownership } from "../model/ownership.ts";
import { isAdopted } from "../model/policies.ts";
import {
  handledRotation,
  isRotationRequested,
  needsPublicationTime,
  nextRotation,
  overlapEnd,
  type RotationRecord,
} from "../model/rotation.ts";
import { isObserveOnly, specOf } from "../model/spec.ts";
import {
  bindingOf,
  grantedAccess,
  loginOf,
  passwordSourceOf,
  pendingSecretName,
  secretName,
  secretRef,
} from "../model/users.ts";
import { inheritedEffectsEndAt, type View } from "../view.ts";
import { isUserAllowed, refusedUsers } from "./allowed_users.ts";
import { fromWallTime, updateSettlesAt } from "./deadlines.ts";
import { presentDatabase } from "./observation.ts";
import { sourceDueAt, sourceRead } from "./password_source.ts";

/** Returns whether the operator can or must set this database's password. Undefined if it cannot. */
export function passwordSupport(ctx: Context): NonNullable<View["provider"]>["passwords"] {
  const managed = presentDatabase(ctx)?.configuration?.managedPassword;
  if (managed === undefined) return ctx.view.provider?.passwords;
  return managed ? undefined : "always";
}

/**
 * Returns whether the resource needs a connection Secret, or `undefined` if that is not known. In that case,
 * the operator leaves existing Secrets unchanged.
 */
export function needsSecret(ctx: Context): boolean | undefined {
  const { object, secret: { user } } = ctx;
  if (isObserveOnly(object)) return false;
  if ((secretRef(object, user) ?? passwordSourceOf(object, user)) !== undefined) return true;
  if (user !== undefined) return false;

  const database = presentDatabase(ctx);
  const binding = object.status?.binding;
  // Resetting the password of a database that was created by hand would lock out its clients. On a database server,
  // such a database gets a login of its own instead.
  const hasOwnLogin = database?.handmade || database?.tags[TAG.provisioned];
  if (isAdopted(object) && binding?.id === undefined && !hasOwnLogin) return false;

  // Nobody asked for a Secret, so the provider's default decides.
  if (ctx.view.provider === undefined) return undefined;
  const passwords = passwordSupport(ctx);
  // A Secret exists, but the provider no longer sets passwords by default. Unless the provider has taken over this
  // database's password, the Secret may still work, and must not be removed.
  if (passwords === undefined && binding !== undefined && !database?.configuration?.managedPassword) {
    return undefined;
  }
  return passwords === "always";
}

/** Returns the user's first or alternate login, if the provider reports it as enabled. */
export function enabledLogin(ctx: Context, alternate: boolean | undefined): EnabledLogin | undefined {
  const logins = presentDatabase(ctx)?.access?.logins;
  return logins?.find((each) => isSameLogin(each, loginOf(ctx.object, ctx.secret.user, alternate)));
}

/** Returns the connection details of the main login. Keeps the last known endpoint if the provider reports none. */
function databaseDetails(ctx: Context): ConnectionDetails {
  const database = presentDatabase(ctx);
  const { status } = ctx.object;
  const engine = specOf(ctx.object).engine ?? "";
  const provider = ctx.view.provider?.name ?? "";
  // Do not put the endpoint of a database that the resource does not own into its Secret.
  if (database?.tags[TAG.uid] !== ctx.object.metadata.uid) return connectionDetails(provider, engine);
  const lastEndpoint = status?.providerId === database.id ? status.endpoint : undefined;
  const { access, endpoint = lastEndpoint } = database;
  return connectionDetails(provider, database.engine, { access, endpoint });
}

/**
 * Returns the connection details that a Secret with this password should contain. They are incomplete until
 * the database has an endpoint and the password's login is enabled.
 */
export function desiredDetails(ctx: Context, { alternate }: RotationRecord = {}): ConnectionDetails {
  const details = databaseDetails(ctx);
  const isMainLogin = ctx.secret.user === undefined && !alternate;
  return isMainLogin ? details : { ...details, username: enabledLogin(ctx, alternate)?.username };
}

/**
 * Returns whether a Secret is for the resource's database: either the database ID or the connection details
 * match. The details count because a blue/green switchover replaces the database with one that has a new ID
 * but the same address and credentials.
 */
function isForDatabase(ctx: Context, secret: OwnSecret): boolean {
  const id = ctx.object.status?.providerId;
  if (id === undefined || secret.providerId === id) return id !== undefined;
  const facts = desiredDetails(ctx, secret);
  return isComplete(facts) && secret.facts === serializeDetails(facts);
}

/**
 * Returns whether to keep using a Secret's password. It carries over to a recreated or moved database if the Secret is
 * the resource's `own`, but never to another database that the resource adopts, or to another access.
 */
export function isReusable(ctx: Context, secret: OwnSecret, own = true): boolean {
  if (secret.access !== grantedAccess(ctx.object, ctx.secret.user)) return false;
  // A move or a recovery changes the database's ID, and the Secret can still name an earlier ID.
  if (own && hasHadId({ providerId: ctx.object.status?.providerId }, secret.providerId)) return true;
  if (hasFormerId(presentDatabase(ctx), secret.providerId)) return true;
  return isForDatabase(ctx, secret) ||
    (own && (!ctx.object.status?.adopted || secret.providerId === undefined));
}

/** Returns the Secret if its password is usable. It has no revision if someone has edited or removed the password. */
function intact(ctx: Context, { observed }: SecretReader["published"]): OwnSecret | undefined {
  return observed?.kind === "ours" && observed.revision !== undefined && isReusable(ctx, observed)
    ? observed
    : undefined;
}

/** Returns the connection Secret if the resource owns it, it has the desired name and its password is usable. */
export function publishedSecret(ctx: Context): OwnSecret | undefined {
  const secret = intact(ctx, ctx.secret.published);
  return secret?.name === secretName(ctx.object, ctx.secret.user) ? secret : undefined;
}

/**
 * Returns the Secret with the next password. If a password is published, only the one that it names as its
 * successor counts, so that a leftover or a restored copy never brings back an old password.
 */
export function pendingSecret(ctx: Context): OwnSecret | undefined {
  const { observed } = ctx.secret.pending;
  if (observed?.kind !== "ours" || observed.revision === undefined) return undefined;
  const published = publishedSecret(ctx);
  if (published === undefined) return intact(ctx, ctx.secret.pending);
  return published.next === observed.revision ? observed : undefined;
}

/**
 * Returns the record without its overlap if the previous login is already disabled. Otherwise, a later edit of
 * `spec.rotation` would reopen a finished overlap, and so delay the next rotation.
 */
export function withoutEndedOverlap(ctx: Context, record: RotationRecord): RotationRecord {
  const hasEnded = enabledLogin(ctx, record.alternate) && !enabledLogin(ctx, !record.alternate);
  return hasEnded && overlapEnd(ctx.object, record) > ctx.view.wallNow
    ? { ...record, overlap: undefined }
    : record;
}

/** Returns when the next rotation starts. None starts while another is in progress. */
export function rotationDueAt(ctx: Context): number {
  const secret = publishedSecret(ctx);
  if (secret === undefined || pendingSecret(ctx) !== undefined) return NEVER;
  return fromWallTime(ctx, nextRotation(ctx.object, withoutEndedOverlap(ctx, secret)));
}

/**
 * Returns whether the Secret still needs an annotation with the time at which applications received its
 * password. The rotation interval and overlap are measured from that time.
 */
export function isPublicationUnrecorded(ctx: Context): boolean {
  const secret = publishedSecret(ctx);
  return secret !== undefined && secret.next === undefined && needsPublicationTime(ctx.object, secret);
}

/** Returns the random ID (revision) of the password that the database should have. */
export function desiredRevision(ctx: Context): string | undefined {
  return (pendingSecret(ctx) ?? publishedSecret(ctx))?.revision;
}

/** Returns whether a pending password works, and everything else that applications need is known. */
export function isPublishable(ctx: Context, pending: RotationRecord & Pick<OwnSecret, "revision">): boolean {
  return pending.revision === appliedRevision(ctx) && isComplete(desiredDetails(ctx, pending));
}

/** Returns whether the user has no password, and can get none until its `passwordSecretRef` is corrected. */
export function awaitsSource(ctx: Context): boolean {
  return sourceRead(ctx)?.problem !== undefined && desiredRevision(ctx) === undefined;
}

/** Returns whether the connection Secret and the Secret with the pending password need no write now. */
export function isSecretInSync(ctx: Context): boolean {
  if (ctx.view.provider === undefined || ctx.view.now >= sourceDueAt(ctx)) return false;
  const secret = publishedSecret(ctx);
  const pending = pendingSecret(ctx);

  // The pending password is ready to be published, or a leftover pending Secret must be removed.
  if (pending ? isPublishable(ctx, pending) : ctx.secret.pending.observed?.kind === "ours") return false;
  // Nothing can be published until the user supplies the password, or the provider applies the pending password.
  if (secret === undefined) return awaitsSource(ctx) || (pending !== undefined && !isMisnamed(ctx));
  if (secret.next !== pending?.revision || secret.providerId !== ctx.object.status?.providerId) return false;
  if (ctx.view.now >= rotationDueAt(ctx) || isPublicationUnrecorded(ctx)) return false;

  // Never overwrite a Secret with incomplete details.
  const facts = desiredDetails(ctx, secret);
  return !isComplete(facts) || (!hasWrongDetails(secret, facts) &&
    secret.extras === extrasVersion(secretRef(ctx.object, ctx.secret.user), facts));
}

/** Returns whether the Secret was last seen under a name that the spec no longer uses. */
function isMisnamed({ object, secret: { published: { observed }, user } }: Context): boolean {
  return observed?.kind === "ours" && observed.name !== secretName(object, user);
}

function hasWrongDetails(secret: OwnSecret, facts: ConnectionDetails): boolean {
  return isComplete(facts) && (secret.damaged || secret.facts !== serializeDetails(facts));
}

/** Returns how long a request from the previous operator process can still take effect, in milliseconds. */
export function restartWindowMs(ctx: Context): number {
  return ctx.resource.seenSinceNew ? 0 : inheritedEffectsEndAt(ctx.view) - ctx.view.now;
}

/** Returns a user's Secrets in the informer cache. */
export function watchedSecrets(view: View, user: string | undefined): readonly OwnSecret[] {
  return view.secrets?.filter((s): s is OwnSecret => s.kind === "ours" && s.user === user) ?? [];
}

/** Returns whether the user has a Secret that it no longer needs. */
function hasObsoleteSecret(ctx: Context): boolean {
  const { object, view, secret: { user, removed } } = ctx;
  return watchedSecrets(view, user).some(({ name, uid, pending }) =>
    !removed.includes(uid) &&
    (!needsSecret(ctx) || name !== (pending ? pendingSecretName : secretName)(object, user))
  );
}

/** Returns the random ID (revision) of the password that the resource's database is known to accept. */
export function appliedRevision(ctx: Context): string | undefined {
  const revision = acceptedRevision(ctx);
  if (presentDatabase(ctx)?.access?.logins === undefined) return revision;
  // After a failover or a restore, the login that the Secret names may be disabled on the server. The
  // password counts as applied only if that login is enabled.
  const pending = pendingSecret(ctx);
  const secret = pending?.revision === revision ? pending : publishedSecret(ctx);
  return secret === undefined || enabledLogin(ctx, secret.alternate) ? revision : undefined;
}

/** Prefers what this process has set. After a restart, the status counts, unless the server has refused a login. */
function acceptedRevision(ctx: Context): string | undefined {
  const { status } = ctx.object;
  const id = status?.providerId;
  if (id === undefined || presentDatabase(ctx)?.configuration?.managedPassword) return undefined;
  const set = ctx.secret.password;
  if (set?.id === id) return set.pendingSince === undefined ? set.revision : undefined;
  const binding = bindingOf(ctx.object, ctx.secret.user);
  return binding?.id === id && !ctx.secret.suspect ? binding.revision : undefined;
}

/** Returns whether the provider accepted the Secret's password and is still applying it. */
export function isPasswordPending(ctx: Context): boolean {
  const set = ctx.secret.password;
  return set?.pendingSince !== undefined && set.id === ctx.object.status?.providerId &&
    set.revision === desiredRevision(ctx);
}

/** Returns why clients cannot use the Secret yet, or `undefined` if there is no known problem. */
export function secretProblem(ctx: Context, wasReady: boolean): string | undefined {
  // After a restart, a ready resource stays ready until the Secret and the provider have both been read.
  const { object, view, secret: { user, published } } = ctx;
  if (wasReady && (published.observed === undefined || view.provider === undefined)) return undefined;
  const name = secretName(object, user) ?? "";
  const present = presentDatabase(ctx) !== undefined;
  if (present && !isComplete(databaseDetails(ctx))) {
    return `Waiting for the provider to report the endpoint and username for connection Secret "${name}".`;
  }

  const applying = `Applying the password for connection Secret "${name}" to the database.`;
  const secret = publishedSecret(ctx);
  if (secret === undefined) return pendingSecret(ctx) ? applying : `Writing connection Secret "${name}".`;
  if (present && isAboutToChange(ctx, secret)) return `Updating connection Secret "${name}".`;
  return hasWorkingPassword(ctx, secret, wasReady) ? undefined : applying;
}

/** Returns whether the Secret has outdated details, or a password that a requested rotation is about to disable. */
function isAboutToChange(ctx: Context, secret: OwnSecret): boolean {
  const { object, view } = ctx;
  if (view.provider === undefined || hasWrongDetails(secret, desiredDetails(ctx, secret))) return true;
  // A request never rotates a password that the user supplies.
  if (passwordSourceOf(object, ctx.secret.user) !== undefined) return false;
  return isRotationRequested(object, secret) && view.now >= rotationDueAt(ctx) &&
    specOf(object).rotation?.overlap === undefined;
}

function hasWorkingPassword(ctx: Context, secret: OwnSecret, wasReady: boolean): boolean {
  const worked = wasReady && !ctx.secret.suspect;
  // During a rotation to the other login, the published credentials keep working.
  if (worked && isSwitchingLogin(ctx)) return true;
  // Assume that a password still works while the same password is sent again.
  const assumed = worked && !ctx.backoff.failures.setPassword ? secret.revision : undefined;
  return pendingSecret(ctx) === undefined && (appliedRevision(ctx) ?? assumed) === secret.revision;
}

/** Returns the status entry that describes the Secret. Keeps the previous values if the Secret has not been read. */
export function bindingStatus(ctx: Context): Binding | undefined {
  const { secret: { published: { observed: secret }, user }, object } = ctx;
  const before = bindingOf(object, user);
  // `unasked` means that the operator has deleted the Secret, because the resource no longer needs it.
  if (secret?.kind === "unasked") return undefined;
  const ours = secret?.kind === "ours" ? secret : undefined;
  const name = ours?.name ?? before?.name ?? (pendingSecret(ctx) && secretName(object, user));
  if (name === undefined) return undefined;
  // A refused user can have a Secret from before a recovery, which no longer works.
  if (user !== undefined && refusedUsers(ctx).includes(user)) return { name };

  const revision = appliedRevision(ctx);
  const id = revision === undefined ? before?.id : object.status?.providerId;
  return {
    name,
    ...(id === undefined ? {} : { id }),
    // Omit the password's revision while a delayed request could still overwrite the password. If the
    // operator restarts meanwhile, the missing revision makes it set the password again.
    ...(revision === undefined || ctx.secret.password?.provisional ? {} : { revision }),
    ...rotationStatus(ctx, ours, before),
  };
}

/** Returns the fields of a binding that describe the last and the next rotation. */
function rotationStatus(
  ctx: Context,
  secret: OwnSecret | undefined,
  before: Binding | undefined,
): Pick<Binding, "rotation" | "nextRotationTime" | "overlapEndTime"> {
  const { object } = ctx;
  const isApplied = secret?.revision !== undefined && secret.revision === appliedRevision(ctx);
  const rotation = isApplied ? handledRotation(object, secret) : before?.rotation;
  const record = secret && withoutEndedOverlap(ctx, secret);
  const nextRotationTime = record ? timestamp(nextRotation(object, record)) : before?.nextRotationTime;
  const overlapEndTime = record ? timestamp(overlapEnd(object, record)) : before?.overlapEndTime;
  return {
    ...(rotation === undefined ? {} : { rotation }),
    ...(nextRotationTime === undefined ? {} : { nextRotationTime }),
    ...(overlapEndTime === undefined ? {} : { overlapEndTime }),
  };
}

/** Formats a time in RFC 3339. Returns `undefined` if it is infinite or, after an edit of the Secret, out of range. */
function timestamp(time: number): string | undefined {
  return time >= 0 && time < Date.UTC(10_000) ? new Date(time).toISOString() : undefined;
}

/** How long to wait for the Secret informer after a restart before reading Secrets one by one, in milliseconds. */
const INFORMER_TIMEOUT_MS = 60_000;

/** Returns when the Secret must be written or removed, ignoring backoff. */
export function secretWriteDueAt(ctx: Context): number {
  const { object, secret, view } = ctx;
  if (isObserveOnly(object)) return NEVER; // Leave any Secret alone: it may hold the only copy of the password.
  // Wait until the database has been read, because its settings can determine whether a Secret is needed.
  if (object.status?.providerId !== undefined && presentDatabase(ctx) === undefined) return NEVER;

  if (needsSecret(ctx) === false) {
    if (secret.user !== undefined) return NEVER; // See `revokeDueAt`.
    const published = object.status?.binding !== undefined && secret.published.observed?.kind !== "unasked";
    return published || hasObsoleteSecret(ctx) ? NOW : NEVER;
  }

  if (boundDatabase(ctx) === undefined) return NEVER;
  // A user has requested a reconcile, and no watch reports changes to the Secret. The write operation reads
  // the Secret first, so it finds a deletion or an edit.
  if (secret.published.invalid && !view.secretsListed) return NOW;
  if (isSecretInSync(ctx)) {
    const recheckAt = view.secretsListed ? NEVER : secret.repairs.recheckAt(secret.servedAt);
    return hasObsoleteSecret(ctx) ? NOW : Math.min(rotationDueAt(ctx), sourceDueAt(ctx), recheckAt);
  }
  return informerWaitEndsAt(ctx);
}

/**
 * Returns when to stop waiting for the Secret informer to sync. After an operator restart, a ready resource
 * waits for it, so that the operator does not have to read every Secret separately.
 */
function informerWaitEndsAt({ object, resource, secret, view }: Context): number {
  const known = secret.published.observed !== undefined || view.secretsListed || resource.seenSinceNew;
  return known || storedCondition(object, "Ready")?.status !== "True"
    ? NOW
    : view.leaderSince + INFORMER_TIMEOUT_MS;
}

/** Returns when the Secret's password must be sent to the provider, ignoring backoff. */
export function passwordDueAt(ctx: Context): number {
  const database = boundDatabase(ctx);
  if (database?.state !== "Available" || awaitsSource(ctx)) return NEVER;
  const provisional = ctx.secret.password?.provisional;
  const applied = appliedRevision(ctx) === desiredRevision(ctx);
  if (isPasswordPending(ctx) || (applied && !provisional)) return NEVER;
  // Write the Secrets first, so that a crash cannot lose a password that the database already has.
  if (!isSecretInSync(ctx) || !isComplete(databaseDetails(ctx))) return NEVER;

  // Wait until no delayed earlier request can overwrite the password. Just after an operator restart, the
  // first password for each database user is sent at once and marked `provisional`. It is sent again once the
  // previous process's requests can no longer take effect.
  const waits = provisional && !isSwitchingLogin(ctx);
  return Math.max(updateSettlesAt(ctx), waits ? ctx.view.now + restartWindowMs(ctx) : NOW);
}

/** Returns whether the Secret's pending password is for a different database user than the published one. */
function isSwitchingLogin(ctx: Context): boolean {
  const [pending, published] = [pendingSecret(ctx), publishedSecret(ctx)];
  return pending !== undefined && published !== undefined && pending.alternate !== published.alternate;
}

/** Returns whether the operator generates the password of the resource's database. */
export function takesPassword(ctx: Context): boolean {
  return needsSecret(ctx) === true && passwordSupport(ctx) !== undefined;
}

/**
 * Returns the database in `status.providerId` if the resource owns it and it is not failed, locked,
 * being deleted or closed for a move.
 */
export function ownedDatabase(ctx: Context): Database | undefined {
  const database = presentDatabase(ctx);
  if (database === undefined || database.id !== ctx.object.status?.providerId) return undefined;
  if (mayHaveStoppedLogins(ctx.object)) return undefined;
  const usable = !["Deleting", "Failed", "Locked"].includes(database.state) &&
    ownership(ctx, database) === "ours";
  return usable ? database : undefined;
}

/**
 * Like `ownedDatabase`, but also requires that the operator sets the password, that the class allows the user, and
 * that the Secret's name is valid.
 */
function boundDatabase(ctx: Context): Database | undefined {
  return takesPassword(ctx) && isUserAllowed(ctx) && secretName(ctx.object, ctx.secret.user) !== undefined
    ? ownedDatabase(ctx)
    : undefined;
}
