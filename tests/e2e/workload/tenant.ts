/** A namespace with one resource, the model of what its owner may expect, and the checks of that model. @module */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { secretTexts } from "../../../src/kube/secrets_port.ts";
import { replacedDatabasesIn } from "../../support/points.ts";
import type { Manifest } from "../support/helm.ts";
import { isReady, type Namespace, request } from "../support/namespace.ts";
import { retry } from "./retry.ts";
import {
  ACCESS_DENIED,
  type Credentials,
  isAllowed,
  LOGIN_REFUSED,
  type Server,
  type Session,
} from "./servers.ts";

/** The name of every tenant's resource. */
export const NAME = "app";
/** The name of its copy. */
export const COPY = "saved";
/** The main user. Like the others, it is named after the suffix of its Secret. */
export const MAIN = "connection";

/** What each access level must allow. Anything else must be denied. */
const RIGHTS = {
  ReadOnly: ["read"],
  ReadWrite: ["read", "insert", "delete"],
  Owner: ["read", "insert", "delete", "create"],
};
export type Access = keyof typeof RIGHTS;

/** Statements that need a right but leave the rows as they are. */
const PROBES = {
  read: ["SELECT id FROM items WHERE id < 0"],
  insert: ["INSERT INTO items SELECT id FROM items WHERE id < 0"],
  delete: ["DELETE FROM items WHERE id < 0"],
  create: ["CREATE TABLE IF NOT EXISTS probe (id INT)", "DROP TABLE probe"],
};
const CREATE_TABLE = "CREATE TABLE IF NOT EXISTS items (id INT PRIMARY KEY)";

/** The content of a connection Secret. */
export interface Secret extends Credentials {
  readonly port: number;
}

/** What a move has left on the old server. */
interface LeftBehind {
  readonly server: Server;
  readonly database: string;
  /** The names of the databases that restores had replaced. */
  readonly replaced: readonly string[];
}

/** A move keeps the password, which must then work only on the new server. */
function keyOf({ port, password }: Secret): string {
  return `${port} ${password}`;
}

/** One tenant. Its methods wait through faults, and throw if the operator breaks a promise. */
export class Tenant {
  /** `deleted` means that the database is in a recovery window that outlasts the run. */
  state: "absent" | "live" | "deleted" = "absent";
  /** The spec, apart from `users`. */
  spec: Manifest = {};
  readonly users = new Map<string, Access>();
  /** The IDs of the acknowledged rows that must be in the live database, in order. */
  rows: readonly number[] = [];
  /** The rows of the copy, if there is one. */
  copied: readonly number[] | undefined;
  /** The rows of each database that a restore has replaced, oldest first. */
  replaced: (readonly number[])[] = [];
  leftBehind: LeftBehind | undefined;
  #lastRow = 0;
  /** All credentials that were seen in a Secret, by `keyOf`. Those that left their Secret must fail. */
  readonly #seen = new Map<string, Secret>();
  /** The passwords that must leave their Secret and never return. */
  readonly #retired = new Set<string>();
  /** Whether a Secret has shown that the database exists. */
  #hasDatabase = false;

  constructor(
    readonly ns: Namespace,
    readonly servers: readonly [Server, ...Server[]],
    private readonly signal: AbortSignal,
  ) {}

  /** Returns the server of the tenant's class that a Secret names. */
  serverOf({ port }: Secret): Server {
    const server = this.servers.find((server) => server.port === port);
    assert(server !== undefined, `no server has the port ${port}`);
    return server;
  }

  /** The access of every user that must have a Secret. */
  get access(): Map<string, Access> {
    return new Map(this.state === "live" ? [[MAIN, "Owner"], ...this.users] : []);
  }

  /** Applies the resource as the model describes it. */
  async apply(): Promise<void> {
    const { engine, version } = this.servers[0];
    const users = [...this.users].map(([name, access]) => ({ name, access, username: this.#chosen(name) }));
    // Only the first resource of a database names its class. The others must find it.
    const className = this.#hasDatabase ? undefined : engine;
    await this.ns.apply(NAME, { className, engine, version, users, ...this.spec });
    this.state = "live";
  }

  /** Deletes the resource and waits until it is gone. */
  async delete(): Promise<void> {
    // A deletion that races with the finalizer write can leave an orphan, as docs/concepts/safety.md says.
    await this.retry(async () => assert((await this.ns.get(NAME))?.metadata.finalizers, "no finalizer"));
    await this.retire();
    await this.ns.delete(NAME);
    this.state = "deleted";
    await this.retry(async () => assertEquals((await this.ns.get(NAME))?.metadata.finalizers, undefined));
  }

  /** Deletes the namespace with everything in it, and creates it again. */
  async recreateNamespace(): Promise<void> {
    const { kube, name } = this.ns;
    await this.retire();
    await request(kube, "DELETE", `/api/v1/namespaces/${name}`);
    this.state = "deleted";
    this.copied = undefined;
    await this.retry(async () => {
      assertEquals((await request(kube, "POST", "/api/v1/namespaces", { metadata: { name } })).status, 201);
    });
  }

  /** Returns the content of every Secret in the namespace except the copy's, by user. */
  async secrets(): Promise<Map<string, Secret>> {
    const { body } = await request(this.ns.kube, "GET", `/api/v1/namespaces/${this.ns.name}/secrets`);
    const secrets = new Map<string, Secret>();
    for (const { metadata, data } of body.items) {
      if (metadata.name === `${COPY}-${MAIN}`) continue;
      const { username, password, database, port } = secretTexts(data);
      const credentials = {
        username: username!,
        password: password!,
        database: database!,
        port: Number(port),
      };
      secrets.set(metadata.name.replace(`${NAME}-`, ""), credentials);
      // A pending password is not published yet, and has no username.
      if (username === undefined) continue;
      this.#seen.set(keyOf(credentials), credentials);
      this.#hasDatabase = true;
    }
    return secrets;
  }

  /** Notes that the next change must replace the published passwords of these users. */
  async retire(users = [...this.access.keys()]): Promise<void> {
    for (const [user, { password }] of await this.secrets()) {
      if (users.includes(user)) this.#retired.add(password);
    }
  }

  /**
   * Inserts the next row, through `session` if that still works. The insert is repeated until it is acknowledged,
   * so that no row is in doubt.
   */
  async write(user: string, session?: Session): Promise<void> {
    const id = ++this.#lastRow;
    if (this.rows.length === 0) await this.#sql(MAIN, CREATE_TABLE);
    const insert = `INSERT INTO items SELECT ${id} WHERE NOT EXISTS (SELECT 1 FROM items WHERE id = ${id})`;
    const reconnect = () => this.#sql(user, insert);
    await (session === undefined ? reconnect() : session.sql(insert).catch(reconnect));
    this.rows = [...this.rows, id].sort((a, b) => a - b);
  }

  /** Reads the rows of the live database with its Secret, and those of the replaced ones as a superuser. */
  async readRows(): Promise<Pick<Tenant, "rows" | "replaced">> {
    const select = "SELECT id FROM items ORDER BY id";
    const ids = (rows: Record<string, unknown>[]) => rows.map(({ id }) => Number(id));
    await this.#sql(MAIN, CREATE_TABLE);
    const server = this.serverOf((await this.secrets()).get(MAIN)!);
    const replaced = [];
    for (const name of await this.replacedNames()) {
      replaced.push(ids(await this.retry(() => server.admin(select, name))));
    }
    return { rows: ids(await this.#sql(MAIN, select)), replaced };
  }

  /** Returns the names of the databases that restores have replaced, oldest first. */
  async replacedNames(): Promise<string[]> {
    return replacedDatabasesIn((await this.ns.get(NAME))!.status);
  }

  /** Waits until the operator has applied every change, and returns the Secrets. */
  published(): Promise<Map<string, Secret>> {
    return this.retry(() => this.#published());
  }

  /** Waits until the operator has caught up, and checks Secrets, rows, rights and retired passwords. */
  async check(): Promise<void> {
    await this.published();
    if (this.state === "live") {
      assertEquals(await this.readRows(), { rows: this.rows, replaced: this.replaced }, "acknowledged rows");
    }
    await this.retry(async () => {
      const secrets = await this.#published();
      for (const [user, access] of this.access) {
        assertEquals(await this.#rights(secrets.get(user)!), RIGHTS[access], `rights of ${user}`);
      }
      const current = [...secrets.values()].map(keyOf);
      for (const old of this.#seen.values()) {
        if (current.includes(keyOf(old))) continue;
        assert(
          !await this.logsIn(old),
          `a retired password of ${old.username} still works on port ${old.port}`,
        );
      }
    });
  }

  /** Waits until the database and its record are gone, and starts again with an empty model. */
  async purged(database: string): Promise<void> {
    await this.retry(async () => {
      const objects = await Promise.all(this.servers.map((server) => server.objects()));
      const left = objects.flat().filter((object) => object.endsWith(` ${database}`));
      assertEquals(left, [], "left after the recovery window");
    });
    await this.check();
    this.#hasDatabase = false;
    Object.assign(this, { state: "absent", spec: {}, rows: [], replaced: [], leftBehind: undefined });
    for (const collection of [this.users, this.#seen, this.#retired]) collection.clear();
  }

  /** Returns whether the server accepts the password, even if it then denies access to the database. */
  logsIn(credentials: Secret): Promise<boolean> {
    return isAllowed(LOGIN_REFUSED, () => isAllowed(ACCESS_DENIED, () => this.#run(credentials)));
  }

  retry<T>(attempt: () => T | Promise<T>): Promise<T> {
    return retry(this.signal, attempt);
  }

  /** Returns a user's chosen name. Either all users have one, or none. */
  #chosen(user: string): string | undefined {
    const { username } = this.spec;
    return username && (user === MAIN ? username : `${username}_${user}`);
  }

  async #published(): Promise<Map<string, Secret>> {
    if (this.state === "live") {
      const resource = (await this.ns.get(NAME))!;
      assert(isReady(resource), "the resource is not Ready and Synced");
      const rotation = resource.metadata.annotations?.[ANNOTATION.rotatePassword];
      for (const binding of [resource.status?.binding, ...resource.status?.userBindings ?? []]) {
        assertEquals(binding?.rotation, rotation, `rotation of ${binding?.name}`);
        assertEquals(binding?.id, resource.status?.providerId, `database of ${binding?.name}`);
      }
    }
    const secrets = await this.secrets();
    assertEquals([...secrets.keys()].sort(), [...this.access.keys()].sort(), "Secrets");
    for (const [user, { username, password }] of secrets) {
      assertEquals(username, this.#chosen(user) ?? username, `username of ${user}`);
      assert(!this.#retired.has(password), `the Secret of ${user} has a retired password`);
    }
    return secrets;
  }

  /** Lists what a login can do in its database, and which other databases it can open. */
  async #rights(credentials: Secret): Promise<string[]> {
    const rights: string[] = [];
    await using session = await this.serverOf(credentials).connect(credentials);
    for (const [right, statements] of Object.entries(PROBES)) {
      const probe = async () => {
        for (const statement of statements) await session.sql(statement);
      };
      if (await isAllowed(ACCESS_DENIED, probe)) rights.push(right);
    }
    const databases = (await this.serverOf(credentials).objects()).flatMap((object) =>
      /^database (.*)/.exec(object)?.[1] ?? []
    );
    for (
      const database of [
        "externaldatabase",
        ...databases.filter((each) => each !== credentials.database),
      ]
    ) {
      if (await isAllowed(ACCESS_DENIED, () => this.#run({ ...credentials, database }))) {
        rights.push(
          database,
        );
      }
    }
    return rights;
  }

  /** Runs a statement as an application would, reading its Secret again after each failure. */
  #sql(user: string, statement: string): Promise<Record<string, unknown>[]> {
    return this.retry(async () => {
      const credentials = (await this.secrets()).get(user);
      assert(credentials !== undefined, `${user} has no Secret`);
      return await this.#run(credentials, statement);
    });
  }

  async #run(credentials: Secret, statement = "SELECT 1"): Promise<Record<string, unknown>[]> {
    await using session = await this.serverOf(credentials).connect(credentials);
    return await session.sql(statement);
  }
}
