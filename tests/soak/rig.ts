/**
 * Sets up a soak test: a cluster with an audit log, operators behind a proxy, and a persistent cloud.
 *
 * @module
 */
import { GROUP, PLURAL } from "../../src/api/constants.ts";
import { type Kube, startKube } from "../e2e/support/kube.ts";
import { freePorts } from "../e2e/support/process.ts";
import { FaultProxy } from "../support/fault_proxy.ts";
import { Component } from "./processes.ts";

/** The shortest poll interval that the operator accepts. */
export const POLL_MS = 10_000;
/** The default of `--concurrency`. */
export const CONCURRENCY = 64;

/** Pod names, which prefix the Lease holder identities. */
const OPERATORS = ["operator", "standby"] as const;
const LEASE = { namespace: "default", name: "soak" } as const;
/** Files to keep after a violation. */
const KEPT = [
  ...OPERATORS.map((name) => `${name}.log`),
  "cloud.log",
  "kube-apiserver.log",
  "etcd.log",
  "audit.log",
  "cloud.state",
  "effects.log",
];

/** Logs every write to a resource, to help diagnose violations. */
const AUDIT_POLICY = JSON.stringify({
  apiVersion: "audit.k8s.io/v1",
  kind: "Policy",
  omitStages: ["RequestReceived"],
  rules: [
    {
      level: "Request",
      verbs: ["create", "patch", "update", "delete"],
      resources: [{ group: GROUP, resources: [PLURAL, `${PLURAL}/status`] }],
    },
    { level: "None" },
  ],
});

/** Starts a cluster with an audit log; `end` stops it. */
export async function startAuditedKube(): Promise<
  { readonly kube: Kube; readonly end: () => Promise<void> }
> {
  const dir = await Deno.makeTempDir({ prefix: "externaldatabase-soak-audit-" });
  const remove = () => Deno.remove(dir, { recursive: true });
  await Deno.writeTextFile(`${dir}/policy.yaml`, AUDIT_POLICY);
  const audit = [
    `--audit-policy-file=${dir}/policy.yaml`,
    "--audit-log-path=audit.log",
    "--audit-log-maxsize=1000",
  ];
  try {
    const kube = await startKube({ apiServerArgs: audit });
    return {
      kube,
      end: async () => {
        await kube.stop();
        await remove();
      },
    };
  } catch (error) {
    await remove();
    throw error;
  }
}

export interface Rig {
  readonly operators: readonly Component[];
  /** Returns the current leader, or `undefined` if it is unknown. */
  readonly leader: () => Promise<Component | undefined>;
  readonly cloud: Component;
  readonly cloudUrl: string;
  /** The proxy between the operators and the API server. */
  readonly proxy: FaultProxy;
}

export interface RigOptions {
  readonly seed: number;
  /** Runs two operators with leader election instead of one. */
  readonly leaderElect: boolean;
}

/** Creates the operators, cloud and proxy. Only the proxy is started. */
export function makeRig(kube: Kube, options: RigOptions): Rig {
  const { dir } = kube;
  const [cloudPort, ...operatorPorts] = freePorts(options.leaderElect ? 3 : 2) as [number, number];
  const cloudUrl = `http://127.0.0.1:${cloudPort}`;
  const proxy = new FaultProxy(Number(new URL(kube.url).port));
  const config = Deno.readTextFileSync(kube.kubeconfig).replace(kube.url, `https://127.0.0.1:${proxy.port}`);
  Deno.writeTextFileSync(`${dir}/proxied.kubeconfig`, config);
  const cloud = new Component({
    name: "cloud",
    dir,
    args: (starts) => [
      ...["cloud", `--listen=127.0.0.1:${cloudPort}`, `--state=${dir}/cloud.state`],
      ...[`--seed=${(options.seed + starts * 7_919) % 2 ** 32}`],
    ],
    permissions: ["--allow-env", "--allow-read", `--allow-write=${dir}`, "--allow-net=127.0.0.1"],
    ready: () => responds(`${cloudUrl}/admin/settings`),
  });
  const lease = options.leaderElect
    ? ["--leader-elect", `--lease-namespace=${LEASE.namespace}`, `--lease-name=${LEASE.name}`]
    : ["--no-leader-elect"];
  const operators = operatorPorts.map((port, i) =>
    new Component({
      name: OPERATORS[i]!,
      dir,
      env: { POD_NAME: OPERATORS[i]! },
      args: () => [
        ...["start", "--provider=http", `--cloud-url=${cloudUrl}`, "--log-level=info", ...lease],
        ...[`--kubeconfig=${dir}/proxied.kubeconfig`, `--listen=127.0.0.1:${port}`],
        ...[`--poll-interval=${POLL_MS}ms`, "--cache-ttl=10s", "--call-timeout=10s"],
        "--missing-grace-period=30s",
        `--concurrency=${CONCURRENCY}`,
      ],
      permissions: ["--allow-env", "--allow-read", "--allow-net=127.0.0.1"],
      ready: () => responds(`http://127.0.0.1:${port}/healthz`),
    })
  );
  const leader = async () => {
    if (!options.leaderElect) return operators[0];
    const holder = await leaseHolder(kube).catch(() => undefined); // The API server may be down.
    return operators.find(({ name }) => holder?.startsWith(`${name}_`));
  };
  return { operators, leader, cloud, cloudUrl, proxy };
}

async function leaseHolder(kube: Kube): Promise<string | undefined> {
  const { namespace, name } = LEASE;
  const response = await kube.fetch(`/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/${name}`, {
    signal: AbortSignal.timeout(2_000),
  });
  const lease = await response.json() as { readonly spec?: { readonly holderIdentity?: string } };
  return lease.spec?.holderIdentity;
}

/** Copies the logs and the cloud's state to a new directory, and returns its path. */
export async function keepLogs(kube: Kube): Promise<string> {
  const kept = await Deno.makeTempDir({ prefix: "externaldatabase-soak-" });
  for (const name of KEPT) {
    await Deno.copyFile(`${kube.dir}/${name}`, `${kept}/${name}`).catch(() => {}); // The file may not exist.
  }
  return kept;
}

async function responds(url: string): Promise<boolean> {
  const response = await fetch(url, { signal: AbortSignal.timeout(2_000) });
  await response.body?.cancel();
  return response.ok;
}
