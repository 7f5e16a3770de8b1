/**
 * What database servers keep besides the simulated cloud's fields: each database's rows, and the operator's record of its
 * transfers. All of it is plain data.
 *
 * @module
 */
import { TAG } from "../../../src/api/constants.ts";
import { pointName } from "../../../src/api/point_names.ts";
import { isImportId } from "../../../src/api/provider_id.ts";
import {
  type CompletedMove,
  type Database,
  type MoveStage,
  ProviderError,
  type ReplacedDatabase,
  type TransferRecord,
  type TransferRef,
} from "../../../src/providers/provider.ts";
import type { CloudRecord } from "../../../src/providers/simulated/types.ts";
import type { Observed } from "../../simulation/harness/oracles/observed.ts";

/** The size of every complete database. */
export const SOURCE_BYTES = 200 * 2 ** 20;

/** The contents of a database. */
export interface Data {
  /** The ID of the database that they were last loaded from, or else created in. */
  origin: string;
  rows: number[];
  bytes: number;
}

/** The one request that a record holds. */
export interface Ledger {
  generation: number;
  earlierCommit?: number | undefined;
  last: NonNullable<TransferRecord["last"]>;
  /** The staging database that can still be committed. */
  staging?: Data | undefined;
  /** `digest` describes what the attempt's target was made from, until the attempt is aborted. */
  move?: {
    to: string;
    stage: MoveStage;
    digest?: string | undefined;
    switched?: Switch;
    /** The attempt of a recovery that may reopen the database. */
    reopening?: TransferRef | undefined;
  } | undefined;
  completedMoves?: readonly CompletedMove[] | undefined;
  recreatedAt?: string | undefined;
}

/** When a move switched, in RFC 3339 format, and to which server. */
export interface Switch {
  time: string;
  address: string | undefined;
  /** Set if it was a recovery that replaced the database. */
  hasReturned?: boolean | undefined;
}

/** A database and its record. The record outlasts a database that someone drops. */
export interface Stored {
  cloud: CloudRecord;
  data: Data;
  copy?: {
    attempt: number;
    isOpened: boolean;
    move?: { from: string; request: string; boot: number | undefined; isRecovery?: true; isFilled?: true };
  } | undefined;
  ledger?: Ledger | undefined;
  staging?: Data | undefined;
  /** `at` is in milliseconds since the epoch. */
  replaced: { name: string; at: number; windowSeconds: number | undefined; data: Data }[];
  /** Whether a recovery has put it back into service. */
  wasReopened?: true;
}

/** Returns the contents of a target that no Job has filled. */
export function emptyData(origin: string): Data {
  return { origin, rows: [], bytes: 0 };
}

export function rejected(message: string): ProviderError {
  return new ProviderError("rejected", message);
}

export class Storage {
  /** The password of each temporary login, by `<database ID> <source or target> <resource UID>`. */
  readonly logins = new Map<string, string>();
  readonly #stored = new Map<string, Stored>();
  /** The removed records, which a response that was already on its way must still show. */
  readonly #forgotten = new Map<string, Stored | undefined>();

  constructor(private readonly world: Observed) {}

  /** Returns every record. */
  all(): Stored[] {
    return [...this.#stored.keys()].flatMap((id) => this.find(id) ?? []);
  }

  /** Returns the record with this ID, if there is one. */
  find(id: string): Stored | undefined {
    const cloud = this.world.cloud.get(id);
    const known = this.#stored.get(id);
    // The operator removes the record with the database.
    if (cloud === undefined) return known && isUp(known.cloud) ? known : undefined;
    if (known?.cloud === cloud) return known;
    const isCopy = cloud.tags[TAG.restoredFrom] !== undefined && !this.world.clones.has(id);
    const stored: Stored = isCopy
      ? { cloud, data: emptyData(id), copy: { attempt: 0, isOpened: false }, replaced: [] }
      : { cloud, data: { ...emptyData(id), bytes: SOURCE_BYTES }, replaced: [] };
    this.#stored.set(id, stored);
    return stored;
  }

  /** Like `find`, but throws `absent`. */
  read(id: string): Stored {
    const stored = this.find(id);
    if (stored?.cloud.account === this.world.cloud.settings.account) return stored;
    throw new ProviderError("absent", `Database ${id} does not exist`, { lacksRecord: true });
  }

  /** Like `read`, but also returns a record that was removed, as a backup still describes it. */
  lastKnown(id: string): Stored {
    return this.find(id) ?? this.#forgotten.get(id) ?? this.read(id);
  }

  /** Like `read`, but also throws `rejected` if the database is another resource's. */
  readOwned(id: string, owner: string): Stored {
    const stored = this.read(id);
    if (stored.cloud.tags[TAG.uid] !== owner) throw rejected("The database now belongs to another resource.");
    return stored;
  }

  /** Creates a database with this ID and the fields of another, and returns what the cloud stores. */
  insertLike(
    id: string,
    { account, name, engine, version, sizeGb, tags, login, clientToken, createdAt }: CloudRecord,
  ): CloudRecord {
    this.world.cloud.insert({
      id,
      account,
      name,
      engine,
      version,
      sizeGb,
      tags,
      login,
      clientToken,
      createdAt,
    });
    return this.world.cloud.get(id)!;
  }

  /** Removes a record and its logins. */
  forget(id: string): void {
    this.#forgotten.set(id, this.#stored.get(id));
    this.#stored.delete(id);
    for (const name of this.logins.keys()) if (name.startsWith(`${id} `)) this.logins.delete(name);
  }

  exists({ cloud }: Stored): boolean {
    return this.world.cloud.get(cloud.id) === cloud;
  }

  /** Returns whether applications can log in and write. */
  acceptsWrites(stored: Stored): boolean {
    return this.exists(stored) && isInService(stored);
  }

  replacedOf({ replaced }: Stored): ReplacedDatabase[] {
    return replaced.map(({ name, at, windowSeconds }) => ({
      name,
      point: name,
      replacedAt: new Date(at).toISOString(),
      ageSeconds: (this.world.clock.now() - at) / 1_000,
      windowSeconds,
    }));
  }

  /** Adds what the record says to a database of the cloud. */
  show(bare: Database): Database {
    const database: Database = isImportId(bare.id) ? { ...bare, dropAdvice: `DROP ${bare.id};` } : bare;
    const stored = this.find(database.id) ?? this.#forgotten.get(database.id);
    if (stored === undefined) return database;
    const { copy, ledger, staging } = stored;
    if (copy !== undefined) {
      if (!isUp(database)) return database;
      const move = copy.move &&
        {
          from: copy.move.from,
          request: copy.move.request,
          ...(copy.move.isRecovery && { isRecovery: true }),
        };
      return {
        ...database,
        state: "Provisioning",
        providerState: "Copying",
        endpoint: undefined,
        copy: { attempt: copy.attempt, move },
        ...(move && { original: false }),
      };
    }
    if (ledger === undefined && staging === undefined) return database;
    const { generation = 0, earlierCommit, last, move, completedMoves, recreatedAt } = ledger ?? {};
    const left = leftOf(stored);
    const transfers: TransferRecord = {
      generation,
      ...(earlierCommit !== undefined && { earlierCommit }),
      last,
      hasStaging: staging && true,
      move: move && { to: move.to, stage: move.stage, address: move.switched?.address },
      left: left && { ...left, isOpen: false, ...(move?.switched?.hasReturned && { hasReturned: true }) },
      completedMoves,
      recreatedAt,
      replaced: this.replacedOf(stored),
    };
    return {
      ...database,
      transfers,
      ...disabledLogins(stored, database),
      ...(isUp(database) && departure(move?.stage)),
    };
  }
}

/** Returns whether two IDs are those of one database. Unlike the operator, a test knows that no name is used twice. */
export function isOneDatabase(a: string | undefined, b: string | undefined): boolean {
  return a !== undefined && a.split("/").at(-1) === b?.split("/").at(-1);
}

/** Returns the restore point that a database is once a move has left it behind. */
export function leftOf({ ledger }: Stored): { name: string; time: string } | undefined {
  if (ledger?.move?.stage !== "retired") return undefined;
  const { time, hasReturned } = ledger.move.switched!;
  return { name: pointName(hasReturned ? "Returned" : "Moved", time), time };
}

/** Returns the data of one of the restore points that a move has left behind. */
export function pointIn(stored: Stored, name: string): Data | undefined {
  const left = leftOf(stored);
  if (left === undefined) return undefined;
  return left.name === name ? stored.data : stored.replaced.find((each) => each.name === name)?.data;
}

/** The cloud takes time for changes that a database server makes at once, so `Modifying` counts too. */
export function isUp({ state }: Pick<Database, "state">): boolean {
  return state === "Available" || state === "Modifying";
}

/** Returns whether a database serves applications, or would if it had not been dropped. */
export function isInService({ cloud, copy, ledger }: Stored): boolean {
  return isUp(cloud) && copy === undefined && (ledger?.move?.stage ?? "accepted") === "accepted";
}

/** A reopened database has an ID that the operator knows, so only its list of logins shows that its password is gone. */
function disabledLogins({ cloud, wasReopened }: Stored, { access }: Database): Partial<Database> {
  const hasPassword = cloud.login !== undefined || cloud.nextPassword !== undefined;
  return access && wasReopened && !hasPassword ? { access: { ...access, logins: [] } } : {};
}

function departure(stage: MoveStage | undefined): Partial<Database> {
  if (stage === "retired") return { state: "Failed", providerState: "Moved", mayHoldData: true };
  if (stage === "stopped" || stage === "switched") {
    return { state: "Modifying", providerState: "Moving", problem: { kind: "Offline" } };
  }
  return {};
}
