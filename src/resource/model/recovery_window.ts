/**
 * Resolves how long the deletion of a resource's database can be undone.
 *
 * @module
 */
import { durationMs, parseDuration } from "../../api/duration.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { specOf } from "./spec.ts";

/** The recovery window if neither the resource nor its class sets one. */
export const DEFAULT_WINDOW = "7d";
const DEFAULT_MAX = "30d";

/** Returns `spec.recoveryWindow` if it is a duration. */
export function requestedWindow(object: ExternalDatabase): string | undefined {
  const { recoveryWindow } = specOf(object);
  return durationMs(recoveryWindow) === undefined ? undefined : recoveryWindow;
}

/** Returns the shortest and the longest recovery window that the resource's class allows. */
export function allowedWindows(object: ExternalDatabase): { readonly min: string; readonly max: string } {
  const { defaults, recoveryWindow: allowed } = object.class ?? {};
  // If the class sets no maximum, the built-in maximum must not cut the class's own default or minimum.
  const { min = "0s", max = longest(DEFAULT_MAX, defaults?.recoveryWindow, min) } = allowed ?? {};
  return { min, max };
}

/**
 * Returns the recovery window in effect, such as `7d`: the spec's or the default, moved into the range that
 * the class allows. Editing the class never shortens it, because the status remembers the window for as long
 * as `spec.recoveryWindow` is unchanged.
 */
export function recoveryWindowOf(object: ExternalDatabase): string {
  const { defaults } = object.class ?? {};
  const requested = requestedWindow(object);
  const wanted = requested ?? defaults?.recoveryWindow ?? DEFAULT_WINDOW;
  const { min, max } = allowedWindows(object);
  const { recoveryWindow: remembered, requestedRecoveryWindow } =
    object.status?.internal?.rememberedPolicies ?? {};
  const capped = parseDuration(wanted) > parseDuration(max) ? max : wanted;
  return longest(capped, min, requestedRecoveryWindow === requested ? remembered : undefined);
}

function longest(first: string, ...others: readonly (string | undefined)[]): string {
  return others.reduce<string>((a, b) => b && (durationMs(b) ?? 0) > parseDuration(a) ? b : a, first);
}
