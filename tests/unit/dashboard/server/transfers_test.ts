import { assertEquals } from "@std/assert";
import { isScheduled, type TransferKind } from "../../../../src/api/transfer.ts";
import { transferViews } from "../../../../src/dashboard/server/operator/transfers.ts";
import type { Context } from "../../../../src/resource/context.ts";

const source = { name: "shop/saved", providerId: "a/x" };
const MOVE = { kind: "Move", phase: "Committing", source, target: "b/x", backup: "new", sourceBytes: 100 };

function viewsOf(status: object) {
  const object = { metadata: { namespace: "shop", name: "orders" }, status };
  return transferViews(
    { object, view: { servers: [{ identity: "b", endpoint: "b:5432" }] } } as unknown as Context,
  );
}

Deno.test("each kind of transfer names its source and its target", () => {
  const cases: Record<TransferKind, [object, string, string]> = {
    Copy: [{}, "shop/saved", "shop/orders"],
    Restore: [{ backup: "old" }, "backup/old", "shop/orders"],
    Undo: [{ replaced: "db_old" }, "db_old", "shop/orders"],
    Move: [{ name: "shop/orders" }, "shop/orders", "shop/orders"],
    Recovery: [{ backup: "old" }, "backup/old", "shop/orders"],
    Backup: [{ name: "shop/orders" }, "shop/orders", "backup/new"],
    ScheduledBackup: [{ name: "shop/orders" }, "shop/orders", "backup/new"],
    Trial: [{ backup: "old" }, "backup/old", "A temporary database"],
  };
  for (const [kind, [point, ...ends]] of Object.entries(cases)) {
    const transfer = { ...MOVE, kind, source: { ...source, ...point } };
    const status = isScheduled(kind as TransferKind)
      ? { internal: { scheduledTransfer: transfer } }
      : { transfer };
    const view = viewsOf(status)[0]!;
    assertEquals([view.source.name, view.target.name], ends, kind);
    assertEquals(["filling", "stoppingWriters"].map((state) => view.states.includes(state)), [
      kind !== "Undo",
      kind === "Move",
    ]);
  }
});

Deno.test("a transfer's progress is full only after its Job, and an aborted one shows no commit", () => {
  const cases = [
    [{ phase: "Starting" }, 0, true],
    [{ phase: "Filling" }, undefined, true],
    [{ phase: "Filling", copiedBytes: 40 }, 0.4, true],
    [{ phase: "Filling", copiedBytes: 140 }, 0.95, true],
    [{ phase: "CleaningUp", next: "Complete" }, 1, true],
    [{ phase: "CleaningUp", next: "Queued" }, 0, false],
    [{ phase: "Aborting", next: "Canceled" }, 0, false],
  ] as const;
  for (const [phase, ...expected] of cases) {
    const { progress, states, state } = viewsOf({ transfer: { ...MOVE, ...phase } })[0]!;
    assertEquals([progress, states.includes("committing"), states.includes(state)], [...expected, true]);
  }
});

Deno.test("a check does not hide the last transfer, and a damaged status shows none", () => {
  const status = { transfer: { ...MOVE, phase: "Checked" }, transferHistory: [{ ...MOVE, phase: "Failed" }] };
  assertEquals(viewsOf(status).map(({ result }) => result), ["Failed"]);
  assertEquals(
    viewsOf({ transferHistory: [{ phase: "Failed" }], internal: { scheduledTransfer: { phase: "Queued" } } }),
    [],
  );
});
