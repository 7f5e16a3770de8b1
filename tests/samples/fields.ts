/**
 * Lists the fields of everything that is stored, because no sample can have each optional part.
 *
 * @module
 */
import * as z from "zod";
import { classSpecSchemaFor } from "../../src/api/class_schema.ts";
import { ANNOTATION, SECRET_ANNOTATION, TAG } from "../../src/api/constants.ts";
import { specSchema, statusSchema } from "../../src/api/schema.ts";
import { DISMISSAL, END_MARKER, FILES } from "../../src/backups/layout.ts";
import { descriptionSchema, manifestSchema, schemaOf } from "../../src/backups/manifest.ts";
import { PROVIDERS } from "../../src/providers/index.ts";
import { recordSchema as mysqlRecord } from "../../src/providers/mysql/record.ts";
import { detailsSchema } from "../../src/providers/postgres/backup/description.ts";
import { recordSchema as postgresRecord } from "../../src/providers/postgres/record.ts";

type JsonSchema = z.core.JSONSchema.JSONSchema;

/** A field of a stored object, or the items of a list or a map. */
interface Field {
  readonly path: string;
  readonly parent: string;
  readonly isRequired: boolean;
  /** The JSON types that it accepts, or `TYPE=VALUE` for each member of an enum. */
  readonly accepts: readonly string[];
}

function mapWithKeys(names: Readonly<Record<string, string>>): z.ZodType {
  return z.object(Object.fromEntries(Object.values(names).map((key) => [key, z.string().optional()])));
}

const SCHEMAS = {
  manifest: manifestSchema,
  description: descriptionSchema.extend({ details: detailsSchema }),
  trial: schemaOf(FILES.trial)!,
  endMarker: schemaOf(END_MARKER)!,
  dismissal: schemaOf(DISMISSAL)!,
  postgresRecord,
  mysqlRecord,
  tags: mapWithKeys(TAG),
  annotations: mapWithKeys(ANNOTATION),
  secretAnnotations: mapWithKeys(SECRET_ANNOTATION),
  spec: specSchema,
  status: statusSchema,
  classSpec: classSpecSchemaFor(PROVIDERS),
};

function fieldsOf(schema: JsonSchema, path: string, parent: string, isRequired: boolean): Field[] {
  const variants = schema.anyOf ?? schema.oneOf ?? [schema];
  const accepts = variants.flatMap(({ type = "any", const: only, enum: members }) =>
    (only === undefined ? members : [only])?.map((value) => `${type}=${value}`) ?? type
  );
  const children = variants.flatMap((variant) => {
    const { properties, prefixItems, items, additionalProperties, required = [] } = variant;
    const each = properties === undefined ? items ?? additionalProperties : undefined;
    return Object.entries({ ...properties, ...prefixItems, "*": each })
      .filter(([, child]) => typeof child === "object")
      .flatMap(([key, child]) =>
        fieldsOf(child as JsonSchema, `${path}.${key}`, path, required.includes(key))
      );
  });
  return [{ path, parent, isRequired, accepts }, ...children];
}

function currentFields(): Field[] {
  return Object.entries(SCHEMAS).flatMap(([name, schema]) =>
    fieldsOf(z.toJSONSchema(schema, { io: "input" }), name, "", false)
  );
}

/** Lists every field that the operator can store, one per line, such as `manifest.dataTime required string`. */
export function listFields(): string {
  return currentFields().map(({ path, isRequired, accepts }) =>
    `${path} ${isRequired ? "required" : "optional"} ${accepts.join(" ")}\n`
  ).join("");
}

/** Returns why today's schemas would refuse or ignore data that has the fields in a `fields.txt`. */
export function incompatibilities(list: string): string[] {
  const stored = new Map(
    list.trim().split("\n").map((line) => {
      const [path = "", presence, ...accepts] = line.split(" ");
      return [path, { isRequired: presence === "required", accepts }];
    }),
  );
  const current = new Map(currentFields().map((field) => [field.path, field]));
  const problems: string[] = [];
  for (const { path, parent, isRequired } of current.values()) {
    if (isRequired && stored.has(parent) && !stored.get(path)?.isRequired) {
      problems.push(`${path} needs a default, because stored data can lack it`);
    }
  }
  for (const [path, { accepts }] of stored) {
    const accepted = current.get(path)?.accepts ?? [];
    const refused = accepts.filter((each) =>
      !accepted.includes(each) && !accepted.includes(each.split("=")[0]!)
    );
    if (refused.length > 0) problems.push(`${path} must still be read as ${refused.join(" or ")}`);
  }
  return problems;
}
