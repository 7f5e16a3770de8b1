/** An embedded cluster and a simulated HTTP cloud for testing commands. @module */
import { API_VERSION, CLASS_PLURAL, KIND } from "../../../src/api/constants.ts";
import { classResourceDefinition, customResourceDefinition } from "../../../src/api/crd.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { DemoClient } from "../../../src/demo/tools/tool.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { type ServedApi, serveEmbeddedApi } from "../../../src/demo/kube_api/serve.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { PROVIDERS } from "../../../src/providers/index.ts";

const CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
/** The path of the ExternalDatabases in the default namespace. */
export const DATABASES = "/apis/crd.my.domain/v1/namespaces/default/externaldatabases";
/** The default spec of test resources. */
export const SPEC: ExternalDatabaseSpec = { engine: "postgres", version: "14.2", sizeGb: 20 };

/** A cluster with the ExternalDatabase CRD, and a cloud. Declare it with `await using`. */
export class Fixture {
  private constructor(
    readonly served: ServedApi,
    readonly cloud: SimulatedCloud,
    readonly cloudUrl: string,
    readonly directory: string,
    readonly close: () => Promise<void>,
  ) {}

  static async open(): Promise<Fixture> {
    const served = await serveEmbeddedApi();
    const cloud = new SimulatedCloud({
      clock: systemClock,
      random: systemRandom,
      latencyMs: 0,
      provisionMs: 0,
      readLagMs: 0,
    });
    const server = serveCloud(cloud);
    const directory = await Deno.makeTempDir();
    const fixture = new Fixture(served, cloud, server.url, directory, async () => {
      await server.close();
      await served.close();
      await Deno.remove(directory, { recursive: true });
    });
    await Deno.writeTextFile(`${directory}/kubeconfig`, served.kubeconfig());
    await fixture.api("POST", CRDS, customResourceDefinition());
    return fixture;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get kubeconfig(): string {
    return `${this.directory}/kubeconfig`;
  }

  /** Creates a class, installing the class CRD if necessary. */
  async addClass(name: string, spec: object): Promise<void> {
    if ((await this.api("GET", CRDS)).items.length === 1) {
      await this.api("POST", CRDS, classResourceDefinition(PROVIDERS));
    }
    await this.api("POST", `/apis/${API_VERSION}/${CLASS_PLURAL}`, {
      metadata: { name },
      spec: { provider: "http", ...spec },
    });
  }

  /** Sends a request to the cluster and returns the response body. */
  // deno-lint-ignore no-explicit-any
  api(method: string, path: string, body?: unknown): Promise<any> {
    return new DemoClient(this.served.url).request(method, path, body);
  }

  /** Adds a resource to the default namespace. */
  async put(name: string, { spec }: { readonly spec?: Partial<ExternalDatabaseSpec> } = {}): Promise<void> {
    await this.api("POST", DATABASES, {
      apiVersion: API_VERSION,
      kind: KIND,
      metadata: { name },
      spec: { ...SPEC, ...spec },
    });
  }

  /** Writes a temporary file and returns its path. */
  async file(text: string, name = "manifests.yaml"): Promise<string> {
    const path = `${this.directory}/${name}`;
    await Deno.writeTextFile(path, text);
    return path;
  }
}
