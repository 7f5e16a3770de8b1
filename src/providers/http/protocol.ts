/**
 * The requests, responses and errors of docs/cloud-api.md.
 *
 * @module
 */
import * as z from "zod";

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

/** A value of {@linkcode createBody}. `sizeGb` is in GiB. */
export type CreateBody = Readonly<z.infer<typeof createBody>>;

/** A value of {@linkcode modifyBody}. A tag set to `null` is removed. */
export type ModifyBody = Readonly<z.infer<typeof modifyBody>>;

/** A request as plain data, which can be queued and saved. */
export type CloudCall =
  | { readonly verb: "info" }
  | { readonly verb: "get"; readonly id: string }
  | {
    readonly verb: "list";
    readonly tags: readonly (readonly [string, string])[];
    readonly limit?: number | undefined;
    readonly pageToken?: string | undefined;
  }
  | { readonly verb: "create"; readonly body: CreateBody }
  | { readonly verb: "modify"; readonly id: string; readonly body: ModifyBody }
  | { readonly verb: "delete"; readonly id: string; readonly finalSnapshot?: string | undefined };

/** A database in an API response. `state` can be a nonstandard value such as `storage-full`. */
export interface DatabaseView {
  readonly id: string;
  readonly name: string;
  readonly engine: string;
  readonly version: string;
  readonly sizeGb: number;
  readonly usedGb?: number;
  readonly state: string;
  readonly endpoint?: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly createdAt: string;
  readonly updatedAt: string;
  /**
   * The idempotency key of the create request. Null if it had none, and absent if the cloud does not support
   * idempotency keys.
   */
  readonly clientToken?: string | null;
  readonly pending?: { readonly version?: string; readonly sizeGb?: number };
  readonly deletionProtection?: boolean;
}

/** The body of a list response. */
export interface PageView {
  readonly items: readonly DatabaseView[];
  readonly nextPageToken?: string;
}

/** The response of `GET /v1`, which describes the cloud account and its capabilities. */
export interface InfoView {
  readonly account: string;
  readonly clientTokens: boolean;
  readonly readLagSeconds: number;
  readonly effectBoundSeconds: number;
  readonly passwords: "always" | "asked" | "never";
  readonly snapshots: boolean;
  readonly deletionProtection?: true;
}

/** The HTTP status, code and message of an error response. */
export interface ErrorResponse {
  readonly status: number;
  readonly code: string;
  readonly message: string;
  /** The value of the `Retry-After` header. */
  readonly retryAfterSeconds?: number | undefined;
}

/** A successful response or an error response. */
export type CloudResponse =
  | { readonly status: number; readonly body: unknown; readonly error?: undefined }
  | { readonly status: number; readonly error: ErrorResponse };

/** An error that the cloud API server sends to the client as an HTTP error response. */
export class CloudApiError extends Error {
  override readonly name = "CloudApiError";
  constructor(readonly details: ErrorResponse) {
    super(details.message);
  }
}

/** Makes the cloud API server drop the connection without a response, to simulate a network failure. */
export class ConnectionLostError extends Error {
  override readonly name = "ConnectionLostError";
}

/** Creates a 400 `InvalidParameter` error. */
export function invalid(message: string): CloudApiError {
  return new CloudApiError({ status: 400, code: "InvalidParameter", message });
}

/** Creates a 409 error. */
export function conflict(code: string, message: string): CloudApiError {
  return new CloudApiError({ status: 409, code, message });
}

/** Creates a 404 `NotFound` error for a database. */
export function notFound(id: string): CloudApiError {
  return new CloudApiError({ status: 404, code: "NotFound", message: `Database ${id} does not exist` });
}
