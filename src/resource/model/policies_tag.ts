/**
 * The `policies` tag: what a database remembers of its resource, so that it survives the loss of the cluster.
 *
 * Suppose that someone sets `deletionPolicy: Retain` with kubectl, and the cluster is then rebuilt from manifests
 * without that field. The new resource gets the database back, and the tag keeps it from falling back to `Delete`.
 * The tag also has checksums of the Secrets' names, by which `choice.ts` recognizes a renamed resource.
 *
 * The value is a list of entries, such as `deletionPolicy=Retain recoveryWindow=7d secrets=1f0c9a2e`.
 * They share one tag because a provider can limit the number of tags.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { type ExternalDatabase, type InternalStatus, statusSchema } from "../../api/schema.ts";
import { defaultSecretName } from "../../api/users.ts";
import type { Database, TagPatch } from "../../providers/provider.ts";
import { shortChecksum } from "../../util/checksum.ts";
import type { Context } from "../context.ts";
import { supportsUndelete } from "../view.ts";
import { deletionPolicyOf, isAdopted, policiesOf } from "./policies.ts";
import { recoveryWindowOf } from "./recovery_window.ts";
import { specOf } from "./spec.ts";
import { secretNames } from "./users.ts";

type Tagged = Pick<Database, "tags">;

/** Returns the tag's value for a resource. `hasUndelete` is whether the provider supports a recovery window. */
export function policiesTag(object: ExternalDatabase, hasUndelete: boolean): string | undefined {
  const entries = Object.entries({
    // An adopted database stays adopted, which gives it the safest defaults anyway.
    ...(!isAdopted(object) && protectivePolicies(object)),
    recoveryWindow: hasUndelete && recoveryWindowOf(object),
    secrets: secretsEntry(object),
  });
  return entries.filter(([, value]) => value).map((entry) => entry.join("=")).join(" ") || undefined;
}

function protectivePolicies(object: ExternalDatabase): Record<string, string | false> {
  const deletion = deletionPolicyOf(object);
  const drift = specOf(object).driftPolicy ?? object.status?.internal?.rememberedPolicies?.driftPolicy;
  // `spec.providerId` also prevents a recreation, but only for as long as it is set.
  const { missing } = policiesOf({ ...object, spec: { ...object.spec, providerId: undefined } });
  // Only values that keep data or prevent changes are stored, so a later resource never inherits `Delete` or
  // `Recreate`.
  return {
    deletionPolicy: (deletion === "Retain" || deletion === "Snapshot") && deletion,
    driftPolicy: drift === "Report" && drift,
    onMissing: missing === "Report" && missing,
  };
}

/** The entry is omitted if the only Secret has the default name, which follows from the resource's name. */
function secretsEntry(object: ExternalDatabase): string | undefined {
  const names = secretNames(object);
  if (names.every((name) => name === defaultSecretName(object.metadata.name))) return undefined;
  return names.map(shortChecksum).sort().join(":");
}

/** Returns the change that brings the tag of a resource's database up to date, if it needs one. */
export function outdatedPolicies({ object, view }: Context, { tags }: Tagged): TagPatch | undefined {
  const policies = policiesTag(object, supportsUndelete(view));
  return policies === tags[TAG.policies] ? undefined : { [TAG.policies]: policies ?? null };
}

/** Returns the policies in the tag, or `undefined` if it is missing or invalid. */
export function taggedPolicies(database: Tagged): InternalStatus["rememberedPolicies"] {
  const { rememberedPolicies } = statusSchema.shape.internal.unwrap().shape;
  return rememberedPolicies.safeParse(entriesOf(database)).data;
}

/** Returns the policies that a resource remembers once it has taken the database back. */
export function inheritedPolicies(
  { status }: ExternalDatabase,
  database: Tagged,
): InternalStatus["rememberedPolicies"] {
  const remembered = status?.internal?.rememberedPolicies;
  const policies = { ...remembered, ...taggedPolicies(database) };
  // `recoveryWindowOf` applies a remembered window while `requestedRecoveryWindow` equals the spec's value. A window
  // from the tag belongs to the earlier resource, and must not override a window that this resource's spec sets.
  if (policies.recoveryWindow !== remembered?.recoveryWindow) delete policies.requestedRecoveryWindow;
  return policies;
}

/** Returns the short checksums of the names of the Secrets that lead to the database, or last did. */
export function taggedSecrets(database: Tagged): string[] {
  return entriesOf(database)?.["secrets"]?.split(":") ??
    [shortChecksum(defaultSecretName(database.tags[TAG.crName] ?? ""))];
}

function entriesOf({ tags }: Tagged): Record<string, string | undefined> | undefined {
  const entries = tags[TAG.policies]?.split(" ").map((entry) => entry.split("="));
  return entries && Object.fromEntries(entries);
}
