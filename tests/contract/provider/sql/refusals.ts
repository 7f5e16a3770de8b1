/** Tests the conditions that prevent a drop, purge, lock, undelete, takeover or copy, one by one. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../../src/api/constants.ts";
import type { Database, DatabaseProvider, TagPatch } from "../../../../src/providers/provider.ts";
import { CALL, classOf, createRequest, failure } from "../../../support/provider_calls.ts";
import {
  asSource,
  create,
  createEmpty,
  editRecords,
  HOUR,
  lock,
  logsIn,
  NEW,
  OLD,
  owner,
  purge,
  records,
  type Subject,
  type Tests,
} from "./subject.ts";

/** Prepares a database. */
export type Given = (f: Subject) => Promise<Database>;
/** Sends a call. */
export type Send = (f: Subject, database: Database) => Promise<unknown>;

const stateOf = async (f: Subject) => [await records(f), await f.leftovers(), await f.users()];

/** Returns tests that each call fails with this error code, or does nothing (`ok`), and changes nothing. */
export function refusals(rows: Record<string, readonly [Given, Send, code: string]>): Tests {
  return Object.fromEntries(
    Object.entries(rows).map(([name, [given, send, code]]) => [`refuses ${name}`, async (f) => {
      const database = await given(f);
      const before = await stateOf(f);
      const call = send(f, database);
      assertEquals(await call.then(() => "ok", async () => (await failure(call)).code), code);
      assertEquals(await stateOf(f), before);
    }]),
  );
}

/** Returns `given` followed by an administrator's statements. `$db` and `$user` stand for the names. */
export const after = (given: Given, ...statements: string[]): Given => async (f) => {
  const database = await given(f);
  const { databaseName, access } = database;
  for (const text of statements) {
    await f.admin(text.replaceAll("$db", databaseName!).replaceAll("$user", access?.username ?? ""));
  }
  return database;
};

/** Returns `given` with a piece of its record replaced. */
export const edited = (given: Given, before: string, text: string): Given => async (f) => {
  const database = await given(f);
  await editRecords(f, before, text);
  return database;
};

/** Returns `given` after `change`, with its record restored from a backup that was taken before. */
export const outdated = (given: Given, change: Send): Given => async (f) => {
  const database = await given(f);
  const [backup] = await records(f);
  await change(f, database);
  await editRecords(f, (await records(f))[0]!, backup!);
  return database;
};

/** Returns a database with this name, which the operator did not create. */
export const named = (name: string): Given => async (f) => {
  const id = `${(await f.provider.info(CALL)).servers![0]!.identity}/${name}`;
  return { id, databaseName: name } as Database;
};

export const tag = (tags: TagPatch): Send => (f, { id }) => f.provider.tag(id, tags, CALL);
const setPassword: Send = (f, { id }) => f.provider.logins!.setPassword(id, { password: NEW }, CALL);
export const remove: Send = (f, { id }) => f.provider.delete(id, CALL);
export const undelete: Send = (f, { id, lock }) => f.provider.undelete!.unlock(id, { lock: lock! }, CALL);
export const adopt = tag({ [TAG.uid]: owner });
/** Deletes through another address, while a second server of the class does not respond. */
export const removeFromClone =
  (providerOn: (urls: string) => DatabaseProvider & AsyncDisposable): Send => async (f, database) => {
    const list = [{ hostname: "localhost" }, { port: "1" }].map((part) =>
      Object.assign(new URL(f.url), part)
    );
    await using provider = providerOn(list.join("\n"));
    await remove({ ...f, provider }, database);
  };

export const due: Given = async (f) => await lock(f, await create(f));
export const ofAnother = (given: Given) => edited(given, `"${owner}"`, '"another"');
export const halfPurged = edited(due, '"lock":', '"deleting":true,"lock":');
export const unmanaged = after(named("db_legacy"), "CREATE DATABASE $db");

/** A handmade database that the operator has adopted. */
const imported: Given = async (f) => {
  const database = await unmanaged(f);
  if (f.spec.engine === "postgres") {
    const operator = decodeURIComponent(new URL(f.url).username);
    await f.admin(`CREATE ROLE legacy ADMIN "${operator}"; ALTER DATABASE db_legacy OWNER TO legacy`);
  }
  await adopt(f, database);
  return database;
};

/** Gives a database to another tenant, who logs in. */
export const handOver: Send = async (f, database) => {
  await tag({ [TAG.uid]: "next", [TAG.namespace]: "other" })(f, database);
  await setPassword(f, database);
};
/** Undoes a deletion, and deletes the database again. */
export const lockAgain: Send = async (f, database) => {
  await undelete(f, database);
  await lock(f, database, HOUR);
};

const databaseName = "db_shop";
const TAGS = { [TAG.uid]: owner, [TAG.namespaceUid]: "shop", [TAG.crName]: "orders" };
const shop = (tags = {}): Given => (f) => create(f, { databaseName, tags: { ...TAGS, ...tags } });
const dropped = after(shop(), "DROP DATABASE $db");
const takeName = (tags = {}): Send => (f) =>
  createEmpty(f, { databaseName, tags: { ...TAGS, [TAG.uid]: "next", ...tags } });
/** A dropped database whose name has passed to a database of the same resource, which is due to be purged. */
const succeeded: Given = async (f) => {
  const first = await dropped(f);
  await lock(f, await shop()(f));
  return first;
};

export const REFUSAL_TESTS: Tests = {
  async "refuses an undo whose record is lost or damaged, but not other creates"(f) {
    const placement = { mayBeUndo: true, refusal: () => undefined, record: () => Promise.resolve() };
    const undo = (name: string) =>
      f.provider.create(createRequest({ ...f.spec, name, tags: { [TAG.namespace]: "shop" } }), {
        ...CALL,
        placement,
      });
    for (const damage of ["DELETE FROM $table", "UPDATE $table SET record = '{'"]) {
      await due(f);
      await f.admin(damage.replace("$table", "externaldatabase.records"));
      await createEmpty(f, { name: "bystander" });
      assertEquals([(await failure(undo("orders"))).code, await classOf(undo("other"))], [
        "RecordsLost",
        "ok",
      ]);
      assertEquals((await f.provider.info(CALL)).servers![0]!.fault?.reason, "RecordsLost");
      await f.clear();
    }
  },

  ...refusals({
    "to lock another resource's database": [ofAnother(create), lock, "OwnerChanged"],
    "to lock an unmanaged database": [unmanaged, lock, "NotManaged"],
    "to delete an unmanaged database": [unmanaged, remove, "NotManaged"],
    "to delete an imported database": [imported, remove, "NotCreated"],
    "to purge an imported database": [async (f) => await lock(f, await imported(f)), purge, "NotCreated"],
    "a password for an unmanaged database": [unmanaged, setPassword, "NotManaged"],
    "a password for a locked database": [due, setPassword, "InvalidState"],
    "to purge another resource's database": [ofAnother(due), purge, "OwnerChanged"],
    "to purge a database that is not locked": [create, purge, "InvalidState"],
    "to purge a database early": [async (f) => await lock(f, await create(f), HOUR), purge, "NotDue"],
    "to purge the successor of a database": [succeeded, purge, "ok"],
    "to delete the successor of a database": [succeeded, remove, "NotFound"],
    "to delete the remains of a dropped successor": [
      after(edited(succeeded, '"lock":', '"former":'), "DROP DATABASE $db"),
      remove,
      "NotFound",
    ],
    "to undelete a database from another lock": [
      due,
      (f, { id }) => f.provider.undelete!.unlock(id, { lock: { purgeAt: "2020-01-01T00:00:00.000Z" } }, CALL),
      "InvalidState",
    ],
    "to undelete a partly purged database": [halfPurged, undelete, "InvalidState"],
    "to postpone a purge that has begun": [
      halfPurged,
      (f, { id }) => f.provider.undelete!.postpone(id, HOUR, CALL),
      "InvalidState",
    ],
    "the name of a retained database": [shop({ [TAG.retained]: owner }), takeName(), "NameTaken"],
    "a dropped database's name to another namespace": [
      dropped,
      takeName({ [TAG.namespaceUid]: "b" }),
      "NameTaken",
    ],
    "a dropped database's name to another resource": [dropped, takeName({ [TAG.crName]: "b" }), "NameTaken"],
  }),

  async "refuses to take a database from its clients, and names them"(f) {
    const { id, access } = await create(f);
    await using _session = await f.connect(access!.database!, access!.username, OLD);
    const handover = { sameTenant: true, unlessInUse: true } as const;
    const { code, message } = await failure(f.provider.tag(id, { [TAG.uid]: "next" }, { ...CALL, handover }));
    assertEquals(code, "InUse");
    assertStringIncludes(message, access!.username);
  },

  async "refuses to call a database that it created handmade"(f) {
    await shop()(f);
    assertEquals((await f.provider.get(databaseName, CALL)).handmade, undefined);
    const generated = await after(create, "DELETE FROM externaldatabase.records")(f);
    assertEquals((await f.provider.get(generated.databaseName!, CALL)).handmade, undefined);
  },

  async "refuses to make a partly purged database look complete by locking it again"(f) {
    assertEquals((await lock(f, await halfPurged(f))).state, "Deleting");
  },

  async "a database is Locked only once the sessions of its tenant have ended"(f) {
    const database = await create(f);
    await using session = await f.connect(database.databaseName!, database.access!.username, OLD);
    const seen = new Set<string>();
    f.proxy.pause = async () => {
      const { state } = await f.provider.get(database.id, CALL);
      seen.add(`${state} ${await session!.isOpen() ? "with" : "without"} a session`);
    };
    await lock({ provider: f.proxied }, database);
    assertEquals([...seen], [
      "Available with a session",
      "Available without a session",
      "Locked without a session",
    ]);
  },

  async "refuses the former tenant's password after a change of cluster or namespace"(f) {
    for (const tag of [TAG.cluster, TAG.namespace, TAG.namespaceUid]) {
      const { id, access } = await createEmpty(f, { tags: { [tag]: "a" } });
      await f.provider.tag(id, { [tag]: "b" }, CALL);
      assertEquals(await logsIn(f, access!.database!, access!.username, OLD), false, tag);
    }
  },

  async "refuses every change while another call is changing the database"(f) {
    const database = await lock(f, await shop()(f));
    const close: Send = (f, { id }) => asSource(f.provider, id).close(CALL);
    const sends = [lock, purge, remove, undelete, takeName(), ...f.provider.transfers ? [close] : []];
    const outcomes: string[] = [];
    f.proxy.pause = async (statement) => {
      if (!f.mutates.test(statement) || outcomes.length > 0) return;
      for (const send of sends) outcomes.push(await classOf(send(f, database)));
    };
    await f.proxied.tag(database.id, { a: "1" }, CALL);
    assertEquals(outcomes, sends.map(() => "busy"));
  },
};
