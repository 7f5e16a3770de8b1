import { assert, assertEquals } from "@std/assert";
import { ProviderError } from "../../../src/providers/provider.ts";

import { withFixture } from "./support.ts";

Deno.test("the account is checked every minute and on request, and a change is reported once", () =>
  withFixture("account", async (fixture) => {
    fixture.run();
    await fixture.clock.advance(0);
    assertEquals([fixture.account.info?.account, fixture.changes], ["acct", 1]);
    await fixture.clock.advance(10 * 60_000);
    assert(fixture.infos.length >= 9 && fixture.infos.length <= 13, `${fixture.infos.length}`);
    assertEquals(fixture.changes, 1);
    const n = fixture.infos.length;
    for (let i = 0; i < 50; i++) fixture.account.requestRefresh();
    await fixture.clock.advance(1_100);
    assertEquals(fixture.infos.length, n + 1);
    const seen = fixture.account.infoAt;
    assertEquals(seen, fixture.infos.at(-1));
    fixture.info = () => ({
      account: "other",
      clientTokens: true,
      readLagSeconds: 1,
      effectBoundSeconds: 10,
    });
    fixture.account.requestRefresh();
    await fixture.clock.advance(1_100);
    assertEquals([fixture.account.info?.account, fixture.changes], ["other", 2]);
  }));

Deno.test("failed checks keep the last response and back off despite requests", () =>
  withFixture("account", async (fixture) => {
    fixture.run();
    await fixture.clock.advance(0);
    fixture.info = () => Promise.reject(new ProviderError("unauthorized", "Forbidden"));
    await fixture.clock.advance(70_000);
    assertEquals([fixture.account.info?.account, fixture.account.failure?.message, fixture.changes], [
      "acct",
      "Forbidden",
      1,
    ]);
    const at = fixture.account.infoAt;
    await fixture.clock.advance(5 * 60_000);
    const before = fixture.infos.length;
    for (let i = 0; i < 300; i++) {
      fixture.account.requestRefresh();
      await fixture.clock.advance(1_000);
    }
    assert(fixture.infos.length - before <= 21, `${fixture.infos.length - before} in five minutes`);
    assertEquals(fixture.account.infoAt, at, "a failed check confirms nothing");
    assertEquals(fixture.fields.filter((f) => f["code"] === "ProviderUnreachable").length, 1);
    assertEquals(
      fixture.fields.at(-1),
      { code: "ProviderUnreachable", provider: "test", error: "Forbidden" },
      "the log names the provider and the error",
    );
  }));

Deno.test("before the first response, each new error is reported once", () =>
  withFixture("account", async (fixture) => {
    let text = "refused";
    fixture.info = () => Promise.reject(new ProviderError("retryable", text));
    fixture.run();
    await fixture.clock.advance(60_000);
    assertEquals([fixture.account.info, fixture.account.failure?.message, fixture.changes], [
      undefined,
      "refused",
      1,
    ]);
    text = "no such host";
    await fixture.clock.advance(60_000);
    assertEquals(fixture.changes, 2);
  }));

Deno.test("a change of account resets the confirmations and records the previous account", () =>
  withFixture("account", async (fixture) => {
    const { account, clock } = fixture;
    assertEquals([
      account.infoAt,
      account.changedAt,
      account.confirmations,
      account.previous,
      account.failure?.errorClass,
    ], [
      -Infinity,
      -Infinity,
      [],
      undefined,
      undefined,
    ]);
    const response = await fixture.info();
    const after30 = (name: string) => () =>
      new Promise<typeof response>((resolve) =>
        clock.setTimeout(() => resolve({ ...response, account: name }), 30)
      );
    fixture.info = after30("acct");
    const { signal } = new AbortController();
    const check = async () => {
      const sentAt = clock.monotonic();
      const checks = account.refresh(signal);
      await clock.advance(100);
      assertEquals(await checks, true);
      return sentAt;
    };
    const first = await check();
    const second = await check();
    assertEquals([account.infoAt, account.confirmations, account.changedAt, account.previous], [
      second,
      [first + 30, second + 30],
      -Infinity,
      undefined,
    ]);
    fixture.info = after30("other");
    const third = await check();
    assertEquals([account.confirmations, account.changedAt], [[third + 30], third + 30]);
    assertEquals(account.previous, { account: "acct", sentAt: second });
    for (let n = 0; n < 2_050; n++) await check();
    assertEquals(account.confirmations.length, 2_048, "the oldest are forgotten");
    assertEquals(account.changedAt, third + 30);
    assertEquals(fixture.fields[0], {
      code: "ProviderConnected",
      provider: "test",
      account: "acct",
      clientTokens: true,
      readLagSeconds: 1,
      effectBoundSeconds: 10,
    });
    assertEquals(fixture.lines.length, 2, "an unchanged response is not logged again");
  }));

Deno.test("concurrent callers share a check, which continues if one of them aborts", () =>
  withFixture("account", async (fixture) => {
    const { account, clock } = fixture;
    const response = await fixture.info();
    fixture.info = () => new Promise((resolve) => clock.setTimeout(() => resolve(response), 500));
    const resumed: string[] = [];
    const wait = (name: string, since = clock.monotonic()) => {
      const abort = new AbortController();
      void account.confirmSince(since, abort.signal).then(() => resumed.push(name));
      return abort;
    };
    fixture.run(); // Starting the loop sends one account check.
    wait("a");
    const b = wait("b");
    await clock.advance(100);
    assertEquals([resumed, fixture.infos.length], [[], 1 + 1]);
    b.abort();
    await clock.advance(0);
    assertEquals(resumed, ["b"]);
    await clock.advance(400);
    assertEquals(resumed, ["b", "a"]);
    const checks = fixture.infos.length;
    wait("c", account.infoAt);
    await clock.advance(0);
    assertEquals([resumed.at(-1), fixture.infos.length], ["c", checks], "the last response is recent enough");
    wait("d");
    wait("e");
    await clock.advance(500);
    assertEquals([resumed.slice(-2), fixture.infos.length], [["d", "e"], checks + 1]);
  }));

Deno.test("confirmSince resolves when the check fails or the signal aborts", () =>
  withFixture("account", async (fixture) => {
    const { account, clock } = fixture;
    fixture.info = () => Promise.reject(new ProviderError("unauthorized", "Forbidden"));
    const { signal } = new AbortController();
    await account.confirmSince(clock.monotonic(), signal);
    assertEquals([
      fixture.infos.length,
      account.failure?.message,
      account.failure?.errorClass,
      account.infoAt,
    ], [
      1,
      "Forbidden",
      "unauthorized",
      -Infinity,
    ]);
    await account.confirmSince(clock.monotonic(), AbortSignal.abort());
    assertEquals(fixture.infos.length, 1);
    fixture.info = () => Promise.reject(new Error("no such thing"));
    assertEquals(await account.refresh(signal), false);
    assertEquals([account.failure?.message, account.failure?.errorClass], [
      "Error: no such thing",
      undefined,
    ]);
    assertEquals(await account.refresh(AbortSignal.abort()), false);
    assertEquals(fixture.lines.length, 2, "an abort is not logged as a failure");
  }));

Deno.test("failed checks back off exponentially from 1 to 30 seconds", () =>
  withFixture("account", async (fixture) => {
    fixture.info = () => Promise.reject(new ProviderError("retryable", "no"));
    fixture.run();
    await fixture.clock.advance(200_000);
    const waits = fixture.infos.slice(1).map((at, n) => at - fixture.infos[n]!);
    for (const [n, wait] of waits.entries()) {
      const bound = Math.min(30_000, 1_000 * 2 ** n);
      assert(wait >= bound / 2 && wait <= bound, `wait ${n}: ${wait}`);
    }
    assert(waits.length > 7);
  }));

Deno.test("waiting callers do not shorten the backoff", () =>
  withFixture("account", async (fixture) => {
    fixture.info = () => Promise.reject(new ProviderError("retryable", "no"));
    fixture.run();
    await fixture.clock.advance(120_000);
    const before = fixture.infos.length;
    let left = 0;
    for (let i = 0; i < 300; i++) {
      void fixture.account.confirmSince(fixture.clock.monotonic(), new AbortController().signal).then(() =>
        left++
      );
      await fixture.clock.advance(1_000);
    }
    await fixture.clock.advance(30_000);
    assert(fixture.infos.length - before <= 23, `${fixture.infos.length - before} in five minutes`);
    assertEquals(left, 300, "every caller resumes after a failed check");
  }));

Deno.test("concurrent identity checks share one request, which survives the first caller's cancellation", () =>
  withFixture("account", async (fixture) => {
    fixture.run();
    await fixture.clock.advance(5_000);
    const checks = fixture.infos.length;
    const response = Promise.withResolvers<void>();
    const { info } = fixture;
    fixture.info = async () => {
      await response.promise;
      return await info();
    };
    const since = fixture.clock.monotonic();
    const first = new AbortController();
    let canceled = false;
    let confirmed = false;
    fixture.account.confirmSince(since, first.signal).then(() => canceled = true);
    fixture.account.confirmSince(since, new AbortController().signal).then(() => confirmed = true);
    await fixture.clock.advance(100);
    first.abort(new Error("canceled"));
    await fixture.clock.advance(100);
    assertEquals([canceled, confirmed, fixture.infos.length - checks], [true, false, 1]);
    response.resolve();
    await fixture.clock.advance(0);
    assertEquals([confirmed, fixture.account.infoAt >= since], [true, true]);
  }));
