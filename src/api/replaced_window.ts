/**
 * What a restore does with the database that it replaces.
 *
 * @module
 */
import { ANNOTATION } from "./constants.ts";
import { durationMs, parseDuration } from "./duration.ts";
import type { ExternalDatabase, ExternalDatabaseSpec } from "./schema.ts";

/** A restore can be a mistake too, so even a resource without a recovery window gets this one. */
export const MIN_REPLACED_WINDOW = "1d";

/**
 * Returns the recovery window of the database that a restore replaces, such as `1d`. Returns `undefined` if
 * that database is retained instead of purged.
 */
export function replacedWindow(
  { deletionProtection }: Partial<ExternalDatabaseSpec>,
  policies: { readonly deletionPolicy: string; readonly recoveryWindow?: string | undefined } | undefined,
): string | undefined {
  if (deletionProtection || policies?.deletionPolicy !== "Delete") return undefined;
  const { recoveryWindow } = policies;
  return (durationMs(recoveryWindow) ?? 0) > parseDuration(MIN_REPLACED_WINDOW)
    ? recoveryWindow
    : MIN_REPLACED_WINDOW;
}

/**
 * Returns whether the tenant has given up the window of the replaced data on the database's own server, for a deletion
 * without a recovery window. The UID keeps a manifest from doing that for a later resource.
 */
export function erasesReplaced({ metadata }: ExternalDatabase): boolean {
  return metadata.annotations?.[ANNOTATION.eraseReplaced] === metadata.uid;
}
