/**
 * Settings: the provider-specific values, as strings, that a resource chooses for its own database.
 *
 * @module
 */
import type * as z from "zod";
import type { ExternalDatabaseSpec } from "./schema.ts";

/** A setting that a class can list in `allowed.parameters`, and a resource can then set in `spec.parameters`. */
export interface Setting {
  /** Parses a value. The result must print as that value, because drift is found by comparing text. */
  readonly schema: z.ZodType;
  /** Whether the result may be another name for the value. `isSameSetting` must then know both names. */
  readonly hasAliases?: boolean;
  /** Returns why a valid value does not fit the rest of the spec, if it does not. */
  readonly conflict?: (value: string, spec: ExternalDatabaseSpec) => string | undefined;
}

/** A provider's per-database settings, by name. */
export type Settings = Readonly<Record<string, Setting>>;

/** Returns why a provider does not accept a value, if it does not. Without a value, checks only the name. */
export function settingProblem(
  settings: Settings = {},
  name: string,
  value?: string,
  spec?: ExternalDatabaseSpec,
): string | undefined {
  if (!Object.hasOwn(settings, name)) {
    return `the provider's per-database parameters are: ${Object.keys(settings).join(", ") || "none"}`;
  }
  if (value === undefined) return undefined;
  const { schema, hasAliases, conflict } = settings[name]!;
  const { data, error } = schema.safeParse(value);
  if (error !== undefined) return error.issues[0]?.message;
  return hasAliases || String(data) === value
    ? spec && conflict?.(String(data), spec)
    : `write it as "${data}"`;
}
