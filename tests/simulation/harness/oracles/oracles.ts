/** All checks that hold at every moment, in scenarios and in simulations alike. @module */
import type { EventRecord } from "../../../../src/kube/port.ts";
import type { LogCode, LogFields, LogLevel } from "../../../../src/telemetry/log.ts";
import type { Coverage } from "../coverage.ts";
import type { Mutation } from "../world/gates.ts";
import type { ProcessObserver, SimulatedProcess } from "../world/process.ts";
import { Budget } from "./call_budget.ts";
import { tokenProblem } from "./client_tokens.ts";
import type { Observed } from "./observed.ts";
import { SafetyOracle } from "./safety.ts";
import { StatusOracle } from "./status.ts";

/** Log codes that always indicate a bug in the operator. */
const DEFECTS: readonly LogCode[] = ["ActorCrashed", "DispatchFailed", "HandlerFailed", "OperatorFailed"];

export class Oracles implements ProcessObserver {
  readonly safety: SafetyOracle;
  readonly #status: StatusOracle;
  readonly #budget = new Budget();
  readonly #origin: number;
  #wasRestored = false;
  /** The processes that have confirmed a cluster restore. */
  readonly #exiting = new Set<SimulatedProcess>();

  constructor(
    private readonly world: Observed,
    private readonly fail: (oracle: string, what: string) => void,
    coverage?: Coverage,
  ) {
    this.#origin = world.clock.monotonic();
    const { ledger } = this.safety = new SafetyOracle(world, fail, coverage);
    this.#status = new StatusOracle(
      world,
      fail,
      (id) => ledger.wasTouched(id, 2 * world.plan.pollMs),
      (uid) => ledger.isTainted(uid, "restored"),
    );
  }

  /** Checks what happened since the previous call. Call it before each timer fires. */
  check(): void {
    this.safety.check();
    if (this.#budget.exceeded !== undefined) this.fail("S5", this.#budget.exceeded);
  }

  /** Runs the checks that need the whole history. */
  finish(): void {
    for (const { ledger } of this.world.clouds) {
      const problem = tokenProblem(ledger);
      if (problem !== undefined) this.fail("client-token", problem);
    }
  }

  /** Records the resources and Secrets that a cluster restore rolled back. */
  restored(uids: readonly string[], secrets: readonly string[] = []): void {
    this.#wasRestored = true;
    this.safety.ledger.restored(uids);
    this.safety.secrets.restored(secrets);
  }

  call(process: SimulatedProcess, what: string): void {
    this.#status.call(process, what);
    this.#budget.count(this.world.clock.monotonic() - this.#origin, () => this.world.store.all().length);
  }

  mutation(process: SimulatedProcess, mutation: Mutation): (error: unknown) => void {
    this.#budget.mutation(this.world.clock.monotonic() - this.#origin, mutation.verb, mutation.target);
    if (this.#exiting.has(process)) this.fail("restore", `${process.name} sent a mutation after a restore`);
    this.safety.undelete.mutation(process, mutation);
    return this.safety.mutations.mutation(process, mutation);
  }

  log(process: SimulatedProcess, _level: LogLevel, message: string, fields: LogFields = {}): void {
    const { ledger, secrets } = this.safety;
    secrets.checkForPasswords("a log line", () => `${message} ${JSON.stringify(fields)}`);
    const { code, providerId, name, error = "" } = fields;
    if (fields["class"] === "bug" || (code !== undefined && DEFECTS.includes(code))) {
      this.fail("operator-bug", `${message}: ${error}`);
    }
    const uid = String(fields["uid"]);
    if (code === "ClusterRestored") {
      this.#exiting.add(process);
      // Lists that predate a deleted resource look like a restore that lost it. See docs/concepts/safety.md.
      const isMisled = this.world.plan.kube.staleList > 0 && !this.world.store.byUid(uid);
      if (!this.#wasRestored && !isMisled) {
        this.fail("restore", `${process.name} exits, but the cluster was not restored`);
      }
    }
    if (code === "OrphanFound" && this.world.store.byUid(uid) && !ledger.isTainted(uid, "restored")) {
      this.fail("false-orphan", `${providerId} is reported as an orphan, but ${name} exists`);
    }
  }

  event(_process: SimulatedProcess, { note, reason }: EventRecord): void {
    if (reason === "TransferCleanupFailed") this.safety.ledger.cleanupWarnings.push(note);
    this.safety.secrets.checkForPasswords("an Event", () => note);
  }

  /** A stopped process must leave no timers or calls behind, except the timeout of a Lease request. */
  stopped({ name, clock, openCalls, hasLease, leaseIsClean }: SimulatedProcess): void {
    if (leaseIsClean) this.safety.mutations.cleanRelease();
    const timers = Math.max(0, clock.pending - (hasLease ? 1 : 0));
    if (timers > 0 || openCalls > 0) {
      this.fail("shutdown", `${name} exited with ${timers} timers and ${openCalls} calls pending`);
    }
  }
}
