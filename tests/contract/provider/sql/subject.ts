/** What the contract of the SQL providers needs from an engine, and the calls that its tests share. */
import { TAG } from "../../../../src/api/constants.ts";
import type {
  CreateRequest,
  Database,
  DatabaseProvider,
  TemporaryLogin,
  TransferRef,
} from "../../../../src/providers/provider.ts";
import type { FaultProxy } from "../../../support/fault_proxy.ts";
import { CALL, createRequest } from "../../../support/provider_calls.ts";

/** A real server without databases. Disposing of it clears the server. */
export interface Subject extends AsyncDisposable {
  readonly spec: { readonly engine: string; readonly version: string };
  /** The operator's URL. */
  readonly url: string;
  readonly provider: DatabaseProvider;
  /** A second provider, which connects through `proxy`. */
  readonly proxied: DatabaseProvider;
  readonly proxy: FaultProxy<string>;
  /** Matches the statements that change the server. */
  readonly mutates: RegExp;
  /** Runs a statement as the administrator, by default in the operator's database. */
  admin(text: string, database?: string): Promise<Record<string, unknown>[]>;
  /** Runs the SQL that a message gives an administrator. */
  follow(message: string): Promise<unknown>;
  /** Returns whether a session holds the operator's mutex for this database name. */
  holdsMutex(name: string): Promise<boolean>;
  /** Lists the generated users that are not disabled. */
  users(): Promise<string[]>;
  /** Logs in as a tenant. Returns `null` if the server refuses. */
  connect(database: string, user: string, password: string): Promise<Session | null>;
  /** Lists the tenants' databases and users. */
  leftovers(): Promise<string[]>;
  /** Removes those, and all records. */
  clear(): Promise<void>;
}

interface Session extends AsyncDisposable {
  sql(text: string): Promise<unknown>;
  isOpen(): Promise<boolean>;
}

/** Tests by name. */
export type Tests = Record<string, (f: Subject) => Promise<void>>;

export const [OLD, NEW] = ["old-0123456789", "new-0123456789"];
export const HOUR = 3_600;
/** The UID of the resource for which {@linkcode create} creates databases. */
export const owner = "first";

/** Creates an empty database. */
export function createEmpty(f: Subject, change: Partial<CreateRequest> = {}): Promise<Database> {
  const tags = { [TAG.uid]: owner, [TAG.namespace]: "shop" };
  return f.provider.create(createRequest({ ...f.spec, password: OLD, tags, ...change }), CALL);
}

/** Creates a database with the table `t`. */
export async function create(f: Subject, change: Partial<CreateRequest> = {}): Promise<Database> {
  return await fill(f, await createEmpty(f, change));
}

/** Creates the table `t`. */
export async function fill(f: Subject, database: Database): Promise<Database> {
  const role = database.access?.owner;
  await f.admin(`${role ? `SET ROLE ${role};` : ""} CREATE TABLE t (n INT)`, database.databaseName);
  return database;
}

export async function logsIn(f: Subject, ...login: Parameters<Subject["connect"]>): Promise<boolean> {
  await using session = await f.connect(...login);
  return session !== null;
}

export function hasData(f: Subject, { databaseName }: Database): Promise<boolean> {
  return f.admin("SELECT n FROM t", databaseName).then(() => true, () => false);
}

/** Locks a database, whose purge is due at once by default. */
export function lock({ provider }: Pick<Subject, "provider">, { id }: Database, windowSeconds = 0) {
  return provider.undelete!.lock(id, { owner, windowSeconds }, CALL);
}

export function purge({ provider }: Pick<Subject, "provider">, { id }: Database) {
  return provider.undelete!.purge(id, { owner }, CALL);
}

export const LOGIN: TemporaryLogin = { password: NEW, seconds: HOUR };

function copyRef(id: string, attempt: number): TransferRef {
  return { kind: "Copy", request: "copy", attempt, owner, source: { id, owner }, target: id };
}

/** Returns a database as the source of another resource's copy. */
export function asSource({ transfers }: DatabaseProvider, id: string) {
  return transfers!.source({ ...copyRef(id, 1), owner: "reader" });
}

/** Returns a database as the target of an attempt to copy. */
export function asTarget({ transfers }: DatabaseProvider, id: string, attempt: number) {
  return transfers!.target(copyRef(id, attempt));
}

/** Creates an empty database, opens it as a copy's source and deletes it. Returns the details that a target needs. */
export async function sourceDetails(f: Subject): Promise<unknown> {
  const { id } = await createEmpty(f);
  const { details } = await asSource(f.provider, id).open(LOGIN, CALL);
  await f.provider.delete(id, CALL);
  return details;
}

/** Creates the target of a copy whose first attempt has restored the table `t`. */
export async function filledTarget(f: Subject, source: unknown): Promise<Database> {
  const target = await createEmpty(f, { copyFrom: { id: "1/source" } as Database, password: undefined });
  await asTarget(f.provider, target.id, 1).prepare(source, LOGIN, CALL);
  return await fill(f, target);
}

/** Returns the text of every record. */
export async function records(f: Subject): Promise<string[]> {
  const rows = await f.admin("SELECT record FROM externaldatabase.records ORDER BY record");
  return rows.map(({ record }) => String(record));
}

/** Replaces a piece of text in every record. */
export async function editRecords(f: Subject, before: string, after: string): Promise<void> {
  await f.admin(`UPDATE externaldatabase.records SET record = replace(record, '${before}', '${after}')`);
}
