/** Two operator processes with leader election. @module */
import { assert } from "@std/assert";
import { startOperator } from "../../support/operator_process.ts";
import type { Child } from "../../support/subprocess.ts";
import type { Kube } from "../support/kube.ts";
import type { OperatorJobs } from "../support/local_jobs.ts";
import { request } from "../support/namespace.ts";

const REPLICAS = 2;
const LEASE = "/apis/coordination.k8s.io/v1/namespaces/default/leases/externaldatabase-operator";
/** The call timeout sets the effect bound, for which the operator waits after each crash. */
const FLAGS = ["--leader-elect", "--poll-interval=10s", "--call-timeout=5s", "--missing-grace-period=5s"];

/** Returns the pod that holds the Lease, or an empty string. */
export async function leaderOf(kube: Kube): Promise<string> {
  const { body } = await request(kube, "GET", LEASE);
  return body.spec?.holderIdentity?.split("_")[0] ?? "";
}

/** Keeps the replicas running, as a Deployment would. */
export class Replicas implements AsyncDisposable {
  readonly #started: Child[] = [];
  /** The processes that should be running, by pod name. */
  readonly #pods = new Map<string, Child>();
  /** Empty while there is no cluster. */
  #clusterId = "first";

  constructor(private readonly kube: Kube, private readonly jobs: OperatorJobs) {}

  /** The output of all processes so far. */
  get logs(): string {
    return this.#started.map(({ out, err }, i) => `== operator-${i}\n${out}${err}`).join("");
  }

  /** Starts the missing replicas. Throws if one exited for another reason than losing the Lease. */
  replenish(): void {
    if (this.#clusterId === "") return;
    for (const [pod, child] of this.#pods) {
      if (child.running) continue;
      assert(
        child.out.includes('"code":"LeaseLost"'),
        `${pod} exited: ${child.err || child.out.slice(-1_000)}`,
      );
      this.#pods.delete(pod);
    }
    while (this.#pods.size < REPLICAS) {
      const pod = `operator-${this.#started.length}`;
      const flags = [...FLAGS, this.jobs.flag, `--cluster-id=${this.#clusterId}`];
      const { env, permissions } = this.jobs.launch;
      const child = startOperator(this.kube.kubeconfig, flags, {
        permissions,
        env: { ...env, POD_NAME: pod },
      });
      this.#started.push(child);
      this.#pods.set(pod, child);
    }
  }

  /** Kills all replicas, runs `work` with their cluster ID, and lets new replicas start with another. */
  async replaceCluster(work: (previous: string) => Promise<void>): Promise<void> {
    const previous = this.#clusterId;
    this.#clusterId = "";
    this.#pods.clear();
    await Promise.all(this.#started.map((child) => child.end()));
    await work(previous);
    this.#clusterId = `after-${previous}`;
  }

  /** Signals the leader and waits for it to exit. Throws if no running replica holds the Lease. */
  async stopLeader(signal: Deno.Signal): Promise<void> {
    const pod = await leaderOf(this.kube);
    const leader = this.#pods.get(pod);
    assert(leader?.running, "no replica is the leader");
    this.#pods.delete(pod);
    leader.kill(signal);
    await leader.code();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map((child) => child.end()));
  }
}
