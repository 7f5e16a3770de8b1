/**
 * Combines what a provider reports about its SQL servers with what the polls and the resources show.
 *
 * @module
 */
import { ANNOTATION } from "../api/constants.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { serverOf, type ServerStatus } from "../providers/provider.ts";

/**
 * Closes each server that has taken over the endpoint of an unlisted server on which resources record their
 * databases. If it holds their data, it needs their identity, and a database created now would then have the
 * wrong one. The resources' statuses are the only memory, so this also works after a restart.
 */
export function closeReplacements(
  servers: readonly ServerStatus[],
  resources: Iterable<ExternalDatabase>,
): readonly ServerStatus[] {
  const listed = new Set(servers.map(({ identity }) => identity));
  const formerAt = new Map<string | undefined, string>();
  for (const { status: { providerId, endpoint } = {} } of resources) {
    if (providerId !== undefined && !listed.has(serverOf(providerId))) {
      formerAt.set(endpoint, serverOf(providerId));
    }
  }
  // Servers can share a pooler's endpoint, and one that has not responded yet may be the recorded one.
  for (const { identity, endpoint, spare } of servers) {
    if (identity === undefined && !spare) formerAt.delete(endpoint);
  }
  return servers.map((server) => {
    const former = formerAt.get(server.endpoint);
    if (former === undefined || server.problem !== undefined) return server;
    const closed = `Server ${server.address} now has the identity ${server.identity}, but resources record ` +
      `${former}, so nothing is created there. If the data was carried over, or only the operator's records ` +
      `are lost, an administrator must add identity=${former} to the server's URL. If not, delete those resources and set their annotation ` +
      `${ANNOTATION.abandon} to their UID`;
    return { ...server, closed };
  });
}

/** Returns whether a server must be probed often, to notice soon that it was fixed. */
export function needsAttention({ problem, endpointProblem, closed, fault }: ServerStatus): boolean {
  return (problem ?? endpointProblem ?? closed ?? fault) !== undefined;
}
