/**
 * The simulated source and target of a move. The old database's record alone says which of the two is live.
 *
 * @module
 */
import { TAG } from "../../../src/api/constants.ts";
import { tagsAfterMove } from "../../../src/providers/database.ts";
import {
  type CompletedMove,
  type MoveStage,
  ProviderError,
  type Source,
  type Target,
  type TransferRef,
  type Transfers,
} from "../../../src/providers/provider.ts";
import type { CloudRecord } from "../../../src/providers/simulated/types.ts";
import {
  accept,
  admit,
  type Backend,
  type Connection,
  dropLogin,
  endRequest,
  outcomeOf,
  programOf,
  putIntoService,
  requireInService,
  requireNewAttempt,
  requireOpen,
} from "./backend.ts";
import { emptyData, type Ledger, rejected, SOURCE_BYTES, type Stored } from "./storage.ts";

/** What the new server needs to make the same database. */
interface Blueprint {
  readonly cloud: CloudRecord;
  readonly ledger: Omit<Ledger, "staging" | "move"> | undefined;
}

type Opened = Blueprint & { readonly connection: Connection };

export function moveSource(backend: Backend, transfer: TransferRef): Source<Blueprint, Opened> {
  const { storage, step } = backend;
  const { source: { id }, owner, attempt } = transfer;
  const describe = (): Blueprint => {
    const stored = requireInService(storage.readOwned(id, owner));
    if (!storage.exists(stored)) throw rejected("The database is missing.");
    const { cloud, ledger } = stored;
    const local = { staging: undefined, move: undefined };
    return { cloud: { ...cloud, tags: tagsAfterMove(cloud) }, ledger: ledger && { ...ledger, ...local } };
  };
  return {
    describe: (options) =>
      step("describe", id, options, () => ({ bytes: SOURCE_BYTES, details: describe() })),
    open: (login, options) =>
      step("open", id, options, () => {
        dropLogin(backend, transfer, "source");
        const ledger = requireNewAttempt(storage.readOwned(id, owner), transfer);
        const blueprint = describe();
        const last = { ...ledger.last, attempt };
        requireStage({ ...ledger, last }, transfer, "accepted").digest = digestOf(blueprint.cloud);
        ledger.last = last;
        const connection = admit(backend, transfer, "source", login);
        return { bytes: SOURCE_BYTES, details: { ...blueprint, connection } };
      }),
    stopWriters: (options) =>
      step("stopWriters", id, options, () => {
        const move = requireStage(
          requireOpen(storage.readOwned(id, owner), transfer),
          transfer,
          "accepted",
          "stopped",
        );
        if (move.stage === "accepted" && move.digest !== digestOf(describe().cloud)) {
          throw new ProviderError("busy", "The database changed while the Job was starting", {
            code: "SourceChanged",
          });
        }
        move.stage = "stopped";
      }),
    close: (options) => step("close", id, options, () => dropLogin(backend, transfer, "source")),
  };
}

export function moveTarget(backend: Backend, transfer: TransferRef): Target<Blueprint, Opened> {
  const { storage, step } = backend;
  const { source: { id: oldId }, target: newId, owner, attempt, gone } = transfer;
  return {
    async check(source, options) {
      const trial = { ...transfer, attempt: 0 };
      await step("check", newId, options, () => makeEmpty(backend, trial, source));
      await step("check", newId, options, () => discard(backend, trial));
      return { generation: source.ledger?.generation ?? 0, notices: backend.notices };
    },
    accept: (generation, options) =>
      step("accept", oldId, options, () => accept(storage.readOwned(oldId, owner), transfer, generation)),
    prepare: (source, login, options) =>
      step("prepare", newId, options, () => {
        makeEmpty(backend, transfer, source);
        const program = programOf(transfer, source.connection, admit(backend, transfer, "target", login));
        return { program, notices: backend.notices };
      }),
    size: (options) => step("size", newId, options, () => storage.find(newId)?.data.bytes ?? 0),
    async commit(_, options) {
      await step("commit", newId, options, () => complete(backend, transfer));
      await step("commit", oldId, options, () => switchOver(backend, transfer));
    },
    abort: (mayRetry, options) =>
      step("abort", oldId, options, () => {
        const old = storage.read(oldId);
        const outcome = outcomeOf(old, transfer);
        if (outcome !== "open") return outcome;
        const ledger = requireOpen(old, transfer);
        if (!mayRetry || ledger.move?.stage !== "accepted") return endRequest(backend, ledger);
        if (ledger.last.attempt <= attempt) ledger.move.digest = undefined;
        return "open";
      }),
    async finish(windowSeconds, options) {
      if (gone === "source") return await step("finish", newId, options, () => open(backend, newId));
      const old = await step("finish", oldId, options, () => storage.read(oldId));
      if (!hasSwitched(old, transfer)) throw rejected("The old server has no record of the switch.");
      if (old.ledger?.move?.stage === "retired") return;
      if (gone !== "target") await step("finish", newId, options, () => open(backend, newId, old));
      await step("finish", oldId, options, () => release(backend, storage.read(oldId), windowSeconds));
    },
    async discard(options) {
      const target = await step("discard", newId, options, () => unopened(backend, transfer));
      if (target?.copy === undefined || (gone === "source" && target.copy.move?.isFilled)) return;
      const made = { ...transfer, attempt: target.copy.attempt };
      if (
        made.attempt > 0 && gone !== "source" &&
        !await step("discard", oldId, options, () => isAbandoned(backend, made, target))
      ) return;
      await step("discard", newId, options, () => discard(backend, made));
    },
  };
}

function digestOf({ login, nextPassword, sizeGb, version, pending }: CloudRecord): string {
  return JSON.stringify([login, nextPassword, sizeGb, version, pending]);
}

function requireStage({ last, move }: Ledger, { attempt, target }: TransferRef, ...stages: MoveStage[]) {
  if (move?.to === target && last.attempt === attempt && stages.includes(move.stage)) return move;
  throw rejected("The request was interrupted or has ended.");
}

function hasSwitched({ ledger }: Stored, { target }: TransferRef): boolean {
  return ledger?.move?.to === target && ["switched", "retired"].includes(ledger.move.stage);
}

/** Returns the unopened database of this attempt or an earlier one of the same request. */
export function unopened(
  { storage }: Backend,
  { target, request, attempt }: TransferRef,
): Stored | undefined {
  const stored = storage.find(target);
  return stored?.copy?.move?.request === request && stored.copy.attempt <= attempt ? stored : undefined;
}

/** Makes the unopened target of a move or a recovery. */
export function makeEmpty(
  backend: Backend,
  { target: id, source, request, attempt, recovery }: TransferRef,
  blueprint: Blueprint,
): void {
  const { storage, servers, world } = backend;
  const earlier = storage.find(id);
  if (earlier?.copy?.move !== undefined) {
    const mayBeNewer = recovery
      ? earlier.copy.move.isFilled
      : (earlier.ledger?.generation ?? 0) > (blueprint.ledger?.generation ?? 0);
    const isLate = earlier.copy.move.request === request
      ? earlier.copy.attempt > 0 && earlier.copy.attempt >= attempt
      : mayBeNewer && !earlier.copy.move.isRecovery;
    if (isLate) throw rejected("The server has the unfinished database of a later move.");
    remove(backend, earlier);
  } else if (earlier !== undefined && storage.exists(earlier)) {
    throw rejected("The server still keeps data from before an earlier move of this database.");
  }
  const { version, boot } = servers.of(id)!;
  const isUpgrade = Number.parseInt(version) !== Number.parseInt(blueprint.cloud.version);
  world.sidelined.add(id);
  storage.insertLike(id, { ...blueprint.cloud, ...(isUpgrade && { version }) });
  Object.assign(storage.read(id), {
    data: emptyData(id),
    ledger: blueprint.ledger && { ...blueprint.ledger },
    copy: {
      attempt,
      isOpened: true,
      move: { from: source.id, request, boot, ...(recovery && { from: recovery.from, isRecovery: true }) },
    },
  });
}

/** Checks a filled target before its commit. */
export function complete(backend: Backend, transfer: TransferRef): void {
  const target = unopened(backend, transfer);
  if (target?.copy?.attempt !== transfer.attempt || !backend.storage.exists(target)) {
    throw rejected("Someone dropped or changed the new database during the move.");
  }
  if (target.copy.move?.boot !== backend.servers.of(transfer.target)?.boot) {
    throw rejected("The new server restarted during the move.");
  }
  if (!target.copy.isOpened) throw rejected("The attempt was aborted.");
  target.copy.move!.isFilled = true;
  dropLogin(backend, transfer, "target");
}

function switchOver({ storage, servers, world, oracle }: Backend, transfer: TransferRef): void {
  const old = storage.readOwned(transfer.source.id, transfer.owner);
  if (hasSwitched(old, transfer)) return;
  const ledger = requireOpen(old, transfer);
  const move = requireStage(ledger, transfer, "stopped");
  if (!storage.exists(old)) throw rejected("Someone dropped the database during the move.");
  move.stage = "switched";
  move.switched = {
    time: new Date(world.clock.now()).toISOString(),
    address: servers.of(transfer.target)?.endpoint,
  };
  ledger.last = { ...ledger.last, outcome: "committed" };
  world.sidelined.add(old.cloud.id);
  oracle.committed(transfer, storage.find(transfer.target)?.data);
}

function open(backend: Backend, id: string, old?: Stored): void {
  const stored = backend.storage.read(id);
  if (!backend.storage.exists(stored)) throw new ProviderError("absent", `Database ${id} was dropped`);
  if (stored.copy === undefined) return;
  const time = old?.ledger?.move?.switched?.time ?? new Date(backend.world.clock.now()).toISOString();
  arrive(stored, { from: stored.copy.move!.from, time });
  putIntoService(backend, stored, tagsAfterMove((old ?? stored).cloud));
}

/** Records that the last request has brought the database here. */
export function arrive(stored: Stored, completedMove: Omit<CompletedMove, "request" | "generation">): void {
  const ledger = stored.ledger!;
  const { generation, last, completedMoves = [] } = ledger;
  ledger.last = { ...last, outcome: "committed" };
  ledger.completedMoves = [...completedMoves.filter((each) => each.from !== completedMove.from), {
    ...completedMove,
    request: last.request,
    generation,
  }];
}

export function retire(backend: Backend): Transfers["retire"] {
  const { storage, world, oracle, step } = backend;
  return (
    id,
    { owner, completedMove: { from, request, generation, time, isRecovery }, to, address, windowSeconds },
    options,
  ) =>
    step("retire", id, options, () => {
      const old = storage.readOwned(id, owner);
      if ((old.ledger?.generation ?? 0) > generation || old.copy !== undefined || !storage.exists(old)) {
        throw rejected("The database has changed since its move.");
      }
      oracle.retiring(old);
      const switchedAt = from === id ? time : new Date(world.clock.now()).toISOString();
      old.ledger = {
        ...old.ledger,
        generation,
        last: { request, outcome: "committed", attempt: 0 },
        move: { to, stage: "switched", switched: { time: switchedAt, address, hasReturned: isRecovery } },
      };
      world.sidelined.add(id);
      release(backend, old, windowSeconds);
    });
}

export function purgeLeftBehind({ storage, world, oracle, step }: Backend): Transfers["purgeLeftBehind"] {
  return (id, { owner }, options) =>
    step("purgeLeftBehind", id, options, () => {
      const old = storage.readOwned(id, owner);
      if (old.ledger?.move?.stage !== "retired") throw rejected("No move has left the database behind.");
      oracle.erasing(old);
      if (storage.exists(old)) world.cloud.remove(id);
      storage.forget(id);
    });
}

function release({ storage, world }: Backend, old: Stored, windowSeconds: number | undefined): void {
  if (old.ledger?.move?.stage !== "switched") return;
  old.ledger.move.stage = "retired";
  if (!storage.exists(old)) return;
  const owner = old.cloud.tags[TAG.uid]!;
  const { [TAG.retained]: _, ...others } = old.cloud.tags;
  const tags = { ...others, [TAG.superseded]: owner };
  const promised = storage.replacedOf(old).map((each) => (each.windowSeconds ?? Infinity) - each.ageSeconds);
  const seconds = Math.max(windowSeconds ?? Infinity, ...promised);
  world.cloud.edit(
    old.cloud.id,
    Number.isFinite(seconds)
      ? { tags, state: "Locked", purgeAt: Math.ceil(world.clock.now() + seconds * 1_000) }
      : { tags: { ...tags, [TAG.retained]: owner }, state: "Available", purgeAt: undefined },
  );
}

/** Returns whether the old database's record proves that the target never becomes live. */
function isAbandoned(
  { storage }: Backend,
  { source, request, attempt }: TransferRef,
  target: Stored,
): boolean {
  const old = storage.find(source.id);
  if (old?.ledger === undefined || !storage.exists(old)) return false;
  const { last, move, generation } = old.ledger;
  if (last.request !== request) return generation > (target.ledger?.generation ?? 0);
  if (last.outcome !== "open") return last.outcome === "aborted";
  return last.attempt > attempt || (last.attempt === attempt && move?.digest === undefined);
}

/** Drops the unopened database of this attempt or an earlier one. */
export function discard(backend: Backend, transfer: TransferRef): void {
  const target = unopened(backend, transfer);
  if (target !== undefined) remove(backend, target);
}

function remove({ storage, world, oracle }: Backend, target: Stored): void {
  oracle.discarding(target);
  if (storage.exists(target)) world.cloud.remove(target.cloud.id);
  storage.forget(target.cloud.id);
}
