/**
 * The IAM policy that limits a Job's keys to the dump of one backup. This module does no I/O.
 *
 * @module
 */
import { BucketError, type StreamTask } from "../bucket.ts";
import { FILES } from "../layout.ts";

/** The limit of STS. */
const MAX_CHARACTERS = 2_048;

const ACTIONS = {
  // PutObject also covers the steps of a multipart upload, for which S3 needs to decrypt the object's KMS data key.
  upload: { s3: ["s3:PutObject", "s3:AbortMultipartUpload"], kms: ["kms:GenerateDataKey", "kms:Decrypt"] },
  download: { s3: ["s3:GetObject"], kms: ["kms:Decrypt"] },
} as const;

/** Returns the policy for a task in the bucket at an `s3://` URL. Throws a {@linkcode BucketError} if there is none. */
export function sessionPolicy(
  roleArn: string,
  url: string,
  { direction, folder }: Pick<StreamTask, "direction" | "folder">,
): string {
  const path = `${url.replace(/^s3:\/\/|\/$/g, "")}/${folder}`;
  // In a policy, * and ? are wildcards, and $ begins a variable. No name in Kubernetes has them.
  if (!/^[\w.=/-]+$/.test(path)) {
    throw new BucketError("unreadable", "The backup's path has characters that an IAM policy cannot name.");
  }
  const awsPartition = /^arn:(aws[a-z-]*):iam::\d{12}:/.exec(roleArn)?.[1];
  const files = {
    Effect: "Allow",
    Action: ACTIONS[direction].s3,
    Resource: [FILES.dump, FILES.privileges].map((file) =>
      `arn:${awsPartition ?? "aws"}:s3:::${path}/${file}`
    ),
  };
  // A bucket with SSE-KMS needs this. MinIO refuses a policy that has it.
  const encryption = {
    Effect: "Allow",
    Action: ACTIONS[direction].kms,
    Resource: "*",
    Condition: { StringLike: { "kms:ViaService": "s3.*" } },
  };
  const policy = JSON.stringify({
    Version: "2012-10-17",
    Statement: awsPartition ? [files, encryption] : [files],
  });
  if (policy.length > MAX_CHARACTERS) throw pathTooLong();
  return policy;
}

/** Returns the error for a policy that is too large. A tenant's name can cause that, so it is no outage of the bucket. */
export function pathTooLong(): BucketError {
  const fix = "Give the resource a shorter name, or ask an administrator to shorten spec.backups.url.";
  return new BucketError("unreadable", `The backup's path is too long for a session policy of STS. ${fix}`);
}
