/**
 * Reads and validates request bodies of the cloud API.
 *
 * @module
 */
import type { Context } from "hono";
import * as z from "zod";
import { tryParseJson } from "../../util/json.ts";
import { invalid } from "../http/protocol.ts";
import { InvalidResponseError, readText } from "../response_body.ts";

/** Maximum size of a request body in bytes. */
const MAX_BODY = 1_000_000;

/** Validates the body of a request. Throws 400 `InvalidParameter`, naming the field. */
export function checkBody<T>(schema: z.ZodType<T>, body: unknown): T {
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
