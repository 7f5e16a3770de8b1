import { assert, assertEquals } from "@std/assert";
import { type WorkItem, WorkQueue } from "../../../src/controller/work_queue.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { resource } from "../kube/support.ts";

function setUp(deliver: (d: WorkItem) => void = () => {}) {
  const clock = new ManualClock();
  const got: string[] = [];
  const errors: string[] = [];
  const queue = new WorkQueue(
    clock,
    (d) => {
      got.push(`${d.kind} ${d.object.metadata.uid} ${d.object.metadata.resourceVersion}`);
      deliver(d);
    },
    (d, error) => void errors.push(`${d.object.metadata.uid}: ${error}`),
  );
  const push = (kind: WorkItem["kind"], uid: string, version: number) =>
    queue.push({ kind, object: resource(uid, version, uid) });
  return { clock, got, errors, queue, push };
}

Deno.test("the queue delivers the latest item for each UID, in arrival order", async () => {
  const { clock, got, queue, push } = setUp();
  push("upsert", "a", 1);
  push("upsert", "b", 2);
  push("upsert", "a", 3);
  push("gone", "b", 4);
  assertEquals([got.length, queue.size], [0, 2]);
  await clock.advance(0);
  assertEquals(got, ["upsert a 3", "gone b 4"]);
  assertEquals([queue.size, clock.pending], [0, 0]);
});

Deno.test("the queue yields between batches and replaces items that are still queued", async () => {
  let before = 0;
  const { clock, got, push } = setUp((d) => {
    if (d.object.metadata.uid !== "u0") return;
    clock.setTimeout(() => {
      before = got.length;
      push("upsert", "u999", 2);
    }, 0);
  });
  for (let i = 0; i < 1_000; i++) push("upsert", `u${i}`, 1);
  await clock.advance(0);
  assert(before > 0 && before <= 200, `${before} items were delivered before yielding`);
  assertEquals([got.length, got.at(-1)], [1_000, "upsert u999 2"]);
});

Deno.test("a failed delivery is reported and does not block other items", async () => {
  const { clock, got, errors, push } = setUp((d) => {
    if (d.object.metadata.uid === "bad") throw new Error("a defect");
  });
  for (const uid of ["a", "bad", "b"]) push("upsert", uid, 1);
  await clock.advance(0);
  assertEquals(got.length, 3);
  assertEquals(errors, ["bad: Error: a defect"]);
  push("upsert", "bad", 2);
  push("upsert", "c", 1);
  await clock.advance(0);
  assertEquals(got.at(-1), "upsert c 1");
});

Deno.test("an item that is pushed during a delivery is delivered", async () => {
  let again = true;
  const { clock, got, push } = setUp(() => {
    if (again) push("upsert", "b", 1);
    again = false;
  });
  push("upsert", "a", 1);
  await clock.advance(0);
  assertEquals(got, ["upsert a 1", "upsert b 1"]);
});

Deno.test("a closed queue drops all items and leaves no timer", async () => {
  const { clock, got, queue, push } = setUp();
  push("upsert", "a", 1);
  queue.close();
  push("upsert", "b", 1);
  await clock.advance(10);
  assertEquals([got, queue.size, clock.pending], [[], 0, 0]);
});
