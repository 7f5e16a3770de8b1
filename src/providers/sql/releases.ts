/**
 * Matches the engine and version of a spec with those of database servers.
 *
 * @module
 */
import { majorVersionParts } from "../../api/engines.ts";
import { printable } from "../classify.ts";
import { type CreateRequest, ProviderError } from "../provider.ts";

const NUMERIC = /^\d+(\.\d+)*$/;

/** An engine and its version, such as `16.14` or `8.4.3`. */
export interface Release {
  readonly engine: string;
  readonly version: string;
}

/** Returns whether `actual` has the wanted engine and major version, and at least the wanted minor version. */
export function fits(actual: Release, { engine, version }: Release): boolean {
  const [parts, major] = [actual.version.split(".").map(Number), majorVersionParts(engine)];
  return engine === actual.engine && NUMERIC.test(version) &&
    version.split(".").map(Number).every((part, i) => i < major ? part === parts[i] : part <= parts[i]!);
}

/** What a create asks of its server. */
export type WantedRelease = Release & Pick<CreateRequest, "orNewer">;

/**
 * Returns a negative number, zero or a positive number if the major version of `actual` is older than, the same as
 * or newer than that of `version`. The MySQL version `8` is the same as 8.0 and as 8.4.
 */
export function compareMajor(actual: Release, version: string): number {
  const parts = actual.version.split(".").map(Number);
  const wanted = version.split(".", majorVersionParts(actual.engine)).map(Number);
  return wanted.map((part, i) => parts[i]! - part).find((difference) => difference !== 0) ?? 0;
}

/**
 * Returns whether `actual` has a newer major version that the create accepts instead. For example, a manifest still
 * says version 16 after all of the class's servers were upgraded to 18.
 */
export function mayStandIn(actual: Release, { engine, version, orNewer }: WantedRelease): boolean {
  if (orNewer === undefined || engine !== actual.engine || !NUMERIC.test(version)) return false;
  const isAllowed = orNewer.allowed?.some((allowed) => fits(actual, { engine, version: allowed })) ?? true;
  return isAllowed && compareMajor(actual, version) > 0;
}

/** Returns the error for a spec that none of the `releases` fits. `subject` names their class. */
export function noServer(subject: string, releases: readonly Release[], wanted: Release): ProviderError {
  const same = releases.filter(({ engine }) => engine === wanted.engine);
  // If no server has the wanted engine, another version alone would not help, so suggest an engine too.
  const [other] = same.length === 0 ? releases : [];
  const versions = releases.filter(({ engine }) => engine === (other ?? wanted).engine)
    .map(({ engine, version }) => version.split(".", majorVersionParts(engine)).join("."));
  const lacks = other ? `engine ${wanted.engine}` : `version ${printable(wanted.version, 63)}`;
  const text =
    `${subject} has no server with ${lacks}. Set ${other ? `spec.engine to ${other.engine} and ` : ""}` +
    `spec.version to ${[...new Set(versions)].toSorted().join(" or ")}, or choose another class`;
  return new ProviderError("rejected", text, { code: "InvalidParameter" });
}
