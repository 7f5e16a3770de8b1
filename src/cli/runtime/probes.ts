/**
 * The liveness (`/healthz`) and readiness (`/readyz`) checks.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import type { Operator } from "../../controller/manager.ts";
import type { Phase } from "../../controller/leader_runner.ts";
import type { HealthReport, ReadyReport } from "../../dashboard/server/http.ts";
import { CONTACT_LIMIT_MS } from "../../kube/reflector/options.ts";
import type { LoopMonitor } from "../../telemetry/event_loop.ts";

/** The operator state that the probes read. */
export interface ProbeState {
  readonly operator: {
    readonly reflector: Pick<
      Operator["reflector"],
      "synced" | "reason" | "lastContact" | "lastAttempt" | "size"
    >;
    /** The account of the shorthand class, which has no status to report an outage in. */
    readonly shorthand:
      | { readonly identity: { readonly failure: { message: string } | undefined } }
      | undefined;
    /**
     * The cluster ID. The getter throws until the operator has read the ID, which it does before watching.
     */
    readonly clusterId: string;
    readonly identityError: string | undefined;
  };
  readonly clock: Clock;
  readonly loop: Pick<LoopMonitor, "lagMs">;
  /** Returns the last known holder of the Lease. */
  readonly holder: () => string | undefined;
  /** Returns the current error from reading or acquiring the Lease. */
  readonly leaseError: () => string | undefined;
}

/**
 * Liveness fails after this long without an attempt to reach the API server. A healthy operator tries sooner,
 * because a watch lasts 290 s and a retry waits at most 30 s.
 */
const ATTEMPT_LIMIT_MS = 600_000;
/** The event loop is considered stuck when it lags by this much. */
const LAG_LIMIT_MS = 30_000;

/**
 * Checks that the event loop runs and that the operator keeps trying the API server. An outage does not fail
 * this check, because a restart would not help.
 */
export function checkLiveness({ operator, clock, loop }: ProbeState, phase: Phase): HealthReport {
  const reasons: string[] = [];
  const lag = loop.lagMs();
  if (lag > LAG_LIMIT_MS) reasons.push(`The event loop lags by ${seconds(lag)}`);
  if (phase === "working" && isIdentified(operator)) {
    const { lastAttempt, lastContact } = operator.reflector;
    const idle = clock.monotonic() - Math.max(lastAttempt, lastContact);
    if (idle > ATTEMPT_LIMIT_MS) {
      reasons.push(
        `The operator appears stuck: it has not tried to reach the API server for ${seconds(idle)}`,
      );
    }
  }
  return { healthy: reasons.length === 0, reasons };
}

/**
 * Checks readiness. The leader is ready if its watch of ExternalDatabases is up to date. Any other replica is
 * ready unless errors have kept it from ever reading the leader election Lease.
 */
export function checkReadiness(
  { operator, clock, holder, leaseError }: ProbeState,
  phase: Phase,
): ReadyReport {
  if (phase === "stopping") return { ready: false, reasons: ["The operator is stopping"] };
  if (phase === "standby") {
    const leader = holder();
    const error = leaseError();
    const reasons = [leader ? `Standing by: the leader is ${leader}` : "Waiting for leader election"];
    if (error !== undefined) reasons.push(`Cannot acquire the Lease: ${error}`);
    // A standby that has only ever failed to read the Lease is not ready. It may lack RBAC permission, and
    // could then never become the leader.
    return { ready: leader !== undefined || error === undefined, reasons };
  }
  if (!isIdentified(operator)) {
    const { identityError } = operator;
    const reason = identityError === undefined
      ? "Waiting to read the cluster ID (the UID of the kube-system namespace)"
      : `Cannot read the cluster ID: ${identityError}`;
    return { ready: false, reasons: [reason] };
  }
  const { reflector, shorthand } = operator;
  const sinceContact = clock.monotonic() - reflector.lastContact;
  const reasons: string[] = [];
  if (!reflector.synced) {
    reasons.push(`Not in sync with the cluster: ${reflector.reason ?? "still listing resources"}`);
  }
  if (sinceContact > CONTACT_LIMIT_MS) {
    reasons.push(`No response from the API server for ${seconds(sinceContact)}`);
  }
  const ready = reasons.length === 0;
  if (ready) {
    reasons.push(
      `Watching ${reflector.size} resources; last API server response ${seconds(sinceContact)} ago`,
    );
    if (reflector.reason !== undefined) reasons.push(`Reconnecting: ${reflector.reason}`);
  }
  // A provider outage does not affect readiness, because every replica would have the same problem.
  const outage = shorthand?.identity.failure?.message;
  if (outage !== undefined) reasons.push(`The provider is unavailable: ${outage}`);
  return { ready, reasons };
}

function isIdentified(operator: ProbeState["operator"]): boolean {
  try {
    return operator.clusterId !== "";
  } catch {
    return false; // The getter throws until the ID has been read.
  }
}

function seconds(ms: number): string {
  return `${Math.round(ms / 1_000)} s`;
}
