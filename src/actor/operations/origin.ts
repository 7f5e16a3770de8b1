/**
 * Checks the snapshot or database in `spec.restoreFrom` before a database is created or filled from it.
 *
 * @module
 */
import { isSameEngine, majorVersionParts } from "../../api/engines.ts";
import { formatQuantity, GIB } from "../../api/quantity.ts";
import type { NamespaceInfo } from "../../kube/port.ts";
import type { CreateRequest, Snapshot } from "../../providers/provider.ts";
import { isGranted } from "../../resource/model/access.ts";
import { isOriginal } from "../../resource/model/ownership.ts";
import { matchVersion } from "../../resource/model/versions.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import type { View } from "../../resource/view.ts";
import { quote } from "../../util/text.ts";
import type { OperationRun } from "../env.ts";
import { requireUnchanged } from "../guarded_mutation.ts";
import { precondition } from "../preconditions.ts";
import { StatusWriter } from "../status/status_writer.ts";
import { notAllowed, tenancyIn } from "./authorize.ts";
import { type CopySource, firstIdToRecord, readSource } from "./copy_source.ts";

/** A snapshot or database that the resource is authorized to start from. */
export interface Origin {
  readonly request: Pick<CreateRequest, "restoreFrom" | "copyFrom">;
  /**
   * Returns whether it is still authorized. An administrator can withdraw access while the create
   * request is queued.
   */
  readonly isAuthorized: (view: View) => boolean;
}

/**
 * Reads what `spec.restoreFrom` names, if it is set, and checks that the resource may use it. The source of a
 * copy is recorded in the status.
 *
 * @throws {OperationError} If it is missing, is not authorized or does not fit the spec or the class.
 */
export async function checkOrigin(
  run: OperationRun,
  namespace: NamespaceInfo,
): Promise<Origin | undefined> {
  const { restoreFrom } = run.ctx.object.spec;
  if (restoreFrom === undefined) return undefined;
  if (restoreFrom.snapshot !== undefined) return await checkSnapshot(run, restoreFrom.snapshot, namespace);
  const { database, record, isAuthorized } = await checkCopy(run, namespace);
  const { object } = requireUnchanged(run);
  const internal = { copySource: record, sourceFirstId: firstIdToRecord(database) };
  precondition(
    "resourceExists",
    await new StatusWriter(run).patch(object, { copiedFrom: undefined, internal }),
  );
  const { id, identifier, engine, version, sizeGb, tags } = database;
  const copyFrom = { id, identifier, engine, version, sizeGb, tags, time: restoreFrom.time };
  return { request: { copyFrom }, isAuthorized };
}

/** Reads the source of a copy, and checks that the resource may copy it. Throws like {@linkcode checkOrigin}. */
export async function checkCopy(run: OperationRun, namespace: NamespaceInfo): Promise<CopySource> {
  const source = await readSource(run, namespace);
  const { usedBytes } = source.database;
  const subject = `ExternalDatabase ${source.record.name}`;
  // Where sizeGb is only a quota, the copy does not inherit the source's.
  requireFit(run, subject, { ...source.database, ...(usedBytes !== undefined && { sizeGb: 0 }) });
  if (usedBytes !== undefined && usedBytes > run.ctx.object.spec.sizeGb * GIB) {
    const message = `${subject} uses ${formatQuantity(usedBytes)}, more than spec.sizeGb. Increase ` +
      "spec.sizeGb.";
    throw notAllowed(message);
  }
  return source;
}

/**
 * Either an administrator granted access to the snapshot, or its source database belonged to this tenant
 * and class and was not a clone such as a replica.
 */
async function checkSnapshot(run: OperationRun, name: string, namespace: NamespaceInfo): Promise<Origin> {
  const { env, ctx: { object }, call } = run;
  const snapshot = await env.client.snapshot(name, "create", call);
  if (snapshot === undefined) throw refused(name);
  const isAuthorized = (view: View) =>
    (isOriginal(snapshot) === true && tenancyIn(view, object, namespace.uid, snapshot, true) !== undefined) ||
    isGranted(object.metadata.namespace, snapshot, view);
  if (!isAuthorized(env.view(object.metadata.uid))) throw refused(name);
  requireFit(run, `Snapshot ${quote(name)}`, snapshot);
  return { request: { restoreFrom: snapshot }, isAuthorized };
}

function requireFit({ env, ctx: { object } }: OperationRun, subject: string, origin: Snapshot): void {
  const { engine, version, sizeGb } = origin;
  const newer = matchVersion(object.spec.version, version, majorVersionParts(engine)) === "newerMajor";
  if (newer || !isSameEngine(engine, object.spec.engine)) {
    throw new OperationError(
      "rejected",
      `${subject} holds ${engine} ${version}, which does not match spec.engine and spec.version`,
    );
  }
  const max = env.view(object.metadata.uid).class.allowed?.sizeGb?.max ?? Infinity;
  if (sizeGb > max) {
    throw notAllowed(
      `${subject} has ${sizeGb} GiB, but the class allows at most ${max}. Ask an administrator to raise spec.allowed.sizeGb.max in the class.`,
    );
  }
}

/**
 * Returns the error for a missing or unauthorized snapshot. It reveals neither the snapshot's owner nor
 * whether the snapshot exists.
 */
function refused(name: string): OperationError {
  return new OperationError(
    "taken",
    `Snapshot ${quote(name)} does not exist, or access to it is not authorized. Check ` +
      "spec.restoreFrom.snapshot, or ask an administrator to grant access in the class's spec.adoption",
  );
}
