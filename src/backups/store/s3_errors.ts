/**
 * Explains a failed S3 request. The server's own text is left out, because it can quote an access key, and because a
 * request ID or a port in it would change the status on each attempt.
 *
 * @module
 */
import { connectionFailure } from "../../providers/transport.ts";
import { messageOf } from "../../util/text.ts";
import { DeadlineError } from "../../util/wait.ts";
import { BucketError } from "../bucket.ts";
import type { S3Location } from "./location.ts";
import { ConnectionError } from "./s3_client.ts";

const SECRET = "in the Secret of spec.backups";
const CHECK_SERVER = `check the S3 server, and AWS_ENDPOINT_URL ${SECRET}`;
const CHECK_SESSION =
  "check that the role allows sessions of 12 hours, and that its STS belongs to this S3 server";
const CHECK_KEYS =
  `check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, for temporary keys, AWS_SESSION_TOKEN ${SECRET}`;
const CHECK_ENCRYPTION =
  "Also check that spec.backups.serverSideEncryption and kmsKeyId are as the bucket demands";

/** What S3 answers to a read of an object that is archived, or that its writer stored with a key of its own (SSE-C). */
const SEALED = ["InvalidObjectState", "InvalidRequest"];

/** Returns the error for a request that needs the IAM permission `action`. */
export function explainS3Error(cause: unknown, location: S3Location, action: string): BucketError {
  if (cause instanceof BucketError) return cause;
  if (action === "s3:GetObject" && cause instanceof Error && SEALED.includes(cause.name)) {
    const message = "An object of the backup is archived, or has another writer's key. Use another backup.";
    return new BucketError("unreadable", message, { cause });
  }
  const { bucket } = location;
  const [problem, fix] = cause instanceof ConnectionError
    ? unanswered(cause.cause)
    : answered(cause, action, location);
  return new BucketError("unavailable", `The bucket ${bucket} ${problem}. An administrator must ${fix}.`, {
    cause,
  });
}

function unanswered(cause: unknown): [string, string] {
  if (cause instanceof Deno.errors.NotCapable) {
    return [
      "is on a host that the operator may not connect to",
      "add its host and port to the Helm value allowNet",
    ];
  }
  // `fetch` tells a certificate's fault from others only in its text.
  if (cause instanceof Error && /invalid peer certificate/.test(cause.message + messageOf(cause.cause))) {
    return ["has a certificate that cannot be verified", `check ca.crt and AWS_ENDPOINT_URL ${SECRET}`];
  }
  const why = connectionFailure(cause) ?? "the request was not completed";
  const problem = cause instanceof DeadlineError ? "did not answer in time" : `cannot be reached (${why})`;
  return [problem, `check the S3 server, any proxy or NetworkPolicy, and AWS_ENDPOINT_URL ${SECRET}`];
}

function answered(cause: unknown, action: string, location: S3Location): [string, string] {
  const { name = "", $metadata } = cause as { name?: string; $metadata?: { httpStatusCode?: number } };
  const status = $metadata?.httpStatusCode;
  if (status === undefined) return [`could not complete ${action}: ${messageOf(cause)}`, CHECK_SERVER];
  const code = /^[A-Za-z.:]{1,64}$/.test(name) ? `${name}, ` : "";
  const fix = fixFor(name, status, location.hasRole);
  // Servers have no common code for an unknown KMS key, or for encryption that they lack.
  const mayBeEncryption = action === "s3:PutObject" &&
    (name === "AccessDenied" || (location.encryption !== undefined && [400, 404, 501].includes(status)));
  return [`refused ${action} (${code}HTTP ${status})`, mayBeEncryption ? `${fix}. ${CHECK_ENCRYPTION}` : fix];
}

function fixFor(code: string, status: number, hasRole: boolean): string {
  switch (code) {
    case "NoSuchBucket":
      return "create the bucket, or correct spec.backups.url";
    case "ExpiredToken":
    case "InvalidToken":
    case "InvalidTokenId":
    case "InvalidAccessKeyId":
    case "SignatureDoesNotMatch":
      return hasRole ? CHECK_SESSION : CHECK_KEYS;
    case "AccessDenied":
      return `check the policies of the ${hasRole ? "role" : "access key"}, the bucket and any KMS key`;
    case "PermanentRedirect":
    case "AuthorizationHeaderMalformed":
      return `set AWS_REGION ${SECRET} to the bucket's region`;
    default:
      return status === 507 || code.endsWith("QuotaExceeded") ? "give the bucket more space" : CHECK_SERVER;
  }
}
