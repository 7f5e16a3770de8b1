/**
 * The gauges that show whether backups and their trials keep to their schedule.
 *
 * @module
 */
import { BACKUP_DEFAULTS } from "../api/backups.ts";
import { parseDuration } from "../api/duration.ts";
import { finite, type Instruments, MAX_LABEL_VALUES } from "./instruments.ts";
import type { BackupSample, OperatorSample } from "./samples.ts";

const BOUND =
  `Without one, the age of the resource. Only the ${MAX_LABEL_VALUES} oldest of each class are reported.`;

/** Registers the gauges, and returns a function that updates them. */
export function backupGauges(instruments: Instruments): (sample: OperatorSample) => void {
  const age = instruments.gauge(
    "externaldatabase_backup_age_seconds",
    `Age of the last backup of each database that should get backups, or whose backups have stopped without backupPolicy: None. ${BOUND}`,
    "class",
    "namespace",
    "name",
  );
  const verifiedAge = instruments.gauge(
    "externaldatabase_backup_verified_age_seconds",
    `Time since the last successful trial or empty backup of each database that should get trials. ${BOUND}`,
    "class",
    "namespace",
    "name",
  );
  const interval = instruments.gauge(
    "externaldatabase_backup_interval_seconds",
    "The class's backups.interval, or the default if it no longer has backups.",
    "class",
  );
  const verifyInterval = instruments.gauge(
    "externaldatabase_backup_verify_interval_seconds",
    "The class's backups.verifyInterval.",
    "class",
  );
  const notBackedUp = instruments.gauge(
    "externaldatabase_not_backed_up",
    `1 for each database that wants backups, and whose condition BackedUp is False. Only ${MAX_LABEL_VALUES} with the same class and reason are reported.`,
    "class",
    "namespace",
    "name",
    "reason",
  );
  const notReady = instruments.gauge(
    "externaldatabase_backups_not_ready",
    "1 for each class whose condition BackupsReady is False.",
    "class",
    "reason",
  );
  return ({ accounts, classes = [], backups = [] }) => {
    for (const gauge of [age, verifiedAge, interval, verifyInterval, notBackedUp, notReady]) gauge.reset();
    for (const [databaseClass, own] of Map.groupBy(backups, (each) => each.databaseClass)) {
      // The alert needs an interval even if the class has lost its settings. Otherwise, the next loop replaces this.
      interval.set({ class: databaseClass }, parseDuration(BACKUP_DEFAULTS.interval) / 1_000);
      for (const { seconds, ...labels } of oldest(own, "ageMs")) age.set(labels, seconds);
      for (const { seconds, ...labels } of oldest(own, "verifiedAgeMs")) verifiedAge.set(labels, seconds);
      for (const labels of problems(own)) notBackedUp.set(labels, 1);
    }
    for (const { databaseClass, backups: settings } of accounts) {
      if (settings === undefined) continue;
      interval.set({ class: databaseClass }, settings.intervalMs / 1_000);
      verifyInterval.set({ class: databaseClass }, settings.verifyIntervalMs / 1_000);
    }
    for (const { name, backupsProblem: reason } of classes) {
      if (reason !== undefined) notReady.set({ class: name, reason }, 1);
    }
  };
}

/** Each reason has its own limit, so that many paused resources cannot hide a failure. */
function problems(samples: readonly BackupSample[]) {
  const all = samples.flatMap(({ databaseClass, namespace, name, problem: reason }) =>
    reason === undefined ? [] : { class: databaseClass, namespace, name, reason }
  );
  return [...Map.groupBy(all, ({ reason }) => reason).values()].flatMap((same) =>
    same.slice(0, MAX_LABEL_VALUES)
  );
}

function oldest(samples: readonly BackupSample[], measure: "ageMs" | "verifiedAgeMs") {
  return samples
    .flatMap(({ databaseClass, namespace, name, [measure]: ms }) =>
      ms === undefined ? [] : { class: databaseClass, namespace, name, seconds: finite(ms / 1_000) }
    )
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, MAX_LABEL_VALUES);
}
