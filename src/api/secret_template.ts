/**
 * Validates and expands the labels, annotations and extra keys that the spec adds to a Secret.
 *
 * @module
 */
import * as z from "zod";
import { MANAGED_BY } from "./constants.ts";
import { LABEL_KEY, LABEL_VALUE, SECRET_KEY } from "./formats.ts";
import { matching, notMatching, stringMap, text } from "./rules.ts";

/**
 * The Secret keys that an `extraKeys` value can reference as `$(NAME)`. `ca.crt` is excluded, because a few
 * copies of it could exceed the size limit of a Secret.
 */
const VARIABLES = [
  "type",
  "provider",
  "host",
  "port",
  "database",
  "username",
  "password",
  "uri",
  "jdbc-uri",
  "direct-uri",
  "sslmode",
  "owner",
];
const RESERVED_KEYS = [...VARIABLES, "ca.crt", "pending-password", "__proto__"];

/** These limits keep a Secret below the API server's size limits. */
const MAX_ENTRIES = 32;
const MAX_VALUE_LENGTH = 2048;
const MAX_REFERENCES = 16;

/** Matches the escape `$$(`, a reference `$(name)`, or an unclosed `$(`. */
const TOKEN = /\$\$\(|\$\((?:([^()]*)\))?/g;
const ESCAPE = "$$(";

/** Replaces each `$(name)` in one pass, so a value is never expanded again. A missing value becomes empty. */
export function expand(template: string, values: Readonly<Record<string, string | undefined>>): string {
  return template.replace(TOKEN, (token, name: string) => token === ESCAPE ? "$(" : values[name] ?? "");
}

/** Returns a pattern that matches exactly these names. */
function oneOf(names: readonly string[]): RegExp {
  return new RegExp(`^(${names.join("|").replaceAll(".", "\\.")})$`);
}

const METADATA_KEYS = [
  LABEL_KEY,
  notMatching(/^[^/]{254,}\//, "the domain of a key must have at most 253 characters"),
  notMatching(
    /(^|\.)((db|crd)\.my\.domain|kubernetes\.io|k8s\.io)\//,
    "keys in the domains db.my.domain, crd.my.domain, kubernetes.io and k8s.io are reserved, except in app.kubernetes.io",
    /^app\.kubernetes\.io\//,
  ),
  notMatching(oneOf([MANAGED_BY]), `the key ${MANAGED_BY} is reserved for the operator`),
];

/** Schema of a Secret's additional labels. */
export const labelsSchema = stringMap({
  maxEntries: MAX_ENTRIES,
  keys: METADATA_KEYS,
  values: text(63, LABEL_VALUE),
});

/** Schema of a Secret's additional annotations. */
export const annotationsSchema = stringMap({
  maxEntries: MAX_ENTRIES,
  keys: METADATA_KEYS,
  values: z.string().max(MAX_VALUE_LENGTH),
});

/** Schema of a Secret's additional keys, whose values are templates for {@linkcode expand}. */
export const extraKeysSchema = stringMap({
  maxEntries: MAX_ENTRIES,
  keys: [
    SECRET_KEY,
    notMatching(/^\.$|^\.\./, "a key must not be a dot or start with two dots"),
    notMatching(
      oneOf(RESERVED_KEYS),
      `the keys ${RESERVED_KEYS.join(", ")} are reserved for the operator. Use another, such as DB_PASSWORD`,
    ),
  ],
  values: text(
    MAX_VALUE_LENGTH,
    // A template consists of other characters, dollar signs that start nothing, escapes and references.
    matching(
      new RegExp(String.raw`^([^$]|\$+[^$(]|\$\$+\(|\$\((${VARIABLES.join("|")})\))*\$*$`),
      `a reference must be $(NAME) with one of: ${VARIABLES.join(", ")}. Write $$( for a literal $(`,
    ),
    {
      cel: (subject) => `size(${subject}.replace('${ESCAPE}', '_').split('$(')) <= ${MAX_REFERENCES + 1}`,
      holds: (value) => value.replaceAll(ESCAPE, "_").split("$(").length <= MAX_REFERENCES + 1,
      message: `a value can have at most ${MAX_REFERENCES} references`,
    },
  ),
});
