/**
 * Generates docs/reference/crds.md from the CRD schemas.
 *
 * @module
 */
import { classResourceDefinition, customResourceDefinition } from "../../src/api/crd.ts";
import { code, codes, generatedFrom, page, table } from "./markdown.ts";
import { PROVIDERS } from "../../src/providers/index.ts";

/** The part of an OpenAPI schema that the page uses. */
interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema;
  readonly required?: readonly string[];
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxItems?: number;
  readonly maxProperties?: number;
  readonly format?: string;
}

interface Definition {
  readonly spec: {
    readonly group: string;
    readonly scope: string;
    readonly names: {
      readonly kind: string;
      readonly plural: string;
      readonly shortNames: readonly string[];
      readonly categories: readonly string[];
    };
    readonly versions: readonly {
      readonly name: string;
      readonly schema: { readonly openAPIV3Schema: Schema };
    }[];
  };
}

/** The objects whose fields the page does not list, and what it says instead. */
const UNLISTED: Readonly<Record<string, string>> = {
  "users[].secretRef": "It has the fields of `connectionSecretRef`. The default name is `<name>-<user>`.",
  "transferHistory": "Each has the fields of `transfer` that describe the result.",
  "userBindings": "Each has the fields of `binding`, and the name in spec.users as `user`.",
  "allowed.namespaceSelector": "It is a standard label selector.",
  "copyGrants[].targetNamespaceSelector": "It is a standard label selector.",
  "conditions": "They have the standard fields.",
  "internal": "They are not listed here.",
};

/** Returns the API reference. */
export function crdsPage(): string {
  const definitions = [
    customResourceDefinition(),
    classResourceDefinition(PROVIDERS),
  ] as unknown as Definition[];
  return page(
    generatedFrom("src/api/"),
    "# API reference",
    "`kubectl explain` shows the same descriptions, and `kubectl apply --dry-run=server` checks a manifest against all rules of the [CRDs](../../crds). " +
      "For the rules behind the fields, see [Databases](databases.md) and [Classes](classes.md).",
    ...definitions.flatMap(kind),
  );
}

function kind({ spec }: Definition): string[] {
  const [version] = spec.versions;
  if (version === undefined) throw new Error(`${spec.names.kind} has no version`);
  const { openAPIV3Schema: schema } = version.schema;
  const { kind, plural, shortNames, categories } = spec.names;
  return [
    `## ${kind}`,
    schema.description ?? "",
    table(["Property", "Value"], [
      ["apiVersion", code(`${spec.group}/${version.name}`)],
      ["Resource names", codes([plural, ...shortNames])],
      ["Categories", codes(categories)],
      ["Scope", spec.scope],
    ]),
    ...["spec", "status"].flatMap((part) => {
      const section = schema.properties?.[part];
      return section === undefined ? [] : [
        `### ${kind}: ${part}`,
        section.description ?? "",
        table(["Field", "Type", "Description"], fields(section, "")),
      ];
    }),
  ];
}

function fields(schema: Schema, path: string): string[][] {
  return Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const fieldPath = `${path}${name}`;
    const required = schema.required?.includes(name) ? ", required" : "";
    const nameAndType = [code(fieldPath), `${typeOf(field)}${required}`];
    const { description = "" } = field;
    if (fieldPath in UNLISTED) return [[...nameAndType, `${description} ${UNLISTED[fieldPath]}`]];
    return [
      [...nameAndType, description],
      ...fields(field, `${fieldPath}.`),
      ...(field.items === undefined ? [] : fields(field.items, `${fieldPath}[].`)),
    ];
  });
}

function typeOf(schema: Schema): string {
  if (schema.enum !== undefined) return codes(schema.enum);
  const type = schema.items !== undefined
    ? `list of ${schema.items.type ?? "object"}`
    : schema.additionalProperties !== undefined
    ? `map of ${schema.additionalProperties.type ?? "object"}`
    : schema.format === "date-time"
    ? "time"
    : schema.type ?? "";
  return `${type}${bounds(schema)}`;
}

function bounds({ minimum, maximum, maxItems, maxProperties }: Schema): string {
  if (minimum !== undefined && maximum !== undefined) return `, ${minimum} to ${maximum}`;
  const maxEntries = maxItems ?? maxProperties;
  return maxEntries === undefined ? "" : `, at most ${maxEntries} entries`;
}
