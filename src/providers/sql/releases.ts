/**
 * Matches the engine and version of a spec with those of SQL servers.
 *
 * @module
 */
import { majorVersionParts } from "../../api/engines.ts";
import { printable } from "../classify.ts";
import { ProviderError } from "../provider.ts";

/** An engine and its version, such as `16.14` or `8.4.3`. */
export interface Release {
  readonly engine: string;
  readonly version: string;
}

/** Returns whether `actual` has the wanted engine and major version, and at least the wanted minor version. */
export function fits(actual: Release, { engine, version }: Release): boolean {
  const [parts, major] = [actual.version.split(".").map(Number), majorVersionParts(engine)];
  return engine === actual.engine && /^\d+(\.\d+)*$/.test(version) &&
    version.split(".").map(Number).every((part, i) => i < major ? part === parts[i] : part <= parts[i]!);
}

/** Returns the error for a spec that none of the `releases` fits. `subject` names their class. */
export function noServer(subject: string, releases: readonly Release[], wanted: Release): ProviderError {
  const same = releases.filter(({ engine }) => engine === wanted.engine);
  const [other] = same.length === 0 ? releases : [];
  const versions = releases.filter(({ engine }) => engine === (other ?? wanted).engine)
    .map(({ engine, version }) => version.split(".", majorVersionParts(engine)).join("."));
  const lacks = other ? `engine ${wanted.engine}` : `version ${printable(wanted.version, 63)}`;
  const text =
    `${subject} has no server with ${lacks}. Set ${other ? `spec.engine to ${other.engine} and ` : ""}` +
    `spec.version to ${[...new Set(versions)].toSorted().join(" or ")}, or choose another class`;
  return new ProviderError("rejected", text, { code: "InvalidParameter" });
}
