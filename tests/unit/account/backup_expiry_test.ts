/** Which backups stay in a class with `keep: 365d` and `monthlyAfter: 14d`. Each row shows one clause. @module */
import { assertEquals } from "@std/assert";
import { expiryOf } from "../../../src/account/backups/expiry.ts";
import type { BackupSettings } from "../../../src/api/backups.ts";
import { TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import type { Backup } from "../../../src/backups/manifest.ts";
import type { SeriesContents } from "../../../src/backups/series.ts";
import type { Database } from "../../../src/providers/provider.ts";

const DAY = 86_400_000;
const SETTINGS = { keepMs: 365 * DAY, monthlyAfterMs: 14 * DAY, verifyIntervalMs: 7 * DAY } as BackupSettings;
const TAGS = {
  [TAG.cluster]: "here",
  [TAG.className]: "gold",
  [TAG.namespace]: "shop",
  [TAG.namespaceUid]: "first",
};
const taggedWith = (tags: object) => ({
  database: { id: "a/db", generation: 0, tags: { ...TAGS, ...tags } },
});

const TRAITS: Record<string, object> = {
  empty: { emptyStreak: 1 },
  requested: { request: "asked" },
  verified: { trial: { kind: "Schema" } },
  failed: { trial: { kind: "Schema", error: "bad" } },
  otherTenant: taggedWith({ [TAG.namespaceUid]: "second" }),
  otherClass: taggedWith({ [TAG.className]: "silver" }),
  otherCluster: { cluster: "there" },
};

interface Row {
  /** Each is a day of 2026, and optionally one of {@linkcode TRAITS}. */
  readonly stay: readonly string[];
  readonly go?: readonly string[];
  /** Default: it was purged on December 24. */
  readonly database?: "exists without backups" | "lost";
  readonly hasBackupsElsewhere?: true;
  readonly now?: string;
}

const ROWS: Record<string, Row> = {
  "each month keeps its first backup": { stay: ["09-30", "10-01", "12-17"], go: ["10-02"] },
  "a verified backup is preferred": { stay: ["10-02 verified", "12-17"], go: ["10-01", "10-03 verified"] },
  "an untried backup is preferred to a failed one": { stay: ["10-02", "12-17"], go: ["10-01 failed"] },
  "a failed backup is better than none": { stay: ["10-01 failed", "12-17"], go: ["10-02 failed"] },
  "an empty backup is not monthly": { stay: ["10-02", "12-17"], go: ["10-01 empty"] },
  "a requested backup is not monthly": { stay: ["10-02", "12-17"], go: ["10-01 requested"] },
  "each tenant has its own month": { stay: ["10-01", "10-02 otherTenant", "12-17"] },
  "each class has its own month": { stay: ["10-01", "10-02 otherClass", "12-17"] },
  "each cluster has its own month": { stay: ["10-01", "10-02 otherCluster", "12-17"] },
  "a purged database keeps its newest backup": { stay: ["10-01", "12-02", "12-17"], go: ["12-16"] },
  "the newest backup can be a requested one": { stay: ["10-01", "12-02", "12-17 requested"], go: ["12-16"] },
  "the newest backup must have data": { stay: ["10-01", "12-02", "12-16"], go: ["12-17 empty"] },
  "the newest backup outlasts all others": { stay: ["12-17"], now: "2027-12-16" },
  "the newest backup goes after keep": { stay: [], go: ["12-17"], now: "2027-12-17" },
  "a preview keeps nothing": { stay: [], go: ["12-02", "12-17"] },
  "a database with backups elsewhere is no preview": {
    stay: ["12-02", "12-17"],
    go: ["12-16"],
    hasBackupsElsewhere: true,
  },
  "a database with the policy None keeps only its months": {
    stay: ["10-01", "12-02"],
    go: ["12-17"],
    database: "exists without backups",
  },
  "a lost database keeps everything": { stay: ["12-02", "12-16", "12-17"], database: "lost" },
};

function backupOf(id: string): Backup {
  const [day, trait = ""] = id.split(" ");
  const dataTime = `2026-${day}T00:00:00Z`;
  return { id, dataTime, cluster: "here", ...taggedWith({}), ...TRAITS[trait] } as unknown as Backup;
}

for (const [name, { stay, go = [], database, hasBackupsElsewhere = false, now }] of Object.entries(ROWS)) {
  Deno.test(`retention: ${name}`, () => {
    const ended = database === undefined ? { time: "2026-12-24T00:00:00Z" } : undefined;
    const series = { backups: [...stay, ...go].map(backupOf), unreadable: [], incomplete: [], ended };
    const exists = database === "exists without backups";
    const { backups } = expiryOf({
      series: [series as unknown as SeriesContents],
      hasBackupsElsewhere,
      database: exists ? taggedWith({}).database as unknown as Database : undefined,
      resource: exists ? { metadata: {}, spec: { backupPolicy: "None" } } as ExternalDatabase : undefined,
      scope: { includes: () => true, recovery: undefined },
      settings: SETTINGS,
      now: Date.parse(now ?? "2027-02-01"),
    });
    assertEquals(backups.map(({ id }) => id).sort(), go);
  });
}
