import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { systemClock } from "../../../src/util/clock.ts";
import { type Build, buildOf, buildsFor } from "../../../src/providers/local/binaries.ts";
import { findInaccessibleFolder, LocalFolder } from "../../../src/providers/local/folder.ts";
import {
  databaseNameFor,
  type LocalRecord,
  parseRecord,
  requestDigest,
} from "../../../src/providers/local/record.ts";
import { processesOf, signalServer, waitForExit } from "../../../src/providers/local/processes.ts";
import { applyChange, applyDelete, idOf, validateCreate } from "../../../src/providers/local/requests.ts";
import { Semaphore } from "../../../src/util/semaphore.ts";
import { type CreateRequest, type Database, ProviderError } from "../../../src/providers/provider.ts";
import { eventually } from "../../support/eventually.ts";
import { ManualClock } from "../../support/manual_clock.ts";

const BUILDS: readonly Build[] = [
  { specifier: "npm:x@15", version: { major: 15, minor: 18 } },
  { specifier: "npm:x@16", version: { major: 16, minor: 14 } },
];
const REQUEST: CreateRequest = {
  name: "orders",
  engine: "postgres",
  version: "16",
  sizeGb: 20,
  tags: { a: "1" },
  clientToken: "u-1",
};
const RECORD: LocalRecord = {
  ...{
    format: 1,
    id: idOf("u-1"),
    name: "orders",
    engine: "postgres",
    version: "16.14",
    sizeGb: 20,
    tags: { a: "1" },
  },
  ...{
    createdAt: "2026-01-01T00:00:00Z",
    request: "r",
    protected: false,
    phase: "ready",
    superuserPassword: "s",
  },
  database: "orders",
  username: "dbadmin",
};

function inState(state: Database["state"]): Database {
  const { id, name, engine, version, sizeGb, tags, createdAt } = RECORD;
  return { id, name, engine, version, sizeGb, tags, createdAt, state, providerState: state };
}

function errorOf(work: () => unknown): [string, string | undefined] {
  const error = assertThrows(work, ProviderError);
  return [error.errorClass, error.code];
}

async function withFolder(work: (path: string) => Promise<void>): Promise<void> {
  const path = await Deno.makeTempDir();
  await Deno.chmod(path, 0o711);
  try {
    await work(path);
  } finally {
    await Deno.remove(path, { recursive: true });
  }
}

Deno.test("a version selects a build, and the error for an unavailable version lists the alternatives", () => {
  assertEquals(buildOf("16", BUILDS), BUILDS[1]);
  assertEquals(buildOf("15.3", BUILDS), BUILDS[0]);
  assertEquals([buildOf("16.15", BUILDS), buildOf("17", BUILDS), buildOf("1", BUILDS)], [
    undefined,
    undefined,
    undefined,
  ]);
  assertEquals(buildsFor("plan9-x64"), []);
  assertEquals(buildsFor("linux-x64").map(({ version }) => version.major), [14, 15, 16, 17, 18]);
  assertEquals(buildsFor("darwin-arm64").map(({ version }) => version.major), [15, 16, 17, 18]);
  const error = assertThrows(() => validateCreate({ ...REQUEST, version: "9.6" }, BUILDS), ProviderError);
  assertEquals([error.errorClass, error.message.includes("15.18, 16.14")], [
    "rejected",
    true,
  ]);
});

Deno.test("invalid create requests are rejected", () => {
  for (
    const change of [{ engine: "mysql" }, { sizeGb: 0 }, { sizeGb: 1.5 }, { name: "" }, { clientToken: "" }, {
      password: "ü",
    }]
  ) {
    assertEquals(errorOf(() => validateCreate({ ...REQUEST, ...change }, BUILDS)), [
      "rejected",
      "InvalidParameter",
    ]);
  }
  assertEquals(validateCreate({ ...REQUEST, engine: "PostgreSQL" }, BUILDS), BUILDS[1]);
});

Deno.test("tags, size and password can change, but the version cannot", () => {
  const ready = inState("Available");
  assertEquals(applyChange(ready, RECORD, { tags: { a: null, b: "2" }, sizeGb: 30 }, undefined), {
    ...RECORD,
    tags: { b: "2" },
    sizeGb: 30,
  });
  assertEquals(
    applyChange(ready, RECORD, { version: "16", sizeGb: 20, tags: { a: "1" } }, undefined),
    undefined,
  );
  const renewed = applyChange(ready, RECORD, { password: "p" }, "SCRAM");
  assertEquals([renewed?.verifier, renewed?.stale], ["SCRAM", true]);
  assertEquals(errorOf(() => applyChange(ready, RECORD, { sizeGb: 10 }, undefined)), [
    "rejected",
    "InvalidParameter",
  ]);
  for (const version of ["15", "17", "16.99"]) {
    assertEquals(errorOf(() => applyChange(ready, RECORD, { version }, undefined)), [
      "rejected",
      "InvalidParameter",
    ]);
  }
  for (const state of ["Provisioning", "Modifying", "Failed"] as const) {
    assertEquals(errorOf(() => applyChange(inState(state), RECORD, { sizeGb: 30 }, undefined)), [
      "busy",
      "InvalidState",
    ]);
    assertEquals(applyChange(inState(state), RECORD, { tags: { b: "2" } }, undefined)?.tags, {
      a: "1",
      b: "2",
    });
  }
});

Deno.test("only an unprotected Available or Failed database can be deleted", () => {
  assertEquals(applyDelete(inState("Available"), RECORD, undefined)?.phase, "deleting");
  assertEquals(applyDelete(inState("Failed"), RECORD, undefined)?.phase, "deleting");
  assertEquals(applyDelete(inState("Deleting"), { ...RECORD, phase: "deleting" }, undefined), undefined);
  assertEquals(errorOf(() => applyDelete(inState("Provisioning"), RECORD, undefined)), [
    "busy",
    "InvalidState",
  ]);
  assertEquals(errorOf(() => applyDelete(inState("Available"), RECORD, "final")), [
    "rejected",
    "SnapshotUnsupported",
  ]);
  assertEquals(
    errorOf(() => applyDelete(inState("Available"), { ...RECORD, protected: true }, undefined)),
    ["rejected", "DeletionProtected"],
  );
});

Deno.test("ids derive from the token, and the request digest covers the password", () => {
  assertEquals(idOf("u-1"), idOf("u-1"));
  assert(idOf("u-1") !== idOf("u-2"));
  assert(/^local-[a-z2-7]{20}$/.test(idOf("")));
  const digest = (change: Partial<CreateRequest>) => requestDigest({ ...REQUEST, ...change }, "key");
  assertEquals(digest({ tags: { a: "1" } }), digest({}));
  const all = [{}, { password: "a" }, { password: "b" }, { sizeGb: 21 }, { tags: {} }].map(digest);
  assertEquals(new Set(all).size, all.length);
});

Deno.test("database names are sanitized, truncated and never reserved", () => {
  assertEquals(databaseNameFor("orders.eu-1"), "orders.eu-1");
  assertEquals(databaseNameFor(`x"; DROP TABLE t; --ü`), "x_DROP_TABLE_t_--_");
  assertEquals(databaseNameFor("a".repeat(253)).length, 63);
  assertEquals(["postgres", "template0", "template1"].map(databaseNameFor), [
    "postgres_db",
    "template0_db",
    "template1_db",
  ]);
});

Deno.test("a data folder keeps its account and records and can be removed completely", async () => {
  await withFolder(async (path) => {
    const first = await LocalFolder.open(`${path}/f`, "account-1", systemClock);
    await first.save(RECORD);
    await first.save({ ...RECORD, sizeGb: 30 });
    await Deno.writeTextFile(`${path}/f/records/torn.json.new`, "{"); // Left by a crash.
    const clock = new ManualClock();
    const locked = assertRejects(() => LocalFolder.open(`${path}/f`, "other", clock), Error, `${path}/f`);
    await eventually("the second open to wait", () => clock.pending > 0);
    await clock.advance(10_000);
    await locked;
    first.release();
    const second = await LocalFolder.open(`${path}/f`, "account-2", systemClock);
    assertEquals(second.account, "account-1");
    assertEquals(await second.records(), [{ ...RECORD, sizeGb: 30 }]);
    for (const { name } of Deno.readDirSync(`${path}/f/records`)) {
      assertEquals((await Deno.stat(`${path}/f/records/${name}`)).mode! & 0o777, 0o600);
    }
    await second.forget(RECORD.id);
    assertEquals([await second.records(), [...await second.gone()]], [[], [RECORD.id]]);
    await second.remove();
    assertEquals([...Deno.readDirSync(path)], []);
  });
});

Deno.test("opening a folder waits briefly for its lock", async () => {
  await withFolder(async (path) => {
    const clock = new ManualClock();
    const killed = await LocalFolder.open(path, "account-1", clock);
    const opening = LocalFolder.open(path, "account-2", clock);
    await eventually("the second open to wait", () => clock.pending > 0);
    killed.release();
    await clock.step();
    const next = await opening;
    next.release();
    assertEquals(next.account, "account-1");
  });
});

Deno.test("opening a folder fails if the lock holder removes it meanwhile", async () => {
  await withFolder(async (path) => {
    const clock = new ManualClock();
    const holder = await LocalFolder.open(`${path}/f`, "account-1", clock);
    const refused = assertRejects(
      () => LocalFolder.open(`${path}/f`, "other", clock),
      Error,
      `${path}/f`,
    );
    await eventually("the second open to wait", () => clock.pending > 0);
    await holder.remove();
    await clock.step();
    await refused;
    assertEquals([...Deno.readDirSync(path)], []);
  });
});

Deno.test("an invalid record or an unrelated file is an error", async () => {
  await withFolder(async (path) => {
    const folder = await LocalFolder.open(path, "a", systemClock);
    await Deno.writeTextFile(
      `${path}/records/${RECORD.id}.json`,
      '{"format":1,"superuserPassword":"hunter2"',
    );
    const error = await assertRejects(() => folder.records(), Error, `${RECORD.id}.json`);
    assert(!error.message.includes("hunter2"));
    assertThrows(() => parseRecord(JSON.stringify({ ...RECORD, phase: "odd" })), Error, "phase");
    folder.release();
  });
  await withFolder(async (path) => {
    await Deno.writeTextFile(`${path}/letters.txt`, "mine");
    await assertRejects(() => LocalFolder.open(path, "a", systemClock), Error, '"letters.txt"');
  });
});

Deno.test("folder access for the server user is checked only when running as root", async () => {
  await withFolder(async (path) => {
    await Deno.mkdir(`${path}/a/b`, { recursive: true });
    await Deno.chmod(`${path}/a`, 0o700);
    const real = await Deno.realPath(path);
    assertEquals(await findInaccessibleFolder(`${real}/a/b`), Deno.uid() === 0 ? `${real}/a` : undefined);
  });
});

Deno.test("only a PostgreSQL process on the same data folder is found, signaled and waited for", async () => {
  await withFolder(async (path) => {
    await Deno.mkdir(`${path}/bin`);
    await Deno.symlink("/usr/bin/diff", `${path}/bin/postgres`);
    // Like postgres, diff accepts -D. It runs until its input is closed.
    const start = (command: string, data: string) =>
      new Deno.Command(command, { args: ["-D", data, "-", "/dev/null"], stdin: "piped" }).spawn();
    const data = `${path}/data`;
    const server = start(`${path}/bin/postgres`, data);
    const others = [start(`${path}/bin/postgres`, `${data}2`), start("/usr/bin/diff", data)];
    const all = [server, ...others];
    try {
      await eventually("the server", async () => (await processesOf(data)).length > 0);
      assertEquals(await processesOf(data), [server.pid]);
      // The aborted signal makes any wait throw.
      for (const { pid } of others) await waitForExit(new ManualClock(), pid, data, AbortSignal.abort());
      await assertRejects(() => waitForExit(new ManualClock(), server.pid, data, AbortSignal.abort()));
      for (const { pid } of all) await signalServer(pid, data, "SIGKILL");
    } finally {
      await Promise.allSettled(all.map(({ stdin }) => stdin.close()));
      await Promise.all(all.map(({ status }) => status));
    }
    assertEquals(await Promise.all(all.map(async ({ status }) => (await status).signal)), [
      "SIGKILL",
      null,
      null,
    ]);
  });
});

Deno.test("the semaphore limits concurrency, keeps order and skips aborted jobs", async () => {
  const semaphore = new Semaphore(2);
  const order: string[] = [];
  let running = 0;
  const job = (name: string) => async () => {
    assert(++running <= 2);
    order.push(name);
    await Promise.resolve();
    running--;
  };
  await Promise.all(["a", "b", "c", "d"].map((name) => semaphore.run(job(name))));
  assertEquals(order, ["a", "b", "c", "d"]);
  await assertRejects(() => semaphore.run(job("e"), AbortSignal.abort(new Error("over"))), Error, "over");
  await semaphore.run(job("f"));
  assertEquals(order.at(-1), "f");
});
