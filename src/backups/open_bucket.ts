/**
 * Opens the buckets that an operator's Jobs can reach.
 *
 * @module
 */
import type { PodSettings } from "../kube/jobs_port.ts";
import type { Clock } from "../util/clock.ts";
import type { Environment, OpenBucket } from "./bucket.ts";

/** The flags that say how the operator runs Jobs. */
export interface JobFlags {
  readonly localJobs?: boolean | undefined;
  readonly jobNamespace?: string | undefined;
  readonly jobPod?: PodSettings | undefined;
}

/** The {@linkcode OpenBucket} of an operator that runs no Jobs. */
export const noBuckets: OpenBucket = () =>
  refuse(
    "Backups need Jobs, which this operator does not run. " +
      "Set the Helm value jobs.enabled, or start the operator with --job-namespace or --local-jobs.",
  );

/** The variables with which Deno chooses a proxy. They can hold a password. */
const PROXY_VARIABLES = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"]
  .flatMap((name) => [name, name.toLowerCase()]);

/**
 * Returns an {@linkcode OpenBucket} that loads its libraries on first use.
 *
 * @param env Reads the operator's environment, which has its web identity, and the proxy settings for each streamer.
 */
export function bucketOpener(
  { localJobs, jobNamespace, jobPod }: JobFlags,
  clock: Clock,
  env: Environment = () => undefined,
): OpenBucket {
  const open: OpenBucket = async (url, secret, encryption) => {
    const { openEncryptedBucket } = await import("./encryption/bucket.ts");
    const bucket = await openEncryptedBucket(url, secret, encryption, clock, env);
    const proxy = Object.fromEntries(PROXY_VARIABLES.filter(env).map((name) => [name, env(name)!]));
    return { ...bucket, streamerEnv: async (task) => ({ ...proxy, ...await bucket.streamerEnv(task) }) };
  };
  if (localJobs) return open;
  if (jobNamespace === undefined) return noBuckets;
  return (url, secret, encryption) => {
    if (!url.startsWith("s3:")) {
      return refuse("A file:// URL works only with --local-jobs. Set spec.backups.url to an s3:// URL.");
    }
    if (jobPod?.streamerImage === undefined) {
      return refuse("The Jobs of backups need the operator's image. Set streamerImage in --job-pod.");
    }
    return open(url, secret, encryption);
  };
}

function refuse(message: string): Promise<never> {
  return Promise.reject(new Error(message));
}
