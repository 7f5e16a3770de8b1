import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { type Cluster, KubeError } from "../../../src/kube/port.ts";
import type { ListResult } from "../../../src/account/polling/poller.ts";
import { OrphanDetector } from "../../../src/account/upkeep/orphan_detector.ts";
import type { Database } from "../../../src/providers/provider.ts";
import { buildDatabase } from "../../support/builders.ts";

/** Runs the detector on `polls` identical lists of databases without a resource. Counts orphans and reads. */
async function after(polls: number, databases: readonly Database[]) {
  let reads = 0;
  const get = () => (reads++, Promise.reject(new KubeError("notFound", "gone")));
  const detector = new OrphanDetector({
    cluster: { get } as unknown as Cluster,
    log: { log: () => {} },
    resources: { isSynced: () => true, isKnown: () => false, isWatched: () => true },
    scope: { inherits: () => false },
    stopped: new AbortController().signal,
  });
  const byId = new Map(databases.map((database) => [database.id, { database, sentAt: 0 }]));
  const list: ListResult = {
    all: databases,
    allUnreadable: [],
    pages: 1,
    sentAt: 0,
    byId,
    byUid: new Map(),
    unreadable: new Map(),
  };
  for (let n = 0; n < polls; n++) await detector.onList(list);
  return { orphans: detector.orphans.length, reads };
}

Deno.test("a database without a UID or namespace tag is not an orphan", async () => {
  for (const tag of [TAG.uid, TAG.namespace]) {
    const { [tag]: _, ...tags } = buildDatabase().tags;
    assertEquals(await after(3, [buildDatabase({ tags })]), { orphans: 0, reads: 0 }, tag);
  }
});

Deno.test("each poll checks at most 20 possible orphans", async () => {
  const many = Array.from({ length: 45 }, (_, n) => buildDatabase({ id: `db-${n}` }));
  for (const [polls, reads] of [[1, 0], [2, 20], [3, 40], [4, 45], [5, 45]] as const) {
    assertEquals(await after(polls, many), { orphans: reads, reads }, `${polls} lists`);
  }
});
