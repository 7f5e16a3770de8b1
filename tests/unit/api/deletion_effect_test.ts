import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { deletionEffect } from "../../../src/api/deletion_effect.ts";
import { restorePointsOf } from "../../../src/api/restore_points.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { buildResource } from "../../support/builders.ts";

const NOW = "2026-01-02T00:00:00Z";
const PURGE_AT = "2026-01-08T12:00:00Z";
const REPLACED = {
  name: "replaced/1",
  kind: "Replaced" as const,
  dataTime: "2026-01-01T12:00:00Z",
  expiresAt: PURGE_AT,
};
const OLD = { name: "moved/1", providerId: "1/db", dataTime: REPLACED.dataTime, expiresAt: PURGE_AT };

interface Case {
  readonly status?: ExternalDatabaseStatus;
  readonly deletionPolicy?: "Delete" | "Retain";
  readonly recoveryWindow?: string;
  readonly now?: string;
  readonly others?: readonly ExternalDatabase[];
}

function effectOf(
  { status, deletionPolicy = "Delete", recoveryWindow = "0s", now = NOW, others = [] }: Case,
) {
  const policies = { deletionPolicy, recoveryWindow, driftPolicy: "Repair", onMissing: "Report" } as const;
  const object = buildResource({ status: { ...status, observedGeneration: 1, policies } });
  return deletionEffect(object, restorePointsOf(object, others), Date.parse(now));
}

Deno.test("after a restore, a window of 0s does not erase the data before the replaced data is due", () => {
  assertMatch(effectOf({}), /no undo/);
  for (
    const status of [{ restorePoints: [REPLACED] }, {
      restorePoints: [{ ...OLD, kind: "Replaced" as const }],
    }]
  ) {
    assertNotMatch(effectOf({ status }), /no undo/);
    assertStringIncludes(effectOf({ status }), `until ${PURGE_AT}`);
    assertMatch(effectOf({ status, now: PURGE_AT }), /no undo/);
  }
});

Deno.test("the later of the resource's window and those of its replaced data applies", () => {
  const earlier = { ...REPLACED, name: "replaced/2", expiresAt: "2026-01-03T00:00:00Z" };
  const status = { restorePoints: [REPLACED, earlier] };
  assertStringIncludes(effectOf({ status, recoveryWindow: "2d" }), `until ${PURGE_AT}`);
  assertStringIncludes(effectOf({ status, recoveryWindow: "30d" }), "for 30d");
});

Deno.test("replaced data without an expiry delays a deletion until a day after its restore", () => {
  const { expiresAt: _, ...kept } = REPLACED;
  assertStringIncludes(effectOf({ status: { restorePoints: [kept] } }), "until 2026-01-02T12:00:00Z");
});

Deno.test("a move's old database delays no deletion, and shares the database's fate", () => {
  const status = { restorePoints: [{ ...OLD, kind: "Moved" as const }] };
  assertMatch(effectOf({ status }), /no undo.*dropped with it/);
  assertMatch(effectOf({ status, deletionPolicy: "Retain" }), /kept with it/);
});

Deno.test("a deletion is said to leave the resource's own copies", () => {
  const copy = (uid: string, source: string) =>
    buildResource({ meta: { uid, name: uid }, spec: { restoreFrom: { database: { name: source } } } });
  assertMatch(effectOf({ others: [copy("a", "orders"), copy("b", "orders")] }), /no undo.*2 copies stay/);
  assertEquals(effectOf({ others: [copy("a", "another")] }), effectOf({}));
});

Deno.test("the deletion of a missing database is not said to be reversible", () => {
  const ready = {
    type: "Ready",
    status: "False",
    reason: "ExternalMissing",
    message: "",
    lastTransitionTime: NOW,
  } as const;
  const status = { conditions: [ready], restorePoints: [{ ...OLD, kind: "Moved" as const }] };
  assertMatch(effectOf({ status, recoveryWindow: "7d" }), /is missing.*Restore it first/);
});

Deno.test("a deletion is not said to erase backups", () => {
  const status = {
    restorePoints: [{
      name: "backup/1",
      kind: "Backup" as const,
      providerId: "1/db",
      dataTime: NOW,
      bytes: 1,
      expiresAt: PURGE_AT,
    }],
  };
  assertMatch(effectOf({ status }), /no undo\. Its backups stay/);
  assertMatch(effectOf({ status, deletionPolicy: "Retain" }), /its data\. It gets no further backups/);
});
