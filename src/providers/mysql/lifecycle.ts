/**
 * Creates, updates and deletes one database while holding its lock.
 *
 * Each database has a record: the operator's JSON metadata, in a row of `externaldatabase.records`. DDL is
 * not transactional, so the record is written first and removed last, and a repeated call resumes from it.
 *
 * A record does not prove that the operator created the database: after a crash, someone else may have
 * created one with the same name. So until creation finishes, the operator neither drops a nonempty database
 * nor grants access to it. A name from `spec.databaseName` is more likely to collide, so with such a name
 * even an empty database is left alone unless it has `MARKER_COLLATION`, which the operator sets.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { messageOf } from "../../util/text.ts";
import {
  type CreateRequest,
  type Database,
  type Login,
  LOGINS,
  type ModifyRequest,
  type ProviderErrorClass,
} from "../provider.ts";
import { READERS, recordedAfter, requestingField, revokesReaders } from "../sql/logins.ts";
import { type DatabaseId, nameTaken } from "../sql/names.ts";
import { failure, isError, isStatementError } from "./errors.ts";
import { hashPassword, PLUGINS } from "./passwords.ts";
import {
  type DatabaseRecord,
  grantPattern,
  lockName,
  MARKER_COLLATION,
  newUser,
  SCHEMA,
  userOf,
} from "./record.ts";
import { CREATE_INTERRUPTED, type Entry, type Server } from "./server.ts";
import { identifier, literal, type Session } from "./session.ts";

const account = (user: string) => `${literal(user)}@'%'`;

/** The operations on one database within one provider call. */
export class Lifecycle {
  /** The database's name as a SQL string. */
  readonly #name: string;

  constructor(
    private readonly server: Server,
    private readonly session: Session,
    private readonly id: DatabaseId,
  ) {
    this.#name = literal(id.name);
  }

  /**
   * Reads the database and completes its creation if that was interrupted. This happens during a read because
   * the operator sends no further create once it has the database's id.
   */
  async get(): Promise<Database> {
    const { database } = await this.#read();
    if (database.providerState !== CREATE_INTERRUPTED || this.server.options.readOnly === true) {
      return database;
    }
    return await this.#lock() ? await this.#resume(await this.#read()) : database;
  }

  /** Creates the database, or returns the database already created with the same idempotency token. */
  async create(request: CreateRequest): Promise<Database> {
    const { server, session } = this;
    const locked = await this.#lock();
    const found = await server.read(session, this.id);
    if (found !== undefined) {
      // This name belongs to a database that this request did not create. If another session holds the lock,
      // it may be creating or deleting that database right now, so report "busy" rather than "name taken".
      if (found.record === undefined || found.record.derived !== this.id.derived) {
        throw locked ? this.#taken() : this.#busy();
      }
      if (found.record.request !== requestDigest(request)) {
        throw this.#error(
          "exists",
          "IdempotencyMismatch",
          "was created with the same token and different parameters",
        );
      }
      return locked ? await this.#resume(found, request.password) : found.database;
    }
    if (!locked) throw this.#busy();
    if (!server.satisfies(request.version)) {
      throw this.#error("retryable", "ServerChanged", `cannot be created on ${server.info!.versionName}`);
    }
    const record: DatabaseRecord = {
      name: request.name,
      sizeGb: request.sizeGb,
      tags: request.tags,
      createdAt: new Date(server.options.clock.now()).toISOString(),
      user: newUser(),
      passwordHash: this.#hash(request.password),
      request: requestDigest(request),
      server: this.id.server,
      ...(this.id.derived === undefined ? {} : { derived: this.id.derived, marked: true }),
      ownsData: false,
    };
    await this.#save(record);
    try {
      await this.#provision(record, false);
    } catch (error) {
      if (!isStatementError(error)) throw error;
      // If someone else just created a database with this name, keep that database and remove only the
      // operator's metadata row.
      const taken = isError(error, "duplicate");
      await (taken ? this.#forget() : this.#read().then((entry) => this.#drop(entry))).catch(() => {
        throw this.#error("unknown", "RollbackFailed", `is partly created: ${messageOf(error)}`);
      });
      session.call.markRolledBack();
      throw taken ? this.#taken() : error;
    }
    return await this.#result();
  }

  /** Changes a database's tags, size quota or users. Tagging an unmanaged database adopts it. */
  async modify(request: ModifyRequest): Promise<Database> {
    const { version, sizeGb, tags = {}, password, login = "primary", disableLogins } = request;
    const locked = await this.#lock();
    const { database, record: stored } = await this.#read();
    if (!locked) throw this.#busy();
    if ((version ?? sizeGb ?? password ?? disableLogins) !== undefined && database.state !== "Available") {
      throw this.#error("busy", "InvalidState", `is in state ${database.providerState}`);
    }
    if (version !== undefined && !this.server.satisfies(version)) {
      const text = `is on a server that runs ${database.version}. Upgrade the server to use "${version}"`;
      throw this.#error("rejected", "VersionOfServer", text);
    }
    if (sizeGb !== undefined && sizeGb < database.sizeGb) {
      throw this.#error(
        "rejected",
        "InvalidParameter",
        `cannot shrink from sizeGb ${database.sizeGb} to ${sizeGb}`,
      );
    }
    if ((password ?? disableLogins) !== undefined) {
      if (stored === undefined) throw this.#unmanaged();
      const adopted = stored.request === undefined;
      if (adopted && password !== undefined) await this.#refuseOtherDefiners(stored, login);
      // Disable users before saving the metadata, and enable them only afterward. That way, the metadata
      // lists every user that can log in, even after a crash.
      await this.#disable(stored, request);
    }
    const before: DatabaseRecord = stored ??
      {
        name: database.name,
        sizeGb: database.sizeGb,
        tags: {},
        createdAt: database.createdAt,
        user: newUser(),
        ownsData: true,
      };
    const merged = Object.entries({ ...before.tags, ...tags }).filter((tag): tag is [string, string] =>
      tag[1] !== null
    );
    const record = {
      ...before,
      ...recordedAfter(before.logins, request),
      sizeGb: sizeGb ?? before.sizeGb,
      tags: Object.fromEntries(merged),
    };
    if (JSON.stringify(record) !== JSON.stringify(before)) await this.#save(record);
    if (password !== undefined) await this.#setLogin(record, login, this.#hash(password));
    return await this.#result();
  }

  /** Deletes a managed database and its users. */
  async delete(): Promise<void> {
    const locked = await this.#lock();
    const entry = await this.#read();
    if (locked) await this.#drop(entry);
    else if (entry.database.state !== "Deleting") throw this.#busy();
  }

  async #resume(entry: Entry, password?: string): Promise<Database> {
    const { database, record, exists } = entry;
    if (record === undefined || database.state !== "Provisioning") return database;
    if (entry.taken) return { ...database, state: "Failed", providerState: "CreateRefused" };
    if (await this.#hasForeignData(entry)) {
      return { ...database, state: "Failed", providerState: "DatabaseNotEmpty", mayHoldData: true };
    }
    try {
      await this.#provision(
        password === undefined ? record : { ...record, passwordHash: this.#hash(password) },
        exists,
      );
    } catch (error) {
      if (!isStatementError(error)) throw error;
      return { ...database, state: "Failed", providerState: "CreateRefused" };
    }
    return await this.#result();
  }

  async #provision(record: DatabaseRecord, exists: boolean): Promise<void> {
    const options = `${identifier(this.id.name)} CHARACTER SET utf8mb4`;
    const marker = record.marked === true ? ` COLLATE ${MARKER_COLLATION}` : "";
    if (!exists) await this.session.mutate(`CREATE DATABASE ${options}${marker}`);
    if (record.derived !== undefined) {
      await this.#save(record = { ...record, marked: false });
      await this.session.mutate(`ALTER DATABASE ${options}`);
    }
    await this.#setLogin(record, "primary", record.passwordHash ?? this.#hash(undefined));
    await this.#save({ ...record, passwordHash: undefined, ownsData: true });
  }

  /**
   * Creates one of the database's MySQL users if it is missing, sets its password and grants it access. An
   * existing user's password changes last, so that the old password still works if the GRANT fails.
   */
  async #setLogin(record: DatabaseRecord, login: Login, hash: string): Promise<void> {
    const { session, id: { name } } = this;
    const { literalGrants } = this.server.info!;
    const user = userOf(record, login);
    const definition = `${this.#definition(user, hash)} ACCOUNT UNLOCK`;
    const created = await session.mutate(`CREATE USER ${definition}`, "user");
    const privileges = READERS.includes(login) ? "SELECT, SHOW VIEW" : "ALL";
    await session.mutate(
      `GRANT ${privileges} ON ${identifier(literalGrants ? name : grantPattern(name))}.* TO ${account(user)}`,
    );
    if (!created) await session.mutate(`ALTER USER ${definition}`);
  }

  /**
   * Locks the MySQL users that `request.disableLogins` selects, and discards their passwords. The users keep
   * their privileges, so that views and other stored code that name them as DEFINER keep working.
   */
  async #disable(record: DatabaseRecord, request: ModifyRequest): Promise<void> {
    for (const login of request.disableLogins ?? []) {
      const definition = this.#definition(userOf(record, login), this.#hash(undefined));
      await this.session.mutate(`ALTER USER ${definition} ACCOUNT LOCK`, "user");
    }
    if (revokesReaders(record.logins, request)) {
      await this.#endSessions(READERS.map((login) => userOf(record, login)), false);
    }
  }

  /** Ends the sessions of these users, and optionally all other sessions that use the database. */
  async #endSessions(users: readonly string[], others: boolean): Promise<void> {
    const sessions = await this.session.query<{ id: number }>(
      `SELECT id AS id FROM information_schema.processlist WHERE user IN (${users.map(literal)})
      OR (${others} AND CAST(db AS BINARY) = ${this.#name} AND user <> 'system user')`,
    );
    for (const { id } of sessions) await this.session.mutate(`KILL ${Number(id)}`, "cannotKill");
  }

  /**
   * Throws if a view, routine, trigger or event in the database runs as a user (its DEFINER) that the
   * operator did not create. Anyone with the connection Secret could gain that user's privileges by replacing
   * a table or function that the code uses.
   */
  async #refuseOtherDefiners(record: DatabaseRecord, login: Login): Promise<void> {
    const { user } = record;
    const own = [user, userOf(record, "alternate")].map((name) => literal(`${name}@%`));
    const queries = [
      "views WHERE security_type = 'DEFINER' AND table_schema",
      "routines WHERE security_type = 'DEFINER' AND routine_schema",
      "triggers WHERE trigger_schema",
      "events WHERE event_schema",
    ].map((source) =>
      `SELECT 1 FROM information_schema.${source} = ${this.#name} AND definer NOT IN (${own})`
    );
    if ((await this.session.query(`${queries.join(" UNION ALL ")} LIMIT 1`)).length === 0) return;
    // The error below asks the administrator to make this user the DEFINER. Create the user now, without
    // privileges, because MySQL refuses to create a user that is already named as a DEFINER.
    await this.session.mutate(`CREATE USER ${this.#definition(user, this.#hash(undefined))}`, "user");
    const text =
      "has views, routines, triggers or events that run as another user, whose privileges applications could gain. " +
      `Recreate them with DEFINER = ${user}, or remove spec.${requestingField(login)}`;
    throw this.#error("rejected", "UnsafeLogin", text);
  }

  async #drop(entry: Entry): Promise<void> {
    const { session } = this;
    const { record, exists } = entry;
    if (record === undefined) throw this.#unmanaged();
    if (await this.#hasForeignData(entry)) {
      const text =
        "has content that may belong to someone else. Drop it manually, or set deletionPolicy to Retain";
      throw this.#error("rejected", "DatabaseNotEmpty", text);
    }
    if (record.deleting !== true) await this.#save({ ...record, deleting: true });
    const users = record.logins === undefined ? [record.user] : LOGINS.map((login) => userOf(record, login));
    // Lock the users out and end their sessions, because an open transaction would block the drop.
    for (const user of users) await session.mutate(`ALTER USER ${account(user)} ACCOUNT LOCK`, "user");
    // A database also looks missing if the operator has lost its privileges on it. So if the metadata shows
    // that the operator owns the database, try the DROP even if `exists` is false.
    const drops = exists || (record.ownsData && record.marked !== true);
    await this.#endSessions(users, drops);
    if (drops) {
      // If the name comes from `spec.databaseName`, set the marker collation before the drop. If the delete
      // is interrupted, its retry then leaves alone a database that someone has since created or restored
      // under this name, because that database lacks the marker.
      const deleting = { ...record, deleting: true, marked: record.derived !== undefined };
      if (exists && deleting.marked) {
        await session.mutate(`ALTER DATABASE ${identifier(this.id.name)} COLLATE ${MARKER_COLLATION}`);
        await this.#save(deleting);
      }
      await session.mutate(`DROP DATABASE ${identifier(this.id.name)}`, "missing");
      await this.#save({ ...deleting, ownsData: false });
    }
    for (const user of users) {
      if (await session.mutate(`DROP USER ${account(user)}`, "user")) continue;
      // The user may still exist, because MySQL refuses to drop a DEFINER. Revoke its privileges, or they
      // would apply to the next database with this name.
      await session.mutate(`REVOKE ALL, GRANT OPTION FROM ${account(user)}`, "cannotRevoke");
    }
    await this.#forget();
  }

  async #hasForeignData({ record, exists }: Entry): Promise<boolean> {
    if (!exists || record?.ownsData === true) return false;
    const objects = ["table", "routine", "event"].map((kind) =>
      `SELECT 1 FROM information_schema.${kind}s WHERE ${kind}_schema = ${this.#name}`
    );
    return (await this.session.query(`${objects.join(" UNION ALL ")} LIMIT 1`)).length > 0;
  }

  async #read(): Promise<Entry> {
    const entry = await this.server.read(this.session, this.id);
    if (entry === undefined || entry.record?.derived !== this.id.derived) {
      throw this.#error("absent", "NotFound", "does not exist");
    }
    return entry;
  }

  /**
   * Reads the database after a change. If the read fails, the error class is `unknown` or `retryable`.
   * `rejected` would wrongly imply that the change was not applied.
   */
  async #result(): Promise<Database> {
    try {
      return (await this.#read()).database;
    } catch (error) {
      const errorClass = this.session.call.verb === "get" ? "retryable" : "unknown";
      throw this.#error(errorClass, "ReadBackFailed", `cannot be read after the change: ${messageOf(error)}`);
    }
  }

  #lock(): Promise<boolean> {
    return this.session.lock(lockName(this.#name));
  }

  async #save(record: DatabaseRecord): Promise<void> {
    const json = JSON.stringify({ ...record, address: this.server.label });
    await this.session.mutate(
      `REPLACE INTO ${SCHEMA}.records (name, record) VALUES (${this.#name}, ${literal(json)})`,
    );
  }

  async #forget(): Promise<void> {
    await this.session.mutate(`DELETE FROM ${SCHEMA}.records WHERE name = ${this.#name}`);
  }

  #definition(user: string, hash: string): string {
    const { info, options: { connectionLimit } } = this.server;
    const limit = connectionLimit === undefined
      ? ""
      : ` WITH MAX_USER_CONNECTIONS ${Number(connectionLimit)}`;
    return `${account(user)} IDENTIFIED WITH ${PLUGINS[info!.engine]} AS ${literal(hash)}${limit}`;
  }

  #hash(password: string | undefined): string {
    return hashPassword(this.server.info!.engine, password);
  }

  #busy(): Error {
    return this.#error("busy", "InvalidState", "is locked by another session");
  }

  #taken(): Error {
    if (this.id.derived !== undefined) return nameTaken(this.id.name);
    return this.#error("exists", "AlreadyExists", "already exists and is not managed by this operator");
  }

  #unmanaged(): Error {
    return this.#error("rejected", "NotManaged", "is not managed by this operator");
  }

  #error(errorClass: ProviderErrorClass, code: string, text: string): Error {
    return failure(this.session.call, errorClass, code, `database "${this.id.name}" ${text}`);
  }
}

/** Hashes a create request's parameters, ignoring tag order. */
function requestDigest({ name, engine, version, sizeGb, tags }: CreateRequest): string {
  const parts = [name, engine.toLowerCase(), version, sizeGb, Object.entries(tags).toSorted()];
  return createHash("sha256").update(JSON.stringify(parts)).digest("base64url").slice(0, 22);
}
