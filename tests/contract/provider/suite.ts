/**
 * The contract tests that every provider must pass.
 *
 * @module
 */
import { assert, assertEquals, assertInstanceOf } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import {
  type CallOptions,
  type CreateRequest,
  type Database,
  type DatabaseProvider,
  ProviderError,
} from "../../../src/providers/provider.ts";
import { ALTERNATE, enable, MIGRATOR, other, removal, WRITER } from "../../support/logins.ts";
import { CALL, classOf, createRequest, failure, listAll, waitFor } from "../../support/provider_calls.ts";

/**
 * A provider under test, with hooks into its backend. Checks that need a missing optional hook are skipped.
 */
export interface ContractFixture {
  readonly provider: DatabaseProvider;
  /** Counts the mutations that reached the backend. */
  mutations(): number;
  /** Withholds all further responses. */
  stall?(): void;
  /** Advances the backend's virtual clock while a test waits for an operation. Defaults to a real delay. */
  readonly advance?: () => Promise<unknown>;
  /** Registers a function to call whenever a mutation is sent. */
  readonly onSend?: ((fn: () => void) => void) | undefined;
  /** @default "postgres" */
  readonly engine?: string | undefined;
  /** A supported version and, if upgrades are supported, a version to upgrade to. @default 14.2 and 15.1 */
  readonly versions?: { readonly first: string; readonly next?: string } | undefined;
  /** Whether all operations finish before the call returns. @default false */
  readonly instant?: boolean | undefined;
  /** Checks a password directly against the backend. */
  readonly logsIn?: ((database: Database, password: string) => boolean | Promise<boolean>) | undefined;
  /** Returns the names of the final snapshots. */
  readonly snapshots?: (() => readonly string[]) | undefined;
  /** Makes the next final snapshot fail. */
  readonly failSnapshot?: (() => void) | undefined;
  /** A tag value with special characters, to use if the backend rejects the suite's default value. */
  readonly oddTag?: string | undefined;
  /** Two passwords to use if the backend rejects the suite's default passwords. */
  readonly passwords?: readonly [string, string] | undefined;
  /** The administrators who keep their access to a locked database. @default none */
  readonly otherLogins?: readonly string[] | undefined;
  close(): Promise<void>;
}

const STATES = ["Provisioning", "Available", "Modifying", "Deleting", "Failed"];

/** Registers the tests for one provider. */
export function providerContract(
  name: string,
  setUp: () => Promise<ContractFixture> | ContractFixture,
): void {
  Deno.test(`provider contract: ${name}`, async (t) => {
    const fixture = await setUp();
    try {
      await runContract(t, fixture);
    } finally {
      await fixture.close();
    }
  });
}

async function runContract(t: Deno.TestContext, fixture: ContractFixture): Promise<void> {
  const { provider, instant, oddTag, logsIn, snapshots, failSnapshot } = fixture;
  const { versions = { first: "14.2", next: "15.1" } } = fixture;
  const request = (change: Partial<CreateRequest> = {}) =>
    createRequest({ engine: fixture.engine ?? "postgres", version: versions.first, ...change });
  const eventually = <T>(what: string, read: () => Promise<T | undefined | false>) =>
    waitFor(what, read, fixture.advance);
  const available = (id: string) =>
    eventually(`${id} to be available`, async () => {
      const database = await provider.get(id, CALL);
      return database.state === "Available" && database;
    });
  const created = async (change: Partial<CreateRequest> = {}) =>
    await available((await provider.create(request(change), CALL)).id);
  const untilAbsent = (id: string) =>
    eventually("absence", async () => await classOf(provider.get(id, CALL)) === "absent");
  const idsByTags = async (tags: Record<string, string>, limit = 100) =>
    (await listAll(provider, tags, limit)).items.map(({ id }) => id);

  // Real databases are slow to create, so test steps share this one unless they resize or delete it.
  const shared = await created();

  await t.step("reports its account and consistency limits", async () => {
    const info = await provider.info(CALL);
    assert(info.readLagSeconds >= 0 && info.effectBoundSeconds >= 0);
    assert(info.account === undefined || info.account.length > 0);
  });

  await t.step(
    "reports a database as original only if its tags describe the create that made it",
    async () => {
      const { original } = shared;
      const copy = await created({ clientToken: "another" });
      assertEquals(
        [original, copy.original],
        original === undefined ? [undefined, undefined] : [true, false],
      );
    },
  );

  await t.step("creates, reads, updates and deletes a database", async () => {
    const wanted = request();
    const made = await provider.create(wanted, CALL);
    assert(STATES.includes(made.state));
    const { id } = made;
    const ready = await available(id);
    const { engine, version, sizeGb, tags } = ready;
    assertEquals([engine, version, sizeGb], [
      wanted.engine,
      wanted.version,
      wanted.sizeGb,
    ]);
    assertEquals(tags, wanted.tags);
    assert(/^\S+:\d+$/.test(ready.endpoint ?? ""), ready.endpoint);
    assert(!Number.isNaN(Date.parse(ready.createdAt)));
    const { first, next } = versions;
    const change = { sizeGb: 30, ...(next === undefined ? {} : { version: next }) };
    assertEquals((await provider.update(id, change, CALL)).id, id);
    const changed = await eventually("the change", async () => {
      const now = await provider.get(id, CALL);
      return now.state === "Available" && now.sizeGb === 30 ? now : undefined;
    });
    assertEquals([changed.version, changed.tags, changed.engine], [next ?? first, wanted.tags, engine]);
    await provider.delete(id, CALL);
    await eventually("absence", async () => {
      try {
        assertEquals((await provider.get(id, CALL)).state, "Deleting");
        return undefined;
      } catch (error) {
        assertInstanceOf(error, ProviderError);
        assertEquals(error.errorClass, "absent");
        return true;
      }
    });
  });

  await t.step("reads its own writes", async () => {
    const { id } = await provider.create(request(), CALL);
    assertEquals((await provider.get(id, CALL)).id, id);
    await available(id);
    await provider.tag(id, { extra: "1" }, CALL);
    assertEquals((await provider.get(id, CALL)).tags["extra"], "1");
    await provider.delete(id, CALL);
    const after = await provider.get(id, CALL).then((d) => d.state, (e: ProviderError) => e.errorClass);
    assert(after === "Deleting" || after === "absent", after);
  });

  await t.step("merges tags, removes null tags and stays Available", async () => {
    const { id, tags } = shared;
    const updated = await provider.tag(id, { a: "1", "kubernetes.io/cr-name": null }, CALL);
    assertEquals(updated.state, "Available");
    assertEquals((await provider.get(id, CALL)).tags, {
      "db.my.domain/uid": tags["db.my.domain/uid"]!,
      a: "1",
    });
  });

  await t.step("filters by all given tags, including special characters", async () => {
    const odd = { k: oddTag ?? "a=b&c d/é%41+?#", t: "x" };
    const first = await created({ tags: odd });
    await created({ tags: { ...odd, t: "y" } });

    await eventually(
      "the list",
      async () => (await idsByTags({ t: "y" })).length === 1,
    );
    assertEquals(await idsByTags(odd), [first.id]);
    assertEquals(await idsByTags({ k: "a=b" }), []);
    assertEquals((await idsByTags({ k: odd.k })).length, 2);
  });

  await t.step("lists each database exactly once at any page size", async () => {
    const made: string[] = [];
    for (let i = 0; i < 4; i++) {
      made.push((await provider.create(request({ tags: { group: "g" } }), CALL)).id);
    }
    await eventually("all to be listed", async () => {
      return (await idsByTags({ group: "g" })).length === 4;
    });
    for (const limit of [1, 3, 4, 100]) {
      assertEquals((await idsByTags({ group: "g" }, limit)).sort(), [...made].sort());
    }
  });

  await t.step("deduplicates a repeated create if it supports client tokens", async () => {
    const { clientTokens } = await provider.info(CALL);
    const wanted = request();
    const first = await provider.create(wanted, CALL);
    const second = await provider.create(wanted, CALL);
    assertEquals(second.id === first.id, clientTokens);
    if (!clientTokens) return;
    assertEquals(await classOf(provider.create({ ...wanted, sizeGb: 21 }, CALL)), "exists");
    await available(first.id);
    await provider.delete(first.id, CALL);
    const late = await provider.create(wanted, CALL).then((d) => d.id, (e: ProviderError) => e.errorClass);
    assert(late === first.id || late === "exists", late);
  });

  await t.step("never reuses an id", async () => {
    const ids = new Set<string>();
    for (let i = 0; i < 2; i++) {
      const { id } = await created();
      assert(!ids.has(id));
      ids.add(id);
      await provider.delete(id, CALL);
      await untilAbsent(id);
    }
  });

  await t.step("fails as absent for unknown ids", async () => {
    const { id } = shared;
    for (const unknown of ["db-unknown", "a/b", "%2F", "ü ?#&", `${id}x`, id.slice(0, -1)]) {
      assertEquals(await classOf(provider.get(unknown, CALL)), "absent", unknown);
      assertEquals(await classOf(provider.update(unknown, { sizeGb: 50 }, CALL)), "absent", unknown);
      assertEquals(await classOf(provider.delete(unknown, CALL)), "absent", unknown);
    }
    for (const impossible of ["", ".", ".."]) {
      const classes = ["rejected", "absent"];
      assert(classes.includes(await classOf(provider.get(impossible, CALL))));
      assert(classes.includes(await classOf(provider.update(impossible, { sizeGb: 50 }, CALL))));
      assert(classes.includes(await classOf(provider.delete(impossible, CALL))));
    }
    assertEquals((await provider.list({ ...CALL, tags: { no: "such" } })).items, []);
    assertEquals((await provider.get(id, CALL)).sizeGb, 20);
  });

  await t.step("fails as busy during another operation", async () => {
    if (instant) return;
    const { id } = await provider.create(request(), CALL);
    const change = classOf(provider.update(id, { sizeGb: 50 }, CALL));
    const removal = classOf(provider.delete(id, CALL));
    assertEquals(await Promise.all([change, removal]), ["busy", "busy"]);
    await available(id);
    await provider.update(id, { sizeGb: 50 }, CALL);
    assertEquals(await classOf(provider.update(id, { sizeGb: 60 }, CALL)), "busy");
  });

  await t.step("accepts a repeated delete", async () => {
    const { id } = await created();
    await provider.delete(id, CALL);
    if (instant) assertEquals(await classOf(provider.delete(id, CALL)), "absent");
    else await provider.delete(id, CALL);
  });

  await t.step("rejects invalid sizes and versions", async () => {
    const { id } = shared;
    assertEquals(await classOf(provider.update(id, { sizeGb: 10 }, CALL)), "rejected");
    assertEquals(await classOf(provider.create(request({ sizeGb: -1 }), CALL)), "rejected");
    if (versions.next === undefined) {
      assertEquals(await classOf(provider.update(id, { version: "999.1" }, CALL)), "rejected");
    }
    assertEquals((await provider.get(id, CALL)).sizeGb, 20);
  });

  await t.step(
    "calls beforeSend once per mutation, in the tick that sends, and never for reads",
    async () => {
      let calls = 0;
      let fresh = false;
      const sentFresh: boolean[] = [];
      fixture.onSend?.(() => sentFresh.push(fresh));
      const beforeSend = () => {
        calls++;
        fresh = true;
        queueMicrotask(() => {
          fresh = false;
        });
      };
      const call = { ...CALL, beforeSend };
      const { id } = await provider.create(request(), call);
      assertEquals(calls, 1);
      await available(id);
      assertEquals(calls, 1);
      if (fixture.onSend !== undefined) assertEquals(sentFresh[0], true);
      sentFresh.length = 0;
      await provider.tag(id, { a: "1" }, call);
      await provider.delete(id, call);
      assertEquals(calls, 3);
      if (fixture.onSend !== undefined) assertEquals(sentFresh, [true, true]);
    },
  );

  await t.step("sends nothing when beforeSend throws, and rethrows it unchanged", async () => {
    const { id } = shared;
    const before = fixture.mutations();
    const fence = new Error("Not the leader");
    const call = {
      ...CALL,
      beforeSend: () => {
        throw fence;
      },
    };
    const calls = [
      () => provider.create(request({ tags: { fenced: "yes" } }), call),
      () => provider.update(id, { sizeGb: 99 }, call),
      () => provider.delete(id, call),
    ];
    for (const send of calls) assertEquals(await send().then(() => "sent", (e) => e), fence);
    assertEquals(fixture.mutations(), before);
    assertEquals((await provider.get(id, CALL)).sizeGb, 20);
  });

  await t.step("sends nothing if the signal is already aborted", async () => {
    const { id } = shared;
    const before = fixture.mutations();
    const call = { signal: AbortSignal.abort() };
    const classes = ["retryable", "unknown"];
    assert(classes.includes(await classOf(provider.create(request(), call))));
    assert(classes.includes(await classOf(provider.update(id, { sizeGb: 99 }, call))));
    assert(classes.includes(await classOf(provider.delete(id, call))));
    assertEquals(await classOf(provider.get(id, call)), "retryable");
    assertEquals(await classOf(provider.list({ ...call, tags: {} })), "retryable");
    assertEquals(fixture.mutations(), before);
  });

  await t.step("sets the initial password and changes it", async () => {
    const [first, second] = fixture.passwords ?? ["Ab3-_q'\\\"$%&~ x1", "second-Password-0123456789"];
    if ((await provider.info(CALL)).passwords === undefined) return;
    const { id, access, sizeGb, tags } = await created({ password: first });
    assert(access !== undefined);
    assert(/^[a-z][a-z0-9+.-]*$/.test(access.type), access.type);
    assert(access.database !== "" && access.username !== "");
    const passwords = async () => {
      const now = await available(id);
      assertEquals(now.access, access);
      return [await logsIn?.(now, first), await logsIn?.(now, second)];
    };
    const known = (...all: boolean[]) => logsIn === undefined ? [undefined, undefined] : all;
    assertEquals(await passwords(), known(true, false));
    assertEquals((await provider.logins!.setPassword(id, { password: second }, CALL)).id, id);
    assertEquals(await passwords(), known(false, true));
    await provider.logins!.setPassword(id, { password: second }, CALL);
    assertEquals(await passwords(), known(false, true));
    await provider.logins!.setPassword(id, { password: first }, CALL);
    assertEquals(await passwords(), known(true, false));
    const after = await provider.get(id, CALL);
    assertEquals([after.sizeGb, after.tags], [sizeGb, tags]);
    const shown = JSON.stringify([after, (await provider.list({ ...CALL, tags })).items]);
    for (const secret of [first, second]) assert(!shown.includes(JSON.stringify(secret).slice(1, -1)));
  });

  await t.step("sets a password on a database that has none", async () => {
    if ((await provider.info(CALL)).passwords === undefined) return;
    const { id } = shared;
    await provider.logins!.setPassword(id, { password: "late-Password-0123456789" }, CALL);
    const now = await available(id);
    if (logsIn !== undefined) assertEquals(await logsIn(now, "late-Password-0123456789"), true);
  });

  await t.step("never includes a password in an error", async () => {
    if ((await provider.info(CALL)).passwords === undefined) return;
    const { id } = shared;
    const password = "no-one-may-read-this-0123456789";
    const errors = await Promise.all([
      failure(provider.create(request({ sizeGb: -1, password }), CALL)),
      failure(provider.create(request({ engine: "no such", sizeGb: -1, password }), CALL)),
      failure(provider.logins!.setPassword("db-unknown", { password }, CALL)),
      failure(provider.logins!.setPassword(id, { password }, { signal: AbortSignal.abort() })),
    ]);
    for (const first of errors) {
      for (let error: unknown = first; error instanceof Error; error = error.cause) {
        assert(!`${error.stack}${JSON.stringify(error)}`.includes(password), error.message);
      }
    }
  });

  await t.step("takes a final snapshot first, or refuses the delete", async () => {
    const name = `final-${crypto.randomUUID()}`;
    const { id } = await created();
    if ((await provider.info(CALL)).snapshots !== true) {
      assertEquals(await classOf(provider.delete(id, { ...CALL, finalSnapshot: name })), "rejected");
      assertEquals((await provider.get(id, CALL)).state, "Available");
      return;
    }
    if (failSnapshot !== undefined) {
      failSnapshot();
      assertEquals(await classOf(provider.delete(id, { ...CALL, finalSnapshot: name })), "rejected");
      assertEquals((await provider.get(id, CALL)).state, "Available");
      if (snapshots !== undefined) assertEquals(snapshots().includes(name), false);
    }
    await provider.delete(id, { ...CALL, finalSnapshot: name });
    await untilAbsent(id);
    if (snapshots !== undefined) assertEquals(snapshots().filter((s) => s === name), [name]);
    const other = await created();
    assertEquals(await classOf(provider.delete(other.id, { ...CALL, finalSnapshot: name })), "rejected");
    assertEquals((await provider.get(other.id, CALL)).state, "Available");
  });

  if ((await provider.info(CALL)).fields?.includes("users")) {
    await t.step("gives each login its own username, and lists it until it is disabled", async () => {
      const { id, access } = await created();
      const usernames = new Set([access!.username]);
      for (const login of [ALTERNATE, MIGRATOR, other(MIGRATOR)]) {
        usernames.add(await enable(provider, id, login, "a-password-0123456789"));
      }
      const listed = async () =>
        new Set((await provider.get(id, CALL)).access!.logins!.map(({ username }) => username));
      assertEquals([usernames.size, await listed()], [4, usernames]);
      for (const login of [MIGRATOR, MIGRATOR, WRITER]) {
        await provider.logins!.disable!(id, removal(login), CALL);
      }
      assertEquals(await listed(), new Set([...usernames].slice(0, 2)));
    });
  }

  if ((await provider.info(CALL)).fields?.includes("recoveryWindow")) {
    const HOUR = 3_600;
    const password = "before-the-lock-0123456789";
    const owned = ({ tags }: Database) => ({ owner: tags[TAG.uid]! });
    const lock = (database: Database, windowSeconds: number, call: CallOptions = CALL) =>
      provider.recovery!.lock(database.id, { ...owned(database), windowSeconds }, call);
    const purge = (database: Database, call: CallOptions = CALL) =>
      provider.recovery!.purge(database.id, owned(database), call);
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

    await t.step("recovers a locked database, whose login needs a new password", async () => {
      const { id, lock: unlock } = await lock(await created({ password }), HOUR);
      const tags = { [TAG.uid]: crypto.randomUUID() };
      const stale = { purgeAt: "2020-01-01T00:00:00.000Z" };
      assertEquals(await classOf(provider.recovery!.unlock(id, { lock: stale, tags }, CALL)), "busy");
      const unchanged = await provider.get(id, CALL);
      assertEquals([unchanged.state, unchanged.tags[TAG.uid] === tags[TAG.uid]], ["Locked", false]);
      await provider.recovery!.unlock(id, { lock: unlock!, tags }, CALL);
      const recovered = await available(id);
      assertEquals([recovered.lock, recovered.tags[TAG.uid]], [undefined, tags[TAG.uid]]);
      assertEquals(await classOf(provider.recovery!.unlock(id, { lock: unlock! }, CALL)), "busy");
      if (logsIn !== undefined) assertEquals(await logsIn(recovered, password), false);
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
      await provider.recovery!.unlock(former.id, { lock: former.lock!, tags }, CALL);
      assertEquals([await classOf(purge(former)), await classOf(lock(former, 1))], ["busy", "busy"]);
      assertEquals((await read(former)).state, "Available");
    });

    await t.step("postpones a purge, but never brings it forward", async () => {
      const postpone = ({ id }: Database, postponePurgeSeconds: number) =>
        provider.recovery!.postpone(id, postponePurgeSeconds, CALL);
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

  // This step must be last, because the backend stops responding.
  if (fixture.stall === undefined) return;
  await t.step("fails an aborted mutation as unknown and an aborted read as retryable", async () => {
    const { id } = shared;
    const other = await created(); // Use a second database, because a provider may queue concurrent changes to the same one.
    const before = fixture.mutations();
    fixture.stall!();
    const abort = new AbortController();
    const call = { signal: abort.signal };
    const all = Promise.all([
      classOf(provider.create(request(), call)),
      classOf(provider.update(id, { sizeGb: 99 }, call)),
      classOf(provider.delete(other.id, call)),
      classOf(provider.get(id, call)),
      classOf(provider.list({ ...call, tags: {} })),
      classOf(provider.info(call)),
    ]);
    await eventually(
      "the mutations to be sent",
      () => Promise.resolve(fixture.mutations() >= before + 3),
    );
    abort.abort();
    assertEquals(await all, ["unknown", "unknown", "unknown", "retryable", "retryable", "retryable"]);
  });
}
