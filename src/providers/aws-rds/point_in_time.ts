/**
 * RDS's rules for copying an instance. The source is the API reference of `RestoreDBInstanceToPointInTime`.
 *
 * @module
 */
import type { DBInstance } from "@aws-sdk/client-rds";
import { ProviderError } from "../provider.ts";
import { rejected } from "../aws/errors.ts";
import type { RdsParameters } from "./parameters.ts";

const DAY_MS = 86_400_000;

/**
 * Returns the request fields that select the source and the time. Throws `busy` if the source's backups do not
 * reach that time yet, and `rejected` if they never will or if the copy would not be encrypted as the class asks.
 */
export function pointInTimeInput(
  source: DBInstance,
  time: string | undefined,
  { storageEncrypted, kmsKeyId }: RdsParameters,
  now: number,
) {
  const { BackupRetentionPeriod: days, LatestRestorableTime: latest, InstanceCreateTime: created } = source;
  if (!days) {
    const fix = "Ask an administrator to enable them with the class parameter backupRetentionDays";
    throw rejected(`The source has no automated backups. ${fix}`, "PointInTimeRestoreNotEnabled");
  }
  // RDS reports the ARN of the key, which cannot be compared with an alias.
  const hasOtherKey = kmsKeyId && !kmsKeyId.includes("alias/") && !source.KmsKeyId?.endsWith(kmsKeyId);
  if ((storageEncrypted && !source.StorageEncrypted) || hasOtherKey) {
    const why = "A copy keeps the source's encryption, which is not what the class requires";
    const fix = "Use a class whose parameters storageEncrypted and kmsKeyId match the source";
    throw rejected(`${why}. ${fix}`, "EncryptionMismatch");
  }
  const wanted = time === undefined ? undefined : new Date(time);
  const earliest = new Date(Math.max(now - days * DAY_MS, created?.getTime() ?? 0));
  if (wanted && !(wanted >= earliest)) {
    const why = `The source has no backup from before ${earliest.toISOString()}`;
    throw rejected(`${why}. Choose a later spec.restoreFrom.time`, "InvalidRestoreTime");
  }
  if (latest === undefined || (wanted && wanted >= latest)) {
    const why = latest
      ? `The source's backups end at ${latest.toISOString()}. Waiting for them to pass spec.restoreFrom.time`
      : "Waiting for the source's first backup";
    throw new ProviderError("busy", why, { code: "NotRestorableYet" });
  }
  // Unlike the identifier, the resource ID cannot come to mean another instance.
  return {
    SourceDbiResourceId: source.DbiResourceId,
    ...(wanted ? { RestoreTime: wanted } : { UseLatestRestorableTime: true }),
  };
}
