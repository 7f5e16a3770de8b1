/** The contract of `Transfers`. It keeps the simulation's fake faithful to the PostgreSQL provider. */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../../src/api/constants.ts";
import { committedGeneration } from "../../../../src/providers/database.ts";
import type { TransferKind } from "../../../../src/api/transfer.ts";
import {
  type CreateRequest,
  type DatabaseProvider,
  idOnServer,
  isLeftBehind,
  serverOf,
  type TransferProgram,
  type TransferRef,
} from "../../../../src/providers/provider.ts";
import { CALL, classOf } from "../../../support/provider_calls.ts";

/** A provider with two servers. */
export interface TransferSubject extends AsyncDisposable {
  readonly provider: DatabaseProvider;
  /** Creates a database, with a password unless it is a copy, and returns its ID. */
  create(change: Partial<CreateRequest>): Promise<string>;
  /** Writes a row as an application. Returns `false` if that is refused. */
  write(id: string): Promise<boolean>;
  /** Returns a value that differs between databases, and that a transfer carries along with the rows. */
  contents(id: string): Promise<unknown>;
  /** Starts a program. The result waits until it has succeeded. */
  start(program: TransferProgram): Promise<() => Promise<void>>;
  /** Drops a database as an administrator, which leaves its record. */
  drop(id: string): Promise<void>;
}

const LOGIN = { password: "temporary-password", seconds: 600 };
const WINDOW_SECONDS = 3_600;

/** Creates the databases of a transfer, and accepts it. */
async function begin(subject: TransferSubject, kind: Extract<TransferKind, "Copy" | "Restore" | "Move">) {
  const { provider } = subject;
  const transfers = provider.transfers!;
  const create = async (change: Partial<CreateRequest> = {}, more = {}) => {
    const owner = crypto.randomUUID();
    const tags = { [TAG.uid]: owner, [TAG.namespace]: "default", ...more };
    return { owner, id: await subject.create({ ...change, tags, clientToken: `${owner}-1` }) };
  };
  const source = await create();
  assert(await subject.write(source.id));
  const other = (await provider.info(CALL)).servers!.find(({ identity }) =>
    identity !== serverOf(source.id)
  )!;
  const { id, owner } = await {
    Copy: async () =>
      create({ copyFrom: await provider.get(source.id, CALL) }, { [TAG.restoredFrom]: "default/source" }),
    Restore: () => create(),
    Move: () => ({ ...source, id: idOnServer(source.id, other.identity!) }),
  }[kind]();
  const ref: TransferRef = { kind, request: "first", attempt: 0, owner, source, target: id };
  const ends = (attempt: number, change: Partial<TransferRef> = {}) => ({
    from: transfers.source({ ...ref, attempt, ...change }),
    to: transfers.target({ ...ref, attempt, ...change }),
  });
  const prepare = async (attempt: number) => {
    const { from, to } = ends(attempt);
    const { details } = await from.open(LOGIN, CALL);
    return { from, to, details, program: (await to.prepare(details, LOGIN, CALL)).program! };
  };
  const { from, to } = ends(0);
  const { generation } = await to.check((await from.describe(CALL)).details, CALL);
  const { outcome, attempt } = await to.accept(generation, CALL);
  assertEquals([outcome, attempt], ["open", 0]);
  return {
    ref,
    generation,
    ends,
    prepare,
    /** The contents of the source. */
    wanted: await subject.contents(source.id),
    exists: async () => await classOf(provider.get(id, CALL)) === "ok",
    hasStaging: async () => (await provider.get(id, CALL)).transfers?.hasStaging === true,
    async fill(attempt: number) {
      const prepared = await prepare(attempt);
      const succeeded = await subject.start(prepared.program);
      await prepared.from.stopWriters?.(CALL);
      await succeeded();
      return prepared;
    },
  };
}

/** Registers the contract tests of transfers. They share the provider from `setUp`, but no databases. */
export function transfersContract(name: string, setUp: () => Promise<TransferSubject>): void {
  Deno.test(`${name} keeps the contract of transfers`, async (t) => {
    await using subject = await setUp();
    const { provider } = subject;

    for (const kind of ["Copy", "Restore", "Move"] as const) {
      await t.step(`${kind}: only the last attempt commits, and no late call undoes that`, async () => {
        const { ref, generation, prepare, fill, wanted } = await begin(subject, kind);
        const first = await prepare(1);
        assertEquals(await first.to.abort(true, CALL), "open");
        assertEquals(await classOf(first.to.commit(WINDOW_SECONDS, CALL)), "rejected");
        const { from, to } = await fill(2);

        const latePrepare = () => classOf(first.to.prepare(first.details, LOGIN, CALL));
        assertEquals(await latePrepare(), kind === "Copy" ? "busy" : "rejected");
        assertEquals(await classOf(first.to.commit(WINDOW_SECONDS, CALL)), "rejected");
        await to.discard(CALL); // It keeps a target that can still be committed.
        for (let n = 0; n < 2; n++) await to.commit(WINDOW_SECONDS, CALL);
        assertEquals(await to.abort(false, CALL), "committed");
        await to.discard(CALL); // It keeps the live data, even if that is not open yet.
        for (let n = 0; n < 2; n++) await to.finish(WINDOW_SECONDS, CALL);
        await from.close(CALL);

        assertEquals(await latePrepare(), kind === "Copy" ? "busy" : "rejected");
        for (const end of [first.to, to]) await end.discard(CALL);
        assertEquals((await to.accept(generation, CALL)).outcome, "committed");
        assertEquals((await provider.get(ref.target, CALL)).state, "Available");
        assertEquals(await subject.contents(ref.target), wanted);
      });

      await t.step(
        `${kind}: a filled target never commits after an abort, and the applications are back`,
        async () => {
          const { ref, fill, exists, hasStaging } = await begin(subject, kind);
          const before = kind === "Restore" && await subject.contents(ref.target);
          const { from, to } = await fill(1);
          assertEquals(await subject.write(ref.source.id), kind !== "Move");
          // A move whose writers were stopped gets no further attempt.
          assertEquals(await to.abort(kind === "Move", CALL), "aborted");
          assertEquals(await classOf(to.commit(WINDOW_SECONDS, CALL)), "rejected");
          if (from.stopWriters) assertEquals(await classOf(from.stopWriters(CALL)), "rejected");
          assert(await subject.write(ref.source.id));
          await from.close(CALL);
          await to.discard(CALL);
          if (kind === "Move") assertEquals(await exists(), false);
          if (kind === "Copy") assertEquals((await provider.get(ref.target, CALL)).copy?.attempt, 1);
          if (kind === "Restore") {
            assertEquals([await hasStaging(), await subject.contents(ref.target)], [false, before]);
          }
        },
      );
    }

    for (const kind of ["Restore", "Move"] as const) {
      await t.step(`${kind}: a request needs the current generation, and ends the one before`, async () => {
        const { generation, ends, prepare } = await begin(subject, kind);
        const first = await prepare(1);
        const { to } = ends(0, { request: "second" });
        assertEquals(await classOf(to.accept(generation, CALL)), "rejected");
        assertEquals((await first.to.accept(generation, CALL)).attempt, 1);
        assertEquals((await to.accept(generation + 1, CALL)).outcome, "open");
        assertEquals(await classOf(first.to.commit(WINDOW_SECONDS, CALL)), "rejected");
        assertEquals(await first.to.abort(false, CALL), "aborted");
        assertEquals((await to.accept(generation + 1, CALL)).outcome, "open");
      });
    }

    await t.step("aborted requests neither count as a commit nor hide one", async () => {
      const { ref, generation, ends, fill } = await begin(subject, "Restore");
      const committed = async () => committedGeneration((await provider.get(ref.target, CALL)).transfers);
      assertEquals(await committed(), 0);
      await (await fill(1)).to.commit(WINDOW_SECONDS, CALL);
      for (const n of [1, 2]) {
        const { to } = ends(0, { request: `later-${n}` });
        await to.accept(generation + n, CALL);
        await to.abort(false, CALL);
        assertEquals(await committed(), generation + 1);
      }
    });

    await t.step("an undo brings back the replaced data, which is not purged within its window", async () => {
      const { ref: { target: id, owner }, ends, fill } = await begin(subject, "Restore");
      const before = await subject.contents(id);
      await (await fill(1)).to.commit(WINDOW_SECONDS, CALL);
      const { name, point } = (await provider.get(id, CALL)).transfers!.replaced[0]!;
      assertEquals(await classOf(provider.transfers!.purgeReplaced(id, { owner, name }, CALL)), "busy");
      const { from, to } = ends(1, {
        kind: "Undo",
        request: "undo",
        source: { id, owner, replaced: point },
      });
      const { details } = await from.open(LOGIN, CALL);
      await to.accept((await to.check(details, CALL)).generation, CALL);
      assertEquals((await to.prepare(details, LOGIN, CALL)).program, undefined);
      for (let n = 0; n < 2; n++) await to.commit(0, CALL);
      assertEquals(await subject.contents(id), before);
      const { replaced } = (await provider.get(id, CALL)).transfers!;
      for (let n = 0; n < 2; n++) {
        await provider.transfers!.purgeReplaced(id, { owner, name: replaced[0]!.name }, CALL);
      }
      assertEquals([replaced.length, (await provider.get(id, CALL)).transfers!.replaced], [1, []]);
    });

    await t.step("a restore works after the database was dropped", async () => {
      const { ref, fill, wanted } = await begin(subject, "Restore");
      await subject.drop(ref.target);
      await (await fill(1)).to.commit(WINDOW_SECONDS, CALL);
      assertEquals(await subject.contents(ref.target), wanted);
    });

    await t.step("a move never has two sides that accept writes, and locks the old one", async () => {
      const { ref: { source, target }, prepare } = await begin(subject, "Move");
      const writable = async () => [await subject.write(source.id), await subject.write(target)];
      const { from, to, program } = await prepare(1);
      const succeeded = await subject.start(program);
      assertEquals(await writable(), [true, false]);
      const wanted = await subject.contents(source.id);
      await from.stopWriters!(CALL);
      await succeeded();
      assertEquals(await classOf(to.finish(WINDOW_SECONDS, CALL)), "rejected");
      assertEquals(await writable(), [false, false]);
      await to.commit(WINDOW_SECONDS, CALL);
      assertEquals(await writable(), [false, false]);
      await to.finish(WINDOW_SECONDS, CALL);
      assertEquals([await subject.contents(target), await writable()], [wanted, [false, true]]);
      const old = await provider.get(source.id, CALL);
      assertEquals([old.state, isLeftBehind(old)], ["Locked", true]);
    });

    await t.step(
      "what a move left behind restores its dropped successor, and can be erased early",
      async () => {
        const { ref: { source, target, owner }, ends, fill, wanted } = await begin(subject, "Move");
        const transfers = provider.transfers!;
        assertEquals(await classOf(transfers.purgeLeftBehind(source.id, { owner }, CALL)), "rejected");
        const moving = await fill(1);
        await moving.to.commit(WINDOW_SECONDS, CALL);
        await moving.to.finish(WINDOW_SECONDS, CALL);
        await moving.from.close(CALL);
        const { left } = (await provider.get(source.id, CALL)).transfers!;
        const [completedMove] = (await provider.get(target, CALL)).transfers!.completedMoves!;
        assertEquals([completedMove?.from, completedMove?.time, left?.isOpen], [
          source.id,
          left?.time,
          false,
        ]);

        await subject.drop(target);
        const { from, to } = ends(1, {
          kind: "Restore",
          request: "back",
          source: { ...source, replaced: left!.name },
        });
        await to.accept((await to.check((await from.describe(CALL)).details, CALL)).generation, CALL);
        const { program } = await to.prepare((await from.open(LOGIN, CALL)).details, LOGIN, CALL);
        await (await subject.start(program!))();
        await to.commit(WINDOW_SECONDS, CALL);
        await from.close(CALL);
        assertEquals([await subject.contents(target), await subject.write(source.id)], [wanted, false]);

        await transfers.purgeLeftBehind(source.id, { owner }, CALL);
        assertEquals(await classOf(provider.get(source.id, CALL)), "absent");
      },
    );

    await t.step(
      "a database is retired again only if it has had no later transfer than its move",
      async () => {
        const { ref: { target: id, owner }, generation, ends } = await begin(subject, "Restore");
        await ends(0).to.abort(false, CALL);
        const retire = (generation: number) => {
          const completedMove = { from: id, request: "move", generation, time: "2026-01-01T00:00:00.000Z" };
          const request = {
            owner,
            completedMove,
            to: idOnServer(id, "other"),
            address: undefined,
            windowSeconds: 60,
          };
          return classOf(provider.transfers!.retire(id, request, CALL));
        };
        assertEquals([await retire(generation), await subject.write(id)], ["rejected", true]);
        assertEquals([await retire(generation + 2), await subject.write(id)], ["ok", false]);
        const old = await provider.get(id, CALL);
        assertEquals([old.state, isLeftBehind(old)], ["Locked", true]);
      },
    );

    await t.step("a move stops no writer for an attempt that was aborted", async () => {
      const { ref, prepare, exists } = await begin(subject, "Move");
      const { from, to } = await prepare(1);
      await to.abort(true, CALL);
      assertEquals(await classOf(from.stopWriters!(CALL)), "busy");
      await to.discard(CALL);
      assertEquals([await subject.write(ref.source.id), await exists()], [true, false]);
    });

    await t.step(
      "a move keeps its filled target if the old database is lost, and then its record",
      async () => {
        const { ref: { source, owner }, fill, exists } = await begin(subject, "Move");
        const { to } = await fill(1);
        await subject.drop(source.id);
        assertEquals(await to.abort(false, CALL), "aborted");
        await to.discard(CALL);
        await provider.undelete!.purge(source.id, { owner }, CALL);
        assertEquals(await classOf(to.abort(false, CALL)), "absent");
        await to.discard(CALL);
        assert(await exists());
      },
    );
  });
}
