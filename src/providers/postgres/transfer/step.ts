/**
 * Runs one step of a transfer on the server that holds a database.
 *
 * @module
 */
import { TAG } from "../../../api/constants.ts";
import { type CallOptions, ProviderError } from "../../provider.ts";
import type { Call } from "../../sql/call.ts";
import { type DatabaseId, formatId } from "../../sql/names.ts";
import type { Operation } from "../../sql/provider.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { absent, mutexHeld } from "../errors.ts";
import type { DatabaseRecord } from "../record.ts";
import type { Server } from "../server/server.ts";
import type { Session } from "../session.ts";

/** A database that has a record. The database itself may have been dropped. */
export interface Recorded extends CatalogEntry {
  readonly record: DatabaseRecord;
}

/** A session on a database's server. */
export class Step {
  constructor(
    readonly server: Server,
    readonly id: DatabaseId,
    readonly call: Call,
    readonly session: Session,
  ) {}

  /** Reads the database. Throws `absent` if it is gone. */
  readonly read = (): Promise<CatalogEntry> => this.server.get(this.call, this.session, this.id);

  /** Reads whatever is left of the database, which may be only its record. */
  readonly readAny = (): Promise<CatalogEntry | undefined> =>
    this.server.read(this.call, this.session, this.id);

  /** Reads the record, even if the database was dropped. Throws `absent` if there is none. */
  readonly readRecord = async (): Promise<Recorded> => {
    const found = await this.readAny();
    if (found?.database.id !== formatId(this.id)) throw absent(this.id, { lacksRecord: true });
    if (!hasRecord(found)) throw absent(this.id);
    return found;
  };
}

/** Returns whether there is a record. */
export function hasRecord(found: CatalogEntry | undefined): found is Recorded {
  return found?.record !== undefined;
}

/** Runs a call on the server that holds a database. */
export type Perform = <T>(
  verb: "get" | "modify",
  id: string,
  options: CallOptions,
  work: Operation<Server, T>,
) => Promise<T>;

/** Runs steps. Only `change` holds the database's mutex. */
export type Steps = Record<
  "read" | "change",
  <T>(id: string, options: CallOptions, work: (step: Step) => Promise<T>) => Promise<T>
>;

/** Returns the functions that run steps. */
export function stepsOf(perform: Perform): Steps {
  const runner = (verb: "get" | "modify"): Steps["read"] => (id, options, work) =>
    perform(verb, id, options, (server, id, call) =>
      server.run(call, async (session) => {
        if (verb === "modify" && !await session.tryMutex(id.name)) throw mutexHeld();
        return await work(new Step(server, id, call, session));
      }));
  return { read: runner("get"), change: runner("modify") };
}

/** Throws `busy` unless the database belongs to the resource with the UID `owner`, and `allowed` is true. */
export function requireState({ database }: CatalogEntry, owner: string, allowed: boolean): void {
  const owned = database.tags[TAG.uid] === owner;
  if (owned && allowed) return;
  const attempt = database.copy === undefined ? "" : `, at attempt ${database.copy.attempt}`;
  const why = owned ? `is in state ${database.providerState}${attempt}` : "now belongs to another resource";
  throw new ProviderError("busy", `The database ${why}`, {
    code: owned ? "InvalidState" : "OwnerChanged",
  });
}

/** Returns the size in bytes of the largest database in `names` that the operator may connect to, or 0 without one. */
export async function sizeOf({ session }: Step, names: readonly string[]): Promise<number> {
  const [size] = await session.query<{ bytes: number | null }>(
    `SELECT max(pg_database_size(oid))::float8 AS bytes FROM pg_database
    WHERE datname = ANY($1) AND has_database_privilege(oid, 'CONNECT')`,
    [names],
  );
  return size?.bytes ?? 0;
}
