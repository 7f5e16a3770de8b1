/**
 * API errors, with the status codes, reasons and wording of kube-apiserver.
 *
 * @module
 */
import { qualifiedName, type Resource } from "./resources/resource.ts";
import type { JsonObject } from "./types.ts";

/** A failed request. It serializes to a `Status` object. */
export class ApiError extends Error {
  constructor(
    readonly code: number,
    readonly reason: string,
    message: string,
    readonly details?: JsonObject,
  ) {
    super(message);
  }

  toJSON(): JsonObject {
    const { code, reason, message, details } = this;
    return {
      kind: "Status",
      apiVersion: "v1",
      metadata: {},
      status: "Failure",
      message,
      reason,
      details,
      code,
    };
  }
}

/** A validation error in one field. */
export interface FieldError {
  readonly field: string;
  readonly message: string;
}

/** Returns the error for a malformed request. */
export function badRequest(message: string): ApiError {
  return new ApiError(400, "BadRequest", message);
}

/** Returns the error for a request that is not allowed. */
export function forbidden(message: string, details?: JsonObject): ApiError {
  return new ApiError(403, "Forbidden", message, details);
}

/** Returns the error for an object that does not exist. */
export function notFound(resource: Resource, name: string): ApiError {
  const details = { name, group: resource.group, kind: resource.plural };
  return new ApiError(404, "NotFound", `${qualifiedName(resource)} "${name}" not found`, details);
}

/** Returns the error for a write whose UID or resource version is out of date. */
export function conflict(resource: Resource, name: string): ApiError {
  const message = `Operation cannot be fulfilled on ${qualifiedName(resource)} "${name}": ` +
    "the object has been modified; please apply your changes to the latest version and try again";
  return new ApiError(409, "Conflict", message);
}

/** Returns the error for an object that fails validation. */
export function invalid({ kind, group }: Resource, name: string, causes: readonly FieldError[]): ApiError {
  const list = causes.map(({ field, message }) => `${field}: ${message}`).join(", ");
  const subject = `${kind}${group && `.${group}`} ${JSON.stringify(name)}`;
  const message = `${subject} is invalid: ${causes.length > 1 ? `[${list}]` : list}`;
  return new ApiError(422, "Invalid", message, { name, group, kind, causes });
}

/** Returns a field error that quotes the value, unless the value is an object or an array. */
export function invalidValue(field: string, value: unknown, detail: string): FieldError {
  const quoted = typeof value === "object" ? "" : `${JSON.stringify(value)}: `;
  return { field, message: `Invalid value: ${quoted}${detail}` };
}
