/** The result of inspecting the source of a copy or a restore. @module */
import type { Contents } from "./fidelity.ts";
import type { Forcing } from "./row_security.ts";
import type { SourceSettings } from "./settings.ts";
import type { Sharing } from "./sharing.ts";

/** What a source holds. */
export interface Description {
  readonly major: number;
  readonly namespace: string | undefined;
  readonly contents: Contents;
  readonly sharing: Sharing;
  /** The first few types that were created in it. */
  readonly types: readonly string[];
  readonly users: readonly string[];
  readonly settings: SourceSettings;
  readonly forcing: Forcing;
  /** What a database that is filled from it lacks. */
  readonly notices: readonly string[];
  /** What loading its dump changes, in a restore too. */
  readonly loadNotices: readonly string[];
}
