/**
 * What to believe of an account that does not describe itself, or not wholly.
 *
 * @module
 */
import type { InfoField, ProviderInfo } from "./provider.ts";

/** What an account says of itself by cloud-api.md. */
export const INFO_FIELDS = [
  "account",
  "clientTokens",
  "readLagSeconds",
  "effectBoundSeconds",
  "passwords",
  "snapshots",
] as const satisfies readonly InfoField[];

/**
 * What a 404 of the contract to `GET /v1` means (cloud-api.md): account unknown, no tokens, 15 s read lag, 30 s effect
 * bound. Passwords and final snapshots are of the contract.
 */
export const UNKNOWN_ACCOUNT: ProviderInfo = {
  account: undefined,
  clientTokens: false,
  readLagSeconds: 15,
  effectBoundSeconds: 30,
  passwords: "asked",
  snapshots: true,
  unsaid: INFO_FIELDS,
};

/** Whether the account said nothing at all. */
export function isSilent({ unsaid = [] }: ProviderInfo): boolean {
  return INFO_FIELDS.every((field) => unsaid.includes(field));
}

/** An answer with what it leaves unsaid as the same account said it `before`; as it is where that is another account. */
export function completed(answer: ProviderInfo, before: ProviderInfo): ProviderInfo {
  const { unsaid = [] } = answer;
  if (unsaid.length === 0 || answer.account !== before.account) return answer;
  const known = unsaid.filter((field) => !before.unsaid?.includes(field));
  return {
    ...answer,
    ...Object.fromEntries(known.map((field) => [field, before[field]])),
    unsaid: unsaid.filter((field) => !known.includes(field)),
  };
}

/** Whether the account's databases get a connection Secret; `unsaid` where that is not surely the account's own word. */
export function passwordsOf({ doubtful, passwords }: ProviderInfo): ProviderInfo["passwords"] | "unsaid" {
  return doubtful ? "unsaid" : passwords;
}
