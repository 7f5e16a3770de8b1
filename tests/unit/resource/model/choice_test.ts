/** Each rule of `chooseDatabase`, in its order. @module */
import { assertEquals } from "@std/assert";
import { ANNOTATION, TAG } from "../../../../src/api/constants.ts";
import { asFirstId } from "../../../../src/api/provider_id.ts";
import { databaseKeyOf } from "../../../../src/backups/layout.ts";
import type { Backup } from "../../../../src/backups/manifest.ts";
import type { SeriesContents } from "../../../../src/backups/series.ts";
import type { Database } from "../../../../src/providers/provider.ts";
import {
  type Blocker,
  type Choice,
  chooseDatabase,
  type Situation,
} from "../../../../src/resource/model/choice.ts";
import type { LostDatabase } from "../../../../src/resource/model/lost_databases.ts";
import { skipRecord } from "../../../../src/resource/model/skips.ts";
import type { Predecessor } from "../../../../src/resource/view.ts";
import { shortChecksum } from "../../../../src/util/checksum.ts";
import { buildDatabase, buildResource, RESOURCE_UID } from "../../../support/builders.ts";
import { skipping } from "../../../support/skips.ts";

const OURS = {
  [TAG.cluster]: "here",
  [TAG.namespace]: "default",
  [TAG.namespaceUid]: "ours",
  [TAG.className]: "gold",
  [TAG.crName]: "orders",
  [TAG.uid]: "earlier",
  [TAG.retained]: "earlier",
};
const THEIRS = { [TAG.namespaceUid]: "theirs" };
const RENAMED = { [TAG.crName]: "shop", [TAG.policies]: `secrets=${shortChecksum("orders-connection")}` };
const GENERATED = "db_abcdefghijklmnopqrst";

function earlier(id: string, changed: Database["tags"] = {}, fields: Partial<Database> = {}): Predecessor {
  const tags = { ...OURS, ...changed };
  const database = buildDatabase({ id, tags, ...fields });
  return {
    id,
    tags,
    database,
    className: tags[TAG.className],
    recovery: {},
    inAccount: true,
    hasResource: false,
  };
}

function lost(
  id: string,
  changed: Database["tags"] = {},
  dismissals: SeriesContents["dismissals"] = [],
): LostDatabase {
  const series = [{ dismissals } as SeriesContents];
  return {
    id,
    tags: { ...OURS, ...changed },
    databaseKey: databaseKeyOf(asFirstId(id)),
    newest: {} as Backup,
    series,
    isForeign: false,
  };
}

const [A, B] = [earlier("a"), earlier("b")];
const SKIPPED_A = { [TAG.skipped]: skipRecord([A])! };
const UNREADABLE = { ...lost("a"), newest: undefined };
const MOVED = { transfers: { move: { to: "b", stage: "retired" } } } as Partial<Database>;
const copy = (request: string) => ({
  meta: { annotations: { [ANNOTATION.copyRequest]: request } },
  spec: { restoreFrom: { database: { name: "source" } } },
});
const dismissed = (reason: "Skipped" | "Restored", tags = {}) =>
  lost("a", {}, [{ reason, time: "", tags: { ...OURS, ...tags } }]);

type Given = Partial<Situation> & Parameters<typeof buildResource>[0];

const ROWS: [what: string, given: Given, expected: Choice["outcome"] | `undelete ${string}` | Blocker][] = [
  ["a failing list", { databases: "failing" }, "awaitDatabases"],
  ["a failing list and its UID", { databases: "failing", meta: skipping(RESOURCE_UID) }, "create"],
  ["a failing list and another UID", { databases: "failing", meta: skipping("earlier") }, "awaitDatabases"],
  ["a pending list and its UID", { databases: "pending", meta: skipping(RESOURCE_UID) }, "awaitDatabases"],
  ["a pending list and a providerId", { databases: "pending", spec: { providerId: "a" } }, "adopt"],

  ["its tenant's database", { predecessors: [A] }, "undelete a"],
  ["its tenant's database and its UID", {
    predecessors: [A],
    databases: "failing",
    meta: skipping(RESOURCE_UID),
  }, "undelete a"],
  [
    "its tenant's database and other data",
    { predecessors: [A, earlier("b", THEIRS)], lost: [lost("c")] },
    "undelete a",
  ],
  ["its tenant's database and a pending bucket", { predecessors: [A], bucket: "pending" }, "awaitBucket"],
  ["its tenant's database and a failing bucket", { predecessors: [A], bucket: "failing" }, "undelete a"],
  ["an older state of a lost database", { predecessors: [A], lost: [lost("a")] }, "awaitRecovery"],
  ["a providerId that selects", { predecessors: [A, B], spec: { providerId: "b" } }, "undelete b"],
  [
    "a providerId that it also skips",
    { predecessors: [A], spec: { providerId: "a" }, meta: skipping("a") },
    "undelete a",
  ],
  ["a stale annotation", { predecessors: [A, B], meta: skipping("a") }, "undelete b"],
  ["a database's name in the annotation", {
    predecessors: [earlier("a", {}, { identifier: "x" })],
    meta: skipping("x"),
  }, "undelete a"],
  ["a recorded skip", { predecessors: [A, earlier("b", SKIPPED_A)] }, "undelete b"],
  [
    "another tenant's recorded skip",
    { predecessors: [A, earlier("b", { ...SKIPPED_A, ...THEIRS })] },
    "undelete a",
  ],

  ["any tenant's lost database", { lost: [lost("a", THEIRS)] }, "awaitRecovery"],
  ["a lost database and its UID", { lost: [lost("a")], meta: skipping(RESOURCE_UID) }, "awaitRecovery"],
  [
    "a lost database that had skipped the other",
    { predecessors: [A], lost: [lost("b", SKIPPED_A)] },
    "awaitRecovery",
  ],
  ["a lost database that was restored elsewhere", { lost: [dismissed("Restored")] }, "awaitRecovery"],
  ["a lost database that another tenant skipped", { lost: [dismissed("Skipped", THEIRS)] }, "awaitRecovery"],
  [
    "a skipped lost database as providerId",
    { lost: [dismissed("Skipped")], spec: { providerId: "a" } },
    "awaitRecovery",
  ],
  ["unreadable backups", { lost: [UNREADABLE] }, "awaitRecovery"],
  ["any other providerId", { predecessors: [A], lost: [lost("b")], spec: { providerId: "c" } }, "adopt"],

  ["two databases", { predecessors: [A, B] }, "ambiguous"],
  ["a skip that has lapsed", {
    predecessors: [earlier("a", { [TAG.uid]: "later" }), earlier("b", SKIPPED_A)],
  }, "ambiguous"],
  ["an unreadable database", { predecessors: [{ ...A, database: undefined }] }, "unreadable"],
  [
    "another resource's Secret",
    { predecessors: [{ ...earlier("a", RENAMED), hasResource: true }] },
    "secretInUse",
  ],
  ["only a move's old database", { predecessors: [earlier("a", {}, MOVED)] }, "moved"],
  ["another tenant's database", { predecessors: [earlier("a", THEIRS)] }, "otherTenant"],
  ["a clone", { predecessors: [earlier("a", { [TAG.original]: "b" })] }, "clone"],
  [
    "a database in another class",
    { predecessors: [earlier("a", { [TAG.className]: "silver" })] },
    "otherClass",
  ],
  ["a deleted resource's Secret", { predecessors: [earlier("a", RENAMED)] }, "renamed"],
  ["another version", { predecessors: [A], spec: { version: "15" } }, "specMismatch"],
  ["a missing database of its own", { predecessors: [A], status: { incarnation: 2 } }, "notRequested"],
  ["a saved request for a copy", { predecessors: [A], ...copy("monday/earlier") }, "copyGone"],

  ["a failing bucket", { bucket: "failing" }, "awaitBucket"],
  ["a failing bucket and its UID", { bucket: "failing", meta: skipping(RESOURCE_UID) }, "create"],
  ["unreadable backups and its UID", { lost: [UNREADABLE], meta: skipping(RESOURCE_UID) }, "create"],
  ["no earlier data", {}, "create"],
  ["only data that it names", { predecessors: [A], lost: [lost("b")], meta: skipping("a", " b") }, "create"],
  ["an ID from before a move", {
    predecessors: [earlier(`2/${GENERATED}`)],
    meta: skipping(`1/${GENERATED}`),
  }, "create"],
  ["a lost database that its tenant skipped", { lost: [dismissed("Skipped")] }, "create"],
  ["another tenant's Secret name", { predecessors: [earlier("a", { ...RENAMED, ...THEIRS })] }, "create"],
  [
    "a new request for a copy",
    { predecessors: [A], lost: [lost("b")], bucket: "pending", ...copy("monday") },
    "create",
  ],
];

function summaryOf(choice: Choice): string {
  if (choice.outcome === "undelete") return `undelete ${choice.database.id}`;
  return choice.outcome === "blocked" ? choice.blocker : choice.outcome;
}

for (const [what, given, expected] of ROWS) {
  Deno.test(`a new resource with ${what}: ${expected}`, () => {
    const choice = chooseDatabase({
      object: buildResource(given),
      tenant: { clusterId: "here", namespace: "default", namespaceUid: "ours" },
      class: { name: "gold" },
      databases: "read",
      bucket: "read",
      predecessors: [],
      lost: [],
      ...given,
    });
    assertEquals(summaryOf(choice), expected);
  });
}
