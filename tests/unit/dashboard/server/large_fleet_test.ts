/** Tests that the size and cost of a poll stay bounded with many resources. */
import { assert, assertEquals } from "@std/assert";
import { EXCERPT_SIZE, MAX_COUNTED_KEYS } from "../../../../src/dashboard/server/api/snapshot.ts";
import type { ClassesOverview, FleetOverview } from "../../../../src/dashboard/model/responses.ts";
import { viewOf } from "../../../support/fleet_view.ts";
import { ManualClock } from "../../../support/manual_clock.ts";
import { serveView } from "../../../support/operator_server.ts";
import { sampleFleet, sampleKept, sampleOrphans } from "../ui/samples.ts";
import { getFrom } from "../../../support/peer.ts";

const get = async (url: string) => await (await fetch(url)).text();
const times = <T>(count: number, items: readonly T[]) => Array.from({ length: count }, () => items).flat();

Deno.test("responses stay small and count everything when 10,000 namespaces have a problem", async () => {
  const rows = sampleFleet(10_000).map((row, n) => ({ ...row, namespace: `team-${n}`, attention: true }));
  const view = {
    ...viewOf(() => rows, () => times(5_000, sampleOrphans)),
    kept: () => times(2_000, sampleKept()),
  };
  await using server = serveView({ view });
  const texts = await Promise.all(
    ["fleet", "classes", "summary"].map((path) => get(`${server.url}/api/${path}`)),
  );
  for (const { length } of texts) assert(length < 200_000, `${length} characters`);
  const fleetAs = async (encoding: string) =>
    (await getFrom("127.0.0.1", `${server.url}/api/fleet`, { "accept-encoding": encoding })).body;
  assert((await fleetAs("gzip")).length * 4 < (await fleetAs("gzip;q=0")).length, "compressed on request");
  const { summary, problems, orphans, list }: FleetOverview = JSON.parse(texts[0]!);
  assertEquals([summary.total, list.total, orphans.total], [10_000, 10_000, 5_000]);
  assertEquals(problems.reduce((sum, { total }) => sum + total, 0), 10_000);
  assertEquals(Object.keys(summary.namespaces).length, MAX_COUNTED_KEYS);
  const { kept }: ClassesOverview = JSON.parse(texts[1]!);
  assertEquals(kept.map(({ locked, total, items }) => [locked, total, items.length, items[0]?.name]), [
    [false, 2_000, EXCERPT_SIZE, "archive"],
    [true, 4_000, EXCERPT_SIZE, "carts"],
  ]);
  const page = JSON.parse(await get(`${server.url}/api/fleet?limit=99999&offset=8000`)).list;
  assertEquals([page.offset, page.items.length], [8_000, 1_000]);
});

Deno.test("polls of 10,000 resources share one pass over them for two seconds", async () => {
  const clock = new ManualClock();
  const rows = sampleFleet(10_000);
  let passes = 0;
  const view = viewOf(() => {
    passes++;
    return rows;
  });
  await using server = serveView({ view, clock });
  for (const path of ["fleet", "fleet?q=orders&sort=age", "summary", "classes", "databases?offset=500"]) {
    await get(`${server.url}/api/${path}`);
    await clock.advance(400);
  }
  assertEquals(passes, 1);
  rows.pop();
  assertEquals(JSON.parse(await get(`${server.url}/api/summary`)).total, 9_999);
});
