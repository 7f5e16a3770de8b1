/**
 * Runs one changing call while another is stopped at a statement, or after it was cut off there.
 *
 * The order of the two calls is open. What is fixed: each call that succeeds keeps its promise, a locked database
 * admits nobody, and every login that works is listed.
 */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../../src/api/constants.ts";
import type { Database, DatabaseProvider, Login } from "../../../../src/providers/provider.ts";
import { enable, MAIN, READER, removal, usernameIn, WRITER } from "../../../support/logins.ts";
import { LONG } from "../../../support/long.ts";
import { CALL, classOf, listAll, waitFor } from "../../../support/provider_calls.ts";
import {
  asSource,
  asTarget,
  create,
  filledTarget,
  hasData,
  HOUR,
  lock,
  LOGIN,
  logsIn,
  NEW,
  OLD,
  purge,
  sourceDetails,
  type Subject,
  type Tests,
} from "./subject.ts";

/** Reads the database from the server, and checks what must hold at any time. */
async function inspect(f: Subject, given: Database) {
  const [database] = (await listAll(f.provider)).items;
  const working = new Map<string | undefined, string>();
  for (const user of await f.users()) {
    if (await logsIn(f, given.databaseName!, user, OLD)) working.set(user, OLD);
    else if (await logsIn(f, given.databaseName!, user, NEW)) working.set(user, NEW);
  }
  const listed = database?.lock ? [] : database?.access?.logins?.map(({ username }) => username) ?? [];
  const isCopyLogin = (user = "") => user.startsWith("db_copy__") && !database?.lock;
  assertEquals([...working.keys()].filter((user) => !listed.includes(user!) && !isCopyLogin(user)), []);
  const data = await hasData(f, given);
  if (database?.state === "Available" || database?.state === "Locked") assert(data, "the data is lost");
  return {
    ...database,
    data,
    gone: database === undefined && (await f.leftovers()).length === 0,
    copyLogin: [...working.keys()].some(isCopyLogin),
    passwordOf: (login: Login) => working.get(database && usernameIn(database, login)),
  };
}

interface Call {
  send(provider: DatabaseProvider, database: Database, source: unknown): Promise<unknown>;
  /** Set if it is refused for good once the other call has taken effect. */
  isFinal?: true;
  /** What holds once the call has succeeded, whichever call it is paired with. */
  promises(seen: Awaited<ReturnType<typeof inspect>>): boolean;
}

const setPassword = (login: Login): Call["send"] => (p, { id }) => enable(p, id, login, NEW);

/** The last attempt of any copy. A number is never used again. */
let attempt = 1;

const CALLS = {
  "lock": { send: (provider, d) => lock({ provider }, d, HOUR), promises: (s) => s.state === "Locked" },
  "purge": { send: (provider, d) => purge({ provider }, d), promises: (s) => s.gone },
  "delete": { send: (p, { id }) => p.delete(id, CALL), promises: (s) => s.gone },
  "undelete": {
    send: (p, { id, lock }) => p.undelete!.unlock(id, { lock: lock!, tags: { [TAG.uid]: "next" } }, CALL),
    promises: (s) => s.state === "Available" && s.tags![TAG.uid] === "next",
  },
  "postponement": {
    send: (p, { id }) => p.undelete!.postpone(id, HOUR, CALL),
    promises: (s) => s.state === "Locked" && s.lock!.remainingSeconds > 0,
  },
  "takeover": {
    send: (p, { id }) => p.tag(id, { [TAG.namespace]: "other" }, CALL),
    promises: (s) => s.tags![TAG.namespace] === "other" && s.passwordOf(MAIN) === undefined,
  },
  "password change": {
    send: setPassword(MAIN),
    promises: (s) => s.gone || s.state === "Locked" || s.passwordOf(MAIN) === NEW,
  },
  "new user": {
    send: setPassword(READER),
    promises: (s) => s.state === "Locked" || s.passwordOf(READER) === NEW,
  },
  "user's rotation": {
    send: setPassword(WRITER),
    promises: (s) => s.passwordOf(WRITER) !== OLD,
  },
  "user's removal": {
    send: (p, { id }) => p.logins!.disable!(id, removal(WRITER), CALL),
    promises: (s) => s.passwordOf(WRITER) !== OLD,
  },
  "copy's read": {
    send: (p, { id }) => asSource(p, id).open(LOGIN, CALL),
    promises: (s) => s.state === "Locked" || s.copyLogin,
  },
  "copy's retry": {
    send: (p, { id }, source) => asTarget(p, id, ++attempt).prepare(source, LOGIN, CALL),
    promises: (s) => s.copy?.attempt === attempt && !s.data,
  },
  "copy's close": {
    send: (p, { id }) => asTarget(p, id, 1).discard(CALL),
    promises: (s) => !s.copyLogin,
  },
  "copy's completion": {
    send: (p, { id }) => asTarget(p, id, 1).commit(undefined, CALL),
    isFinal: true,
    promises: (s) => s.state === "Available" && !s.copyLogin,
  },
} satisfies Record<string, Call>;

type Given = (f: Subject, source: unknown) => Promise<Database>;
type Pair = readonly [Given, first: keyof typeof CALLS, second: keyof typeof CALLS];

const live: Given = (f) => create(f);
const due: Given = async (f) => await lock(f, await create(f));
const withWriter: Given = async (f) => {
  const database = await create(f);
  await enable(f.provider, database.id, WRITER, OLD);
  return database;
};

/** Returns whether a call succeeded. Being refused is the only other acceptable outcome. */
async function succeeds(call: Promise<unknown>, isFinal = false): Promise<boolean> {
  if (["busy", isFinal ? "rejected" : "absent"].includes(await classOf(call))) return false;
  await call;
  return true;
}

async function race(f: Subject, [given, ...names]: Pair): Promise<void> {
  const [first, second]: Call[] = names.map((name) => CALLS[name]);
  const source = given === filledTarget ? await sourceDetails(f) : undefined;

  /** Sends the first call to a new database, and awaits `at` before each of its statements. */
  const round = async (
    at: (statement: string, sendSecond: () => Promise<boolean>) => Promise<"cut" | void>,
  ) => {
    const database = await given(f, source);
    await f.proxied.get(database.id, CALL); // Connects, so that each round has the same statements.
    const succeeded = new Set<Call>();
    const send = async (call: Call, provider = f.provider) =>
      await succeeds(call.send(provider, database, source), call.isFinal) && Boolean(succeeded.add(call));
    const { promise: cut, resolve, reject } = Promise.withResolvers<"cut">();
    let paused: Promise<"cut" | void> | undefined;
    f.proxy.pause = async (statement) => {
      paused = at(statement, () => send(second!));
      if (await paused.catch(reject) !== "cut") return;
      f.proxy.reset();
      resolve("cut");
    };
    const sent = send(first!, f.proxied);
    const outcome = await Promise.race([cut, sent]);
    f.proxy.pause = undefined;
    await paused; // The second call can end the first one's session, and so outlast it.
    const check = async () => {
      const seen = await inspect(f, database);
      for (const call of succeeded) assert(call.promises(seen), Deno.inspect(seen));
      return seen;
    };
    if (outcome === "cut") {
      await sent.catch(() => {}); // Its caller has crashed.
      await waitFor("the mutex", async () => !await f.holdsMutex(database.databaseName!));
      await check();
      await send(second!);
      await check();
      await send(first!);
    }
    const seen = await check();
    assert(succeeded.size > 0 || first!.promises(seen), "neither call took effect");
    await f.clear();
  };

  // A refused call changes nothing, so one round tries the second call at every statement until it succeeds.
  const changes: number[] = [];
  let count = 0;
  for (let from = 0, again = true; again;) {
    again = false;
    count = changes.length = 0;
    await round(async (statement, sendSecond) => {
      if (f.mutates.test(statement)) changes.push(count);
      if (count++ < from || again || !await sendSecond()) return;
      [from, again] = [count, true];
    });
  }
  assert(changes.length > 0);
  // A cut before a statement has the effect of a cut after the previous change.
  for (const last of LONG ? Array(count - 1).keys() : changes) {
    let n = 0;
    await round(() => Promise.resolve(n++ === last + 1 ? "cut" : undefined));
  }
}

/** Returns a test for each pair. The long run also swaps its calls. */
function testsOf(...pairs: Pair[]): Tests {
  const all = LONG ? pairs.flatMap(([given, a, b]): Pair[] => [[given, a, b], [given, b, a]]) : pairs;
  return Object.fromEntries(
    all.map((pair) => [`${pair[2]} during ${pair[1]}, or after it was cut off`, (f) => race(f, pair)]),
  );
}

export const TWO_CALL_TESTS = testsOf(
  [due, "purge", "undelete"],
  [due, "purge", "postponement"],
  [due, "undelete", "purge"],
  [live, "lock", "password change"],
  [live, "lock", "takeover"],
  [live, "password change", "lock"],
  [live, "delete", "password change"],
  [withWriter, "user's removal", "user's rotation"],
  [withWriter, "new user", "user's removal"],
);

export const TWO_COPY_CALL_TESTS = testsOf(
  [live, "copy's read", "lock"],
  [filledTarget, "copy's completion", "copy's retry"],
  [filledTarget, "copy's close", "copy's completion"],
);
