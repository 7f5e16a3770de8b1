import { assert, assertEquals } from "@std/assert";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { CALL, failure, listAll, retryUntil } from "../../support/provider_calls.ts";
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
    for (const error of await Promise.all(calls.map(failure))) {
      assertEquals(error.errorClass, "retryable", `${signal}: ${error}`);
      assert(!error.message.includes(OPERATOR.password));
    }
    await server.start();
    assertEquals(await provider.get(made.id, CALL), made);
  }
  await provider.delete(made.id, CALL);
  assertEquals((await listAll(provider)).items, []);
});

Deno.test("creates, password changes and deletes complete after the server crashes partway", async () => {
  await using server = await newServer(17);
  await using proxy = new FaultProxy(server.port, postgresProtocol);
  await using provider = providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }), { timeoutMs: 60_000 });
  /**
   * Calls `send`, and crashes and restarts the server at the nth statement. Repeats `send` until its result
   * satisfies `done`. Returns whether the server crashed.
   */
  const withCrash = async <T>(n: number, send: () => Promise<T>, done: (value: T) => boolean) => {
    let count = 0;
    let back: Promise<void> | undefined;
    proxy.cut = () => {
      if (count++ === n) back = server.halt("SIGQUIT").then(() => server.start());
      return "pass";
    };
    await retryUntil(() => send().finally(() => back), done);
    proxy.cut = () => "pass";
    await back;
    return back !== undefined;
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
    crashed = made || renewed || removed;
    assert(n > 4 || crashed, "nothing crashed");
  }
});
