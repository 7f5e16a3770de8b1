import { assert, assertEquals } from "@std/assert";
import {
  formatFilter,
  isFiltered,
  nestCopies,
  parseFilter,
  selectRows,
} from "../../../../src/dashboard/model/query.ts";
import { rowCondition } from "../../../../src/dashboard/model/fleet.ts";
import { databasePath, parseRoute } from "../../../../src/dashboard/ui/route.ts";
import { count, duration, relative, roundedDuration } from "../../../../src/dashboard/ui/text/format.ts";
import { apiRoutes } from "../../../../src/dashboard/server/api/routes.ts";
import type { FleetOverview } from "../../../../src/dashboard/model/responses.ts";
import { systemClock } from "../../../../src/util/clock.ts";
import { viewOf } from "../../../support/fleet_view.ts";
import { at, NOW, sampleFleet, sampleRow } from "./samples.ts";

Deno.test("filters round-trip through the URL, and invalid values are ignored", () => {
  for (
    const search of [
      "",
      "?q=a+b",
      "?state=Drifted&reason=Updating&class=",
      "?attention=true&sort=next",
      "?detail=Available.inSync",
    ]
  ) {
    assertEquals(formatFilter(parseFilter(search)), search);
  }
  assertEquals(parseFilter("?sort=nonsense&attention=perhaps&other=1"), {});
  assert(!isFiltered(parseFilter("?sort=age")));
  assert(isFiltered(parseFilter("?class=")));
});

Deno.test("sorts by urgency and then by name", async () => {
  const rows = [
    sampleRow({ name: "d" }),
    sampleRow({ name: "c", ready: "Unknown" }),
    sampleRow({ name: "b", ready: "False" }),
    sampleRow({ name: "z", attention: true }),
    sampleRow({ name: "a" }),
  ];
  const response = await apiRoutes(viewOf(() => rows), systemClock).request("/api/fleet");
  const { list }: FleetOverview = await response.json();
  assertEquals(list.items.map((row) => row.name), ["b", "c", "z", "a", "d"]);
  assertEquals(rows[0]?.name, "d");
});

Deno.test("sorts and filters by the last backup", () => {
  const rows = [
    sampleRow({ name: "a", lastBackupAt: at(-60) }),
    sampleRow({ name: "b", lastBackupAt: at(-600), notBackedUp: { reason: "BackupFailed" } }),
    sampleRow({ name: "c" }),
  ];
  const names = (search: string) => selectRows(rows, parseFilter(search)).map(({ name }) => name).join("");
  assertEquals(["sort=backup", "backup=ok", "backup=problem", "backup=none"].map(names), [
    "cba",
    "a",
    "b",
    "c",
  ]);
});

Deno.test("each filter matches its field, and a search requires every word", () => {
  const rows = sampleFleet(3_000);
  const only = (search: string) => selectRows(rows, parseFilter(search));
  for (
    const [search, holds] of [
      ["?namespace=billing", (row) => row.namespace === "billing"],
      ["?state=Deleting", (row) => row.state === "Deleting"],
      ["?class=europe", (row) => row.className === "europe"],
      ["?class=", (row) => row.className === undefined],
      ["?reason=ImmutableFieldChanged", (row) => rowCondition(row).reason === "ImmutableFieldChanged"],
      ["?attention=true", (row) => row.attention === true],
      [
        "?q=BILLING%2Forders+postgres",
        (row) => row.namespace === "billing" && row.name.startsWith("orders") && row.engine === "postgres",
      ],
    ] as readonly (readonly [string, (row: typeof rows[number]) => boolean])[]
  ) {
    const found = only(search);
    assert(found.length > 0, search);
    assertEquals(found.length, rows.filter(holds).length, search);
    assert(found.every(holds), search);
  }
});

Deno.test("parses routes, including escaped names and invalid paths", () => {
  assertEquals(parseRoute("/"), { view: "fleet" });
  assertEquals(parseRoute("/chart"), { view: "chart" });
  for (const [namespace, name] of [["shop", "orders"], ["a b", "c/d"], ["%", "<script>"]] as const) {
    assertEquals(parseRoute(databasePath(namespace, name)), { view: "database", namespace, name });
  }
  for (const path of ["/databases/shop", "/databases/%E0%A4%A/x", "/other"]) {
    assertEquals(parseRoute(path), { view: "notFound" });
  }
});

Deno.test("formats durations, relative times and counts", () => {
  assertEquals([0.4, 850, 1_900, 179_400].map(duration), ["0 ms", "850 ms", "1.9 s", "2 m 59 s"]);
  assertEquals([12_300, 3 * 3_600_000, 5 * 86_400_000].map(roundedDuration), ["12 s", "3 h", "5 d"]);
  const times = [at(42), at(-200), at(0), "no time"];
  assertEquals(times.map((time) => relative(time, NOW)), ["in 42 s", "3 m 20 s ago", "now", "–"]);
  assertEquals([0, 999, 1_234_567].map(count), ["0", "999", "1,234,567"]);
});

Deno.test("a copy stays under its source after a move and a rename, but not under a same-named resource", () => {
  const orderWith = (database: string) => {
    const source = { namespace: "shop", name: "before-rename", providerId: `1/${database}` };
    const rows = [sampleRow({ name: "copy", source }), sampleRow({ providerId: `2/${database}` })];
    return nestCopies(rows).map(({ name }) => name);
  };
  assertEquals(orderWith(`db_shop_orders_${"a".repeat(20)}`), ["orders", "copy"]);
  assertEquals(orderWith("chosen_name"), ["copy", "orders"]);
});
