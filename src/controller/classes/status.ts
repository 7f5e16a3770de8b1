/**
 * Computes the status of an ExternalDatabaseClass. This module does no I/O.
 *
 * A restarted operator at first knows less than the stored status. Most fields therefore keep their stored values until
 * the servers or the bucket have been read again.
 *
 * @module
 */
import type { BucketReport } from "../../account/backups/keeper.ts";
import type { ClassStatus, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { outdatedCrdMessage } from "../../api/dropped_fields.ts";
import type { Condition } from "../../api/schema.ts";
import { equal } from "../../util/equal.ts";
import { testUid } from "../../kube/patches.ts";
import type { JsonPatchOperation } from "../../kube/port.ts";
import { isSameMessage, withoutVarying } from "../../resource/conditions/provider_messages.ts";
import type { ServerView } from "../../resource/view.ts";
import { normalize } from "../../resource/conditions/condition.ts";
import { type ProviderFailure, readFailureReason } from "../../resource/conditions/provider_failure.ts";
import { sentence } from "../../util/text.ts";
import {
  backupsReady,
  backupsStatusOf,
  blockedCreates,
  knowsLess,
  recoveryWarnings,
} from "./bucket_status.ts";

/** The state from which a class's status is computed. */
export interface ClassState {
  /** The reason that the spec is invalid, if it is. */
  readonly specError?: string | undefined;
  /** Describes the out-of-range values that were replaced by the nearest limit. */
  readonly clamped?: string | undefined;
  /** Whether the class is being deleted. */
  readonly terminating?: boolean;
  readonly isDefault?: boolean;
  /** The last value of the reconcile annotation that this process has answered. */
  readonly handledReconcile?: string | undefined;
  /** Name of a newer default class that takes precedence. */
  readonly newerDefault?: string | undefined;
  /** The reason that the credentials Secret is unavailable, if it is. */
  readonly credentials?: string | undefined;
  /** The class's Secret. Its `resourceVersion` is missing until the servers in the latest version are checked. */
  readonly observedSecret?: ClassStatus["observedSecret"];
  readonly account: { readonly name: string | undefined } | undefined;
  /** Whether the provider has yet to respond with the current parameters and Secret. */
  readonly unchecked?: boolean | undefined;
  /** The paths of the fields that the API server dropped from the last write of the status. */
  readonly droppedFields?: readonly string[] | undefined;
  readonly bucket?: BucketReport | undefined;
  readonly servers?: readonly ServerView[] | undefined;
  /** The servers whose certificates are not verified. Undefined if the provider does not report them. */
  readonly insecureServers?: readonly string[] | undefined;
  /** The provider's warnings about the class's settings. Undefined if it checks none. */
  readonly warnings?: readonly string[] | undefined;
  readonly backupWarnings?: readonly string[] | undefined;
  /**
   * The error from the last attempt to ask the provider which account the credentials belong to, if it
   * failed.
   */
  readonly error: ProviderFailure | undefined;
}

type ConditionFields = Pick<Condition, "type" | "status" | "reason" | "message">;

function conditionOf(type: string) {
  return (status: Condition["status"], reason: string, message: string) => ({
    type,
    status,
    reason,
    message,
  });
}

function accepted({ specError, clamped, isDefault, newerDefault }: ClassState): ConditionFields {
  const result = conditionOf("Accepted");
  if (specError !== undefined) {
    return result("False", "Invalid", `The class is invalid: ${normalize(specError)}`);
  }
  const asDefault = newerDefault === undefined
    ? " and is the default"
    : `. It is marked as default, but the newer class "${newerDefault}" takes precedence`;
  const message = `The class is valid${isDefault ? asDefault : ""}`;
  return result("True", "Accepted", clamped === undefined ? message : `${message}; ${clamped}`);
}

/** A fault keeps its reason while the class is being deleted, because the deletion may wait for its repair. */
function ready(state: ClassState): ConditionFields {
  const provider = usable(state);
  const condition = provider.status === "True" && state.bucket
    ? { ...provider, ...blockedCreates(state.bucket) }
    : provider;
  if (!state.terminating) return condition;
  const note = "The class is being deleted, and takes no new databases. Its databases keep running. " +
    "To keep the class, follow docs/tasks/administrator/reclaim-databases.md#a-class-was-deleted.";
  return condition.status === "False"
    ? { ...condition, message: `${sentence(condition.message)} ${note}` }
    : { ...condition, status: "False", reason: "Terminating", message: note };
}

/** Returns `Ready`, apart from the bucket and a deletion. The first problem that applies gives the reason. */
function usable(
  { specError, credentials, unchecked, account, servers = [], error }: ClassState,
): ConditionFields {
  const condition = conditionOf("Ready");
  if (specError !== undefined) {
    return condition("False", "NotAccepted", `The class is invalid: ${normalize(specError)}`);
  }
  if (credentials !== undefined) return condition("False", "CredentialsMissing", normalize(credentials));
  const pending = condition("Unknown", "Pending", "Waiting for the provider to respond");
  // The results below would still describe the previous parameters or Secret.
  if (unchecked) return pending;

  // The message covers all servers, but starts with the server whose problem gives the reason.
  const faulty = servers.find(faultOf);
  const notes = normalize([...new Set([faulty, ...servers])].flatMap((s) => noteOn(s) ?? []).join(". "));
  if (faulty) return condition("False", readFailureReason(faultOf(faulty)!), notes);
  // A server can respond and still have a fault, such as lost records.
  const [fault] = servers.flatMap(({ fault }) => fault ?? []);
  if (fault !== undefined) return condition("False", fault.reason, notes);
  if (servers.some(({ closed }) => closed !== undefined)) return condition("False", "ServerClosed", notes);

  if (error !== undefined) {
    return condition("False", readFailureReason(error), sentence(normalize(error.message)));
  }
  if (account === undefined) return pending;
  const name = account.name === undefined ? "(unnamed)" : `"${account.name}"`;
  const target = servers.length > 0 ? "the class's servers" : `cloud account ${name}`;
  return condition("True", "Available", `Connected to ${target}${notes && `. ${notes}`}`);
}

/** The reasons of Ready that can clear without an administrator. */
const TEMPORARY: ReadonlySet<string> = new Set([
  "Pending",
  "ProviderUnavailable",
  "Throttled",
  "BucketUnavailable",
]);

/** Returns the kstatus condition that Helm and Flux wait for, unless the class is ready. */
function progress(ready: Condition): Condition[] {
  const type = TEMPORARY.has(ready.reason) ? "Reconciling" : "Stalled";
  return ready.status === "True" ? [] : [{ ...ready, type, status: "True" }];
}

/** Returns why a server counts as down. A standby beside its primary does not, because it stops no work. */
export function faultOf({ problem, endpointProblem, spare, reachable }: ServerView): ServerView["problem"] {
  return spare && reachable ? undefined : problem ?? endpointProblem;
}

function noteOn(server: ServerView | undefined): string | undefined {
  const notes = [server?.fault?.message, server?.closed].filter(Boolean).join(". ");
  return (server?.problem ?? server?.endpointProblem)?.message ?? (notes || undefined);
}

/** Returns `status.servers`. What this process has not learned yet keeps its value from `before`. */
function serversOf({ servers }: ClassState, before: ClassStatus["servers"]): ClassStatus["servers"] {
  return servers?.map((server) => {
    const { address, identity, version, reachable, databases, cordoned, held } = server;
    // These three fields are not carried over, because they must disappear when their cause does.
    const { message: _message, cordoned: _cordoned, held: _held, ...known } = before?.find((each) =>
      each.address === address
    ) ?? {};
    const note = noteOn(server);
    const learned = Object.entries({
      identity,
      version,
      databases,
      cordoned,
      held,
      message: note && normalize(note),
    });
    const defined = Object.fromEntries(learned.filter(([, v]) => v !== undefined));
    return { ...known, address, reachable, ...defined };
  }) ?? before;
}

function verified({ insecureServers }: ClassState): ConditionFields[] {
  if (insecureServers === undefined) return [];
  const condition = conditionOf("ConnectionVerified");
  if (insecureServers.length === 0) {
    const message = "Connections to all database servers require a trusted certificate or stay on loopback";
    return [condition("True", "Verified", message)];
  }
  const message = normalize(
    `Connections to ${insecureServers.join(", ")} are unverified or unencrypted. ` +
      "Applications need the CA before you set sslmode=verify-full, so follow " +
      "docs/tasks/administrator/prepare-for-production.md#verify-the-servers-certificate",
  );
  return [condition("False", "Unverified", message)];
}

function configured(state: ClassState): ConditionFields[] {
  const { warnings: ofProvider, backupWarnings = [], bucket, droppedFields = [] } = state;
  const type = "Configured";
  if (droppedFields.length > 0) {
    return [{ type, status: "False", reason: "CrdOutdated", message: outdatedCrdMessage(droppedFields) }];
  }
  const ofBucket = bucket
    ? [...backupWarnings, ...bucket.warnings.map(normalize), ...recoveryWarnings(bucket)]
    : [];
  if (ofProvider === undefined && ofBucket.length === 0) return [];
  const warnings = [...ofProvider?.map(normalize) ?? [], ...ofBucket];
  return warnings.length === 0
    ? [{ type, status: "True", reason: "Configured", message: "The provider has no warnings" }]
    : [{ type, status: "False", reason: "Warning", message: warnings.join(" ") }];
}

/** Returns the conditions that the state alone decides, starting with Accepted and Ready. */
export function classConditions(state: ClassState): ConditionFields[] {
  const backups = state.bucket ? [{ type: "BackupsReady", ...backupsReady(state.bucket) }] : [];
  return [accepted(state), ready(state), ...verified(state), ...configured(state), ...backups];
}

/** Returns a fingerprint of the desired status that ignores volatile details such as request IDs. */
export function statusFingerprint(state: ClassState): string {
  const shown = [...classConditions(state), state.account?.name, serversOf(state, []), state.observedSecret];
  const bucket = state.bucket &&
    [backupsStatusOf(state.bucket), state.bucket.isReading, recoveryWarnings(state.bucket)];
  return withoutVarying(JSON.stringify(shown)) + JSON.stringify([state.handledReconcile, bucket]);
}

/**
 * Returns whether to keep a stored condition until the bucket has been read. That can take a while, and the
 * condition should not change only because the operator restarted.
 */
function awaitsBucket(state: ClassState, stored: Condition): boolean {
  if (state.bucket === undefined) return false;
  if (stored.type === "BackupsReady") return knowsLess(state.bucket, stored);
  return stored.type === "Ready" && ["Available", "BucketUnavailable"].includes(stored.reason) &&
    usable(state).status === "True" && ready(state).status === "Unknown";
}

/** Returns the desired status of a class. `time` is the transition time for conditions that changed. */
export function classStatusOf(
  { metadata, status = {} }: ExternalDatabaseClass,
  state: ClassState,
  time: string,
): ClassStatus {
  // A stored condition normally stays if this process has no value for it. But once the provider has responded without
  // warnings, a stored `Configured` is outdated.
  const resolved = state.account !== undefined && state.warnings === undefined;
  const before = (status.conditions ?? []).filter(({ type }) => !(resolved && type === "Configured"));

  const own = classConditions(state).map(
    (c): Condition => {
      const same = before.find((b) => b.type === c.type);
      if (
        same !== undefined && same.observedGeneration === metadata.generation && awaitsBucket(state, same)
      ) return same;
      const unchanged = same?.status === c.status && same.reason === c.reason &&
        isSameMessage(same.message, c.message);
      return {
        ...c,
        // Keep the old message if only a request ID differs, to avoid a status write on every retry.
        message: unchanged && state.error !== undefined ? same.message : c.message,
        observedGeneration: metadata.generation,
        lastTransitionTime: same?.status === c.status ? same.lastTransitionTime : time,
      };
    },
  );

  const account = state.account?.name ?? status.account;
  const servers = serversOf(state, status.servers);
  const { backups: storedBackups, ...rest } = status;
  const backups = state.bucket && (backupsStatusOf(state.bucket) ?? storedBackups);
  return {
    ...rest,
    ...(backups && { backups }),
    ...(servers === undefined ? {} : { servers }),
    ...(state.observedSecret && { observedSecret: { ...status.observedSecret, ...state.observedSecret } }),
    ...(account === undefined ? {} : { account }),
    ...(state.handledReconcile !== undefined && { lastHandledReconcile: state.handledReconcile }),
    observedGeneration: metadata.generation,
    conditions: [
      ...own,
      // Keep the other stored conditions, except for the types that must disappear when they no longer apply.
      ...before.filter(({ type }) =>
        !["Reconciling", "Stalled", "BackupsReady"].includes(type) && !own.some((c) => c.type === type)
      ),
      ...own.filter(({ type }) => type === "Ready").flatMap(progress),
    ],
  };
}

/** Returns the patch that sets a class's status, or `undefined` if it is up to date. */
export function classStatusPatch(
  { metadata, status }: ExternalDatabaseClass,
  desired: ClassStatus,
): JsonPatchOperation[] | undefined {
  if (equal(status, desired)) return undefined;
  return [testUid(metadata.uid), { op: "add", path: "/status", value: desired }];
}
