/**
 * Flags of the `statechart` command.
 *
 * @module
 */
import type { Flag, FlagValues } from "./flag.ts";
import type { StatechartOfOptions } from "../commands/statechart_of.ts";
import { httpUrl, resourceName } from "./values.ts";

/** Parsed options of the `statechart` command. */
export interface StatechartOptions {
  readonly format: "mermaid" | "svg" | "json";
  /** The state whose nested states to draw, such as `Drifted.missing`. Defaults to the top-level states. */
  readonly state?: string | undefined;
  /** If set, prints this resource's state and history instead of the whole chart. */
  readonly of?: StatechartOfOptions | undefined;
}

/** Flags of `statechart`. */
export const STATECHART_FLAGS: readonly Flag[] = [
  {
    name: "format",
    value: "format",
    choices: ["mermaid", "svg", "json"],
    default: "mermaid",
    description: "output format",
  },
  {
    name: "state",
    value: "path",
    description: "open one state, such as Deleting, Drifted.missing or connectionSecret",
  },
  {
    name: "of",
    value: "namespace/name",
    parse: resourceName,
    description: "show this resource's current state and history from a running operator",
  },
  {
    name: "url",
    value: "url",
    default: "http://127.0.0.1:8080",
    parse: httpUrl,
    description: "URL of the operator's dashboard (with --of)",
  },
  {
    name: "token-file",
    value: "file",
    description: "file with a bearer token, if the operator uses --http-auth (with --of)",
  },
  {
    name: "ca-file",
    value: "file",
    description: "additional CA certificates to trust, in PEM format (with --of and an https URL)",
  },
];

/**
 * Converts flag values to options.
 *
 * @throws {Error} If a flag requires another flag that is not set.
 */
export function toStatechartOptions(values: FlagValues): StatechartOptions {
  const of = values["of"] as { readonly namespace: string; readonly name: string } | undefined;
  const url = values["url"] as string;
  const tokenFile = values["token-file"] as string | undefined;
  const caFile = values["ca-file"] as string | undefined;
  for (const flag of ["token-file", "ca-file"]) {
    if (of === undefined && values[flag] !== undefined) {
      throw new Error(`--${flag} requires --of`);
    }
  }
  if (caFile !== undefined && !url.startsWith("https:")) {
    throw new Error(
      "--ca-file requires an https:// URL in --url",
    );
  }
  return {
    format: values["format"] as StatechartOptions["format"],
    state: values["state"] as string | undefined,
    ...(of === undefined ? {} : { of: { ...of, url, tokenFile, caFile } }),
  };
}
