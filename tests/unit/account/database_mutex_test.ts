import { assertEquals, assertThrows } from "@std/assert";
import { DatabaseMutex, type MutationKind } from "../../../src/account/calls/database_mutex.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { ManualClock } from "../../support/manual_clock.ts";

const BOUND_MS = 30_000;
const lost = new ProviderError("unknown", "timed out");

function setUp() {
  const clock = new ManualClock();
  const mutex = new DatabaseMutex(clock, () => BOUND_MS);
  const canAcquire = (id: string, kind: MutationKind) => {
    const permit = mutex.permit(id, kind);
    try {
      permit.acquire();
    } catch {
      return false;
    }
    permit.release();
    return true;
  };
  return { clock, mutex, canAcquire };
}

Deno.test("an update with an unknown outcome temporarily blocks updates, but not tags or deletes", async () => {
  const { clock, mutex, canAcquire } = setUp();
  const first = mutex.permit("db-1", "values");
  first.acquire();
  first.release(lost);
  const now = () => ["values", "metadata", "delete"].map((kind) => canAcquire("db-1", kind as MutationKind));
  assertEquals([now(), canAcquire("db-2", "values")], [[false, true, true], true]);
  await clock.advance(BOUND_MS - 1);
  assertEquals(now(), [false, true, true]);
  await clock.advance(1);
  assertEquals(now(), [true, true, true]);
});

Deno.test("a tag write with an unknown outcome temporarily blocks updates and deletes", async () => {
  const { clock, mutex, canAcquire } = setUp();
  const first = mutex.permit("db-1", "metadata", { tags: true });
  first.acquire();
  first.release(lost);
  // Advance the clock, so that the next mutations start strictly after the tag write ended.
  await clock.advance(1);
  const now = () => ["values", "metadata", "delete"].map((kind) => canAcquire("db-1", kind as MutationKind));
  assertEquals([now(), canAcquire("db-2", "delete")], [[false, true, false], true]);
  await clock.advance(BOUND_MS - 2);
  assertEquals(now(), [false, true, false]);
  await clock.advance(1);
  assertEquals(now(), [true, true, true]);
});

for (
  const [what, kind, error] of [
    ["a success", "values", undefined],
    ["a rejection", "values", new ProviderError("rejected", "no")],
    ["a deletion protection change with an unknown outcome", "metadata", lost],
  ] as const
) {
  Deno.test(`the mutex is free after ${what}`, () => {
    const { mutex, canAcquire } = setUp();
    const first = mutex.permit("db-1", kind);
    first.acquire();
    first.release(error);
    assertEquals(canAcquire("db-1", "values"), true);
  });
}

Deno.test("an aborted mutation has an unknown outcome only if it was sent", () => {
  const { mutex, canAcquire } = setUp();
  mutex.permit("db-1", "values").release(new Error("aborted while it waited"));
  assertEquals(canAcquire("db-1", "values"), true);
  const sent = mutex.permit("db-1", "values");
  sent.acquire();
  sent.release(new Error("aborted"));
  assertEquals(canAcquire("db-1", "values"), false);
});

for (const error of [undefined, lost]) {
  Deno.test(`a mutation is refused if the tags ${error ? "may have been" : "were"} written after its read`, async () => {
    const { clock, mutex } = setUp();
    const readAt = clock.monotonic();
    await clock.advance(1);
    const adoption = mutex.permit("db-1", "metadata", { tags: true });
    adoption.acquire();
    adoption.release(error);
    await clock.advance(BOUND_MS);
    assertThrows(() => mutex.permit("db-1", "delete", { readAt }).acquire(), ProviderError, "last read");
    mutex.permit("db-1", "delete", { readAt: clock.monotonic() }).acquire();
  });
}
