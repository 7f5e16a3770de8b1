/**
 * Runs the programs of simulated transfers.
 *
 * @module
 */
import type { TrialKind } from "../../../src/api/backups.ts";
import type { JobRequest, Jobs, JobState } from "../../../src/kube/jobs_port.ts";
import { describeExit, LOGGING_IN } from "../../../src/kube/job_messages.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { WAS_EMPTY } from "../../../src/providers/capabilities/transfers.ts";
import { sleep } from "../../../src/util/wait.ts";
import type { Backend, Connection } from "./backend.ts";
import type { Stream } from "./bucket.ts";
import { type Data, emptyData, isUp, pointIn, SOURCE_BYTES } from "./storage.ts";

/**
 * How a Job ends. `lost` loads the data, but its node fails before Kubernetes learns that. `killed` and `fails` end
 * halfway, and so does `evicted`, whose pod is deleted. `pending` never gets its image. `unloadable` succeeds, but a backup that it writes cannot be loaded.
 * With `badRows`, only its schema can. `fillsDisk` ends a load halfway.
 * `blocks` makes a migration wait again and again.
 */
export type JobFate =
  | "succeeds"
  | "fails"
  | "killed"
  | "evicted"
  | "lost"
  | "vanishes"
  | "pending"
  | "unloadable"
  | "badRows"
  | "fillsDisk"
  | "blocks";

interface Program {
  readonly kind: string;
  readonly trial?: TrialKind;
  readonly fate: JobFate;
  readonly ms: number;
  readonly source?: Connection;
  readonly target?: Connection;
  readonly stream?: Stream;
}

/** The kinds that fill a staging database. */
const STAGED = ["Restore", "Trial"];

const BAD_DATA: JobState = { phase: "Failed", message: "The dump cannot be loaded", failure: "badData" };

const DISK_FULL: JobState = { phase: "Failed", message: "No space left on device", failure: "diskFull" };

const EVICTED: JobState = { phase: "Failed", message: "The pod was deleted", failure: "disrupted" };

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
  fate: (kind: string) => readonly [JobFate, number] = () => ["succeeds", 20_000];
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
  async #run({ name, resource, command: [kind = ""], env, streamerEnv }: JobRequest): Promise<void> {
    const { world: { clock, store }, backupOracle } = this.backend;
    const [fate, ms] = this.fate(kind);
    const uid = store.find(resource)?.metadata.uid;
    const report = (state: JobState) =>
      void (this.existing.has(name) && this.existing.set(name, { ...state, uid }));
    this.started++;
    this.existing.set(name, {
      phase: "Pending",
      message: fate === "pending" ? "ImagePullBackOff" : LOGGING_IN,
      isBlocked: fate === "pending",
      uid,
    });
    if (fate === "pending") return;
    if (this.pendingMs > 0) await sleep(clock, this.pendingMs);
    const stream: Stream | undefined = streamerEnv && JSON.parse(streamerEnv["STREAM"]!);
    const program = { kind, fate, ms, stream, ...JSON.parse(env["ENDS"]!) };
    const result = await this.#execute(program, () => report({ phase: "Running" }));
    if (result.phase === "Failed") return report(result);
    if (fate === "blocks" && env["GIVES_WAY"] === "true") {
      return report({ phase: "Failed", failure: "gaveWay" });
    }
    if (fate === "vanishes") return void this.existing.delete(name);
    if (fate === "lost") return report({ phase: "Failed" });
    if (stream) backupOracle.streamed.add(`${stream.direction} ${stream.folder}`);
    report(result);
  }

  async #execute(program: Program, onReady: () => void): Promise<JobState> {
    const { storage, servers } = this.backend;
    const { kind, source, target } = program;
    const isConnected = this.#connect(program);
    const isRefused = [source, target].some((end) => end && servers.of(end.id)?.isUp === false);
    if (isRefused || !isConnected()) return CONNECTION_LOST;
    const filled = target
      ? storage.find(target.id)![STAGED.includes(kind) ? "staging" : "data"]!
      : emptyData("");
    onReady();
    while (kind === "Move" && storage.find(source!.id)!.ledger?.move?.stage !== "stopped") {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
      if (!isConnected()) return CONNECTION_LOST;
    }
    return await this.#fill(program, filled, isConnected);
  }

  /** Returns the function that says whether the program still has both its ends. */
  #connect({ kind, source, target, stream }: Program): () => boolean {
    const { storage, servers, bucket } = this.backend;
    const ends = [source, target].flatMap((end) => end ? { ...end, boot: servers.of(end.id)?.boot } : []);
    return () =>
      (stream === undefined || bucket.serves(stream)) &&
      ends.every(({ id, login, password, point, boot }) => {
        const [server, database] = [servers.of(id), storage.find(id)];
        // A restore also works after the live database was dropped.
        const exists = database && (storage.exists(database) || (STAGED.includes(kind) && id === target?.id));
        return storage.logins.get(login) === password && server?.keepsConnections !== false &&
          server?.boot === boot &&
          exists && (point !== undefined || isUp(database.cloud));
      });
  }

  async #fill(program: Program, filled: Data, isConnected: () => boolean): Promise<JobState> {
    const { world: { clock }, oracle, bucket } = this.backend;
    const { fate, ms, stream } = program;
    const [data, message] = [this.#read(program), `${clock.now() / 1_000}\n`];
    if (data === undefined) return BAD_DATA;
    if (stream?.direction === "upload") bucket.uploads.add(stream.folder);
    for (const share of [0.5, 1]) {
      oracle.write();
      await sleep(clock, ms / 2);
      if (fate === "fillsDisk" && program.target) return DISK_FULL;
      if (!isConnected() || (fate === "fails" && share === 1)) return CONNECTION_LOST;
      if (fate === "killed" && share === 1) return { phase: "Failed", message: describeExit(137) };
      if (fate === "evicted" && share === 1) return EVICTED;
      filled.origin = data.origin;
      filled.rows = data.rows.slice(0, Math.floor(share * data.rows.length));
      filled.bytes = share * SOURCE_BYTES;
    }
    if (stream?.direction !== "upload") return { phase: "Succeeded", message };
    const isEmpty = data.rows.length === 0;
    const dump = fate === "unloadable" && !isEmpty ? {} : { data: filled, hasBadRows: fate === "badRows" };
    const streamerResult = JSON.stringify(bucket.upload(stream, dump));
    return { phase: "Succeeded", message: isEmpty ? `${message}${WAS_EMPTY}\n` : message, streamerResult };
  }

  /** Returns a snapshot of the source, unless that is a backup that cannot be loaded. */
  #read({ source, stream, trial }: Program): Data | undefined {
    const { storage, bucket } = this.backend;
    if (stream?.direction === "download") {
      const dump = bucket.download(stream) as { data?: Data; hasBadRows?: boolean } | undefined;
      return dump?.hasBadRows && trial !== "Schema" ? undefined : dump?.data;
    }
    const { id, point } = source!;
    const data = point === undefined ? storage.find(id)!.data : pointIn(storage.find(id)!, point)!;
    return { ...data, origin: id, rows: [...data.rows] };
  }
}
