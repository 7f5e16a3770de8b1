/**
 * Warns of servers that hold the databases of resources, but that the class no longer lists.
 *
 * For example, an administrator adds server B, and someone later applies an old copy of the class's Secret that has
 * only server A. All listed servers are healthy, but the operator can no longer reach the databases on B.
 *
 * @module
 */
import { serverOf } from "../../api/provider_id.ts";
import { type ExternalDatabase, keyText } from "../../api/schema.ts";
import type { ServerView } from "../../resource/view.ts";

/** How many servers a condition names. */
const MAX_WARNINGS = 5;

/** Returns a warning for each such server. `resources` are those of the class. */
export function unlistedServerWarnings(
  className: string,
  servers: readonly ServerView[],
  resources: Iterable<ExternalDatabase>,
): string[] {
  // A listed server that has never responded could be the server that seems unlisted. Ready already reports it.
  // A `spare` server, such as a standby whose primary is listed, holds no databases of its own.
  if (servers.some(({ identity, spare }) => identity === undefined && !spare)) return [];

  const listed = new Set(servers.map(({ identity }) => identity));
  const stranded = [...resources].flatMap(({ metadata, status: { providerId, endpoint } = {} }) =>
    providerId === undefined || listed.has(serverOf(providerId))
      ? []
      : { name: keyText(metadata), identity: serverOf(providerId), endpoint }
  ).sort((a, b) => a.name < b.name ? -1 : 1);

  return [...Map.groupBy(stranded, ({ identity }) => identity).values()].slice(0, MAX_WARNINGS).map(
    (group) => {
      const { name, identity, endpoint = "an unknown address" } = group[0]!;
      return `Server ${identity} (last seen at ${endpoint}) has ${group.length} of the class's resources, ` +
        `such as ${name}, but every address in the class's Secret now leads to another server. ` +
        `If the server still exists, add it with "kubectl edb server add ${className}". ` +
        "If it is lost, see docs/tasks/administrator/recover.md.";
    },
  );
}
