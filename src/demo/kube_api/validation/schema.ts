/**
 * Prunes, defaults and validates objects according to their OpenAPI schema.
 *
 * @module
 */
import { Ajv, type ErrorObject, type ValidateFunction } from "ajv";
import { equal } from "../../../util/equal.ts";
import { isObject } from "../../../util/json.ts";
import { type FieldError, invalidValue } from "../errors.ts";
import { childSchema, type Schema, splitPointer, valueAt } from "../types.ts";

/** Removes nulls and unknown fields in place. Returns the paths of the unknown fields. */
export function prune(value: unknown, schema: Schema, path: string[] = []): string[] {
  if (Array.isArray(value)) {
    return value.flatMap((item, i) => prune(item, schema.items ?? {}, [...path, `${i}`]));
  }
  if (!isObject(value)) return [];
  const unknown: string[] = [];
  for (const [key, item] of Object.entries(value)) {
    const child = childSchema(schema, key);
    if (child !== undefined) {
      if (item === null) delete value[key];
      unknown.push(...prune(item, child, [...path, key]));
    } else if (!schema["x-kubernetes-preserve-unknown-fields"]) {
      delete value[key];
      unknown.push(fieldPath([...path, key]));
    }
  }
  return unknown;
}

/** Formats a path as Kubernetes does, such as `status.conditions[0].type`. */
export function fieldPath(path: readonly string[]): string {
  return path.join(".").replace(/\.(\d+)(?=\.|$)/g, "[$1]");
}

const validators = new WeakMap<Schema, ValidateFunction>();

function validatorFor(schema: Schema): ValidateFunction {
  const validate = validators.get(schema) ?? new Ajv({
    allErrors: true,
    useDefaults: true,
    // Kubernetes schemas contain keywords and formats that are not part of JSON Schema.
    strict: false,
    validateSchema: false,
    logger: false,
    formats: {
      "date-time": /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i,
      byte: (text: string) => text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text),
      int32: { type: "number", validate: (value: number) => value === (value | 0) },
    },
  }).compile(schema);
  validators.set(schema, validate);
  return validate;
}

/**
 * Fills in defaults in place and returns the schema violations. As in Kubernetes, an update may keep an invalid
 * value that it does not change (validation ratcheting).
 */
export function defaultAndValidate(object: unknown, old: unknown, schema: Schema): FieldError[] {
  const validate = validatorFor(schema);
  validate(object);
  return (validate.errors ?? []).flatMap((error) => {
    const path = splitPointer(error.instancePath);
    const value = valueAt(object, ...path);
    return equal(value, valueAt(old, ...path)) ? [] : [toFieldError(error, path, value)];
  });
}

function toFieldError({ keyword, params, message }: ErrorObject, path: string[], value: unknown): FieldError {
  const field = fieldPath(path);
  switch (keyword) {
    case "required":
      return { field: fieldPath([...path, params.missingProperty]), message: "Required value" };
    case "enum": {
      const supported = params.allowedValues.map((item: unknown) => JSON.stringify(item)).join(", ");
      return {
        field,
        message: `Unsupported value: ${JSON.stringify(value)}: supported values: ${supported}`,
      };
    }
    case "type":
      return invalidValue(field, value, `must be of type ${params.type}`);
    default:
      return invalidValue(field, value, message ?? keyword);
  }
}
