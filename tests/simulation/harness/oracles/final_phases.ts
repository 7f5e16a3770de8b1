/**
 * Checks the three phases that follow the faults: the system converges, then stays idle, then shuts down
 * cleanly.
 *
 * @module
 */
import { TAG } from "../../../../src/api/constants.ts";
import type { Plan } from "../plans/plan.ts";
import type { SimulatedProcess } from "../world/process.ts";
import type { PlannedWorld } from "../world/planned_world.ts";
import {
  confirmAbsences,
  convergenceProblems,
  countActors,
  learnedOfMove,
  purgeTimePassed,
  readinessExpired,
} from "./liveness.ts";
import type { RetryTracker } from "./retries.ts";
import type { SafetyOracle } from "./safety.ts";
import { UNREAD_PERIODS } from "../../../../src/resource/queries/deadlines.ts";

/** A way in which the system has not converged. */
export interface Problem {
  readonly oracle: "L1" | "S2" | "purge-expired" | "one-writer";
  readonly what: string;
}

type ConvergenceCheck = (world: PlannedWorld, safety: SafetyOracle) => readonly Problem[];

const MINUTE = 60_000;
/**
 * Time allowed for all resources to converge after fault injection ends. It is long enough for the operator
 * to detect two stalled watches and wait out two maximum backoffs.
 */
export const CONVERGENCE_LIMIT_MS = 45 * MINUTE;
/**
 * Returns the time by which all resources must have converged.
 *
 * A run that includes both a cluster restore and a switch to another cloud account gets three extra poll
 * intervals. The operator can take 30 minutes to notice that a resource was restored. Only then does it start
 * counting the three intervals after which it reports that it cannot read the database.
 */
function deadlineOf({ chaosMs, pollMs, actions }: Plan): number {
  const unread = (["restore", "switchAccount"] as const).every((what) => actions.some((a) => a.do === what));
  return chaosMs + CONVERGENCE_LIMIT_MS + (unread ? 2 + UNREAD_PERIODS * 1.1 : 2) * pollMs;
}
/** How often a simulated administrator unblocks resources, for example by lifting deletion protection. */
const ADMIN_INTERVAL_MS = 3 * MINUTE;
/** Interval between convergence checks. */
const STEP_MS = 10_000;
/** Time allowed for shutdown after SIGTERM. It equals the pod's grace period. */
const SHUTDOWN_MS = 60_000;
/** Number of poll intervals after convergence during which the operator must change nothing. */
const IDLE_POLLS = 5;
/** A restore that does not bump the revision can go unnoticed until the periodic relist, after about 30 minutes. */
const UNNOTICED_RESTORE_MS = 40 * MINUTE;
/** Limit on calls per poll interval during the idle phase. */
const CALLS_PER_POLL = { perResource: 8, base: 40 } as const;

export function checkOperatorConvergence(world: PlannedWorld, safety: SafetyOracle): Problem[] {
  const isBreakerOpen = [...world.working?.operator.accounts() ?? []].some(({ breaker }) => breaker.isOpen);
  const data = world.transfers?.oracle;
  const unpurged = safety.undelete.unpurged(isBreakerOpen, (id) => data?.mayStay(id) ?? false);
  const backups = world.plan.backups ? world.transfers!.backupOracle.unfinished() : [];
  return [
    ...[...data?.closed() ?? [], ...data?.stillOpen() ?? []].map((what): Problem => ({
      oracle: "one-writer",
      what,
    })),
    ...data?.unpurged().map((what): Problem => ({ oracle: "purge-expired", what })) ?? [],
    ...[...convergenceProblems(world, safety), ...backups].map((what): Problem => ({ oracle: "L1", what })),
    ...unpurged.map((what): Problem => ({ oracle: "purge-expired", what })),
  ];
}

export class FinalPhases {
  over = false;
  convergedAfterMs: number | undefined;
  /** When to call {@linkcode next}, in milliseconds since the start of the run. */
  until: number;
  #convergedSince: number | undefined;
  #idle: IdleBaseline | undefined;
  /** The process that received SIGTERM. */
  #stopping: SimulatedProcess | undefined;
  #nextAdminAt: number;
  #seenChanges = 0;

  constructor(
    private readonly plan: Plan,
    private readonly world: PlannedWorld,
    private readonly safety: SafetyOracle,
    private readonly retries: RetryTracker,
    private readonly fail: (oracle: string, what: string) => void,
    private readonly checkConvergence: ConvergenceCheck,
  ) {
    this.until = plan.chaosMs + 1_000;
    this.#nextAdminAt = plan.chaosMs + ADMIN_INTERVAL_MS;
  }

  /** Runs the check of the current phase. */
  next(): void {
    if (this.#stopping !== undefined) return this.#checkShutdown(this.#stopping);
    if (this.#idle !== undefined) return this.#checkIdle(this.#idle);
    const { time } = this.world;
    const problems = this.checkConvergence(this.world, this.safety);
    const changes = this.#changes();
    if (problems.length > 0 || changes > this.#seenChanges) this.#convergedSince = undefined;
    else this.#convergedSince ??= time;
    this.#seenChanges = changes;
    this.world.store.installCrd();
    // Start the idle phase once the system has stayed converged for longer than one poll interval.
    if (this.#convergedSince !== undefined && time - this.#convergedSince > this.plan.pollMs * 1.1 + MINUTE) {
      this.convergedAfterMs = this.#convergedSince - this.plan.chaosMs;
      this.#idle = {
        rv: this.world.store.rv,
        secrets: this.world.kube.secrets.rv,
        mutations: this.#mutations(),
        calls: this.#calls(),
      };
      this.until = time + IDLE_POLLS * this.plan.pollMs;
      this.world.observer.trace("world", "converged; the idle phase begins");
      return;
    }
    if (time > deadlineOf(this.plan)) {
      if (problems.length === 0) this.fail("L1", "the system does not stay converged");
      for (const [oracle, some = []] of Object.entries(Object.groupBy(problems, (p) => p.oracle))) {
        this.fail(oracle, some.map((p) => p.what).join("; "));
      }
      this.over = true;
      return;
    }
    if (time >= this.#nextAdminAt) {
      this.#nextAdminAt += ADMIN_INTERVAL_MS;
      confirmAbsences(this.world, String(time));
      for (const { id, state, protected: p, tags } of this.world.cloud.databases()) {
        const wanted = state !== "Failed" &&
          this.world.store.byUid(tags[TAG.uid] ?? "")?.spec.deletionProtection === true;
        if (p && !wanted) this.world.cloud.edit(id, { protected: false });
      }
    }
    this.until = time + STEP_MS;
  }

  /** Counts all changes to databases, including those that the cloud made automatically. */
  #changes(): number {
    return this.world.cloud.ledger.effects().length;
  }

  /** Counts mutating calls, except deletes of protected databases, which are retried indefinitely. */
  #mutations(): number {
    return this.world.cloud.ledger.mutatingCalls().filter((c) => c.outcome !== "DeletionProtected").length;
  }

  #calls(): number {
    return this.world.processes.reduce((sum, p) => sum + p.calls.length, 0);
  }

  #checkIdle(before: IdleBaseline): void {
    const { store, working } = this.world;
    const sent = this.#mutations() - before.mutations;
    // An adoption is the one change allowed in the idle phase: the operator retries a refused adoption, which
    // succeeds once the previous owner is gone. provenance.ts checks that the adoption was authorized.
    const adopted = this.world.cloud.ledger.effects().slice(this.#seenChanges).some((e) =>
      e.by === "api" && e.kind !== "create" && e.detail.includes(`"${TAG.adopted}"`)
    );
    // The repairs after a late discovery of a restore end the idle phase. A later one is checked in full.
    const idleSince = this.world.time - IDLE_POLLS * this.plan.pollMs;
    const restored = this.plan.actions.some((a) =>
      a.do === "restore" && a.bump === 0 && idleSince < a.at + UNNOTICED_RESTORE_MS
    );
    if (sent > 0 && !adopted && !restored) {
      this.fail("S5", `${sent} mutating calls while in sync`);
      this.over = true;
      return;
    }
    if (this.#changes() > this.#seenChanges) { // The cloud changed a database, so wait for convergence again.
      this.#idle = undefined;
      this.until = this.world.time + STEP_MS;
      return;
    }
    // A clock that was ahead can date a backup in the future. When that date arrives, the backup becomes the
    // newest although its data is old, so the operator rightly takes another.
    const hadFutureBackup = (id = "") =>
      this.world.transfers?.backupOracle.hadFutureBackup(
        id,
        this.world.clock.now() - IDLE_POLLS * this.plan.pollMs,
      );
    const changes = store.since(before.rv).filter((c) =>
      ![c.before, c.object].some((o) => this.retries.isRetrying(o)) &&
      !hadFutureBackup(c.object.status?.providerId) &&
      !readinessExpired(c.before, c.object) && !purgeTimePassed(c.before, c.object) &&
      !learnedOfMove(c.before, c.object)
    )
      .map((c) => `${c.object.metadata.name} by ${c.by}`);
    if (changes.length > 0) this.fail("S5", `resources written while in sync: ${changes.join(", ")}`);
    const secrets = this.world.kube.secrets.since(before.secrets).map((c) =>
      `${c.object.metadata.name} by ${c.by}`
    );
    if (secrets.length > 0) this.fail("S5", `Secrets written while in sync: ${secrets.join(", ")}`);
    this.#checkLeaks(before);
    if (working === undefined || this.over) return;
    this.#stopping = working;
    working.stop();
    this.until = this.world.time + SHUTDOWN_MS;
  }

  /** Checks for leaked actors, timers and calls. */
  #checkLeaks(before: IdleBaseline): void {
    const { store, working } = this.world;
    const live = store.all().length;
    if (working === undefined) {
      this.over = true;
      return this.fail("L1", "no process is reconciling");
    }
    const actors = countActors(this.world);
    if (actors !== live) this.fail("L1", `${actors} actors for ${live} resources`);
    if (working.clock.pending > 3 * live + 20) {
      this.fail("S5", `${working.clock.pending} timers for ${live} resources`);
    }
    if (working.openCalls > live + 4) this.fail("S5", `${working.openCalls} calls are still in flight`);
    const calls = this.#calls() - before.calls;
    const limit = IDLE_POLLS * (CALLS_PER_POLL.perResource * live + CALLS_PER_POLL.base) *
      Math.max(1, this.plan.pollMs / MINUTE);
    if (calls > limit) {
      this.fail("S5", `${calls} calls in ${IDLE_POLLS} idle poll intervals for ${live} resources`);
    }
  }

  #checkShutdown(process: SimulatedProcess): void {
    if (process.alive) {
      this.fail("shutdown", `${process.name} is still running ${SHUTDOWN_MS / 1_000} s after SIGTERM`);
    }
    this.over = true;
  }
}

/** Counters at the start of the idle phase. */
interface IdleBaseline {
  readonly rv: number;
  /** The latest resourceVersion of any Secret. */
  readonly secrets: number;
  readonly mutations: number;
  readonly calls: number;
}
