/**
 * The simulated targets of a backup and a trial, and a backup as a source.
 *
 * @module
 */
import type { Source, Target, TransferRef } from "../../../src/providers/provider.ts";
import { admit, type Backend, type Connection, programOf, requireInService } from "./backend.ts";
import { restoreTarget } from "./restore.ts";
import { emptyData, rejected, SOURCE_BYTES } from "./storage.ts";

const DESCRIPTION = "a simulated database";

const DECIDED_BY_BUCKET: Omit<Target, "prepare"> = {
  check: () => Promise.resolve({ generation: 0, notices: [] }),
  accept: () => Promise.resolve({ outcome: "open", attempt: 0 }),
  size: () => Promise.resolve(0),
  commit: () => Promise.resolve(),
  abort: (mayRetry) => Promise.resolve(mayRetry ? "open" : "aborted"),
  finish: () => Promise.resolve(),
  discard: () => Promise.resolve(),
};

export function backupSource(description: unknown): Source<undefined> {
  const describe = () =>
    description === DESCRIPTION
      ? Promise.resolve({ bytes: SOURCE_BYTES, details: undefined })
      : Promise.reject(rejected("The backup's description is invalid."));
  return { describe, open: describe, close: () => Promise.resolve() };
}

export function backupTarget(_: Backend, transfer: TransferRef): Target<undefined, Connection> {
  return {
    ...DECIDED_BY_BUCKET,
    prepare(source) {
      const program = programOf(transfer, source, undefined);
      return Promise.resolve({
        program: { ...program, env: { ...program.env, GIVES_WAY: `${transfer.givesWay}` } },
        notices: [],
        description: DESCRIPTION,
      });
    },
  };
}

export function trialTarget(backend: Backend, transfer: TransferRef): Target<undefined> {
  const { target: id, owner } = transfer;
  return {
    ...DECIDED_BY_BUCKET,
    prepare: (source, login, options) =>
      backend.step("prepare", id, options, () => {
        const stored = requireInService(backend.storage.readOwned(id, owner));
        if (stored.ledger?.last.outcome === "open") throw rejected("A restore or a move is running.");
        stored.staging = emptyData(id);
        return {
          program: programOf(transfer, source, admit(backend, transfer, "target", login)),
          notices: [],
          finding: backend.finding,
        };
      }),
    discard: restoreTarget(backend, transfer).discard,
  };
}
