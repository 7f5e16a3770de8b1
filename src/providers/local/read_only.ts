/**
 * A read-only local provider, which lets `plan` run while an operator has the data folder locked.
 *
 * It reads only each database's JSON file, so it reports a provisioned database as `Available` even if its
 * server is down.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import { withDeadline } from "../../util/wait.ts";
import { ACTIONS, type CallVerb, printable } from "../classify.ts";
import { type CallOptions, type Database, type DatabaseProvider, ProviderError } from "../provider.ts";
import { readFolder } from "./folder.ts";
import type { LocalRecord } from "./record.ts";
import { databaseOf, localInfo, pageOf } from "./view.ts";

/** The account ID to report for a data folder that has not been initialized and so has no ID yet. */
const NEW = "new";

/** Options for {@linkcode createReadOnlyLocalProvider}. */
export interface ReadOnlyOptions {
  readonly clock: Clock;
  /** The data folder. A missing folder is treated as having no databases. */
  readonly folder: string;
  /** Timeout of each call. @default 30_000 */
  readonly timeoutMs?: number | undefined;
}

/** Creates a provider that supports reads and rejects all changes. */
export function createReadOnlyLocalProvider(
  { clock, folder, timeoutMs = 30_000 }: ReadOnlyOptions,
): DatabaseProvider {
  async function withFolder<T>(
    verb: CallVerb,
    { signal }: CallOptions,
    read: (seen: Awaited<ReturnType<typeof readFolder>>) => T,
  ): Promise<T> {
    try {
      return await withDeadline({ clock, ms: timeoutMs, action: ACTIONS[verb], signal }, async () => {
        return read(await readFolder(folder));
      });
    } catch (cause) {
      if (cause instanceof ProviderError) throw cause;
      const why = printable(messageOf(cause), 300);
      throw new ProviderError("retryable", `${ACTIONS[verb]}: ${why}`, { cause });
    }
  }
  const refuse = (verb: CallVerb) => {
    const why = "the local provider is in read-only mode";
    return Promise.reject(new ProviderError("rejected", `${ACTIONS[verb]}: ${why}`, { code: "ReadOnly" }));
  };
  return {
    name: "local",
    info: (call) => withFolder("info", call, ({ account = NEW }) => localInfo(account, timeoutMs)),
    get: (id, call) =>
      withFolder("get", call, ({ records }) => {
        const record = records.find((each) => each.id === id);
        if (record !== undefined) return toDatabase(record);
        const why = `database "${printable(id, 253)}" does not exist`;
        throw new ProviderError("absent", `${ACTIONS.get}: ${why}`, { code: "NotFound" });
      }),
    list: (call) => withFolder("list", call, ({ records }) => pageOf(records.map(toDatabase), call)),
    create: () => refuse("create"),
    modify: () => refuse("modify"),
    delete: () => refuse("delete"),
  };
}

function toDatabase(record: LocalRecord): Database {
  const state = record.phase === "deleting"
    ? "Deleting"
    : record.phase !== "ready"
    ? "Provisioning"
    : record.stale === true
    ? "Modifying"
    : "Available";
  return databaseOf(record, { state, providerState: state });
}
