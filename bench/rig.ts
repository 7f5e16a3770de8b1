/**
 * Runs one controller as a process against a fresh API server and a mock cloud, and measures it.
 *
 * @module
 */
import { delay } from "@std/async";
import type { SimulatedCloud } from "../src/providers/simulated/cloud.ts";
import { serveCloud } from "../src/providers/simulated/server.ts";
import { installCrd } from "../tests/e2e/support/crd.ts";
import { type Kube, startKube } from "../tests/e2e/support/kube.ts";
import { fastCloud } from "../tests/e2e/support/operator.ts";
import { type BackgroundCommand, startBackground, stopBackground } from "../tests/e2e/support/process.ts";
import { usageOf } from "./process_usage.ts";
import { denoFlags } from "../tests/support/subprocess.ts";
import { Progress } from "../tools/progress.ts";
import { type Build, startCommand, V8_FLAGS } from "./operator.ts";

/** The controllers that the benchmark compares. */
export const SUBJECTS = ["operator", "baseline"] as const;
/** One of {@linkcode SUBJECTS}. */
export type Subject = typeof SUBJECTS[number];

/** What one phase cost the controller. */
export interface Measurement {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly peakMiB: number;
  /** Request counts, by keys such as `kube patch externaldatabases/status` and `cloud get (NotFound)`. */
  readonly requests: ReadonlyMap<string, number>;
}

/** The controller authenticates as its own user, so that the audit log contains only its requests. */
const USER = "controller";
const AUDIT_POLICY = {
  apiVersion: "audit.k8s.io/v1",
  kind: "Policy",
  omitStages: ["RequestReceived"],
  rules: [{ level: "Metadata", users: [USER] }],
};
const SAMPLE_MS = 100;
/** A phase fails if it makes no progress for this long. */
const STALL_MS = 90_000;
/** After a phase, the controller counts as idle once it uses almost no CPU for this long. */
const QUIET_MS = 1_200;

/** The components of one run. */
export class Rig {
  #pid = 0;
  #auditOffset = 0;
  /** CPU time that earlier phases of the current process used. */
  #cpuSeconds = 0;

  private constructor(
    readonly subject: Subject,
    readonly kube: Kube,
    readonly cloud: SimulatedCloud,
    private readonly dir: string,
    private readonly command: Omit<BackgroundCommand, "name" | "dir">,
  ) {}

  /** Starts the API server and the cloud. Disposing `stack` stops them and the controller. */
  static async start(
    stack: AsyncDisposableStack,
    subject: Subject,
    build: Build,
    pollMs: number,
  ): Promise<Rig> {
    const dir = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
    const token = crypto.randomUUID();
    await Deno.writeTextFile(`${dir}/tokens.csv`, `${token},${USER},${USER},system:masters\n`);
    await Deno.writeTextFile(`${dir}/policy.json`, JSON.stringify(AUDIT_POLICY));
    const kube = stack.use(
      await startKube({
        apiServerArgs: [
          `--token-auth-file=${dir}/tokens.csv`,
          `--audit-policy-file=${dir}/policy.json`,
          `--audit-log-path=${dir}/audit.log`,
          "--audit-log-maxsize=100000",
        ],
      }),
    );
    await installCrd(kube, `${build.checkout}/crds`);
    const kubeconfig = await Deno.readTextFile(kube.kubeconfig);
    await Deno.writeTextFile(
      `${dir}/kubeconfig`,
      kubeconfig.replace(/user: \{.*?\}/, `user: {token: ${token}}`),
    );

    const times = { latencyMs: 20, provisionMs: 2_000, deleteMs: 500, effectBoundMs: 5_000 };
    const cloud = fastCloud({ ...times, jitter: 0 });
    const { url } = stack.adopt(serveCloud(cloud), (server) => server.close());
    const operator = subject === "operator" ? await startCommand(build, dir, kube.dir) : undefined;
    const permissions = ["--allow-env", "--allow-read", "--allow-net=127.0.0.1"];
    const args = operator
      ? [
        ...[...operator.args, "--provider=http", `--cloud-url=${url}`],
        ...[`--kubeconfig=${dir}/kubeconfig`, `--poll-interval=${pollMs}ms`],
      ]
      : [
        ...[...denoFlags([...V8_FLAGS, ...permissions]), `${import.meta.dirname}/baseline.ts`],
        ...[kube.url, `${kube.dir}/ca.crt`, token, url, `${pollMs}`],
      ];
    stack.defer(() => stopBackground(kube.dir, subject));
    return new Rig(subject, kube, cloud, dir, { command: Deno.execPath(), ...operator, args });
  }

  /** Starts the controller, after stopping it if it is running. */
  async restart(): Promise<void> {
    const { subject: name, kube: { dir }, command } = this;
    await stopBackground(dir, name, "SIGTERM");
    this.#pid = await startBackground({ ...command, name, dir });
    this.#cpuSeconds = 0;
  }

  /**
   * Runs `act` and waits until `done` returns `total`. Work that the controller does afterward, such as
   * writing Events, counts toward everything but the time. Throws if the phase stalls.
   */
  async measure(
    what: string,
    total: number,
    done: () => number,
    act: () => Promise<unknown> = () => Promise.resolve(),
  ): Promise<Measurement> {
    const since = this.cloud.ledger.mark();
    const progress = new Progress(total, `${what} (${this.subject})`);
    const startedAt = performance.now();
    const acting = act();
    let [count, progressAt, peakMiB] = [0, startedAt, 0];
    const sample = async (ms: number) => {
      await delay(ms);
      const { rssMiB, cpuSeconds } = this.#usage();
      peakMiB = Math.max(peakMiB, rssMiB);
      return cpuSeconds;
    };
    while (count < total) {
      await sample(SAMPLE_MS);
      const added = done() - count;
      count += added;
      progress.add(added);
      if (added > 0) progressAt = performance.now();
      if (performance.now() - progressAt > STALL_MS) throw this.#failure(`stalled at ${count} ${what}`);
    }
    const seconds = (performance.now() - startedAt) / 1_000;
    await acting;
    const before = this.#cpuSeconds;
    for (let last = -Infinity; this.#cpuSeconds - last > 0.025;) {
      last = this.#cpuSeconds;
      this.#cpuSeconds = await sample(QUIET_MS);
    }
    progress.clear();
    const calls = this.cloud.ledger.calls({ since }).map(({ verb, outcome }) =>
      `cloud ${verb}${outcome === "ok" ? "" : ` (${outcome})`}`
    );
    const requests = new Map<string, number>();
    for (const key of [...calls, ...await this.#newKubeRequests()]) {
      requests.set(key, (requests.get(key) ?? 0) + 1);
    }
    return { seconds, cpuSeconds: this.#cpuSeconds - before, peakMiB, requests };
  }

  #usage() {
    try {
      const usage = usageOf(this.#pid);
      if (!Number.isNaN(usage.rssMiB)) return usage;
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
    throw this.#failure("exited");
  }

  #failure(what: string): Error {
    const log = Deno.readTextFileSync(`${this.kube.dir}/${this.subject}.log`);
    return new Error(`The ${this.subject} ${what}. Its log ends with:\n${log.slice(-2_000)}`);
  }

  async #newKubeRequests(): Promise<string[]> {
    const log = await Deno.readFile(`${this.dir}/audit.log`);
    const end = log.lastIndexOf("\n".charCodeAt(0)) + 1;
    const entries = new TextDecoder().decode(log.subarray(this.#auditOffset, end)).split("\n").slice(0, -1);
    this.#auditOffset = end;
    return entries.flatMap((entry) => {
      const { stage, verb, objectRef, requestURI, responseStatus: { code } } = JSON.parse(entry);
      // A watch is logged both when it starts and when it ends.
      if (verb === "watch" && stage !== "ResponseStarted") return [];
      const resource = [objectRef?.resource ?? requestURI, objectRef?.subresource].filter(Boolean).join("/");
      return `kube ${verb} ${resource}${code < 400 ? "" : ` (${code})`}`;
    });
  }
}
