/**
 * Runs a real Kubernetes control plane on loopback: etcd, kube-apiserver, and the controllers for garbage
 * collection, namespaces and ServiceAccounts. A missing binary fails the test instead of skipping it.
 */
import { delay } from "@std/async";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { eventually } from "../../support/eventually.ts";
import { makeCertificates } from "./certificates.ts";
import {
  cleanUpOnExit,
  freePorts,
  type Output,
  run,
  runOrThrow,
  startBackground,
  stopBackground,
} from "./process.ts";

export interface KubeOptions {
  /** More flags for the API server, such as `--audit-log-path=…`. */
  readonly apiServerArgs?: readonly string[];
}

/** Saved to disk so that other test files of the same process can attach to the cluster. */
interface KubeState {
  readonly dir: string;
  readonly url: string;
  readonly ports: { readonly api: number; readonly etcd: number; readonly etcdPeer: number };
  readonly bin: Readonly<Record<string, string>>;
  readonly apiServerArgs: readonly string[];
}

const STARTUP_TIMEOUT_MS = 120_000;
/** Longer than any `--timeout` passed to kubectl, so that kubectl reports its own error. */
const KUBECTL_TIMEOUT_MS = 200_000;
/** With one thread and less frequent garbage collection, the Go programs use less CPU time. */
const GO_ENV = { GOGC: "400", GOMAXPROCS: "1" };

/** Returns the path of a program in `KUBEBUILDER_ASSETS` or on the PATH. Throws if it is not installed. */
export async function findBinary(name: string): Promise<string> {
  const dirs = ["KUBEBUILDER_ASSETS", "PATH"].flatMap((variable) => Deno.env.get(variable)?.split(":") ?? []);
  for (const dir of dirs) {
    const path = resolve(dir, name);
    if (await Deno.stat(path).then((file) => file.isFile, () => false)) return path;
  }
  throw new Error(
    `Cannot find ${name} in KUBEBUILDER_ASSETS or on the PATH. See docs/contributing/testing.md to install it.`,
  );
}

/** Returns the paths of the Kubernetes binaries by name. */
export async function kubeBinaries(): Promise<Readonly<Record<string, string>>> {
  const names = ["etcd", "kube-apiserver", "kube-controller-manager", "kubectl"];
  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await findBinary(name)])));
}

/** A running cluster. */
export class Kube {
  readonly #state: KubeState;
  #http: Deno.HttpClient | undefined;

  private constructor(state: KubeState) {
    this.#state = state;
  }

  /** The directory that holds the cluster's data, certificates and logs. */
  get dir(): string {
    return this.#state.dir;
  }
  /** The URL of the API server, which does not change on restart. */
  get url(): string {
    return this.#state.url;
  }
  /** The path of the administrator's kubeconfig. */
  get kubeconfig(): string {
    return `${this.dir}/kubeconfig`;
  }
  get kubectlBin(): string {
    return this.#bin("kubectl");
  }
  /** The CA certificate in PEM format. */
  get ca(): string {
    return Deno.readTextFileSync(`${this.dir}/ca.crt`);
  }
  /** The administrator's client certificate and key in PEM format. */
  get admin(): { readonly cert: string; readonly key: string } {
    return {
      cert: Deno.readTextFileSync(`${this.dir}/admin.crt`),
      key: Deno.readTextFileSync(`${this.dir}/admin.key`),
    };
  }

  /** Starts a cluster in `dir`. Tests use {@linkcode startKube} or {@linkcode sharedKube}. */
  static async start(dir: string, options: KubeOptions = {}): Promise<Kube> {
    const bin = await kubeBinaries();
    const [api, etcd, etcdPeer] = freePorts(3) as [number, number, number];
    const kube = new Kube({
      dir,
      bin,
      url: `https://127.0.0.1:${api}`,
      ports: { api, etcd, etcdPeer },
      apiServerArgs: options.apiServerArgs ?? [],
    });
    try {
      await makeCertificates(dir);
      await Deno.writeTextFile(kube.kubeconfig, kube.#kubeconfigText());
      await kube.startEtcd();
      await kube.startApiServer();
      await kube.#startControllerManager();
      await Deno.writeTextFile(`${dir}/state.json`, JSON.stringify(kube.#state));
    } catch (error) {
      await kube.stop();
      throw error;
    }
    return kube;
  }

  /** Attaches to a cluster that is already running in `dir`. */
  static attach(dir: string): Kube {
    return new Kube(JSON.parse(Deno.readTextFileSync(`${dir}/state.json`)));
  }

  /**
   * Connects to the current context of a kubeconfig, which must use a client certificate. It works on a copy of
   * the file. Stopping the result removes only that copy.
   */
  static async connect(kubeconfig: string): Promise<Kube> {
    const kubectl = await findBinary("kubectl");
    const view = ["config", "view", `--kubeconfig=${kubeconfig}`, "--minify", "--flatten", "--output=json"];
    const config = await runOrThrow(kubectl, view);
    const { clusters: [{ cluster }], users: [{ user }] } = JSON.parse(config);
    if (!user["client-key-data"]) {
      throw new Error(`${kubeconfig} has no client certificate. Use a kind cluster.`);
    }
    const dir = await Deno.makeTempDir({ prefix: "externaldatabase-kube-" });
    await cleanUpOnExit(dir);
    const files = {
      "kubeconfig": config,
      "ca.crt": atob(cluster["certificate-authority-data"]),
      "admin.crt": atob(user["client-certificate-data"]),
      "admin.key": atob(user["client-key-data"]),
    };
    for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(`${dir}/${name}`, text);
    const ports = { api: 0, etcd: 0, etcdPeer: 0 };
    return new Kube({ dir, url: cluster.server, bin: { kubectl }, ports, apiServerArgs: [] });
  }

  /** Runs kubectl as the administrator. Does not throw if kubectl fails. */
  kubectl(...args: string[]): Promise<Output> {
    return this.kubectlWith({}, ...args);
  }

  /** Runs kubectl with standard input or another kubeconfig. */
  kubectlWith(
    options: { readonly stdin?: string; readonly kubeconfig?: string; readonly timeoutMs?: number },
    ...args: string[]
  ): Promise<Output> {
    return run(this.kubectlBin, args, {
      ...(options.stdin === undefined ? {} : { stdin: options.stdin }),
      timeoutMs: options.timeoutMs ?? KUBECTL_TIMEOUT_MS,
      env: { ...GO_ENV, KUBECONFIG: options.kubeconfig ?? this.kubeconfig, HOME: this.dir },
    });
  }

  /** Sends a request as the administrator. The default timeout makes it unsuitable for watches. */
  fetch(path: string, init: RequestInit = {}): Promise<Response> {
    this.#http ??= Deno.createHttpClient({ caCerts: [this.ca], ...this.admin });
    return fetch(`${this.url}${path}`, {
      signal: AbortSignal.timeout(30_000),
      ...init,
      client: this.#http,
    } as RequestInit);
  }

  /** Kills the API server and waits for it to exit. */
  async killApiServer(signal: Deno.Signal = "SIGKILL"): Promise<void> {
    await stopBackground(this.dir, "kube-apiserver", signal);
  }

  /** Starts the API server and waits until it is ready. */
  async startApiServer(): Promise<void> {
    const { dir, ports } = this.#state;
    await startBackground({
      name: "kube-apiserver",
      dir,
      command: this.#bin("kube-apiserver"),
      env: GO_ENV,
      args: [
        ...[
          `--etcd-servers=http://127.0.0.1:${ports.etcd}`,
          `--secure-port=${ports.api}`,
          "--bind-address=127.0.0.1",
        ],
        ...["--tls-cert-file=server.crt", "--tls-private-key-file=server.key", "--client-ca-file=ca.crt"],
        ...["--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=sa.pub"],
        ...["--service-account-signing-key-file=sa.key", "--authorization-mode=RBAC"],
        ...["--service-cluster-ip-range=10.0.0.0/24", "--endpoint-reconciler-type=none"],
        // Streaming lists need etcd 3.4.31 or newer. The operator does not use them.
        "--feature-gates=WatchList=false",
        ...this.#state.apiServerArgs,
      ],
    });
    await this.#ready("kube-apiserver", async () => (await this.fetch("/readyz")).ok);
  }

  /** Kills etcd and waits for it to exit. */
  async killEtcd(signal: Deno.Signal = "SIGKILL"): Promise<void> {
    await stopBackground(this.dir, "etcd", signal);
  }

  /** Starts etcd with any existing data and waits until it is healthy. */
  async startEtcd(): Promise<void> {
    const { dir, ports } = this.#state;
    const [client, peer] = [`http://127.0.0.1:${ports.etcd}`, `http://127.0.0.1:${ports.etcdPeer}`];
    await startBackground({
      name: "etcd",
      dir,
      command: this.#bin("etcd"),
      env: GO_ENV,
      args: [
        ...["--data-dir=etcd", `--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
        ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
        ...[`--initial-cluster=default=${peer}`, "--unsafe-no-fsync"],
        // Speed up startup: even a single etcd member waits for a leader election.
        "--election-timeout=500",
      ],
    });
    await this.#ready("etcd", async () => {
      const response = await fetch(`${client}/health`, { signal: AbortSignal.timeout(2_000) });
      await response.body?.cancel();
      return response.ok;
    });
  }

  /** Stops all processes and removes the data. Safe to call twice. */
  async stop(): Promise<void> {
    this.close();
    for (const name of ["kube-controller-manager", "kube-apiserver", "etcd"]) {
      await stopBackground(this.dir, name);
    }
    await Deno.remove(this.dir, { recursive: true }).catch((error) => {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Closes this client's connections and leaves the cluster running. */
  close(): void {
    this.#http?.close();
    this.#http = undefined;
  }

  #bin(name: string): string {
    const path = this.#state.bin[name];
    if (path === undefined) {
      throw new Error(`Unknown Kubernetes binary "${name}"`);
    }
    return path;
  }

  async #startControllerManager(): Promise<void> {
    await startBackground({
      name: "kube-controller-manager",
      dir: this.dir,
      command: this.#bin("kube-controller-manager"),
      env: GO_ENV,
      args: [
        ...["--kubeconfig=kubeconfig", "--service-account-private-key-file=sa.key", "--root-ca-file=ca.crt"],
        ...["--use-service-account-credentials=true", "--leader-elect=false", "--secure-port=0"],
        "--kube-api-qps=200",
        "--controllers=garbage-collector-controller,namespace-controller,serviceaccount-controller,root-ca-certificate-publisher-controller",
      ],
    });
  }

  async #ready(name: string, probe: () => Promise<boolean>): Promise<void> {
    const end = performance.now() + STARTUP_TIMEOUT_MS;
    let last: unknown;
    while (performance.now() < end) {
      try {
        if (await probe()) return;
      } catch (error) {
        last = error; // The server is not listening yet.
      }
      await delay(100);
    }
    const log = await Deno.readTextFile(`${this.dir}/${name}.log`);
    throw new Error(`Starting ${name} failed: ${log.trim().split("\n").slice(-5).join("\n")}`, {
      cause: last,
    });
  }

  #kubeconfigText(): string {
    return `apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "${this.url}", certificate-authority: "${this.dir}/ca.crt"}}]
users: [{name: admin, user: {client-certificate: "${this.dir}/admin.crt", client-key: "${this.dir}/admin.key"}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
`;
  }
}

/** Starts a dedicated cluster, for tests that change cluster-wide state. The caller must stop it. */
export async function startKube(options: KubeOptions = {}): Promise<Kube> {
  const dir = await Deno.makeTempDir({ prefix: "externaldatabase-kube-" });
  await cleanUpOnExit(dir);
  return await Kube.start(dir, options);
}

/**
 * Returns the cluster that all test files of this process share, starting it on first use. It stops when
 * the process exits, and tests must not stop it. Another `name` selects another cluster.
 */
export async function sharedKube(name = "shared"): Promise<Kube> {
  // Each test file has its own module instances, so the shared state is on disk, keyed by process ID.
  const dir = `${await Deno.realPath(tmpdir())}/externaldatabase-kube-${name}-${Deno.pid}`;
  await Deno.mkdir(dir, { recursive: true });
  using lock = await Deno.open(`${dir}/lock`, { create: true, write: true });
  await lock.lock(true);
  if (await Deno.stat(`${dir}/state.json`).then(() => true, () => false)) return Kube.attach(dir);
  await cleanUpOnExit(dir);
  return await Kube.start(dir);
}

/** Creates a uniquely named namespace, waits for its default ServiceAccount, and returns the name. */
export async function freshNamespace(kube: Kube, prefix = "test"): Promise<string> {
  const response = await kube.fetch("/api/v1/namespaces", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ apiVersion: "v1", kind: "Namespace", metadata: { generateName: `${prefix}-` } }),
  });
  const body = await response.json();
  if (!response.ok) throw new Error(`Creating a namespace failed with ${response.status}: ${body.message}`);
  const name: string = body.metadata.name;
  await eventually(
    `namespace "${name}" has its service account`,
    async () => {
      const account = await kube.fetch(`/api/v1/namespaces/${name}/serviceaccounts/default`);
      await account.body?.cancel();
      return account.ok;
    },
    30_000,
    50,
  );
  return name;
}
