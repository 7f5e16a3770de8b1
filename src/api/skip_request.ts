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

/** A resource, which may not exist yet. */
interface Named {
  readonly metadata: Pick<ExternalDatabase["metadata"], "namespace" | "name" | "annotations">;
}

/** Returns the entries of the annotation. */
export function skipEntries({ metadata }: Named): string[] {
  return metadata.annotations?.[ANNOTATION.skipDatabase]?.split(/[\s,]+/, MAX_ENTRIES).filter(Boolean) ?? [];
}

/**
 * Returns whether the user has chosen not to wait for a server or bucket that cannot be read, by listing the
 * resource's UID. A re-created resource has another UID, so a value that remains in Git has no effect on it.
 */
export function endsWait(object: ExternalDatabase): boolean {
  return skipEntries(object).includes(object.metadata.uid);
}

/** Returns the command that adds these IDs to the annotation. */
export function skipCommand(object: Named, ids: readonly string[]): string {
  const entries = new Set([...skipEntries(object), ...ids]);
  return annotateCommand(object, `--overwrite ${ANNOTATION.skipDatabase}=${shellWord([...entries].join())}`);
}

/** Returns the command that removes the annotation. */
export function unskipCommand(object: ExternalDatabase): string {
  return annotateCommand(object, `${ANNOTATION.skipDatabase}-`);
}

function annotateCommand({ metadata: { name, namespace } }: Named, change: string): string {
  return `kubectl annotate edb ${name} -n ${namespace} ${OWN_FIELD_MANAGER} ${change}`;
}
