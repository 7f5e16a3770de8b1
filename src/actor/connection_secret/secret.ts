/**
 * Builds, parses and patches connection Secrets.
 *
 * @module
 */
import {
  API_VERSION,
  KIND,
  MANAGED_BY,
  OPERATOR_NAME,
  SECRET_ANNOTATION,
  SECRET_OWNER_LABEL,
} from "../../api/constants.ts";
import { isDuration } from "../../api/duration.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { expand } from "../../api/secret_template.ts";
import { escapePointer, testUid, testVersion } from "../../kube/patches.ts";
import type { JsonPatchOperation } from "../../kube/port.ts";
import type { NewSecret, OwnerReference, StoredSecret } from "../../kube/secrets_port.ts";
import {
  type ConnectionDetails,
  extrasVersion,
  type ObservedSecret,
  type OwnSecret,
  serializeDetails,
} from "../../resource/model/connection_secret.ts";
import type { RotationRecord } from "../../resource/model/rotation.ts";
import { pendingSecretName, secretRef } from "../../resource/model/users.ts";
import { checksum, compact } from "../../util/checksum.ts";
import { equal } from "../../util/equal.ts";
import { recordedExtras, recordExtras, type Sections, storedExtrasVersion } from "./extras.ts";
import { jdbcUriOf, uriOf } from "./uri.ts";

/** A password and its metadata. */
export interface Password extends RotationRecord {
  readonly password: string;
  /** A random identifier that is safe to store in the status. */
  readonly revision: string;
}

/** The password in a Secret, and what it is for. */
export interface Credentials extends Pick<OwnSecret, "user" | "access" | "providerId" | "next"> {
  readonly password?: Password | undefined;
}

/**
 * The type of a Secret that holds a new password, which the provider may or may not have applied. The chart's
 * admission policy lets the operator write only `servicebinding.io/` types.
 */
const PENDING_TYPE = "servicebinding.io/pending-password";
const PENDING_KEY = "pending-password";

/** Returns whether a Secret holds a pending password. The type of a Secret cannot be edited. */
export function isPending({ type }: Pick<StoredSecret, "type">): boolean {
  return type === PENDING_TYPE;
}

/**
 * The value of the owner label on a backup copy of a Secret. The label normally holds a resource's UID, so
 * this value means that no resource owns the copy.
 */
export const ARCHIVED = "archived";

/** Returns the resource that owns a Secret, from its label and annotation. */
export function ownerOf(
  { metadata }: Pick<StoredSecret, "metadata">,
): { readonly name?: string | undefined; readonly uid?: string | undefined } {
  const controller = controllerOf(metadata);
  // A Secret that another controller owns is never the operator's, whatever its labels say.
  if (controller !== undefined && !isResource(controller)) return {};
  const [name, annotated] = compact(metadata.annotations?.[SECRET_ANNOTATION.resource])?.split("/") ?? [];
  return { name, uid: metadata.labels?.[SECRET_OWNER_LABEL] ?? annotated };
}

/** Returns the UID of the resource that owns a Secret. */
export function ownerUid(secret: Pick<StoredSecret, "metadata">): string | undefined {
  return ownerOf(secret).uid;
}

function isResource({ kind, apiVersion }: OwnerReference): boolean {
  return kind === KIND && apiVersion === API_VERSION;
}

/** Describes the owner of a Secret for a conflict message. */
export function describeOwner({ metadata }: Pick<StoredSecret, "metadata">): string {
  const { name } = ownerOf({ metadata });
  const owner = name ? { kind: KIND, name } : controllerOf(metadata) ?? metadata.ownerReferences?.[0];
  if (owner !== undefined) return `belongs to ${owner.kind} ${owner.name}`;
  const manager = metadata.labels?.[MANAGED_BY];
  return manager === undefined || manager === OPERATOR_NAME
    ? "does not belong to this resource"
    : `is managed by ${manager}`;
}

function controllerOf({ ownerReferences }: StoredSecret["metadata"]): OwnerReference | undefined {
  return ownerReferences?.find((o) => o.controller);
}

/** Returns a Secret's password, or `undefined` if it is missing or was edited. */
export function passwordOf(secret: StoredSecret): Password | undefined {
  return credentialsOf(secret).password;
}

/** Parses a Secret's credentials, omitting the password if it fails its checksum. */
export function credentialsOf(secret: StoredSecret): Credentials {
  const { annotations } = secret.metadata;
  const note = (key: keyof typeof SECRET_ANNOTATION) => compact(annotations?.[SECRET_ANNOTATION[key]]);
  const [overlap = "", time = "", revision] = [note("overlap"), note("publishedAt"), note("revision")];
  const purpose = {
    user: note("user"),
    access: note("access") ?? "Owner",
    providerId: note("providerId"),
    next: note("next"),
  };
  const text = decode(secret.data?.[isPending(secret) ? PENDING_KEY : "password"]);
  if (!text || !revision) return purpose;
  const password = {
    password: text,
    revision,
    rotation: note("rotation"),
    ...(note("login") === ALTERNATE && { alternate: true }),
    ...(isDuration(overlap) && { overlap }),
    ...(!Number.isNaN(Date.parse(time)) && { publishedAt: time }),
  };
  return note("checksum") === checksumOf(password, purpose) ? { ...purpose, password } : purpose;
}

const ALTERNATE = "alternate";

/** The checksum also covers the login, so that a careless edit cannot assign the password to another one. */
function checksumOf({ password, alternate }: Password, { user, access }: Credentials): string {
  return checksum(
    password + (user === undefined ? "" : ` ${user} ${access}`) + (alternate ? ` ${ALTERNATE}` : ""),
  );
}

function storedDetails({ data }: StoredSecret): ConnectionDetails {
  const key = (name: string) => decode(data?.[name]);
  return {
    type: key("type") ?? "",
    provider: key("provider") ?? "",
    host: key("host"),
    port: key("port"),
    database: key("database"),
    username: key("username"),
  };
}

/** Summarizes a Secret without its password. The summary is small, whatever the Secret holds. */
export function summarizeSecret(secret: StoredSecret): OwnSecret {
  const { name, uid, resourceVersion, labels = {}, ownerReferences = [] } = secret.metadata;
  const { password: published, ...purpose } = credentialsOf(secret);
  const facts = storedDetails(secret);

  // The Secret needs a repair if someone removed the operator's labels, edited the URI, or added an owner reference
  // with which garbage collection would delete the password.
  const marked = labels[MANAGED_BY] === OPERATOR_NAME && SECRET_OWNER_LABEL in labels &&
    !ownerReferences.some(isResource);
  // Ignore the URI's query parameters here. `storedExtrasVersion` detects changes to them.
  const withoutParameters = (uri?: string) => uri?.split("?")[0];
  const intact = published === undefined ||
    withoutParameters(decode(secret.data?.["uri"])) === withoutParameters(uriOf(facts, published.password));
  return {
    kind: "ours",
    name,
    uid,
    resourceVersion,
    pending: isPending(secret),
    ...purpose,
    revision: published?.revision,
    rotation: published?.rotation,
    alternate: published?.alternate,
    overlap: published?.overlap,
    publishedAt: published?.publishedAt,
    facts: serializeDetails(facts),
    damaged: !marked || !intact,
    extras: compact(storedExtrasVersion(secret)),
  };
}

/**
 * Summarizes a Secret that was read by name. Reports it as absent unless it belongs to `owner`, is for `user`,
 * and is `pending` or not as expected.
 */
export function summarizeOwn(
  secret: StoredSecret | undefined,
  owner: ExternalDatabase,
  user: string | undefined,
  pending: boolean,
): ObservedSecret {
  const summary = secret && ownerUid(secret) === owner.metadata.uid ? summarizeSecret(secret) : undefined;
  return summary?.pending === pending && summary.user === user ? summary : { kind: "absent" };
}

/**
 * Builds the Secret that holds a pending password. It has none of the labels and annotations from the spec,
 * which would make other controllers copy it or restart pods.
 */
export function newPendingSecret(object: ExternalDatabase, credentials: Credentials): NewSecret {
  const data = encoded({ [PENDING_KEY]: credentials.password?.password });
  const name = pendingSecretName(object, credentials.user);
  return copyOf({ type: PENDING_TYPE, data }, object, name, credentials);
}

/** Builds a Secret of the resource that has the given type and data, and only the operator's metadata. */
export function copyOf(
  { type = "Opaque", data = {} }: Pick<StoredSecret, "type" | "data">,
  object: ExternalDatabase,
  name: string,
  credentials: Credentials,
): NewSecret {
  const { namespace, uid } = object.metadata;
  const annotations = defined(annotationsOf(credentials, object));
  return { metadata: { name, namespace, labels: labelsOf(uid), annotations }, type, data };
}

/** Builds a connection Secret. It has no owner reference, so garbage collection cannot delete the password. */
export function newSecret(
  object: ExternalDatabase,
  name: string,
  facts: ConnectionDetails,
  credentials: Credentials,
): NewSecret {
  const { data, labels, annotations } = contents(object, facts, credentials);
  return {
    metadata: { name, namespace: object.metadata.namespace, labels, annotations },
    type: `servicebinding.io/${facts.type}`,
    data,
  };
}

/**
 * Builds a backup copy of a Secret. Its name includes a hash of the contents, so it never overwrites another
 * backup.
 */
export function archiveOf(secret: StoredSecret): NewSecret {
  const { metadata: { name, namespace, uid }, type = "Opaque", data = {} } = secret;
  const suffix = checksum(JSON.stringify([uid, Object.entries(data).sort()])).slice(0, 10);
  return {
    metadata: {
      name: `${name.slice(0, 230).replace(/\.$/, "")}-archive-${suffix}`,
      namespace,
      labels: labelsOf(ARCHIVED),
      annotations: defined(annotationsOf(credentialsOf(secret))),
    },
    type,
    data,
  };
}

/** Returns the patch that brings a Secret up to date. Keys that others added are preserved. */
export function secretPatch(
  secret: StoredSecret,
  object: ExternalDatabase,
  facts: ConnectionDetails,
  credentials: Credentials,
): JsonPatchOperation[] {
  const { data, labels, annotations } = contents(object, facts, credentials);
  const previous = recordedExtras(secret);
  return patchOf(secret, {
    data: { ...absent(previous?.data), ...absent(KEYS), ...data },
    labels: { ...absent(previous?.labels), ...labels },
    annotations: {
      ...absent(previous?.annotations),
      ...absent(Object.values(SECRET_ANNOTATION)),
      ...annotations,
    },
  });
}

/**
 * Returns a patch that updates the operator's labels and annotations, and leaves the data unchanged. It
 * removes any owner reference to an ExternalDatabase that someone added, so that garbage collection keeps the
 * Secret.
 */
export function markOwner(
  secret: StoredSecret,
  object: ExternalDatabase,
  credentials = credentialsOf(secret),
): JsonPatchOperation[] {
  const labels = labelsOf(object.metadata.uid);
  return patchOf(secret, { data: {}, labels, annotations: annotationsOf(credentials, object) });
}

/** Changes to a map; `undefined` removes the key. */
type Entries = Record<string, string | undefined>;

function patchOf(
  secret: StoredSecret,
  { data, labels, annotations }: Record<keyof Sections, Entries>,
): JsonPatchOperation[] {
  const { metadata } = secret;
  const writes = [
    ...merged("/data", secret.data, data),
    ...merged("/metadata/labels", metadata.labels, labels),
    ...merged("/metadata/annotations", metadata.annotations, annotations),
  ];
  if (metadata.ownerReferences?.some(isResource)) {
    const value = metadata.ownerReferences.filter((owner) => !isResource(owner));
    writes.push({ op: "add", path: "/metadata/ownerReferences", value });
  }
  return writes.length === 0 ? [] : [testUid(metadata.uid), testVersion(metadata.resourceVersion), ...writes];
}

/** The keys that every connection Secret has. */
export const KEYS = ["type", "provider", "host", "port", "database", "username", "password", "uri"];

function absent(names: readonly string[] = []): Entries {
  return Object.fromEntries(names.map((name) => [name, undefined]));
}

function defined(entries: Entries): Record<string, string> {
  return Object.fromEntries(Object.entries(entries).filter((e): e is [string, string] => e[1] !== undefined));
}

function merged(
  path: string,
  before: Readonly<Record<string, string>> | undefined,
  change: Readonly<Record<string, string | undefined>>,
): JsonPatchOperation[] {
  const after = defined({ ...before, ...change });
  if (equal(before ?? {}, after)) return [];
  if (before === undefined) return [{ op: "add", path, value: after }];
  return Object.entries(change).flatMap(([name, value]): JsonPatchOperation[] => {
    const at = `${path}/${escapePointer(name)}`;
    if (value !== undefined) return before[name] === value ? [] : [{ op: "add", path: at, value }];
    return Object.hasOwn(before, name) ? [{ op: "remove", path: at }] : [];
  });
}

/** Returns all entries that the operator writes. The operator's own entries take precedence over the spec's. */
function contents(object: ExternalDatabase, facts: ConnectionDetails, credentials: Credentials): Sections {
  const ref = secretRef(object, credentials.user);
  const { labels = {}, annotations = {}, extraKeys = {} } = ref ?? {};
  const { sslmode, caCert, owner, direct, jdbcScheme: _, ...details } = facts;
  const { password: published } = credentials;
  const login = { ...details, password: published?.password };
  const derived = {
    sslmode,
    owner,
    "ca.crt": caCert,
    "uri": published && uriOf(facts, published.password),
    "direct-uri": published && direct && uriOf({ ...facts, ...direct }, published.password),
    "jdbc-uri": published && jdbcUriOf(facts, published.password),
  };
  const values = { ...login, ...derived };
  const expanded = Object.entries(extraKeys).map(([key, template]) => [key, expand(template, values)]);
  const data = encoded({ ...Object.fromEntries(expanded), ...derived });
  const extras = {
    [SECRET_ANNOTATION.extras]: recordExtras({ data, labels, annotations }, extrasVersion(ref, facts)),
  };
  return {
    data: { ...data, ...encoded(login) },
    labels: { ...labels, ...labelsOf(object.metadata.uid) },
    annotations: defined({ ...annotations, ...annotationsOf(credentials, object), ...extras }),
  };
}

function annotationsOf(credentials: Credentials, owner?: ExternalDatabase): Entries {
  const { user, access, providerId, next, password } = credentials;
  return {
    [SECRET_ANNOTATION.resource]: owner && `${owner.metadata.name}/${owner.metadata.uid}`,
    [SECRET_ANNOTATION.providerId]: providerId,
    [SECRET_ANNOTATION.user]: user,
    [SECRET_ANNOTATION.access]: user && access,
    [SECRET_ANNOTATION.next]: next,
    [SECRET_ANNOTATION.revision]: password?.revision,
    [SECRET_ANNOTATION.checksum]: password && checksumOf(password, credentials),
    [SECRET_ANNOTATION.rotation]: password?.rotation,
    [SECRET_ANNOTATION.login]: password?.alternate ? ALTERNATE : undefined,
    [SECRET_ANNOTATION.overlap]: password?.overlap,
    [SECRET_ANNOTATION.publishedAt]: password?.publishedAt,
  };
}

function labelsOf(owner: string): Record<string, string> {
  return { [MANAGED_BY]: OPERATOR_NAME, [SECRET_OWNER_LABEL]: owner };
}

function encoded(values: Readonly<Record<string, string | undefined>>): Record<string, string> {
  const result: Record<string, string> = {};
  for (const [name, value] of Object.entries(values)) {
    if (value !== undefined) result[name] = new TextEncoder().encode(value).toBase64();
  }
  return result;
}

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns the text of an entry of a Secret, if it is valid. */
export function decode(value: string | undefined): string | undefined {
  if (value === undefined) return undefined;
  try {
    return UTF8.decode(Uint8Array.fromBase64(value));
  } catch {
    return undefined; // Treat invalid base64 or UTF-8 as a missing value.
  }
}
