/**
 * The gauges that show whether backups and their trials keep to their schedule.
 *
 * @module
 */
import { finite, type Instruments, MAX_LABEL_VALUES } from "./instruments.ts";
import type { BackupSample, OperatorSample } from "./samples.ts";

const BOUND =
  `Without one, the age of the resource. Only the ${MAX_LABEL_VALUES} oldest of each class are reported.`;

/** Registers the gauges, and returns a function that updates them. */
export function backupGauges(instruments: Instruments): (sample: OperatorSample) => void {
  const age = instruments.gauge(
    "externaldatabase_backup_age_seconds",
    `Age of the last backup of each database that should get backups. ${BOUND}`,
    "class",
    "namespace",
    "name",
  );
  const verifiedAge = instruments.gauge(
    "externaldatabase_backup_verified_age_seconds",
    `Time since the last successful trial of each database that should get trials. ${BOUND}`,
    "class",
    "namespace",
    "name",
  );
  const interval = instruments.gauge(
    "externaldatabase_backup_interval_seconds",
    "The class's backups.interval.",
    "class",
  );
  const verifyInterval = instruments.gauge(
    "externaldatabase_backup_verify_interval_seconds",
    "The class's backups.verifyInterval.",
    "class",
  );
  return ({ accounts, backups = [] }) => {
    for (const gauge of [age, verifiedAge, interval, verifyInterval]) gauge.reset();
    for (const { databaseClass, backups: settings } of accounts) {
      if (settings === undefined) continue;
      interval.set({ class: databaseClass }, settings.intervalMs / 1_000);
      verifyInterval.set({ class: databaseClass }, settings.verifyIntervalMs / 1_000);
      const own = backups.filter((each) => each.databaseClass === databaseClass);
      for (const { seconds, ...labels } of oldest(own, "ageMs")) age.set(labels, seconds);
      for (const { seconds, ...labels } of oldest(own, "verifiedAgeMs")) verifiedAge.set(labels, seconds);
    }
  };
}

function oldest(samples: readonly BackupSample[], measure: "ageMs" | "verifiedAgeMs") {
  return samples
    .flatMap(({ databaseClass, namespace, name, [measure]: ms }) =>
      ms === undefined ? [] : { class: databaseClass, namespace, name, seconds: finite(ms / 1_000) }
    )
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, MAX_LABEL_VALUES);
}
