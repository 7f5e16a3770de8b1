/**
 * The provider for existing MySQL and MariaDB servers. Each resource gets a database and a user.
 *
 * The provider reports `effectBoundSeconds`: how long after its start a call can still change the server.
 * Statements are sent only in the first half of the call timeout, and wait for locks for at most the other
 * half. A stalled process can send a statement later, but only until the server closes its idle session. The
 * bound is therefore the call timeout plus the idle timeout.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { CallVerb } from "../classify.ts";
import {
  type CallOptions,
  type CreateRequest,
  type Database,
  type DatabaseProvider,
  isSameLogin,
  MAIN_LOGIN,
} from "../provider.ts";
import type { Call } from "../sql/call.ts";
import { listPage } from "../sql/list.ts";
import { checkChosenName, DEFAULT_PREFIX, parseId } from "../sql/names.ts";
import { ServerSet } from "../sql/servers.ts";
import type { ServerListOptions } from "../sql/server_list.ts";
import { requestedSettings } from "../sql/settings.ts";
import { asProviderError, failure, loginRefusal } from "./errors.ts";
import { Lifecycle } from "./lifecycle.ts";
import { PLUGINS } from "./passwords.ts";
import { chosenNameProblem, derivedName, isManageable } from "./record.ts";
import { MYSQL_URL, Server, type ServerOptions } from "./server.ts";
import { IDLE_SECONDS } from "./session.ts";
import { charsetSchema, PER_DATABASE } from "./settings.ts";
import type { ModifyRequest } from "../sql/requests.ts";

/** Options for {@linkcode createMysqlProvider}. */
export interface MysqlProviderOptions extends ServerListOptions, Omit<ServerOptions, "timeoutMs"> {
  /** Timeout of each call. @default 30_000 */
  readonly timeoutMs?: number | undefined;
}

/** Creates the provider. It performs no I/O until the first call, and holds connections until it is closed. */
export function createMysqlProvider(
  options: MysqlProviderOptions,
): DatabaseProvider & { close(): Promise<void> } {
  const { timeoutMs = 30_000, prefix = DEFAULT_PREFIX } = options;
  const servers = new ServerSet({
    ...options,
    timeoutMs,
    format: MYSQL_URL,
    classify: asProviderError,
    open: (address, peers) => new Server(address, peers, { ...options, timeoutMs }),
  });

  async function locate(call: Call, text: string) {
    const id = parseId(text);
    if (id === undefined || !isManageable(id.name)) {
      throw failure(
        "absent",
        "NotFound",
        `The ID "${text}" does not have the form server/database, or names a system database`,
      );
    }
    return { id, server: await servers.byIdentity(call, id.server) };
  }

  async function withDatabase<T>(
    call: Call,
    text: string,
    work: (database: Lifecycle) => Promise<T>,
  ): Promise<T> {
    const { id, server } = await locate(call, text);
    return await server.pool.run(call, (session) => work(new Lifecycle(server, session, id)));
  }

  /**
   * Logs in once with a new password. Until MySQL has cached it, a login without TLS needs the server's RSA key,
   * which mysql2 refuses to fetch. A failure is ignored, because the login check repeats the login and reports it.
   */
  async function cachePassword(
    call: Call,
    database: Database,
    { password, login }: Pick<CreateRequest, "password"> & Pick<ModifyRequest, "login">,
  ) {
    const user = database.access?.logins?.find((each) => isSameLogin(each, login ?? MAIN_LOGIN))?.username;
    if (database.engine !== "mysql" || user === undefined || password === undefined) return database;
    const { id, server } = await locate(call, database.id);
    if (!server.usersRequireTls) {
      await server.pool.connectAs(call, id.name, { user, password }).catch(() => {});
    }
    return database;
  }

  const on = <T>(
    verb: CallVerb,
    id: string,
    options: CallOptions,
    work: (database: Lifecycle) => Promise<T>,
  ) => servers.perform(verb, options, (call) => withDatabase(call, id, work));

  const change = (id: string, request: ModifyRequest, options: CallOptions) =>
    servers.perform("modify", options, async (call) => {
      validate(request);
      const modified = await withDatabase(call, id, (database) => database.modify(request));
      return await cachePassword(call, modified, request);
    });

  /** Validates a create request and chooses its server. */
  function serverFor(call: Call, request: CreateRequest): Promise<Server> {
    const engine = request.engine.toLowerCase();
    if (!Object.hasOwn(PLUGINS, engine)) {
      throw invalid(`engine "${engine}" is not supported by the mysql provider. Use mysql or mariadb`);
    }
    validate(request);
    const { databaseName: chosen } = request;
    if (chosen !== undefined) checkChosenName("mysql", chosen, chosenNameProblem(chosen, prefix));
    return servers.choose(call, request, engine);
  }

  return {
    name: "mysql",
    info: (options) =>
      servers.perform("info", options, async (call) => ({
        ...await servers.account(call, "mysql"),
        clientTokens: true,
        readLagSeconds: 0,
        effectBoundSeconds: Math.ceil(timeoutMs / 1_000) + IDLE_SECONDS,
        passwords: "always",
        fields: ["databaseName", "users", "rotation.overlap", "recoveryWindow"],
        defaultOnMissing: "Report",
        settings: PER_DATABASE,
      })),
    get: (id, options) => on("get", id, options, (database) => database.get()),
    list: (options) =>
      servers.perform(
        "list",
        options,
        (call) =>
          listPage(servers, call, options.pageToken, (server, after) => server.page(call, after, options)),
      ),
    checkCreate: (request, options) =>
      servers.perform("get", options, async (call) => {
        await serverFor(call, request);
        requestedSettings(charsetSchema, request);
      }),
    create: (request, options) =>
      servers.perform("create", options, async (call) => {
        const server = await serverFor(call, request);
        const { databaseName: chosen } = request;
        const derived = derivedName({ ...request, namespace: request.tags[TAG.namespace] }, prefix);
        const names = chosen === undefined ? { name: derived } : { name: chosen, derived };
        const id = { server: server.info!.identity, ...names };
        const created = await server.pool.run(call, (session) =>
          new Lifecycle(server, session, id).create(request));
        return await cachePassword(call, created, request);
      }),
    update: change,
    tag: (id, tags, options) => change(id, { tags }, options),
    repair: (id, options) => on("modify", id, options, (database) => database.repair()),
    delete: (id, options) =>
      servers.perform("delete", options, async (call) => {
        if (options.finalSnapshot !== undefined) {
          const text =
            "the mysql provider does not support snapshots. Back up with mysqldump, then change deletionPolicy";
          throw failure("rejected", "SnapshotUnsupported", text);
        }
        await withDatabase(call, id, (database) => database.delete());
      }),
    logins: {
      setPassword: change,
      disable: (id, disable, options) => change(id, { disable }, options),
      test: (text, credentials, options) =>
        servers.perform("get", options, async (call) => {
          const { id, server } = await locate(call, text);
          const { pool, usersRequireTls } = server;
          // The operator's own TLS would hide that clients which follow the Secret are refused.
          const stale = usersRequireTls ? undefined : "the user requires TLS, but the class no longer does";
          return await pool.connectAs(call, id.name, credentials, usersRequireTls)
            .then((required) => required ? stale : undefined, loginRefusal);
        }),
    },
    recovery: {
      lock: (id, request, options) => on("delete", id, options, (database) => database.lock(request)),
      unlock: (id, { lock, tags }, options) => change(id, { unlock: lock, tags }, options),
      postpone: (id, seconds, options) => change(id, { postponePurgeSeconds: seconds }, options),
      purge: (id, request, options) => on("delete", id, options, (database) => database.purge(request)),
    },
    close: () => servers.close(),
  };
}

function validate({ sizeGb, password }: CreateRequest | ModifyRequest): void {
  if (sizeGb !== undefined && !(Number.isInteger(sizeGb) && sizeGb > 0 && sizeGb < 2 ** 31)) {
    throw invalid(`sizeGb must be a positive 32-bit integer, not ${sizeGb}`);
  }
  if (password !== undefined && !/^[ -~]{1,256}$/.test(password)) {
    throw invalid("the password must have 1 to 256 printable ASCII characters");
  }
}

function invalid(text: string): Error {
  return failure("rejected", "InvalidParameter", text);
}
