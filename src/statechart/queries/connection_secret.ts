/**
 * Determines whether a resource needs a connection Secret, and whether that Secret is up to date.
 *
 * @module
 */
import { ANNOTATION, TAG } from "../../api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../api/schema.ts";
import { storedCondition } from "../conditions/condition.ts";
import type { Context } from "../context.ts";
import {
  type ConnectionDetails,
  connectionDetails,
  extrasVersion,
  isComplete,
  type ObservedSecret,
  serializeDetails,
} from "../model/connection_secret.ts";
import type { ExternalState } from "../model/database.ts";
import { ownership } from "../model/ownership.ts";
import { isAdopted } from "../model/policies.ts";
import { isObserveOnly, secretName, secretRef, specOf } from "../model/spec.ts";
import type { View } from "../view.ts";
import { updateSettlesAt } from "./deadlines.ts";
import { presentDatabase } from "./observation.ts";

/** Returns whether the operator can or must set this database's password. Undefined if it cannot. */
export function passwordSupport(ctx: Context): NonNullable<View["provider"]>["passwords"] {
  const managed = presentDatabase(ctx)?.managedPassword;
  if (managed === undefined) return ctx.view.provider?.passwords;
  return managed ? undefined : "always";
}

/** Returns whether the resource needs a connection Secret. If that is unknown, existing Secrets are left unchanged. */
export function needsSecret(ctx: Context): boolean | undefined {
  const { object } = ctx;
  if (isObserveOnly(object)) return false;
  if (secretRef(object) !== undefined) return true;
  const database = presentDatabase(ctx);
  const binding = object.status?.binding;
  // Resetting the password of a database that was created by hand would lock out its clients.
  if (isAdopted(object) && binding?.id === undefined && !database?.tags[TAG.provisioned]) return false;
  if (ctx.view.provider === undefined) return undefined;
  const passwords = passwordSupport(ctx);
  if (passwords === undefined && binding !== undefined && !database?.managedPassword) return undefined;
  if (passwords !== "unknown") return passwords === "always";
  const name = secretName(object);
  return ctx.view.secrets?.some((s) => s.kind === "ours" && s.name === name) || undefined;
}

/** Returns the desired connection details. Keeps the last known endpoint if the provider reports none. */
export function desiredDetails(ctx: Context): ConnectionDetails {
  const database = presentDatabase(ctx);
  const { status } = ctx.object;
  const engine = specOf(ctx.object).engine ?? "";
  const provider = ctx.view.provider?.name ?? "";
  // Do not put the endpoint of a database that the resource does not own into its Secret.
  if (database?.tags[TAG.uid] !== ctx.object.metadata.uid) return connectionDetails(provider, engine);
  const lastEndpoint = status?.providerId === database.id ? status.endpoint : undefined;
  return connectionDetails(provider, engine, {
    access: database.access,
    endpoint: database.endpoint ?? lastEndpoint,
  });
}

/** Returns the Secret if the resource owns it, it has the desired name and its password is intact. */
export function intactSecret(ctx: Context): ObservedSecret & { readonly kind: "ours" } | undefined {
  const secret = ctx.secret.observed;
  if (secret?.kind !== "ours" || (secret.pending ?? secret.revision) === undefined) return undefined;
  return secret.name === secretName(ctx.object) ? secret : undefined;
}

/** Returns whether the user requested a password rotation that the Secret does not reflect yet. */
export function isRotationDue(object: ExternalDatabase, rotation: string | undefined): boolean {
  const asked = object.metadata.annotations?.[ANNOTATION.rotatePassword];
  return asked !== undefined && asked !== rotation;
}

/** Returns the revision of the password that the database should have. */
export function desiredRevision(ctx: Context): string | undefined {
  const secret = intactSecret(ctx);
  return secret?.pending ?? secret?.revision;
}

/**
 * Returns whether the connection Secret is up to date. A rotation request is ignored while another is in
 * progress.
 */
export function isSecretInSync(ctx: Context): boolean {
  const secret = intactSecret(ctx);
  if (ctx.view.provider === undefined || secret === undefined) return false;
  const due = secret.pending === undefined
    ? isRotationDue(ctx.object, secret.rotation)
    : secret.pending === appliedRevision(ctx);
  const facts = desiredDetails(ctx);
  return !due && secret.providerId === ctx.object.status?.providerId &&
    secret.facts === serializeDetails(facts) && secret.extras === extrasVersion(ctx.object, facts);
}

/** Returns how long a request from the previous operator process can still take effect, in milliseconds. */
export function restartWindowMs(ctx: Context): number {
  return ctx.resource.seenSinceNew
    ? 0
    : ctx.view.leaderSince + (ctx.view.provider?.effectBoundMs ?? 0) - ctx.view.now;
}

/** Returns the Secrets that the resource owns but no longer needs. */
export function obsoleteSecrets(
  ctx: Context,
): readonly (ObservedSecret & { readonly kind: "ours" })[] {
  const wanted = needsSecret(ctx) ? secretName(ctx.object) : undefined;
  return (ctx.view.secrets ?? []).flatMap((s) =>
    s.kind === "ours" && s.name !== wanted && !ctx.secret.removed.includes(s.uid) ? [s] : []
  );
}

/** The revision of the password that the recorded database is known to have. */
export function appliedRevision(ctx: Context): string | undefined {
  const { status } = ctx.object;
  const id = status?.providerId;
  if (id === undefined) return undefined;
  const set = ctx.secret.password;
  if (set?.id === id) return set.pendingSince === undefined ? set.revision : undefined;
  return status?.binding?.id === id && !ctx.secret.restored ? status.binding.revision : undefined;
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
  if (wasReady && (ctx.secret.observed === undefined || ctx.view.provider === undefined)) return undefined;
  const name = secretName(ctx.object) ?? "";
  const secret = intactSecret(ctx);
  if (secret === undefined) return `Writing connection Secret "${name}".`;
  const facts = desiredDetails(ctx);
  if (presentDatabase(ctx) !== undefined && !isComplete(facts)) {
    return `Waiting for the provider to report the endpoint and username for connection Secret "${name}".`;
  }
  const outdated = ctx.view.provider === undefined || secret.facts !== serializeDetails(facts) ||
    (secret.pending === undefined && isRotationDue(ctx.object, secret.rotation));
  if (presentDatabase(ctx) !== undefined && outdated) {
    return `Updating connection Secret "${name}".`;
  }
  // If the resource was Ready, assume that its password still works while the same password is sent again.
  const assumed = wasReady && !ctx.secret.restored && ctx.backoff.failures.setPassword === undefined
    ? secret.revision
    : undefined;
  return secret.pending === undefined && (appliedRevision(ctx) ?? assumed) === secret.revision
    ? undefined
    : `Applying the password in connection Secret "${name}" to the database.`;
}

/** Returns the new `status.binding`. Keeps the previous values if the Secret has not been read. */
export function bindingStatus(ctx: Context): ExternalDatabaseStatus["binding"] {
  const { secret: { observed: secret }, object: { status } } = ctx;
  const before = status?.binding;
  if (secret?.kind === "unasked") return undefined;
  const ours = secret?.kind === "ours" ? secret : undefined;
  const name = ours?.name ?? before?.name;
  if (name === undefined) return undefined;
  const revision = appliedRevision(ctx);
  const rotation = ours !== undefined && ours.revision !== undefined && ours.revision === revision
    ? ours.rotation
    : before?.rotation;
  const id = revision === undefined ? before?.id : status?.providerId;
  return {
    name,
    ...(id === undefined ? {} : { id }),
    // Omit the revision while the password is unconfirmed, so that a restarted operator sets the password
    // again.
    ...(revision === undefined || ctx.secret.password?.provisional ? {} : { revision }),
    ...(rotation === undefined ? {} : { rotation }),
  };
}

/** How long to wait for the Secret informer after a restart before reading Secrets one by one, in milliseconds. */
const INFORMER_TIMEOUT_MS = 60_000;

/** Returns when the Secret must be written or removed, ignoring backoff. */
export function secretWriteDueAt(ctx: Context): number {
  const { object, resource, secret, view } = ctx;
  if (isObserveOnly(object)) return Infinity; // Leave any Secret alone: it may hold the only copy of the password.
  // Wait until the database has been read, because its settings can determine whether a Secret is needed.
  if (object.status?.providerId !== undefined && presentDatabase(ctx) === undefined) return Infinity;
  if (needsSecret(ctx) === false) {
    const published = object.status?.binding !== undefined && secret.observed?.kind !== "unasked";
    return published || obsoleteSecrets(ctx).length > 0 ? -Infinity : Infinity;
  }
  if (boundDatabase(ctx) === undefined) return Infinity;
  if (isSecretInSync(ctx)) return obsoleteSecrets(ctx).length > 0 ? -Infinity : Infinity;
  const known = secret.observed !== undefined || view.secretsListed || resource.seenSinceNew;
  return known || storedCondition(object, "Ready")?.status !== "True"
    ? -Infinity
    : view.leaderSince + INFORMER_TIMEOUT_MS;
}

/** Returns when the Secret's password must be sent to the provider, ignoring backoff. */
export function passwordDueAt(ctx: Context): number {
  const database = boundDatabase(ctx);
  if (database?.state !== "Available" || database.unknownState) return Infinity;
  const provisional = ctx.secret.password?.provisional;
  if (isPasswordPending(ctx) || (appliedRevision(ctx) === desiredRevision(ctx) && !provisional)) {
    return Infinity;
  }
  if (!isSecretInSync(ctx) || !isComplete(desiredDetails(ctx))) return Infinity;
  // A delayed earlier request could overwrite the password, so wait until none can be applied. Just after a
  // restart, the password is sent at once (`provisional`) and again after that wait.
  return Math.max(updateSettlesAt(ctx), provisional ? ctx.view.now + restartWindowMs(ctx) : -Infinity);
}

/** Returns whether the operator generates the password of the resource's database. */
export function takesPassword(ctx: Context): boolean {
  return needsSecret(ctx) === true && passwordSupport(ctx) !== undefined;
}

/** Returns the recorded database if the resource owns it and its Secret can be maintained. */
function boundDatabase(ctx: Context): ExternalState | undefined {
  const database = presentDatabase(ctx);
  if (database === undefined || database.id !== ctx.object.status?.providerId) return undefined;
  const usable = database.state !== "Deleting" && database.state !== "Failed" &&
    ownership(ctx, database) === "ours";
  return usable && takesPassword(ctx) && secretName(ctx.object) !== undefined ? database : undefined;
}
