/**
 * Creates a database in three steps: create the owner role, create the database, allow connections. The
 * role's SQL comment holds the operator's JSON metadata (the record), which tracks whether creation finished.
 *
 * The role name is derived from the request's idempotency token, so a repeated create finds the earlier
 * attempt and resumes it.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { TAG } from "../../api/constants.ts";
import { ACTIONS, printable } from "../classify.ts";
import type { CreateRequest, Database } from "../provider.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "../sql/call.ts";
import { absent, classifySqlState, isStatementError, sqlState } from "./errors.ts";
import { databaseName } from "../sql/names.ts";
import { type DatabaseRecord, formatRecord } from "./record.ts";
import { type CatalogEntry, CREATE_INTERRUPTED } from "./rows.ts";
import type { ServerSet } from "../sql/servers.ts";
import type { Server } from "./servers.ts";
import { isUsablePassword, scramVerifier, UNUSABLE_PASSWORD } from "./scram.ts";
import type { Session } from "./session.ts";
import {
  createDatabase,
  createRole,
  dropDatabase,
  dropRole,
  openDatabase,
  setPassword,
} from "./statements.ts";
import { formatVersion, satisfies, versionOf } from "./versions.ts";

const ACTION = ACTIONS.create;

/** Creates a database, or returns the database already created with the same idempotency token. */
export async function create(
  servers: ServerSet<Server>,
  request: CreateRequest,
  call: Call,
): Promise<Database> {
  check(request);
  const { name, tags, clientToken, password } = request;
  const verifier = password === undefined ? undefined : await scramVerifier(password);
  const server = await servers.choose(call, request.version, clientToken);
  const identity = server.info!.identity;
  const derivedName = databaseName({ namespace: tags[TAG.namespace], name, clientToken });
  return await server.run(call, async (session) => {
    const read = () => server.read(call, session, derivedName, identity);
    if (!await session.lock(derivedName)) {
      const found = await read();
      if (found !== undefined) return sameRequest(found, request).database;
      throw new ProviderError("busy", `${ACTION}: ${derivedName} is locked by another session`, {
        code: "Locked",
      });
    }
    const found = await read();
    if (found !== undefined) sameRequest(found, request);
    const record = found?.record ??
      { ...await firstRecord(session, request), server: identity, address: server.label };
    if (found !== undefined && (record.ready || record.deleting === true)) return found.database;
    await runSteps(call, session, { server, name: derivedName, found, record, verifier });
    const created = await read();
    if (created === undefined) {
      throw new ProviderError(
        "unknown",
        `${ACTION}: ${derivedName} was deleted immediately after it was created`,
        {
          code: "Vanished",
        },
      );
    }
    return created.database;
  });
}

interface CreateContext {
  readonly server: Server;
  readonly name: string;
  /** The result of an earlier, interrupted create. */
  readonly found: CatalogEntry | undefined;
  readonly record: DatabaseRecord;
  /** The password's SCRAM hash, if the request has a password. */
  readonly verifier: string | undefined;
}

/**
 * Creates the role, creates the database and allows connections, skipping the steps that are already done.
 */
async function runSteps(call: Call, session: Session, context: CreateContext): Promise<void> {
  const { server, name, found, record, verifier } = context;
  if (found === undefined) {
    await session.mutate(createRole(name, formatRecord(record), server.info!.version.major, verifier));
  }
  try {
    // The interrupted create may have used a different password.
    if (found !== undefined && verifier !== undefined) await session.mutate(setPassword(name, verifier));
    await completeSteps(session, name, found?.row.database === true, record);
  } catch (error) {
    if (!isStatementError(error)) throw error;
    await rollBack(call, session, name, error);
    throw error;
  }
}

async function completeSteps(
  session: Session,
  name: string,
  hasDatabase: boolean,
  record: DatabaseRecord,
): Promise<void> {
  if (!hasDatabase) await session.mutate(createDatabase(name));
  await session.mutate(openDatabase(name, { ...record, ready: true }));
}

/**
 * Completes an interrupted create. Reads call this, because the operator does not repeat a create once it has
 * found the database.
 *
 * It needs no leadership check: the steps are idempotent and run under the advisory lock. If the server
 * rejects a step, the database is reported as `Failed` so that it can be deleted.
 */
export async function finish(
  server: Server,
  found: CatalogEntry,
  call: Call,
  session: Session,
): Promise<Database> {
  const { name, database } = found;
  const identity = server.info!.identity;
  if (!await session.lock(name)) return database; // Another session is completing the create.
  const again = await server.read(call, session, name, identity);
  if (again === undefined) throw absent({ server: identity, name }, ACTIONS[call.verb]);
  const { record } = again;
  if (again.database.providerState !== CREATE_INTERRUPTED || record === undefined) return again.database;
  try {
    await completeSteps(session, name, again.row.database === true, record);
  } catch (error) {
    if (!isStatementError(error)) throw error;
    return { ...again.database, state: "Failed", providerState: "CreateRefused" };
  }
  return (await server.read(call, session, name, identity))?.database ?? again.database;
}

/**
 * Rolls back a create that the server rejected partway. No data is lost, because connections were never
 * allowed. If the rollback fails, the outcome is `unknown`.
 */
async function rollBack(call: Call, session: Session, name: string, failure: unknown): Promise<void> {
  try {
    // 42P04 (duplicate_database) means that someone else's database has this name, so do not drop it.
    if (sqlState(failure) !== "42P04") await session.mutateAs(name, dropDatabase(name));
    await session.mutate(dropRole(name));
    call.markRolledBack();
  } catch (cause) {
    const state = sqlState(failure) ?? "";
    const what = failure instanceof Error ? failure.message : "refused";
    throw new ProviderError(
      "unknown",
      `${ACTION}: ${printable(what)} (${classifySqlState(state)}; the owner role could not be removed)`,
      { code: state, cause },
    );
  }
}

/** Throws `exists` unless the database was created with the same parameters. */
function sameRequest(found: CatalogEntry, request: CreateRequest): CatalogEntry {
  if (found.record?.request === requestDigest(request)) return found;
  throw new ProviderError(
    "exists",
    found.record === undefined
      ? `${ACTION}: database ${found.name} already exists and is not managed by this operator`
      : `${ACTION}: ${found.name} was already created with the same token and different parameters`,
    { code: found.record === undefined ? "AlreadyExists" : "IdempotencyMismatch" },
  );
}

async function firstRecord(session: Session, request: CreateRequest): Promise<DatabaseRecord> {
  const [row] = await session.query<{ now: Date; version: number }>(
    "SELECT now() AS now, current_setting('server_version_num')::int AS version",
  );
  const version = versionOf(row?.version ?? 0);
  if (!satisfies(version, request.version)) {
    throw new ProviderError(
      "retryable",
      `${ACTION}: the server version changed to ${formatVersion(version)}`,
      {
        code: "ServerChanged",
      },
    );
  }
  const { name, sizeGb, tags } = request;
  return {
    name,
    sizeGb,
    tags,
    createdAt: (row?.now ?? new Date(0)).toISOString(),
    request: requestDigest(request),
    ready: false,
  };
}

/** Hashes the request's parameters, ignoring tag order. */
function requestDigest({ name, engine, version, sizeGb, tags }: CreateRequest): string {
  const parts = [name, engine.toLowerCase(), version, sizeGb, Object.entries(tags).toSorted()];
  return createHash("sha256").update(JSON.stringify(parts)).digest("base64url").slice(0, 22);
}

function check({ engine, sizeGb, clientToken, name, password }: CreateRequest): void {
  const refuse = (what: string) => {
    throw new ProviderError("rejected", `${ACTION}: ${what}`, { code: "InvalidParameter" });
  };
  if (!/^postgres(ql)?$/i.test(engine)) {
    refuse(`engine "${printable(engine, 63)}" is not supported by this provider. Use postgres`);
  }
  if (!Number.isInteger(sizeGb) || sizeGb < 1) refuse(`sizeGb must be a positive integer, not ${sizeGb}`);
  if (clientToken === "" || name === "") refuse("a name and a client token are required");
  if (password !== undefined && !isUsablePassword(password)) refuse(UNUSABLE_PASSWORD);
}
