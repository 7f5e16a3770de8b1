/** Checks that each pair of UID and incarnation uses exactly one client token of its own. @module */
import { TAG } from "../../../../src/api/constants.ts";
import type { Ledger } from "../../../../src/providers/simulated/ledger.ts";

/** Returns the first violation. Creates without a token are ignored. */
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
