/**
 * The simulated targets of a recovery: a new database, or the one that a move has left behind.
 *
 * @module
 */
import { TAG } from "../../../src/api/constants.ts";
import { reopens } from "../../../src/providers/capabilities/transfers.ts";
import type { Target, TransferRef } from "../../../src/providers/provider.ts";
import { admit, type Backend, type Connection, outcomeOf, programOf, putIntoService } from "./backend.ts";
import { arrive, complete, discard, makeEmpty, unopened } from "./move.ts";
import { leftOf, rejected, type Stored } from "./storage.ts";

export function recoveryTarget(backend: Backend, transfer: TransferRef): Target<undefined, Connection> {
  const { storage, step, notices } = backend;
  const { target: id, request } = transfer;
  const way = (reopens(transfer) ? reopening : rebuilding)(backend, transfer);
  const hasCommitted = () => {
    const stored = storage.find(id);
    return stored !== undefined && outcomeOf(stored, transfer) === "committed";
  };
  return {
    async check(_, options) {
      await step("check", id, options, way.check);
      await step("check", id, options, () => discard(backend, transfer));
      return { generation: transfer.recovery!.generation, notices };
    },
    accept: (_, options) =>
      step("accept", id, options, () => {
        const last = storage.find(id)?.ledger?.last;
        return last?.request === request ? last : { outcome: "open", attempt: 0 };
      }),
    prepare: (source, login, options) =>
      step("prepare", id, options, () => {
        way.prepare();
        if (reopens(transfer)) return { notices };
        return { program: programOf(transfer, source, admit(backend, transfer, "target", login)), notices };
      }),
    size: (options) => step("size", id, options, () => storage.find(id)?.data.bytes ?? 0),
    commit: (_, options) =>
      step("commit", id, options, () => {
        if (hasCommitted()) return;
        const from = way.open();
        const stored = storage.read(id);
        arrive(stored, { from, time: new Date(backend.world.clock.now()).toISOString(), isRecovery: true });
        backend.lossOracle.recovered(transfer, stored);
        backend.oracle.committed(transfer, stored.data);
      }),
    abort: (mayRetry, options) =>
      step("abort", id, options, () => {
        if (hasCommitted()) return "committed";
        way.fence();
        return mayRetry ? "open" : "aborted";
      }),
    finish: () => Promise.resolve(),
    discard: (options) => step("discard", id, options, () => discard(backend, transfer)),
  };
}

/** The transactions in which the two targets differ. */
interface Way {
  check(): void;
  prepare(): void;
  /** Puts the database into service, and returns the ID of the lost one. */
  open(): string;
  /** Keeps the attempt from committing. */
  fence(): void;
}

function rebuilding(backend: Backend, transfer: TransferRef): Way {
  const { target: id, request, attempt } = transfer;
  const prepare = () => {
    const { from, generation, sizeGb, tags } = transfer.recovery!;
    makeEmpty(backend, transfer, {
      cloud: {
        ...backend.storage.lastKnown(from).cloud,
        sizeGb,
        tags: { ...tags, [TAG.original]: "none" },
        login: undefined,
      },
      ledger: { generation, last: { request, outcome: "open", attempt } },
    });
  };
  return {
    check: prepare,
    prepare,
    open() {
      complete(backend, transfer);
      const stored = backend.storage.read(id);
      const { from } = stored.copy!.move!;
      putIntoService(backend, stored, { ...stored.cloud.tags, [TAG.original]: id });
      return from;
    },
    fence() {
      const copy = unopened(backend, transfer)?.copy;
      if (copy) copy.isOpened = false;
    },
  };
}

function reopening({ storage, world }: Backend, transfer: TransferRef): Way {
  const { target: id, source, request, attempt } = transfer;
  const check = () => {
    const stored = storage.readOwned(id, source.owner);
    if (storage.exists(stored) && leftOf(stored)?.name === source.replaced) return stored;
    throw rejected(`The restore point ${source.replaced} no longer exists.`);
  };
  const planIn = ({ ledger }: Stored) => {
    const prepared = ledger?.move?.reopening;
    return prepared?.request === request && prepared.attempt === attempt ? prepared.recovery : undefined;
  };
  return {
    check,
    prepare() {
      check().ledger!.move!.reopening = transfer;
    },
    open() {
      const stored = check();
      const plan = planIn(stored);
      if (plan === undefined) throw rejected("The attempt was aborted.");
      const last = { request, outcome: "open", attempt } as const;
      stored.ledger = { ...stored.ledger, generation: plan.generation, last, move: undefined };
      const tags = { ...plan.tags, [TAG.original]: id };
      world.cloud.edit(id, { tags, state: "Available", purgeAt: undefined });
      stored.cloud.login = undefined;
      stored.wasReopened = true;
      world.sidelined.delete(id);
      return plan.from;
    },
    fence() {
      const stored = storage.read(id);
      if (planIn(stored)) stored.ledger!.move!.reopening = undefined;
    },
  };
}
