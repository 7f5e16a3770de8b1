/**
 * Reads from a class's URL and Secret where its backups are, and how to log in there.
 *
 * @module
 */
import { X509Certificate } from "node:crypto";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { ServerSideEncryption } from "../../api/backups.ts";
import type { AwsKeys } from "../../providers/aws/call.ts";

/** A prefix in an S3 bucket. */
export interface S3Location {
  readonly kind: "s3";
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  readonly region: string;
  readonly endpoint: string | undefined;
  readonly ca: string | undefined;
  readonly encryption: ServerSideEncryption | undefined;
  /** Whether the keys come from a role, and not from the Secret. */
  readonly hasRole: boolean;
  /** A function returns the current keys of a role. */
  readonly credentials: AwsKeys | (() => Promise<AwsKeys>);
}

/** Where backups are stored. */
export type Location = S3Location | { readonly kind: "folder"; readonly path: string };

/** Returns the error for a key of the Secret. It never quotes the value. */
export function invalidKey(key: string, wanted: string): Error {
  return new Error(
    `The key ${key} in the Secret of spec.backups is missing or invalid. Set it to ${wanted}.`,
  );
}

/** Returns the role that the Secret names in place of access keys, if any. Throws an error that names the invalid key. */
export function roleArnOf(secret: Readonly<Record<string, string>>): string | undefined {
  const arn = secret.AWS_ROLE_ARN?.trim();
  if (!arn) return undefined;
  if (secret.AWS_ACCESS_KEY_ID?.trim() || secret.AWS_SECRET_ACCESS_KEY?.trim()) {
    throw new Error(
      "The Secret of spec.backups has both a role and access keys. " +
        "Remove either AWS_ROLE_ARN, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
    );
  }
  if (/^arn:[a-z-]+:iam:[\w-]*:[\w-]*:role\/[!-~]+$/.test(arn)) return arn;
  throw invalidKey("AWS_ROLE_ARN", "the ARN of a role, such as arn:aws:iam::123456789012:role/backups");
}

/**
 * Throws an error that names the invalid key. The class's schema has validated `url`.
 *
 * @param roleKeys Takes the place of the Secret's access keys.
 */
export function locationOf(
  url: string,
  secret: Readonly<Record<string, string>>,
  encryption: ServerSideEncryption | undefined,
  roleKeys?: () => Promise<AwsKeys>,
): Location {
  const { protocol, hostname, pathname } = new URL(url);
  if (protocol === "file:") return { kind: "folder", path: resolve(fileURLToPath(url)) };
  const required = (key: string, isValid: (value: string) => boolean, wanted: string) => {
    // A value that came from a file usually ends with a line break.
    const value = secret[key]?.trim();
    if (!value || !isValid(value)) throw invalidKey(key, wanted);
    return value;
  };
  const optional = (...rule: Parameters<typeof required>) => secret[rule[0]] ? required(...rule) : undefined;
  const sessionToken = optional("AWS_SESSION_TOKEN", isOneLine, "the token of the temporary keys");
  return {
    kind: "s3",
    bucket: hostname,
    prefix: pathname.replace(/\/?$/, "/").slice(1),
    region: optional("AWS_REGION", (value) => /^[a-z0-9-]+$/i.test(value), "the bucket's region") ??
      "us-east-1",
    endpoint: optional("AWS_ENDPOINT_URL", isEndpoint, "a URL such as https://s3.example.com"),
    ca: optional("ca.crt", isCertificate, "a certificate in PEM format"),
    encryption,
    hasRole: roleKeys !== undefined,
    credentials: roleKeys ?? {
      accessKeyId: required(
        "AWS_ACCESS_KEY_ID",
        isOneLine,
        "the ID of an access key, or set AWS_ROLE_ARN instead",
      ),
      secretAccessKey: required("AWS_SECRET_ACCESS_KEY", isOneLine, "the secret of that access key"),
      ...(sessionToken !== undefined && { sessionToken }),
    },
  };
}

function isOneLine(value: string): boolean {
  return /^[ -~]+$/.test(value);
}

function isEndpoint(value: string): boolean {
  return /^https?:\/\/[^@?#]+$/.test(value) && URL.canParse(value);
}

function isCertificate(value: string): boolean {
  try {
    new X509Certificate(value);
    return true;
  } catch {
    return false;
  }
}
