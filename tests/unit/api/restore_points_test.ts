import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { originOf, parseOrigin, restoreFromSchema } from "../../../src/api/copy.ts";
import { pointName } from "../../../src/api/point_names.ts";
import { restorePointsOf, suggestedPoint } from "../../../src/api/restore_points.ts";
import { buildResource } from "../../support/builders.ts";

const TIME = Date.parse("2026-03-01T09:30:00Z");

Deno.test("two restore points of one second have different names", () => {
  assertNotEquals(pointName("Replaced", TIME), pointName("Replaced", TIME + 1));
});

Deno.test("restoreFrom takes every kind of name, and the tag of the origin keeps it", () => {
  const onServers = (["Replaced", "Moved", "Returned"] as const).map((kind) => pointName(kind, TIME));
  for (const point of [...onServers, "backup/20260301T093000Z-1a2b3c"]) {
    const from = { database: { namespace: "shop", name: "orders" }, point };
    assert(restoreFromSchema.safeParse(from).success, point);
    assertEquals(parseOrigin(originOf(from)), from);
  }
});

Deno.test("an empty backup is suggested only if none has data", () => {
  const older = { name: "backup/1", kind: "Backup", dataTime: "2026-03-01T00:00:00Z" } as const;
  const empty = { name: "backup/2", kind: "Backup", dataTime: "2026-03-02T00:00:00Z", empty: true } as const;
  const suggested = [[older, empty], [empty]].map((restorePoints) =>
    suggestedPoint(restorePointsOf(buildResource({ status: { restorePoints } }), []))?.name
  );
  assertEquals(suggested, [older.name, empty.name]);
});
