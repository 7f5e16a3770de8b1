/**
 * Computes when a password is rotated. Times are wall-clock milliseconds since the epoch.
 *
 * The inputs come only from the resource's spec, class and Secret, so a restart or an erased status changes nothing.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { durationMs, parseDuration } from "../../api/duration.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { compact } from "../../util/checksum.ts";
import { LONG_AGO, NEVER, NOW } from "../../util/clock.ts";
import { specOf } from "./spec.ts";

/** What a Secret records about the rotation that produced a password. */
export interface RotationRecord {
  /** Value of the `rotate-password` annotation when the password was generated, or its checksum if it is long. */
  readonly rotation?: string | undefined;
  /** Set if the password belongs to the second of the Secret's two logins. */
  readonly alternate?: boolean | undefined;
  /** The value of `spec.rotation.overlap`, if the rotation switched logins. */
  readonly overlap?: string | undefined;
  /**
   * A time just after the password was made available to applications, in RFC 3339 format. Set only if
   * `spec.rotation.interval` or `spec.rotation.overlap` must be measured from it.
   */
  readonly publishedAt?: string | undefined;
}

/** Returns whether the `rotate-password` annotation has changed since the password was generated. */
export function isRotationRequested(object: ExternalDatabase, { rotation }: RotationRecord): boolean {
  const asked = object.metadata.annotations?.[ANNOTATION.rotatePassword];
  return asked !== undefined && compact(asked) !== compact(rotation);
}

/** Returns the value of the `rotate-password` annotation that produced the password, in full if it is still set. */
export function handledRotation(object: ExternalDatabase, record: RotationRecord): string | undefined {
  const asked = object.metadata.annotations?.[ANNOTATION.rotatePassword];
  return asked === undefined || isRotationRequested(object, record) ? record.rotation : asked;
}

/**
 * Returns whether the Secret lacks the password's publication time, which a rotation interval or overlap
 * needs.
 */
export function needsPublicationTime(object: ExternalDatabase, record: RotationRecord): boolean {
  return record.publishedAt === undefined &&
    (specOf(object).rotation !== undefined || record.overlap !== undefined);
}

/**
 * Returns when the overlap ends, which is the period after a rotation in which the previous database user can
 * still log in. Returns LONG_AGO if the rotation had no overlap. Editing `spec.rotation.overlap` changes the length
 * of an overlap in progress, but removing the field does not end it.
 */
export function overlapEnd(object: ExternalDatabase, record: RotationRecord): number {
  if (record.overlap === undefined) return LONG_AGO;
  return afterPublication(record, specOf(object).rotation?.overlap ?? record.overlap);
}

/** Returns `spec.rotation.interval`, or the class's minimum if that is longer. */
export function rotationIntervalOf(object: ExternalDatabase): string | undefined {
  const interval = specOf(object).rotation?.interval;
  const { minRotationInterval = "1h" } = object.class ?? {};
  return (durationMs(interval) ?? Infinity) < parseDuration(minRotationInterval)
    ? minRotationInterval
    : interval;
}

/** Returns when the next rotation starts: NOW if it is due immediately, NEVER if none is scheduled. */
export function nextRotation(object: ExternalDatabase, record: RotationRecord): number {
  const due = isRotationRequested(object, record)
    ? NOW
    : afterPublication(record, rotationIntervalOf(object));
  // The next rotation changes the password of the previous login, which applications may use until the overlap ends.
  return Math.max(due, overlapEnd(object, record));
}

/**
 * Returns the rotation details for a new password. With `spec.rotation.overlap`, rotations alternate between
 * two database users, so the new password is for the user that the Secret does not currently name.
 */
export function nextRecord(object: ExternalDatabase, published: RotationRecord | undefined): RotationRecord {
  const overlap = published && specOf(object).rotation?.overlap;
  return {
    rotation: object.metadata.annotations?.[ANNOTATION.rotatePassword],
    alternate: overlap === undefined ? published?.alternate : !published?.alternate,
    overlap,
  };
}

function afterPublication({ publishedAt }: RotationRecord, duration: unknown): number {
  // Spec validation reports a malformed duration. It must not crash the actor here.
  return publishedAt === undefined ? NEVER : Date.parse(publishedAt) + (durationMs(duration) ?? Infinity);
}
