import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { type Cluster, KubeError } from "../../../src/kube/port.ts";
import type { ListResult } from "../../../src/account/poller.ts";
import { OrphanDetector } from "../../../src/account/orphan_detector.ts";
import type { Database } from "../../../src/providers/provider.ts";
import { buildDatabase, buildResource, RESOURCE_UID } from "../../support/builders.ts";

const database = buildDatabase() as Database;
const listed = [{ database, sentAt: 0 }];
const result: ListResult = {
  others: [],
  pages: 1,
  sentAt: 0,
  byId: new Map([[database.id, { database, sentAt: 0 }]]),
  byUid: new Map([[RESOURCE_UID, listed]]),
  unreadable: new Map(),
};

/**
 * Runs the detector on `polls` identical database lists. Counts the orphans found and the API server reads.
 */
async function after(
  polls: number,
  world: { readonly synced?: boolean; readonly known?: boolean; readonly storedUid?: string },
  list = result,
): Promise<{ readonly orphans: number; readonly reads: number }> {
  let reads = 0;
  const get = () => {
    reads++;
    return world.storedUid === undefined
      ? Promise.reject(new KubeError("notFound", "gone"))
      : Promise.resolve(buildResource({ meta: { uid: world.storedUid } }));
  };
  const detector = new OrphanDetector({
    cluster: { get } as unknown as Cluster,
    log: { log: () => {} },
    synced: () => world.synced ?? true,
    isKnown: () => world.known ?? false,
    isWatched: () => true,
  });
  for (let n = 0; n < polls; n++) await detector.scan(list, new AbortController().signal);
  return { orphans: detector.orphans.length, reads };
}

Deno.test("a database is orphaned if it has no resource in two polls and a read confirms it", async () => {
  assertEquals(await after(1, {}), { orphans: 0, reads: 0 });
  assertEquals(await after(2, {}), { orphans: 1, reads: 1 });
  assertEquals(await after(9, { storedUid: "another" }), { orphans: 1, reads: 1 });
  assertEquals(await after(9, { synced: false }), { orphans: 0, reads: 0 });
  assertEquals(await after(9, { known: true }), { orphans: 0, reads: 0 });
  assertEquals((await after(9, { storedUid: RESOURCE_UID })).orphans, 0);
});

Deno.test("a database without a UID or namespace tag is not an orphan", async () => {
  for (const tag of [TAG.uid, TAG.namespace]) {
    const { [tag]: _, ...rest } = database.tags;
    const bare: Database = { ...database, tags: rest };
    const unowned = { ...result, byId: new Map([[bare.id, { database: bare, sentAt: 0 }]]) };
    assertEquals(await after(3, {}, unowned), { orphans: 0, reads: 0 }, tag);
  }
});

Deno.test("each poll checks at most 20 possible orphans", async () => {
  const many = Array.from({ length: 45 }, (_, n): Database => ({ ...database, id: `db-${n}` }));
  const large = { ...result, byId: new Map(many.map((d) => [d.id, { database: d, sentAt: 0 }])) };
  for (const [polls, reads] of [[1, 0], [2, 20], [3, 40], [4, 45], [5, 45]] as const) {
    assertEquals(await after(polls, {}, large), { orphans: reads, reads }, `${polls} lists`);
  }
});
