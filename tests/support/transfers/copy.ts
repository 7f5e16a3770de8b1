/**
 * The simulated source of a copy or a restore, and the target of a copy.
 *
 * @module
 */
import { TAG } from "../../../src/api/constants.ts";
import {
  ProviderError,
  type Source,
  type Target,
  type TransferRef,
} from "../../../src/providers/provider.ts";
import { admit, type Backend, type Connection, dropLogin, programOf } from "./backend.ts";
import { emptyData, isUp, pointIn, rejected, SOURCE_BYTES } from "./storage.ts";

const busy = (id: string) => new ProviderError("busy", `Database ${id} is not in the expected state`);

export function databaseSource(backend: Backend, transfer: TransferRef): Source<undefined, Connection> {
  const { storage, step, oracle } = backend;
  const { id, owner, replaced: point } = transfer.source;
  const inspect = () => {
    const stored = storage.read(id);
    if (!storage.exists(stored)) throw new ProviderError("absent", `Database ${id} was dropped`);
    if (point !== undefined && pointIn(stored, point) === undefined) {
      throw rejected(`The restore point ${point} no longer exists.`);
    }
    if (stored.cloud.tags[TAG.uid] !== owner || !(point || storage.acceptsWrites(stored))) throw busy(id);
    oracle.reading(transfer);
    return { bytes: SOURCE_BYTES, details: undefined };
  };
  return {
    describe: (options) => step("describe", id, options, inspect),
    open: (login, options) =>
      step(
        "open",
        id,
        options,
        () => ({ ...inspect(), details: { ...admit(backend, transfer, "source", login), point } }),
      ),
    close: (options) => step("close", id, options, () => dropLogin(backend, transfer, "source")),
  };
}

export function copyTarget(backend: Backend, transfer: TransferRef): Target<undefined, Connection> {
  const { storage, step, oracle } = backend;
  const { target: id, owner, attempt } = transfer;
  return {
    check: () => Promise.resolve({ generation: 0, notices: [] }),
    accept: (_, options) =>
      step("accept", id, options, () => {
        const { copy } = storage.read(id);
        return { outcome: copy === undefined ? "committed" : "open", attempt: copy?.attempt ?? 0 };
      }),
    prepare: (source, login, options) =>
      step("prepare", id, options, () => {
        const stored = storage.read(id);
        const { cloud, copy } = stored;
        if (cloud.tags[TAG.uid] !== owner || !isUp(cloud) || !copy || copy.attempt >= attempt) throw busy(id);
        stored.copy = { attempt, isOpened: true };
        stored.data = emptyData(id);
        const program = programOf(transfer, source, admit(backend, transfer, "target", login));
        return { program, notices: backend.notices };
      }),
    size: (options) => step("size", id, options, () => storage.find(id)?.data.bytes ?? 0),
    commit: (_, options) =>
      step("commit", id, options, () => {
        const stored = storage.readOwned(id, owner);
        if (stored.copy === undefined) return;
        if (!stored.copy.isOpened || stored.copy.attempt !== attempt || !storage.exists(stored)) {
          throw rejected("The new database was changed during the copy.");
        }
        dropLogin(backend, transfer, "target");
        stored.copy = undefined;
        oracle.committed(transfer, stored.data);
      }),
    abort: (mayRetry, options) =>
      step("abort", id, options, () => {
        const { cloud, copy } = storage.read(id);
        if (cloud.tags[TAG.uid] !== owner) return "aborted";
        if (copy === undefined) return "committed";
        if (copy.attempt === attempt) copy.isOpened = false;
        return mayRetry ? "open" : "aborted";
      }),
    finish: () => Promise.resolve(),
    discard: (options) => step("discard", id, options, () => dropLogin(backend, transfer, "target")),
  };
}
