import { assert, assertEquals } from "@std/assert";
import { ProviderError } from "../../../src/providers/provider.ts";

import { withFixture } from "./support.ts";
import { sleep } from "../../../src/util/wait.ts";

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
    const response = await fixture.info();
    fixture.info = () => ({ ...response, account: "other" });
    fixture.account.requestRefresh();
    await fixture.clock.advance(1_100);
    assertEquals([fixture.account.info?.account, fixture.changes], ["other", 2]);
  }));

Deno.test("failed checks keep the last response, and neither requests nor waiting callers shorten the backoff", () =>
  withFixture("account", async (fixture) => {
    const { account, clock, infos } = fixture;
    fixture.run();
    await clock.advance(0);
    const at = account.infoAt;
    fixture.info = () => Promise.reject(new ProviderError("unauthorized", "Forbidden"));
    await clock.advance(3 * 60_000);
    assertEquals([account.info?.account, account.failure?.message, fixture.changes], [
      "acct",
      "Forbidden",
      1,
    ]);
    let resumed = 0;
    for (let i = 0; i < 300; i++) {
      account.requestRefresh();
      void account.confirmSince(clock.monotonic(), new AbortController().signal).then(() => resumed++);
      await clock.advance(1_000);
    }
    await clock.advance(30_000);
    for (let n = 0; n + 2 < infos.length; n++) {
      const [wait, bound] = [infos[n + 2]! - infos[n + 1]!, Math.min(30_000, 1_000 * 2 ** n)];
      assert(wait >= bound / 2 && wait <= bound, `wait ${n}: ${wait}`);
    }
    assertEquals(
      [resumed, account.infoAt],
      [300, at],
      "a failed check resumes its callers and confirms nothing",
    );
    assertEquals(fixture.log.lines.filter(({ fields }) => fields.code === "ProviderUnreachable").length, 1);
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
    const response = await fixture.info();
    /** Checks the account with a response that takes 30 ms, and returns when the request was sent. */
    const check = async (name: string) => {
      fixture.info = () => sleep(clock, 30).then(() => ({ ...response, account: name }));
      const sentAt = clock.monotonic();
      assert(await clock.resolve(account.refresh(new AbortController().signal)));
      return sentAt;
    };
    const [first, second] = [await check("acct"), await check("acct")];
    assertEquals([account.infoAt, account.confirmations], [second, [first + 30, second + 30]]);
    assertEquals([account.changedAt, account.previous], [-Infinity, undefined]);
    const third = await check("other");
    assertEquals([account.confirmations, account.changedAt], [[third + 30], third + 30]);
    assertEquals(account.previous, { account: "acct", sentAt: second });
    for (let n = 0; n < 2_050; n++) await check("other");
    assertEquals([account.confirmations.length, account.changedAt], [2_048, third + 30]);
    const logged = fixture.log.lines.map(({ fields }) => fields["account"]);
    assertEquals(logged, ["acct", "other"], "only a change is logged");
  }));

Deno.test("concurrent callers share a check, which continues if the first of them aborts", () =>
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

    const a = wait("a");
    wait("b");
    await clock.advance(100);
    assertEquals([resumed, fixture.infos.length], [[], 1 + 1]);
    a.abort();
    await clock.advance(0);
    assertEquals(resumed, ["a"]);
    await clock.advance(400);
    assertEquals(resumed, ["a", "b"]);
    const checks = fixture.infos.length;
    wait("c", account.infoAt);
    await clock.advance(0);
    assertEquals([resumed.at(-1), fixture.infos.length], ["c", checks], "the last response is recent enough");
    wait("d");
    wait("e");
    await clock.advance(500);
    assertEquals([resumed.slice(-2), fixture.infos.length], [["d", "e"], checks + 1]);
  }));

Deno.test("an aborted check sends nothing, and a defect in a provider counts as a failure", () =>
  withFixture("account", async (fixture) => {
    const { account, clock } = fixture;
    await account.confirmSince(clock.monotonic(), AbortSignal.abort());
    assertEquals(await account.refresh(AbortSignal.abort()), false);
    assertEquals([fixture.infos, fixture.log.lines], [[], []]);
    fixture.info = () => Promise.reject(new Error("no such thing"));
    assertEquals(await account.refresh(new AbortController().signal), false);
    assertEquals([account.failure?.message, account.infoAt], ["Error: no such thing", -Infinity]);
  }));
