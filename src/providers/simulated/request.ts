/**
 * Reads and validates request bodies of the cloud API.
 *
 * @module
 */
import type { Context } from "hono";
import * as z from "zod";
import { tryParseJson } from "../../util/json.ts";
import { type CreateBody, invalid, type ModifyBody } from "../http/protocol.ts";
import { InvalidResponseError, readText } from "../http/response.ts";

/** Maximum size of a request body in bytes. */
const MAX_BODY = 1_000_000;

const key = z.string().min(1).max(128);
const version = z.string().regex(/^[0-9A-Za-z][0-9A-Za-z._+-]{0,62}$/);
const sizeGb = z.int32().min(1).max(65_536);

/** The schema of a request to create a database. */
export const createBody = z.object({
  name: z.string().min(1).max(255),
  engine: z.string().regex(/^[A-Za-z][A-Za-z0-9-]{0,62}$/),
  version,
  sizeGb,
  tags: z.record(key, z.string().max(1024)).optional(),
  clientToken: z.string().min(1).max(255).optional(),
  masterUsername: z.string().min(1).max(63).optional(),
  masterPassword: z.string().min(1).max(255).optional(),
  deletionProtection: z.boolean().optional(),
});

/** The schema of a request to change a database. */
export const modifyBody = z.object({
  sizeGb: sizeGb.optional(),
  version: version.optional(),
  tags: z.record(key, z.string().max(1024).nullable()).optional(),
  masterPassword: z.string().min(1).max(255).optional(),
  deletionProtection: z.boolean().optional(),
});

/** Validates the body of a create request. Throws 400 `InvalidParameter`, naming the field. */
export function checkCreate(body: unknown): CreateBody {
  return check(createBody, body);
}

/** Validates the body of a modify request. Throws 400 `InvalidParameter`, naming the field. */
export function checkModify(body: unknown): ModifyBody {
  return check(modifyBody, body);
}

function check<T>(schema: z.ZodType<T>, body: unknown): T {
  const result = schema.safeParse(body);
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  throw invalid(`${issue?.path.join(".") || "The body"}: ${issue?.message ?? "is not valid"}`);
}

/** Parses the body as a JSON object. The backend validates the fields. */
export async function readBody<T>(request: Request): Promise<T> {
  const text = await readText(request, MAX_BODY).catch((error: unknown) => {
    throw error instanceof InvalidResponseError
      ? invalid(`The body is larger than ${MAX_BODY} bytes`)
      : error;
  });
  const json = tryParseJson(text);
  if (json === undefined) throw invalid("The body is not JSON");
  if (typeof json !== "object" || json === null) throw invalid("The body is not a JSON object");
  return json as T;
}

/** Returns the API's error response for an unknown path or method. */
export function noRoute(c: Context): Response {
  return c.json({ error: { code: "NotFound", message: `No route for ${c.req.method} ${c.req.path}` } }, 404);
}
