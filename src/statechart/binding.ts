/**
 * Determines whether a resource needs a connection Secret, and whether that Secret is up to date.
 *
 * @module
 */
import { ANNOTATION, TAG } from "../api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../api/schema.ts";
import {
  type ConnectionDetails,
  connectionDetails,
  isComplete,
  type ObservedSecret,
  serializeDetails,
} from "./model/connection_secret.ts";
import { isAdopted, isObserveOnly, presentDatabase, secretRef, specOf } from "./facts.ts";
import type { Knowledge } from "./knowledge.ts";
import type { View } from "./view.ts";

/** Maximum length of a Kubernetes object name. */
const MAX_NAME = 253;

/** Returns the name of the connection Secret, or `undefined` if the name is too long. */
export function secretName(object: ExternalDatabase): string | undefined {
  const name = secretRef(object)?.name ?? `${object.metadata.name}-connection`;
  return name.length > MAX_NAME ? undefined : name;
}

/** Returns the password support for this resource's database, which can differ from that for new databases. */
export function passwordSupport(k: Knowledge, view: View): NonNullable<View["provider"]>["passwords"] {
  const managed = presentDatabase(k)?.managedPassword;
  if (managed === undefined) return view.provider?.passwords;
  return managed ? undefined : "always";
}

/** Returns whether the resource needs a connection Secret. If that is unknown, existing Secrets are left unchanged. */
export function needsSecret(k: Knowledge, view: View): boolean | undefined {
  const { object } = k;
  if (isObserveOnly(object)) return false;
  if (secretRef(object) !== undefined) return true;
  const database = presentDatabase(k);
  const binding = object.status?.binding;
  // Resetting the password of a database that was created by hand would lock out its clients.
  if (isAdopted(object) && binding?.id === undefined && !database?.tags[TAG.provisioned]) return false;
  if (view.provider === undefined) return undefined;
  const passwords = passwordSupport(k, view);
  if (passwords === undefined && binding !== undefined && !database?.managedPassword) return undefined;
  if (passwords !== "unknown") return passwords === "always";
  const name = secretName(object);
  return view.secrets?.some((s) => s.kind === "ours" && s.name === name) || undefined;
}

/** Returns the desired connection details. Keeps the last known endpoint if the provider reports none. */
export function desiredDetails(k: Knowledge, view: View): ConnectionDetails {
  const database = presentDatabase(k);
  const { status } = k.object;
  const engine = specOf(k.object).engine ?? "";
  const provider = view.provider?.name ?? "";
  // The last observation can be of a database that the resource only observed.
  if (database?.tags[TAG.uid] !== k.object.metadata.uid) return connectionDetails(provider, engine);
  const lastEndpoint = status?.providerId === database.id ? status.endpoint : undefined;
  return connectionDetails(provider, engine, {
    access: database.access,
    endpoint: database.endpoint ?? lastEndpoint,
  });
}

/** Returns the Secret if the resource owns it, it has the desired name and its password is intact. */
export function intactSecret(k: Knowledge): ObservedSecret & { readonly kind: "ours" } | undefined {
  const { secret } = k;
  if (secret?.kind !== "ours" || (secret.pending ?? secret.revision) === undefined) return undefined;
  return secret.name === secretName(k.object) ? secret : undefined;
}

/** Returns whether the user requested a password rotation that the Secret does not reflect yet. */
export function isRotationDue(object: ExternalDatabase, rotation: string | undefined): boolean {
  const asked = object.metadata.annotations?.[ANNOTATION.rotatePassword];
  return asked !== undefined && asked !== rotation;
}

/** Returns the revision of the password that the database should have. */
export function desiredRevision(k: Knowledge): string | undefined {
  const secret = intactSecret(k);
  return secret?.pending ?? secret?.revision;
}

/** Returns whether the Secret needs no write. A pending password is published before another rotation starts. */
export function isSecretInSync(k: Knowledge, view: View): boolean {
  const secret = intactSecret(k);
  if (view.provider === undefined || secret === undefined) return false;
  const due = secret.pending === undefined
    ? isRotationDue(k.object, secret.rotation)
    : secret.pending === appliedRevision(k);
  return !due && secret.providerId === k.object.status?.providerId &&
    secret.facts === serializeDetails(desiredDetails(k, view));
}

/** Returns how long a request from the previous operator process can still take effect, in milliseconds. */
export function restartWindowMs(k: Knowledge, view: View): number {
  return k.bornHere ? 0 : view.settleSince + (view.provider?.effectBoundMs ?? 0) - view.now;
}

/** Returns the Secrets that the resource owns but no longer needs. */
export function obsoleteSecrets(
  k: Knowledge,
  view: View,
): readonly (ObservedSecret & { readonly kind: "ours" })[] {
  const wanted = needsSecret(k, view) ? secretName(k.object) : undefined;
  return (view.secrets ?? []).flatMap((s) =>
    s.kind === "ours" && s.name !== wanted && !k.secretsRemoved?.includes(s.uid) ? [s] : []
  );
}

/** The revision of the password that the recorded database is known to have. */
export function appliedRevision(k: Knowledge): string | undefined {
  const { status } = k.object;
  const id = status?.providerId;
  if (id === undefined) return undefined;
  const set = k.passwordSet;
  if (set?.id === id) return set.pendingSince === undefined ? set.revision : undefined;
  return status?.binding?.id === id && !k.passwordUnsure ? status.binding.revision : undefined;
}

/** Returns whether the provider accepted the Secret's password and is still applying it. */
export function isPasswordPending(k: Knowledge): boolean {
  const set = k.passwordSet;
  return set?.pendingSince !== undefined && set.id === k.object.status?.providerId &&
    set.revision === desiredRevision(k);
}

/** Returns why clients cannot use the Secret yet, or `undefined` if there is no known problem. */
export function secretProblem(k: Knowledge, view: View, wasReady: boolean): string | undefined {
  // After a restart, a ready resource stays ready until the Secret and the provider have both been read.
  if (wasReady && (k.secret === undefined || view.provider === undefined)) return undefined;
  const name = secretName(k.object) ?? "";
  const secret = intactSecret(k);
  if (secret === undefined) return `Writing connection Secret "${name}".`;
  const facts = desiredDetails(k, view);
  if (presentDatabase(k) !== undefined && !isComplete(facts)) {
    return `Waiting for the provider to report the endpoint and username for connection Secret "${name}".`;
  }
  const outdated = view.provider === undefined || secret.facts !== serializeDetails(facts) ||
    (secret.pending === undefined && isRotationDue(k.object, secret.rotation));
  if (presentDatabase(k) !== undefined && outdated) {
    return `Updating connection Secret "${name}".`;
  }
  // Resending the published password, for example after a switchover, does not interrupt clients.
  const assumed = wasReady && !k.passwordUnsure && k.failures.setPassword === undefined
    ? secret.revision
    : undefined;
  return secret.pending === undefined && (appliedRevision(k) ?? assumed) === secret.revision
    ? undefined
    : `Applying the password in connection Secret "${name}" to the database.`;
}

/** Returns the new `status.binding`. Keeps the previous values if the Secret has not been read. */
export function bindingStatus(k: Knowledge): ExternalDatabaseStatus["binding"] {
  const { secret, object: { status } } = k;
  const before = status?.binding;
  if (secret?.kind === "unasked") return undefined;
  const ours = secret?.kind === "ours" ? secret : undefined;
  const name = ours?.name ?? before?.name;
  if (name === undefined) return undefined;
  const revision = appliedRevision(k);
  const rotation = ours !== undefined && ours.revision !== undefined && ours.revision === revision
    ? ours.rotation
    : before?.rotation;
  const id = revision === undefined ? before?.id : status?.providerId;
  return {
    name,
    ...(id === undefined ? {} : { id }),
    // Without a recorded revision, the next process resends the password.
    ...(revision === undefined || k.passwordSet?.provisional ? {} : { revision }),
    ...(rotation === undefined ? {} : { rotation }),
  };
}
