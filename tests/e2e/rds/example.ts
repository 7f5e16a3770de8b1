/**
 * Runs the operator with the class of examples/rds.yaml against the RDS emulator.
 *
 * @module
 */
import { assert } from "@std/assert";
import { awsProtocol, type AwsRequest, FaultProxy } from "../../support/fault_proxy.ts";
import { CLASSES, RESOURCES, SECRETS, TestCluster } from "../providers/cluster.ts";
import { parseManifests, ROOT } from "../support/helm.ts";
import type { RdsInstance, RdsServer } from "../support/rds.ts";
import { Administrator } from "./administrator.ts";
import { KEYS } from "./support.ts";

/** The spec of a database in the example class. */
export const SPEC = { className: "rds", engine: "postgres", version: "16", sizeGb: 20 };

/** An operator whose AWS requests pass through a proxy. */
export class ExampleCluster {
  private constructor(
    readonly cluster: TestCluster,
    readonly proxy: FaultProxy<AwsRequest>,
    readonly admin: Administrator,
    private readonly region: string,
  ) {}

  static async start(server: RdsServer, region: string): Promise<ExampleCluster> {
    const cluster = await TestCluster.open();
    const metadata = { name: "account" };
    await cluster.request("POST", SECRETS, { apiVersion: "v1", kind: "Secret", metadata });
    await cluster.setCredentials(KEYS);
    await cluster.restart();
    return new ExampleCluster(
      cluster,
      new FaultProxy(server.port, awsProtocol),
      new Administrator(server, region),
      region,
    );
  }

  /** Applies the manifests in a file, and points a class at the emulator. */
  async apply(path: string): Promise<void> {
    for (const manifest of parseManifests(await Deno.readTextFile(`${ROOT}${path}`))) {
      const isClass = manifest.kind === "ExternalDatabaseClass";
      if (isClass) {
        manifest.spec.credentialsSecretRef = { name: "account", namespace: "default" };
        Object.assign(manifest.spec.parameters, {
          ...await this.admin.network(manifest.spec.parameters.subnetGroup),
          region: this.region,
          endpointUrl: this.proxy.url,
          readLagSeconds: "0",
          effectBoundSeconds: "2",
        });
      }
      await this.cluster.request("POST", isClass ? CLASSES : RESOURCES, manifest);
    }
  }

  /** Returns the only instance that is tagged with a resource's name. */
  async instance(name: string): Promise<RdsInstance> {
    const found = await this.admin.tagged(name);
    assert(found.length === 1, `${name} has ${found.length} instances`);
    return found[0]!;
  }

  /** Returns the parameters of the requests with this action that reached the emulator. */
  requests(action: string): URLSearchParams[] {
    return this.proxy.requests.filter((request) => request.action === action).map((r) => r.parameters);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
    await this.proxy.close();
  }
}
