/**
 * Updates a database's tags, size quota, extensions and login roles. The version belongs to the server and
 * cannot be changed.
 *
 * @module
 */
import { ACTIONS, printable } from "../classify.ts";
import type { Database, ModifyRequest } from "../provider.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "../sql/call.ts";
import { installExtensions } from "./extensions.ts";
import { disableLogins, prepareLogin, usernameOf } from "./login.ts";
import { recordedAfter } from "../sql/logins.ts";
import type { DatabaseId } from "../sql/names.ts";
import type { DatabaseRecord } from "./record.ts";
import type { CatalogEntry } from "./rows.ts";
import { isUsablePassword, scramVerifier, UNUSABLE_PASSWORD } from "./scram.ts";
import type { Server } from "./servers.ts";
import { commentOnDatabase, commentOnRole, grantConnect, limitConnections } from "./statements.ts";
import { satisfies, versionOf } from "./versions.ts";

const ACTION = ACTIONS.modify;

/** Applies a change. Tagging an unmanaged database adopts it. */
export async function modify(
  server: Server,
  id: DatabaseId,
  request: ModifyRequest,
  call: Call,
): Promise<Database> {
  const { password, login = "primary" } = request;
  if (password !== undefined && !isUsablePassword(password)) {
    throw new ProviderError("rejected", `${ACTION}: ${UNUSABLE_PASSWORD}`, { code: "InvalidParameter" });
  }
  const verifier = password === undefined ? undefined : await scramVerifier(password);
  return await server.run(call, async (session) => {
    const read = () => server.get(call, session, id);
    if (!await session.lock(id.name)) {
      await read();
      throw new ProviderError("busy", `${ACTION}: the database is locked by another session`, {
        code: "InvalidState",
      });
    }
    const found = await read();
    let record = applyChange(found, request, server.address.database);
    if (request.extensions !== undefined) {
      await session.mutate(grantConnect(found.owner, found.name));
      const extensions = await installExtensions(call, session, found, request.extensions);
      record = { ...record ?? found.record!, extensions };
    }
    if (request.disableLogins !== undefined) await disableLogins(session, found, request);
    const owned = found.row.role === true;
    const statements: string[] = [];
    if (record !== undefined) {
      const next = { ...record, address: server.label };
      statements.push(
        owned ? commentOnRole(found.owner, next) : commentOnDatabase(found.name, found.owner, next),
      );
    }
    if (verifier !== undefined) {
      statements.push(
        await prepareLogin(session, found, login, verifier),
        ...limitConnections(usernameOf(found, login), server.parameters.connectionLimit),
      );
    }
    if (statements.length === 0) return found.database;
    await session.mutate(statements.join("; "));
    return (await read()).database;
  });
}

/**
 * Validates a change and returns the database's new metadata, or `undefined` if the metadata is unchanged.
 */
function applyChange(
  found: CatalogEntry,
  request: ModifyRequest,
  maintenance: string,
): DatabaseRecord | undefined {
  const { database, row } = found;
  const { version, sizeGb, tags = {}, password, disableLogins, extensions } = request;
  const onlyTags = (version ?? sizeGb ?? password ?? disableLogins ?? extensions) === undefined;
  if (!onlyTags && database.state !== "Available") {
    throw new ProviderError("busy", `${ACTION}: the database is in state ${database.providerState}`, {
      code: "InvalidState",
    });
  }
  if ((password ?? disableLogins ?? extensions) !== undefined && database.access === undefined) {
    throw new ProviderError(
      "rejected",
      `${ACTION}: cannot change a database that has not been adopted`,
      { code: "NotManaged" },
    );
  }
  if (version !== undefined && !satisfies(versionOf(row.version), version)) {
    throw new ProviderError(
      "rejected",
      `${ACTION}: cannot change to version "${
        printable(version, 63)
      }" on a server that runs ${database.version}. ` +
        "Upgrade the server with pg_upgrade, or create a new resource and move the data",
      { code: "VersionOfServer" },
    );
  }
  const record = found.record ?? unmanaged(found, maintenance);
  if (sizeGb !== undefined && (!Number.isInteger(sizeGb) || sizeGb < record.sizeGb)) {
    throw new ProviderError(
      "rejected",
      `${ACTION}: cannot reduce sizeGb from ${record.sizeGb} to ${sizeGb}`,
      { code: "InvalidParameter" },
    );
  }
  const next = new Map(Object.entries(record.tags));
  for (const [key, value] of Object.entries(tags)) {
    if (value === null) next.delete(key);
    else next.set(key, value);
  }
  const after = {
    ...record,
    ...recordedAfter(record.logins, request),
    sizeGb: sizeGb ?? record.sizeGb,
    tags: Object.fromEntries(next),
  };
  return JSON.stringify(after) === JSON.stringify(record) ? undefined : after;
}

/** Returns the initial metadata for a database that is being adopted. */
function unmanaged({ name, row, database }: CatalogEntry, maintenance: string): DatabaseRecord {
  if (name === maintenance) {
    throw new ProviderError(
      "rejected",
      `${ACTION}: cannot adopt "${printable(name)}", because the operator uses it for its own connections`,
      { code: "InvalidParameter" },
    );
  }
  return {
    name,
    sizeGb: database.sizeGb,
    tags: {},
    createdAt: database.createdAt,
    ready: true,
    ...(row.database_comment === null ? {} : { previous: row.database_comment }),
  };
}
