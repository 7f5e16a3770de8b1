/**
 * The simulated targets of a restore and an undo, and the purge of the data that they replace.
 *
 * @module
 */
import { pointName } from "../../../src/api/point_names.ts";
import {
  ProviderError,
  type Source,
  type Target,
  type TransferRef,
  type Transfers,
} from "../../../src/providers/provider.ts";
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
  requireNewAttempt,
  requireOpen,
  requireRestorable,
} from "./backend.ts";
import { type Data, emptyData, leftOf, rejected, type Stored } from "./storage.ts";

export const REPLACED_DATA: Source<undefined> = {
  describe: () => Promise.resolve({ bytes: 0, details: undefined }),
  open: () => Promise.resolve({ bytes: 0, details: undefined }),
  close: () => Promise.resolve(),
};

export function restoreTarget(backend: Backend, transfer: TransferRef): Target<undefined, Connection> {
  const { storage, step } = backend;
  const { target: id, owner, attempt } = transfer;
  return {
    ...swapping(backend, transfer),
    async check(_, options) {
      const trial = emptyData(id);
      const stored = await step("check", id, options, () => {
        const stored = requireRestorable(storage.readOwned(id, owner));
        stored.staging ??= trial;
        return stored;
      });
      return await step("check", id, options, () => {
        if (stored.staging !== stored.ledger?.staging) stored.staging = undefined;
        return { generation: stored.ledger?.generation ?? 0, notices: backend.notices };
      });
    },
    prepare: (source, login, options) =>
      step("prepare", id, options, () => {
        const stored = storage.readOwned(id, owner);
        const ledger = requireNewAttempt(stored, transfer);
        requireRestorable(stored).staging = ledger.staging = emptyData(id);
        ledger.last = { ...ledger.last, attempt };
        const program = programOf(transfer, source, admit(backend, transfer, "target", login));
        return { program, notices: backend.notices };
      }),
  };
}

export function undoTarget(backend: Backend, transfer: TransferRef): Target<undefined> {
  const check = () => {
    const stored = requireRestorable(backend.storage.readOwned(transfer.target, transfer.owner));
    incomingOf(stored, transfer);
    return { generation: stored.ledger?.generation ?? 0, notices: backend.notices };
  };
  return {
    ...swapping(backend, transfer),
    check: (_, options) => backend.step("check", transfer.target, options, check),
    prepare: (_, __, options) => backend.step("prepare", transfer.target, options, check),
  };
}

function swapping(backend: Backend, transfer: TransferRef): Omit<Target, "check" | "prepare"> {
  const { storage, step } = backend;
  const { target: id, owner, attempt } = transfer;
  return {
    accept: (generation, options) =>
      step("accept", id, options, () => accept(storage.readOwned(id, owner), transfer, generation)),
    size: (options) => step("size", id, options, () => storage.read(id).staging?.bytes ?? 0),
    commit: (windowSeconds, options) =>
      step("commit", id, options, () => swap(backend, transfer, windowSeconds)),
    abort: (mayRetry, options) =>
      step("abort", id, options, () => {
        const stored = storage.read(id);
        const outcome = outcomeOf(stored, transfer);
        if (outcome !== "open") return outcome;
        const ledger = requireOpen(stored, transfer);
        if (!mayRetry) return endRequest(backend, ledger);
        if (ledger.last.attempt <= attempt) ledger.staging = undefined;
        return "open";
      }),
    finish: () => Promise.resolve(),
    discard: (options) =>
      step("discard", id, options, () => {
        const stored = storage.read(id);
        const { ledger } = stored;
        if ((ledger?.last.outcome === "open" && ledger.staging) || (ledger?.move && !leftOf(stored))) return;
        dropLogin(backend, transfer, "target");
        stored.staging = undefined;
        if (ledger) ledger.staging = undefined;
      }),
  };
}

function incomingOf({ replaced, staging, ledger }: Stored, { kind, source, attempt }: TransferRef): Data {
  if (kind === "Undo") {
    const found = replaced.find(({ name }) => name === source.replaced);
    if (found === undefined) throw rejected(`The replaced data ${source.replaced} no longer exists.`);
    return found.data;
  }
  if (staging !== undefined && ledger?.staging === staging && ledger.last.attempt === attempt) return staging;
  throw rejected("The staging database that this attempt filled no longer exists.");
}

function swap(backend: Backend, transfer: TransferRef, windowSeconds: number | undefined): void {
  const { storage, world, oracle } = backend;
  const stored = storage.readOwned(transfer.target, transfer.owner);
  if (outcomeOf(stored, transfer) === "committed") return;
  const ledger = requireOpen(stored, transfer);
  const incoming = incomingOf(requireRestorable(stored), transfer);
  stored.replaced = stored.replaced.filter(({ data }) => data !== incoming);
  if (storage.exists(stored)) {
    const at = Math.max(world.clock.now(), ...stored.replaced.map((each) => each.at + 1));
    stored.replaced.push({ name: pointName("Replaced", at), at, windowSeconds, data: stored.data });
  } else stored.cloud = storage.insertLike(transfer.target, stored.cloud);
  stored.data = incoming;
  ledger.recreatedAt = undefined;
  if (stored.copy !== undefined) putIntoService(backend, stored, stored.cloud.tags);
  if (stored.staging === incoming) stored.staging = undefined;
  ledger.last = { ...ledger.last, outcome: "committed" };
  oracle.committed(transfer, incoming);
}

export function purgeReplaced({ storage, step, oracle }: Backend): Transfers["purgeReplaced"] {
  return (id, { owner, name }, options) =>
    step("purgeReplaced", id, options, () => {
      const stored = storage.readOwned(id, owner);
      const found = storage.replacedOf(stored).find((each) => each.name === name);
      if (found === undefined) return;
      oracle.purgingReplaced(id, found);
      const wasDropped = !storage.exists(stored) || (stored.ledger?.recreatedAt ?? "") >= found.replacedAt;
      if (found.windowSeconds === undefined || wasDropped) throw rejected("The replaced database is kept.");
      if (found.ageSeconds < found.windowSeconds) {
        throw new ProviderError("busy", "The window has not ended.");
      }
      stored.replaced = stored.replaced.filter((each) => each.name !== name);
    });
}
