/** Requests restores and moves as the plugin does, and decides whether a fault explains a failure. @module */
import { assert } from "@std/assert";
import { delay } from "@std/async";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { isOpen, requestIdOf, type TransferStatus } from "../../../src/api/transfer.ts";
import type { TransferIntent, TransferRequest } from "../../../src/api/transfer_request.ts";
import { leaderOf } from "./replicas.ts";
import { NAME, type Tenant } from "./tenant.ts";

/** How long the operator may take a restarted server for unreachable: three polls. */
const NOTICE_MS = 30_000;

/**
 * Repeats a request until it is complete. It may fail only if a server has crashed, which ends its Job. A move is not
 * retried once its writers were stopped, so it may also fail if the leader has died with its local Job.
 */
export async function complete(tenant: Tenant, intent: TransferIntent): Promise<void> {
  while (true) {
    await lastServerStart(tenant); // This waits until the servers are up.
    const [askedAt, leader] = [Date.now(), await leaderOf(tenant.ns.kube)];
    const checked = await ask(tenant, intent);
    const isChecked = checked.phase === "Checked";
    const answer = isChecked ? await ask(tenant, intent, checked.generation) : checked;
    if (answer.phase === "Complete") return;
    const isMove = intent.kind === "Move";
    // Only an accepted restore waits for a server that seems to be down.
    const since = isChecked && !isMove ? askedAt : askedAt - NOTICE_MS;
    const wasInterrupted = isMove && await leaderOf(tenant.ns.kube) !== leader;
    assert(
      wasInterrupted || await lastServerStart(tenant) > since,
      `the request failed: ${JSON.stringify(answer)}`,
    );
    await delay(500);
  }
}

/** Waits until the tenant's servers are up, and returns when the last one started, in milliseconds since the epoch. */
export async function lastServerStart(tenant: Tenant): Promise<number> {
  const rows = await tenant.retry(() =>
    Promise.all(tenant.servers.map((server) => server.admin("SELECT pg_postmaster_start_time() AS time")))
  );
  return Math.max(...rows.flat().map(({ time }) => Number(time)));
}

/** Makes a request, and returns its ID. The annotation stays, as if the plugin was killed, and so gets into backups. */
export async function send(tenant: Tenant, intent: TransferIntent, generation?: number): Promise<string> {
  const { metadata: { uid }, status } = (await tenant.ns.get(NAME))!;
  const request: TransferRequest = {
    ...intent,
    uid,
    providerId: status!.providerId!,
    generation,
    time: new Date().toISOString(),
  };
  const annotation = JSON.stringify(request);
  await tenant.ns.annotate(NAME, ANNOTATION.transfer, annotation);
  return requestIdOf(annotation);
}

/** Returns the answer to a request. */
export async function ask(
  tenant: Tenant,
  intent: TransferIntent,
  generation?: number,
): Promise<TransferStatus> {
  const id = await send(tenant, intent, generation);
  return await tenant.retry(async () => {
    const { transfer } = (await tenant.ns.get(NAME))!.status!;
    assert(
      transfer?.request === id && !isOpen(transfer),
      "the request has not ended",
    );
    return transfer;
  });
}
