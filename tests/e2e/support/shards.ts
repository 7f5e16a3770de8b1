/** Three classes with an account each, served by operator subprocesses on a real API server. */
import { assertEquals } from "@std/assert";
import type { SimulatedCloud, SimulatedCloudOptions } from "../../../src/providers/simulated/cloud.ts";
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { startOperator } from "../../support/operator_process.ts";
import type { Child } from "../../unit/cli/support.ts";
import { installCrd } from "./crd.ts";
import type { Kube } from "./kube.ts";
import { CLASSES, classManifest, classReaches, Namespace, request } from "./namespace.ts";
import { fastCloud } from "./operator.ts";

/** The names of the classes and of their shards. Initially, class `a` has the label `shard=a`, and so on. */
export const SHARDS = ["a", "b", "c"] as const;

/** Owns the classes, their clouds and the operator processes. */
export class ShardRig implements AsyncDisposable {
  readonly clouds = new Map<string, SimulatedCloud>();
  readonly #stack = new AsyncDisposableStack();

  private constructor(readonly ns: Namespace) {}

  static async create(kube: Kube, options: Partial<SimulatedCloudOptions> = {}): Promise<ShardRig> {
    await installCrd(kube);
    const rig = new ShardRig(await Namespace.create(kube));
    for (const name of SHARDS) {
      const cloud = fastCloud({ ...options, account: name });
      rig.clouds.set(name, cloud);
      const { url } = rig.#stack.adopt(serveCloud(cloud), (server) => server.close());
      const manifest = classManifest(name, { provider: "http", parameters: { url } });
      assertEquals((await request(kube, "POST", CLASSES, manifest)).status, 201);
      rig.#stack.defer(async () => void await request(kube, "DELETE", `${CLASSES}/${name}`));
      await rig.label(name, name);
    }
    return rig;
  }

  /**
   * Starts an operator that serves the classes whose `shard` label has this value, or all classes if `shard`
   * is omitted. The simulated clouds record `pod` as the caller of its requests.
   */
  start(pod: string, shard?: string): Child {
    const { kube, name } = this.ns;
    const flags = [
      ...[`--namespace=${name}`, "--leader-elect", `--lease-namespace=${name}`],
      ...shard === undefined
        ? []
        : [`--class-selector=shard=${shard}`, `--default-shard=${shard === SHARDS[0]}`],
    ];
    return this.#stack.use(startOperator(kube.kubeconfig, flags, { env: { POD_NAME: pod } }));
  }

  /** Waits until all classes are ready. */
  async ready(): Promise<void> {
    for (const name of SHARDS) await classReaches(this.ns.kube, name, "Ready", "True/Available");
  }

  async label(className: string, shard: string): Promise<void> {
    const patch = { metadata: { labels: { shard } } };
    assertEquals((await request(this.ns.kube, "PATCH", `${CLASSES}/${className}`, patch)).status, 200);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }
}
