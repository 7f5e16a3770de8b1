/** A Job's uploads and downloads during an outage of the bucket. The waits between its retries take no real time. */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { BucketError } from "../../../src/backups/bucket.ts";
import { locationOf } from "../../../src/backups/store/location.ts";
import { openObjectStore } from "../../../src/backups/store/open.ts";
import { retryThroughOutage } from "../../../src/backups/store/retry.ts";
import { type Clock, systemClock } from "../../../src/util/clock.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { startS3 } from "../support/s3.ts";

const MINUTE = 60_000;
/** More than the sockets can buffer. */
const DUMP = randomBytes(48 * 2 ** 20);

Deno.test("an outage of the bucket", async (t) => {
  await using s3 = await startS3();
  const bucket = await s3.newBucket();
  let [now, endsAt] = [0, 0];
  const clock: Clock = {
    ...systemClock,
    monotonic: () => now,
    setTimeout(callback, ms) {
      now += ms;
      if (now >= endsAt) s3.start();
      return systemClock.setTimeout(callback, 0);
    },
  };
  const outage = (ms: number, status?: number) => {
    endsAt = now + ms;
    s3.stop(status);
  };
  const retry = retryThroughOutage(clock, seededRandom(1));
  const store = await openObjectStore(locationOf(bucket.url, bucket.secret, undefined), systemClock, retry);
  using _ = { [Symbol.dispose]: () => store.close() };
  const download = async (interrupt: () => void) => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await store.get("dump")).body) if (chunks.push(chunk) === 1) interrupt();
    return Buffer.concat(chunks);
  };

  for (const [fault, status] of [["broken connections", undefined], ["the status 503", 503]] as const) {
    await t.step(`an upload goes on after a minute of ${fault}`, async () => {
      function* parts() {
        for (let at = 0; at < DUMP.length; at += 2 ** 20) {
          if (at === DUMP.length / 2) outage(MINUTE, status);
          yield DUMP.subarray(at, at + 2 ** 20);
        }
      }
      await bucket.delete("dump");
      await store.upload("dump", ReadableStream.from(parts()), DUMP.length);
      assert(DUMP.equals(await bucket.get("dump")));
    });

    await t.step(`a download resumes after a minute of ${fault}`, async () => {
      assert(DUMP.equals(await download(() => outage(MINUTE, status))));
      assert(now >= endsAt);
    });
  }

  await t.step("a long one ends a download, and is not blamed on the backup", async () => {
    const { kind } = await assertRejects(() => download(() => outage(5 * MINUTE)), BucketError);
    assertEquals(kind, "unavailable");
  });
});
