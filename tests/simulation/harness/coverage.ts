/** Counts what happened in simulation runs, to show which behavior the seeds exercise. @module */
import { TRANSFER_KINDS } from "../../../src/api/transfer.ts";
import { type Reason, TOP_STATES } from "../../../src/resource/vocabulary.ts";

const KINDS = [
  "actions",
  "states",
  "transitions",
  "reasons",
  "undelete",
  "transfers",
  "exemptions",
  "compared",
] as const;
type Kind = (typeof KINDS)[number];

/** Condition reasons that should each occur at least once in a thousand simulation runs. */
const COMMON_REASONS: readonly Reason[] = [
  "BackupFailed",
  "BucketUnavailable",
  "Conflict",
  "CopyFailed",
  "CopyQueued",
  "Copying",
  "CreateFailed",
  "DatabaseExists",
  "DatabaseFailed",
  "DeleteFailed",
  "DeletionProtected",
  "DriftNotRepairable",
  "DriftReported",
  "ExternalMissing",
  "MassAbsence",
  "Moving",
  "ObserveFailed",
  "Paused",
  "ProviderUnavailable",
  "Restoring",
  "SecretConflict",
  "Throttled",
  "Unauthorized",
  "UpdateFailed",
];

/** Steps of reversible deletion that should occur as often. */
const UNDELETE_STEPS = ["lock", "undelete", "blocked purge", "postponement", "purge"];

/** What should happen as often in transfers. */
const TRANSFER_STEPS = [
  ...TRANSFER_KINDS.flatMap((kind) => [`${kind} committed`, `${kind} Aborting`]),
  "empty backup committed",
  "backup restored",
  "backup expired",
  "old database reopened",
  "new resource recovered",
  "end marker written",
  "replaced data purged",
  "old database purged",
  "old database erased",
  "old database locked again",
];

export class Coverage {
  readonly counts = Object.fromEntries(KINDS.map((kind) => [kind, {}])) as Record<
    Kind,
    Record<string, number>
  >;

  add(kind: Kind, name: string, times = 1): void {
    this.counts[kind][name] = (this.counts[kind][name] ?? 0) + times;
  }

  merge(counts: Coverage["counts"]): void {
    for (const kind of KINDS) {
      for (const [name, times] of Object.entries(counts[kind])) this.add(kind, name, times);
    }
  }
}

/** Returns the top-level states, common reasons, and steps of undeletes and transfers that never occurred. */
export function coverageGaps({ states, reasons, undelete, transfers }: Coverage["counts"]): string[] {
  return [
    ...TOP_STATES.filter((state) => !(state in states)),
    ...COMMON_REASONS.filter((reason) => !(reason in reasons)),
    ...UNDELETE_STEPS.filter((step) => !(step in undelete)),
    ...TRANSFER_STEPS.filter((step) => !(step in transfers)),
  ];
}

export function formatCoverage(counts: Coverage["counts"]): string[] {
  return KINDS.map((kind) => {
    const entries = Object.entries(counts[kind]).map(([name, times]) => `${name} ${times}`);
    return `${kind}: ${entries.toSorted().join(", ") || "none"}`;
  });
}
