/**
 * What a restore does with the database that it replaces.
 *
 * @module
 */
import { durationMs, parseDuration } from "./duration.ts";
import type { ExternalDatabaseSpec } from "./schema.ts";

/** A restore can be a mistake too, so even a resource without a recovery window gets this one. */
const MIN_WINDOW = "1d";

/** Returns how long the replaced database is locked before its purge, or `undefined` if it is retained. */
export function replacedWindow(
  { deletionProtection }: Partial<ExternalDatabaseSpec>,
  policies: { readonly deletionPolicy: string; readonly recoveryWindow?: string | undefined } | undefined,
): string | undefined {
  if (deletionProtection || policies?.deletionPolicy !== "Delete") return undefined;
  const { recoveryWindow } = policies;
  return (durationMs(recoveryWindow) ?? 0) > parseDuration(MIN_WINDOW) ? recoveryWindow : MIN_WINDOW;
}
