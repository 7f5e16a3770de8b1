/**
 * Generates the CustomResourceDefinitions from the Zod schemas. The generator rejects non-structural schemas,
 * which would otherwise fail only when the CRD is applied.
 *
 * @module
 */
import * as z from "zod";
import type { ProviderSummary } from "./class_rules.ts";
import { classSpecSchemaFor, classStatusSchema } from "./class_schema.ts";
import { CLASS_KIND, CLASS_PLURAL, GROUP, KIND, PLURAL, VERSION } from "./constants.ts";
import { ROOT_VALIDATIONS } from "./creation_rules.ts";
import { specRequired } from "./rules.ts";
import { specSchema, statusSchema } from "./schema.ts";

type Json = Readonly<Record<string, unknown>>;

/** Keywords that are valid in a structural schema and are copied unchanged. */
const KEPT = new Set([
  ...["type", "description", "enum", "required", "default", "format", "minLength", "maxLength"],
  ...["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minItems", "maxItems"],
  ...["minProperties", "maxProperties", "nullable"],
]);

/** The minimums and maximums that Zod adds to every integer type. The CRD omits them. */
const EMPTY_BOUNDS: ReadonlySet<unknown> = new Set([
  ...[Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER, -(2 ** 31), 2 ** 31 - 1],
]);

/**
 * Converts a Zod schema to a structural OpenAPI schema.
 * @throws If the schema uses a feature that the API server rejects, such as unions or strict objects,
 * or if it has a pattern.
 */
export function structuralSchema(schema: z.ZodType): Json {
  const { $schema: _, ...root } = z.toJSONSchema(schema, { target: "openapi-3.0", io: "input" }) as Json;
  return structural(root, "");
}

function structural(node: Json, path: string): Json {
  const refuse = (what: string): never => {
    throw new Error(`Cannot generate the CRD: ${path === "" ? "the schema" : `"${path}"`} ${what}`);
  };
  if (typeof node["type"] !== "string") refuse("has no single type, which a structural schema needs");
  const result: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(node)) {
    if (key === "properties") {
      const fields = Object.entries(value as Record<string, Json>);
      result[key] = Object.fromEntries(
        fields.map(([name, field]) => [name, structural(field, `${path}.${name}`)]),
      );
    } else if (key === "items") {
      result[key] = structural(value as Json, `${path}[]`);
    } else if (
      key === "additionalProperties" && typeof value === "object" && node["properties"] === undefined
    ) {
      result[key] = structural(value as Json, `${path}.*`);
    } else if ((key === "minimum" || key === "maximum") && EMPTY_BOUNDS.has(value)) {
      if (Math.abs(value as number) < 2 ** 32) result["format"] = "int32";
    } else if (key === "pattern") {
      refuse(`has the pattern ${value}, which users would see in errors. Use a rule with a message`);
    } else if (KEPT.has(key) || key.startsWith("x-kubernetes-")) {
      result[key] = value;
    } else {
      refuse(`uses "${key}", which structural schemas do not allow`);
    }
  }
  if (node["type"] === "array") result["x-kubernetes-list-type"] ??= "atomic";
  if (node["format"] === "date-time") result["maxLength"] ??= 64;
  return result;
}

/** One column of `kubectl get`. */
function column(name: string, jsonPath: string, type = "string", more: Json = {}): Json {
  return { name, type, jsonPath, ...more };
}

/** A column of `kubectl get -o wide`. */
function wide(description: string): Json {
  return { priority: 1, description };
}

function condition(type: string, field: string): string {
  return `.status.conditions[?(@.type=="${type}")].${field}`;
}

/** The API server prints only the first match, so the operator writes conditions in order of importance. */
const PROBLEM = '.status.conditions[?(@.status!="True")]';
const REASON = column("Reason", `${PROBLEM}.reason`, "string", {
  description: "Reason of the first condition that is not True. Empty if all is well",
});
const MESSAGE = column("Message", `${PROBLEM}.message`, "string", wide("Message of that condition"));

/** The parts that differ between the two CRDs. */
interface Definition {
  readonly kind: string;
  readonly plural: string;
  readonly shortName: string;
  readonly scope: "Namespaced" | "Cluster";
  readonly columns: readonly Json[];
  readonly description: string;
  readonly properties: Json;
  readonly rules: readonly Json[];
}

function definition(
  { kind, plural, shortName, scope, columns, description, ...schema }: Definition,
): Json {
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${GROUP}` },
    spec: {
      group: GROUP,
      names: {
        kind,
        listKind: `${kind}List`,
        plural,
        singular: kind.toLowerCase(),
        shortNames: [shortName],
        categories: ["databases"],
      },
      scope,
      versions: [{
        name: VERSION,
        served: true,
        storage: true,
        subresources: { status: {} },
        additionalPrinterColumns: columns,
        schema: {
          openAPIV3Schema: {
            type: "object",
            description,
            properties: schema.properties,
            "x-kubernetes-validations": schema.rules,
          },
        },
      }],
    },
  };
}

/**
 * Tells the API server how long a name is, which keeps the estimated cost of the rules that read it within the
 * budget. The limit counts only if all of these fields are declared.
 */
const NAME = { type: "string", maxLength: 253 };
const OBJECT_FIELDS = {
  apiVersion: NAME,
  kind: NAME,
  metadata: { type: "object", properties: { name: NAME, generateName: NAME } },
};

/** Returns the ExternalDatabase CRD. */
export function customResourceDefinition(): Json {
  return definition({
    kind: KIND,
    plural: PLURAL,
    shortName: "edb",
    scope: "Namespaced",
    columns: [
      column("Engine", ".spec.engine"),
      column("Version", ".status.observed.version", "string", {
        description: "Version that the database runs",
      }),
      column("Size", ".spec.sizeGb", "integer", { description: "Requested storage size in GiB" }),
      column("Used", ".status.observed.used", "string", {
        description: "Used storage, on PostgreSQL and MySQL servers",
      }),
      column("State", ".status.state"),
      column("Ready", condition("Ready", "status")),
      REASON,
      column("Backup", ".status.lastBackupAt", "date", { description: "Age of the last backup" }),
      column("Age", ".metadata.creationTimestamp", "date"),
      column(
        "Synced",
        condition("Synced", "status"),
        "string",
        wide("Whether the database matches the spec"),
      ),
      column("Class", ".status.className", "string", wide("Class that manages the database")),
      column("Endpoint", ".status.endpoint", "string", wide("Host and port of the database")),
      column("ProviderId", ".status.providerId", "string", wide("ID of the database at the provider")),
      MESSAGE,
    ],
    description:
      "ExternalDatabase represents a database in a cloud or on a server outside the cluster. The operator creates the database, keeps it in sync with the spec, and applies the deletion policy when the resource is deleted.",
    properties: {
      ...OBJECT_FIELDS,
      spec: {
        ...structuralSchema(specSchema),
        description: "Desired state of the database.",
      },
      status: {
        ...structuralSchema(statusSchema),
        description: "Observed state of the database. Set by the operator.",
        // Give every new resource a status. A JSON patch cannot add a field to a status that does not exist,
        // and Helm and Flux consider a resource without a status ready.
        default: { observedGeneration: 0 },
      },
    },
    rules: ROOT_VALIDATIONS,
  });
}

/** Returns the ExternalDatabaseClass CRD. */
export function classResourceDefinition(providers: readonly ProviderSummary[]): Json {
  return definition({
    kind: CLASS_KIND,
    plural: CLASS_PLURAL,
    shortName: "edbclass",
    scope: "Cluster",
    columns: [
      column("Provider", ".spec.provider"),
      column("Default", ".metadata.annotations.db\\.my\\.domain/is-default-class"),
      column("Accepted", condition("Accepted", "status")),
      column("Ready", condition("Ready", "status")),
      // A ready class can have conditions that only warn. They must not look like a fault.
      column("Reason", condition("Ready", "reason")),
      column("Age", ".metadata.creationTimestamp", "date"),
      column("Account", ".status.account", "string", wide("ID of the provider account")),
      column("Message", condition("Ready", "message"), "string", wide("Message of the Ready condition")),
    ],
    description:
      `ExternalDatabaseClass defines a provider account, its credentials, and the limits and defaults for its databases. Resources without spec.className use the class annotated with db.my.domain/is-default-class: "true".`,
    properties: {
      spec: {
        ...structuralSchema(classSpecSchemaFor(providers)),
        description: "Provider, credentials, limits and defaults of the class.",
      },
      status: {
        ...structuralSchema(classStatusSchema),
        description: "Observed state of the class. Set by the operator.",
        default: { observedGeneration: 0 },
      },
    },
    rules: [specRequired("provider")],
  });
}
