/**
 * Warns of servers that resources use but their class does not list, as after an update from an outdated list.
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
  // A server that has never responded could be any of them, and Ready already reports it.
  if (servers.some(({ identity, spare }) => identity === undefined && !spare)) return [];
  const listed = new Set(servers.map(({ identity }) => identity));
  const stranded = [...resources].flatMap(({ metadata, status: { providerId, endpoint } = {} }) =>
    providerId === undefined || listed.has(serverOf(providerId))
      ? []
      : { name: keyText(metadata), identity: serverOf(providerId), endpoint }
  ).sort((a, b) => a.name < b.name ? -1 : 1);
  return [...Map.groupBy(stranded, ({ identity }) => identity).values()].slice(0, MAX_WARNINGS).map(
    (group) => {
      const { name, identity, endpoint = "address unknown" } = group[0]!;
      return `Server ${identity} (${endpoint}) is not listed in the class's Secret, but has ${group.length} of its ` +
        `resources, such as ${name}. If it still exists, add it with "kubectl edb server add ${className}". ` +
        "If it is lost, see docs/tasks/administrator/recover.md.";
    },
  );
}
