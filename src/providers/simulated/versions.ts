/**
 * How the simulated cloud compares and normalizes versions and engine names.
 *
 * @module
 */
import type { CloudSettings } from "./settings.ts";

/** Compares versions part by part, numerically where possible. A missing part sorts first. */
export function compareVersions(a: string, b: string): number {
  return a.localeCompare(b, "en", { numeric: true });
}

/** Returns true if `wanted` matches the leading parts of `version`. `14` matches `14.2` but not `140`. */
export function isVersionPrefix(wanted: string, version: string): boolean {
  return wanted === version || version.startsWith(`${wanted}.`);
}

/** `version` with its second part raised by one: `14` → `14.1`, `14.2` → `14.3`, `14.2.1` → `14.3`. */
export function nextMinor(version: string): string {
  const [major = version, minor] = version.split(".");
  return `${major}.${/^\d+$/.test(minor ?? "") ? Number(minor) + 1 : 1}`;
}

/** Returns the engine name in the configured letter case, as real clouds normalize it. */
export function reportedEngine(engine: string, settings: CloudSettings): string {
  const [lower, upper] = [engine.toLowerCase(), engine.toUpperCase()];
  return { "as-is": engine, lower, upper, title: upper.slice(0, 1) + lower.slice(1) }[settings.engineCase];
}

/** Appends the configured minor version if `version` has none. */
export function reportedVersion(version: string, settings: CloudSettings): string {
  const { minorVersion } = settings;
  return minorVersion !== null && /^\d+$/.test(version) ? `${version}.${minorVersion}` : version;
}
