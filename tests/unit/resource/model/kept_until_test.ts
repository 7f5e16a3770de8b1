import { assertEquals } from "@std/assert";
import { TAG } from "../../../../src/api/constants.ts";
import type { Database, ReplacedDatabase } from "../../../../src/providers/provider.ts";
import { type Expiry, type KeptData, keptUntil } from "../../../../src/resource/model/kept_until.ts";
import { buildDatabase, WALL_TIME } from "../../../support/builders.ts";

// All data left service on day 0 with a window of 7 days, and it is now day 8.
const DAY_SECONDS = 86_400;
const day = (n: number) => WALL_TIME + n * DAY_SECONDS * 1_000;
const resourceWith = (days: number) => ({ windowSeconds: days * DAY_SECONDS, isReady: true });
const lockUntil = (n: number) => ({
  purgeAt: new Date(day(n)).toISOString(),
  remainingSeconds: (n - 8) * DAY_SECONDS,
  otherLogins: [],
});
const DUE = { expiresAt: day(7), isDue: true };
const LIVE = { successor: "inService", resource: resourceWith(7) } as const;

function locked(change: Partial<Database> = {}) {
  return { database: buildDatabase({ state: "Locked", lock: lockUntil(7), ...change }) };
}

function replaced(change: Partial<ReplacedDatabase> = {}) {
  const times = {
    replacedAt: new Date(day(0)).toISOString(),
    ageSeconds: 8 * DAY_SECONDS,
    windowSeconds: 7 * DAY_SECONDS,
  };
  return { ...LIVE, replaced: { name: "db", point: "replaced/0", ...times, ...change } };
}

function row(name: string, data: KeptData, expected: Expiry): void {
  Deno.test(`keptUntil: ${name}`, () => assertEquals(keptUntil(data), expected));
}

const moved = { ...LIVE, ...locked() };

row("a database without a window", locked({ lock: undefined }), { keep: "neverExpires" });
row("replaced data without a window", replaced({ windowSeconds: undefined }), { keep: "neverExpires" });
row("a clone", locked({ original: false }), { keep: "clone" });
row("a retained database", locked({ tags: { [TAG.uid]: "a", [TAG.retained]: "a" } }), { keep: "retained" });
row("a drop that has begun", { ...locked({ state: "Deleting" }), hasReturned: true }, DUE);
row("a returned database", { ...locked(), hasReturned: true }, { keep: "returned" });
row("a resource's last data", { ...moved, successor: "gone" }, { keep: "lastData" });
row("last data that no resource wants", { ...locked(), successor: "gone" }, DUE);
for (const [kind, data] of Object.entries({ moved, replaced: replaced() })) {
  const [isProtected, notReady] = [{ windowSeconds: undefined, isReady: true }, {
    ...LIVE.resource,
    isReady: false,
  }];
  row(`${kind} data of a protected resource`, { ...data, resource: isProtected }, {
    keep: "resourceProtected",
  });
  row(`${kind} data of a resource that is not ready`, { ...data, resource: notReady }, {
    keep: "resourceNotReady",
  });
  row(`${kind} data of a recreated database`, { ...data, successor: "recreatedByHand" }, {
    keep: "successorDamaged",
  });
  row(`${kind} data after the window was shortened`, { ...data, resource: resourceWith(1) }, DUE);
}
row("a failed successor", { ...moved, successor: "outOfService" }, { keep: "successorDamaged" });
row("a deleted successor", { ...locked(), successor: "released" }, { keep: "successorReleased" });
row("an import", locked({ dropAdvice: "DROP DATABASE legacy;" }), { keep: "imported" });
row("a deleted database after its window", locked(), DUE);
row("a deleted database within its window", locked({ lock: lockUntil(9) }), {
  expiresAt: day(9),
  isDue: false,
});
row("moved data after the window was lengthened", { ...moved, resource: resourceWith(30) }, DUE);
row("replaced data after the window was lengthened", { ...replaced(), resource: resourceWith(30) }, {
  expiresAt: day(30),
  isDue: false,
});
