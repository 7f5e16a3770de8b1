/**
 * Runs the programs of simulated transfers.
 *
 * @module
 */
import type { JobRequest, Jobs, JobState } from "../../../src/kube/jobs_port.ts";
import { describeExit, LOGGING_IN } from "../../../src/kube/job_messages.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { sleep } from "../../../src/util/wait.ts";
import type { Backend, Connection } from "./backend.ts";
import { isUp, pointIn, SOURCE_BYTES } from "./storage.ts";

/**
 * How a Job ends. `lost` loads the data, but its node fails before Kubernetes learns that. `killed` and `fails` end
 * halfway. `pending` never gets its image.
 */
export type JobFate = "succeeds" | "fails" | "killed" | "lost" | "vanishes" | "pending";

const CONNECTION_LOST: JobState = {
  phase: "Failed",
  message: describeExit(1, "pg_dump: error: connection lost"),
};

export class SimulatedJobs implements Jobs {
  /** The Jobs that exist, with the UIDs of their resources. */
  readonly existing = new Map<string, JobState & { readonly uid: string | undefined }>();
  /** The number of Jobs so far. */
  started = 0;
  /** Chooses how the next Job ends, and for how many milliseconds it reads. */
  fate: () => readonly [JobFate, number] = () => ["succeeds", 20_000];
  /** How long a Job takes to get a node and to log in, in milliseconds. */
  pendingMs = 0;
  #waiting: (() => void)[] = [];

  /** @param isFaulty Decides whether a request gets no response, and then whether it has taken effect. */
  constructor(
    private readonly backend: Backend,
    private readonly isFaulty: () => "before" | "after" | undefined,
  ) {}

  start(request: JobRequest): Promise<void> {
    return this.#request(() => {
      if (this.existing.has(request.name)) throw new KubeError("conflict", `Job ${request.name} exists`);
      void this.#run(request);
    });
  }

  get(name: string): Promise<JobState | undefined> {
    return this.#request(() => this.existing.get(name));
  }

  delete(name: string): Promise<void> {
    return this.#request(() => void this.existing.delete(name));
  }

  /** Lets the programs that wait for a move's writers to stop look again. */
  wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  #request<T>(apply: () => T): Promise<T> {
    return Promise.try(() => {
      const fault = this.isFaulty();
      if (fault === undefined) return apply();
      if (fault === "after") apply();
      throw new KubeError("timeout", "The API server did not respond");
    });
  }

  /** Runs the program, which goes on after its Job is deleted, as on a node that is cut off. */
  async #run({ name, resource, command: [kind], env }: JobRequest): Promise<void> {
    const { world: { clock, store }, storage, servers, oracle } = this.backend;
    const [fate, ms] = this.fate();
    const uid = store.find(resource)?.metadata.uid;
    const report = (state: JobState) =>
      void (this.existing.has(name) && this.existing.set(name, { ...state, uid }));
    this.started++;
    this.existing.set(name, {
      phase: "Pending",
      message: fate === "pending" ? "ImagePullBackOff" : LOGGING_IN,
      uid,
    });
    if (fate === "pending") return;
    if (this.pendingMs > 0) await sleep(clock, this.pendingMs);

    const ends = [env["SOURCE"]!, env["TARGET"]!].map((text) => {
      const connection: Connection = JSON.parse(text);
      return { ...connection, boot: servers.of(connection.id)?.boot };
    });
    const isConnected = () =>
      ends.every(({ id, login, password, point, boot }) => {
        const [server, database] = [servers.of(id), storage.find(id)];
        // A restore also works after the live database was dropped.
        const exists = database && (storage.exists(database) || (kind === "Restore" && id === ends[1]!.id));
        return storage.logins.get(login) === password && server?.isUp !== false && server?.boot === boot &&
          exists && (point !== undefined || isUp(database.cloud));
      });
    if (!isConnected()) return report(CONNECTION_LOST);
    const [source, target] = [storage.find(ends[0]!.id)!, storage.find(ends[1]!.id)!];
    const filled = kind === "Restore" ? target.staging! : target.data;
    report({ phase: "Running" });
    while (kind === "Move" && source.ledger?.move?.stage !== "stopped") {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
      if (!isConnected()) return report(CONNECTION_LOST);
    }

    const { point } = ends[0]!;
    const data = point === undefined ? source.data : pointIn(source, point)!;
    const [rows, readAt] = [[...data.rows], clock.now()];
    for (const share of [0.5, 1]) {
      oracle.write();
      await sleep(clock, ms / 2);
      if (!isConnected() || (fate === "fails" && share === 1)) return report(CONNECTION_LOST);
      if (fate === "killed" && share === 1) return report({ phase: "Failed", message: describeExit(137) });
      filled.origin = source.cloud.id;
      filled.rows = rows.slice(0, Math.floor(share * rows.length));
      filled.bytes = share * SOURCE_BYTES;
    }
    if (fate === "vanishes") this.existing.delete(name);
    else {report(
        fate === "lost" ? { phase: "Failed" } : { phase: "Succeeded", message: `${readAt / 1_000}\n` },
      );}
  }
}
