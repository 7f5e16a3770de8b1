import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ProviderError } from "../../../src/providers/provider.ts";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { CALL, listAll } from "../../support/provider_calls.ts";
import { leftovers, newServer, OPERATOR, providerOn, requestFor, sql } from "./support.ts";

Deno.test("calls are retryable while the server is down and succeed after it restarts", async () => {
  await using server = await newServer(16);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const made = await provider.create(requestFor(server), CALL);
  for (const signal of ["SIGINT", "SIGQUIT", "SIGKILL"] as const) {
    // Fill the pool with connections that will break.
    await Promise.all([1, 2, 3].map(() => provider.get(made.id, CALL)));
    await server.halt(signal);
    const calls = [
      provider.get(made.id, CALL),
      provider.list({ ...CALL, tags: {} }),
      provider.info(CALL),
      provider.update(made.id, { sizeGb: 99 }, CALL),
      provider.delete(made.id, CALL),
    ];
    const errors = await Promise.all(
      calls.map((call) => call.then(() => undefined, (error: unknown) => error)),
    );
    for (const error of errors) {
      assert(error instanceof ProviderError && error.errorClass === "retryable", `${signal}: ${error}`);
      assert(!error.message.includes(OPERATOR.password));
    }
    await server.start();
    assertEquals(await provider.get(made.id, CALL), made);
  }
  await provider.delete(made.id, CALL);
  assertEquals((await listAll(provider)).items, []);
});

Deno.test("an unreachable server's databases are not absent, and other servers are still listed", async () => {
  const [old, newest] = await Promise.all([newServer(14), newServer(18)]);
  const urls = [old.urlOf(OPERATOR), newest.urlOf(OPERATOR)];
  const provider = providerOn(urls);
  try {
    const first = await provider.create(requestFor(old), CALL);
    const second = await provider.create(requestFor(newest), CALL);
    assertEquals([first.version, second.version], [old.version, newest.version]);
    assertEquals((await listAll(provider)).items, [first, second]);
    const { account, servers } = await provider.info(CALL);
    assertEquals(
      new Set(servers!.map((s) => s.identity)),
      new Set([first, second].map((d) => d.id.split("/")[0])),
    );
    assertEquals((await providerOn(urls.slice(1)).info(CALL)).account, account);

    const refused = await provider.create(requestFor(old, { version: "16" }), CALL).catch((e) => e);
    assertEquals(refused.errorClass, "rejected");
    assert(refused.message.includes("16") && refused.message.includes(`${old.major}`), refused.message);

    await newest.halt();
    const { items, unreadable } = await listAll(provider);
    assertEquals(items, [first]);
    assert(unreadable.length === 1 && unreadable[0]?.id === undefined);
    assertEquals(await provider.get(second.id, CALL).catch((e) => e.errorClass), "retryable");
    // A new provider has never read the identity of the stopped server, so it refuses to choose a server for
    // a new database. It can still read databases on the running server.
    const fresh = providerOn(urls);
    assertEquals(await fresh.get(second.id, CALL).catch((e) => e.errorClass), "retryable");
    assertEquals(await fresh.create(requestFor(old), CALL).catch((e) => e.errorClass), "retryable");
    assertEquals((await fresh.get(first.id, CALL)).id, first.id);
    await fresh.close();
    // If a server is removed from the configuration, reading its databases must fail with a retryable error.
    // "Not found" would make the operator recreate them.
    const short = providerOn(urls.slice(0, 1));
    assertEquals(await short.get(second.id, CALL).catch((e) => e.errorClass), "retryable");
    await short.close();

    await newest.start();
    assertEquals((await listAll(provider)).items, [first, second]);
    // The identity parameter overrides the system identifier, which pg_upgrade changes.
    const renamed = providerOn([urls[0]!, `${urls[1]}?identity=1234567890123456789`]);
    assertEquals((await listAll(renamed)).items[1]?.id, second.id.replace(/^\d+/, "1234567890123456789"));
    await renamed.close();
  } finally {
    await provider.close();
    await old.stop();
    await newest.stop();
  }
});

Deno.test("creates, password changes and deletes complete after the server crashes partway", async () => {
  await using server = await newServer(17);
  await using proxy = new FaultProxy(server.port, postgresProtocol);
  await using provider = providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }), { timeoutMs: 60_000 });
  /**
   * Calls `send`, and crashes and restarts the server at the nth statement. Repeats `send` until its result
   * satisfies `done`.
   */
  const withCrash = async <T>(n: number, send: () => Promise<T>, done: (value: T) => boolean) => {
    let count = 0;
    let back: Promise<void> | undefined;
    proxy.cut = () => {
      if (count++ === n) back = server.halt("SIGQUIT").then(() => server.start());
      return "pass";
    };
    for (let tries = 0; tries < 600; tries++) {
      const ended = await send().then((value) => done(value) ? { value } : undefined, (error: unknown) => {
        assert(error instanceof ProviderError, String(error));
        if (error.errorClass === "absent") return {};
        assert(["busy", "retryable", "unknown"].includes(error.errorClass), error.message);
        return undefined;
      });
      await back;
      if (ended !== undefined) {
        proxy.cut = () => "pass";
        await back;
        return { ended, crashed: back !== undefined };
      }
      await delay(50);
    }
    throw new Error("The call did not succeed after the crash");
  };
  await provider.info(CALL);
  for (let n = 0, crashed = true; crashed; n += LONG ? 1 : 3) {
    const request = requestFor(server, { password: "first-0123456789abcdef" });
    const made = await withCrash(
      n,
      () => provider.create(request, CALL),
      ({ state }) => state === "Available",
    );
    const { id, access } = (await listAll(provider, request.tags)).items[0]!;
    const { username: user, database } = access!;
    const renewed = await withCrash(
      n,
      () => provider.logins.setPassword(id, { password: "second-0123456789abcdef" }, CALL),
      () => true,
    );
    await sql(server, "SELECT 1", { user, database, password: "second-0123456789abcdef" });
    assertEquals((await leftovers(server)).length, 2);
    const removed = await withCrash(n, () => provider.delete(id, CALL), () => false);
    assertEquals(await leftovers(server), []);
    crashed = made.crashed || renewed.crashed || removed.crashed;
    assert(n > 4 || crashed, "nothing crashed");
  }
});
