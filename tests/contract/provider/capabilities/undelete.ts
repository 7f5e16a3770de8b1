/** The contract of a provider that can undo a deletion. */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../../src/api/constants.ts";
import { type CallOptions, type Database } from "../../../../src/providers/provider.ts";
import { CALL, classOf, listAll } from "../../../support/provider_calls.ts";
import type { Contract } from "../fixture.ts";

export async function undeleteContract(t: Deno.TestContext, contract: Contract): Promise<void> {
  const { fixture, eventually, available, created, shared } = contract;
  const { provider, logsIn } = fixture;

  const HOUR = 3_600;
  const password = "before-the-lock-0123456789";
  const owned = ({ tags }: Database) => ({ owner: tags[TAG.uid]! });
  const lock = (database: Database, windowSeconds: number, call: CallOptions = CALL) =>
    provider.undelete!.lock(database.id, { ...owned(database), windowSeconds }, call);
  const purge = (database: Database, call: CallOptions = CALL) =>
    provider.undelete!.purge(database.id, owned(database), call);
  const read = ({ id }: Database) => provider.get(id, CALL);
  const expired = async () => {
    const database = await lock(await created(), 1);
    await eventually("the purge time", async () => (await read(database)).lock!.remainingSeconds < 0);
    return database;
  };
  const assertRemaining = ({ lock }: Database, seconds: number) =>
    assert(Math.abs(lock!.remainingSeconds - seconds) < seconds / 10, JSON.stringify(lock));

  await t.step("locks a database, which keeps its tags and stays listed", async () => {
    const database = await created({ password });
    assertEquals(database.lock, undefined);
    const locked = await lock(database, HOUR);
    assertEquals([locked.id, locked.state, locked.tags], [database.id, "Locked", database.tags]);
    assertRemaining(locked, HOUR);
    assertEquals(locked.lock!.otherLogins, fixture.otherLogins ?? []);
    if (logsIn !== undefined) assertEquals(await logsIn(database, password), false);
    const listed = await eventually(
      "the list",
      async () => (await listAll(provider, database.tags)).items[0],
    );
    for (const seen of [listed, await read(database), await lock(database, 2 * HOUR)]) {
      assertEquals([seen.state, seen.lock?.purgeAt], ["Locked", locked.lock!.purgeAt]);
    }
    assertEquals(await classOf(provider.logins!.setPassword(database.id, { password }, CALL)), "busy");
  });

  await t.step("undeletes a locked database, whose login needs a new password", async () => {
    const { id, lock: unlock } = await lock(await created({ password }), HOUR);
    const tags = { [TAG.uid]: crypto.randomUUID() };
    const stale = { purgeAt: "2020-01-01T00:00:00.000Z" };
    assertEquals(await classOf(provider.undelete!.unlock(id, { lock: stale, tags }, CALL)), "busy");
    const unchanged = await provider.get(id, CALL);
    assertEquals([unchanged.state, unchanged.tags[TAG.uid] === tags[TAG.uid]], ["Locked", false]);
    await provider.undelete!.unlock(id, { lock: unlock!, tags }, CALL);
    const undeleted = await available(id);
    assertEquals([undeleted.lock, undeleted.tags[TAG.uid]], [undefined, tags[TAG.uid]]);
    assertEquals(await classOf(provider.undelete!.unlock(id, { lock: unlock! }, CALL)), "busy");
    if (logsIn !== undefined) assertEquals(await logsIn(undeleted, password), false);
    await provider.logins!.setPassword(id, { password: `new-${password}` }, CALL);
    if (logsIn !== undefined) assertEquals(await logsIn(await available(id), `new-${password}`), true);
  });

  await t.step("does not purge a database that is not locked or not due", async () => {
    const database = await created();
    assertEquals(await classOf(purge(database)), "busy");
    assertEquals((await read(database)).state, "Available");
    await lock(database, HOUR);
    assertEquals(await classOf(purge(database)), "busy");
    assertEquals((await read(database)).state, "Locked");
  });

  await t.step("purges an expired database, and accepts a repeated purge", async () => {
    const database = await expired();
    await purge(database);
    assertEquals(await classOf(read(database)), "absent");
    await purge(database);
    assertEquals(await classOf(lock(database, HOUR)), "absent");
  });

  await t.step("does not lock or purge a database that has another owner", async () => {
    const former = await expired();
    const tags = { [TAG.uid]: crypto.randomUUID() };
    assertEquals(await classOf(purge({ ...former, tags })), "busy");
    await provider.undelete!.unlock(former.id, { lock: former.lock!, tags }, CALL);
    assertEquals([await classOf(purge(former)), await classOf(lock(former, 1))], ["busy", "busy"]);
    assertEquals((await read(former)).state, "Available");
  });

  await t.step("postpones a purge, but never brings it forward", async () => {
    const postpone = ({ id }: Database, postponePurgeSeconds: number) =>
      provider.undelete!.postpone(id, postponePurgeSeconds, CALL);
    assertEquals(await classOf(postpone(shared, HOUR)), "busy");
    const database = await expired();
    const postponed = await postpone(database, HOUR);
    assertRemaining(postponed, HOUR);
    await postpone(database, 1);
    assertEquals(await classOf(purge(database)), "busy");
    const { state, lock } = await read(database);
    assertEquals([state, lock?.purgeAt], ["Locked", postponed.lock!.purgeAt]);
  });

  await t.step("neither locks nor purges when beforeSend throws", async () => {
    const database = await expired();
    const fence = new Error("Not the leader");
    const call = {
      ...CALL,
      beforeSend: () => {
        throw fence;
      },
    };
    assertEquals(await lock(shared, HOUR, call).catch((e) => e), fence);
    assertEquals(await purge(database, call).catch((e) => e), fence);
    assertEquals([(await read(shared)).state, (await read(database)).state], ["Available", "Locked"]);
  });
}
