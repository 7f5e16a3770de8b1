/**
 * Checks client tokens, the idempotency keys of creates. Retries of a create must reuse its token. A create
 * for another resource, or for a replacement database, must use a different token.
 *
 * @module
 */
import { TAG } from "../../../../src/api/constants.ts";
import type { Ledger } from "../../../../src/providers/simulated/ledger.ts";

/** Describes the first create call that used the wrong client token. Creates without a token are ignored. */
export function tokenProblem(ledger: Ledger): string | undefined {
  const tokens = new Map<string, string>();
  const owners = new Map<string, string>();
  for (const { tags, clientToken } of ledger.calls({ verb: "create" })) {
    if (clientToken === undefined) continue;
    const owner = `${tags?.[TAG.uid]}, incarnation ${tags?.[TAG.incarnation]}`;
    const known = tokens.get(owner) ?? clientToken;
    if (known !== clientToken) return `creates for ${owner} carry the tokens ${known} and ${clientToken}`;
    const other = owners.get(clientToken) ?? owner;
    if (other !== owner) return `creates for ${other} and ${owner} carry the same token`;
    tokens.set(owner, clientToken);
    owners.set(clientToken, owner);
  }
  return undefined;
}
