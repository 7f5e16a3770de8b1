/** Copies and restores a tenant's PostgreSQL database with the plugin's requests, and updates the model. @module */
import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { newCopyRequest } from "../../../src/api/copy_request.ts";
import type { TransferIntent } from "../../../src/api/transfer_request.ts";
import { replacedIn } from "../../support/points.ts";
import { RECORD_DATABASE } from "../postgres/support.ts";
import { isReady } from "../support/namespace.ts";
import { complete, lastServerStart } from "./requests.ts";
import type { Server } from "./servers.ts";
import { COPY, MAIN, NAME, type Tenant } from "./tenant.ts";

const PURGE_AT = "(record::jsonb #>> '{lock,purgeAt}')::timestamptz";

/**
 * Replaces the tenant's copy with a new one. The operator does not repeat a load that saw its server crash, because
 * the disk may be full. So the tenant asks for another attempt, as the message advises, but only once for each crash.
 */
export async function copy(tenant: Tenant): Promise<void> {
  const { ns, servers: [{ engine, version }] } = tenant;
  await deleteCopy(tenant);
  await tenant.write(MAIN);
  const spec = {
    className: engine,
    version,
    recoveryWindow: "0s",
    restoreFrom: { database: { name: NAME } },
  };
  const askedAt = Date.now();
  await ns.apply(COPY, spec, { annotations: newCopyRequest(askedAt) });
  await tenant.retry(async () => {
    const resource = (await ns.get(COPY))!;
    if (resource.status?.transfer?.phase === "Failed") {
      const startedAt = await lastServerStart(tenant);
      if (startedAt > askedAt) await ns.annotate(COPY, ANNOTATION.reconcile, `${startedAt}`);
    }
    assert(isReady(resource), `the copy is not ready: ${JSON.stringify(resource.status)}`);
  });
  tenant.copied = tenant.rows;
}

/** Deletes the copy, if there is one. */
export async function deleteCopy(tenant: Tenant): Promise<void> {
  if (tenant.copied === undefined) return;
  await tenant.ns.delete(COPY);
  await tenant.retry(async () => assertEquals(await tenant.ns.get(COPY), undefined));
  tenant.copied = undefined;
}

/** Restores the copy, or undoes the last restore, while the application writes and `meanwhile` runs. */
export async function restore(
  tenant: Tenant,
  source: "copy" | "replaced",
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  await tenant.published();
  const intent: TransferIntent = source === "copy"
    ? { kind: "Restore", copy: { name: COPY, uid: (await tenant.ns.get(COPY))!.metadata.uid } }
    : { kind: "Undo", point: replacedIn((await tenant.ns.get(NAME))!.status)!.at(-1)!.name };
  const outgoing = tenant.rows;
  const incoming = source === "copy" ? tenant.copied : tenant.replaced.pop();

  let isRestoring = true;
  const write = async () => {
    while (isRestoring) await tenant.write(MAIN).then(() => delay(100));
  };
  await Promise.all([complete(tenant, intent).finally(() => isRestoring = false), write(), meanwhile()]);

  // Only timing decides on which side of the swap these rows are.
  const racing = tenant.rows.slice(outgoing.length);
  const others = (ids: readonly number[]) => ids.filter((id) => !racing.includes(id));
  const { rows, replaced } = await tenant.readRows();
  assertEquals(others(rows), incoming, "restored rows");
  assertEquals(replaced.map(others), [...tenant.replaced, outgoing], "replaced rows");
  const lost = racing.filter((id) => !rows.includes(id) && !replaced.at(-1)!.includes(id));
  assertEquals(lost, [], "rows that were written during the restore, and lost");
  Object.assign(tenant, { rows, replaced });
}

/** Checks that a locked database is kept for as long as its replaced data was promised, and skips that time. */
export async function skipReplacedWindow(tenant: Tenant, server: Server, database: string): Promise<void> {
  const admin = (statement: string) =>
    tenant.retry(() => server.admin(`${statement} WHERE database = '${database}'`, RECORD_DATABASE.database));
  // The name of a replaced database ends with the time of its swap, in milliseconds.
  const windowEnds = `SELECT to_timestamp(split_part(name, '_', -1)::bigint / 1000 + "windowSeconds")
    FROM jsonb_to_recordset(record::jsonb #> '{transfers,replaced}') AS r (name text, "windowSeconds" int)
    WHERE "windowSeconds" IS NOT NULL`;
  const isKept = `${PURGE_AT} > now() + interval '20 hours' AND ${PURGE_AT} >= ALL (${windowEnds})`;
  assertEquals(await admin(`SELECT ${isKept} AS kept FROM externaldatabase.records`), [{ kept: true }]);
  await tenant.retry(() => endWindow(server, database));
}

/** Makes the purge of a locked database due, unless it already is. */
export async function endWindow(server: Server, database: string): Promise<void> {
  const now = JSON.stringify(new Date());
  await server.admin(
    `UPDATE externaldatabase.records SET record = regexp_replace(
      regexp_replace(record, '(?<="purgeAt":)"[^"]*"', '${now}'), '(?<="windowSeconds":)[0-9]+', '0', 'g')
    WHERE database = '${database}' AND ${PURGE_AT} > now()`,
    RECORD_DATABASE.database,
  );
}
