/**
 * The annotation `skip-database`, in which a user lists the earlier databases that a resource should ignore.
 *
 * Its value lists database IDs, separated by commas. It can also list the resource's own UID, which names no data
 * and only ends a wait for something that cannot be read.
 *
 * @module
 */
import { shellWord } from "../util/text.ts";
import { ANNOTATION, OWN_FIELD_MANAGER } from "./constants.ts";
import type { ExternalDatabase } from "./schema.ts";

/** Later entries are ignored, because a tenant can write any number, and each is compared on every reconcile. */
const MAX_ENTRIES = 100;

/** Returns the entries of the annotation. */
export function skipEntries({ metadata }: ExternalDatabase): string[] {
  return metadata.annotations?.[ANNOTATION.skipDatabase]?.split(/[\s,]+/, MAX_ENTRIES).filter(Boolean) ?? [];
}

/**
 * Returns whether the user has chosen not to wait for a server or bucket that cannot be read, by listing the
 * resource's UID. A re-created resource has another UID, so a value that remains in Git has no effect on it.
 */
export function endsWait(object: ExternalDatabase): boolean {
  return skipEntries(object).includes(object.metadata.uid);
}

/** The guide to setting the annotation. Messages link to it instead of giving the command, so that users see its warnings. */
export const SKIP_GUIDE = "docs/reference/databases.md#skipping-data";

/** The last sentence for a resource that waits for a server or bucket that cannot be read. */
export const END_WAIT_ADVICE = `To go on without any earlier data, see ${SKIP_GUIDE}.`;

/** Returns the clause that tells a user to skip these databases. The value is safe to paste into a shell. */
export function skipAdvice(ids: readonly string[]): string {
  return `skip the ID ${shellWord([...new Set(ids)].join())} as described in ${SKIP_GUIDE}`;
}

/** Returns the command that removes the annotation. */
export function unskipCommand({ metadata: { name, namespace } }: ExternalDatabase): string {
  return `kubectl annotate edb ${name} -n ${namespace} ${OWN_FIELD_MANAGER} ${ANNOTATION.skipDatabase}-`;
}
