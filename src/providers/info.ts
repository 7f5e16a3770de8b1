/**
 * Defaults for provider accounts that report none, or only some, of their capabilities.
 *
 * @module
 */
import type { InfoField, ProviderInfo } from "./provider.ts";

/** The fields of the `GET /v1` response in docs/cloud-api.md. */
export const INFO_FIELDS = [
  "account",
  "clientTokens",
  "readLagSeconds",
  "effectBoundSeconds",
  "passwords",
  "snapshots",
] as const satisfies readonly InfoField[];

/** The values assumed for a cloud that returns 404 for `GET /v1`. */
export const UNKNOWN_ACCOUNT: ProviderInfo = {
  account: undefined,
  clientTokens: false,
  readLagSeconds: 15,
  effectBoundSeconds: 30,
  passwords: "asked",
  snapshots: true,
  unreported: INFO_FIELDS,
};

/** Returns true if the provider reported neither an account ID nor any capability, so all are defaults. */
export function reportsNothing({ unreported = [] }: ProviderInfo): boolean {
  return INFO_FIELDS.every((field) => unreported.includes(field));
}

/**
 * Fills the fields that the provider did not report this time with their previously reported values, unless
 * the provider account has changed.
 */
export function mergeInfo(current: ProviderInfo, previous: ProviderInfo): ProviderInfo {
  const { unreported = [] } = current;
  if (unreported.length === 0 || current.account !== previous.account) return current;
  const known = unreported.filter((field) => !previous.unreported?.includes(field));
  return {
    ...current,
    ...Object.fromEntries(known.map((field) => [field, previous[field]])),
    unreported: unreported.filter((field) => !known.includes(field)),
  };
}

/**
 * Returns whether the provider can set passwords. The result is `unknown` while the provider's capabilities
 * are only a guess, based on a 404 that a proxy may have sent.
 */
export function passwordSupport(
  { unverified, passwords }: ProviderInfo,
): ProviderInfo["passwords"] | "unknown" {
  return unverified ? "unknown" : passwords;
}
