/** Backends on this machine for the providers that have no server image. */
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { objectsOn } from "../mysql/support.ts";
import { DEFAULT_TIMING, KEYS, REGION } from "../rds/support.ts";
import { applyAll } from "../support/helm.ts";
import { SYSTEM } from "../support/installed.ts";
import { startMysql } from "../support/mysql.ts";
import { classManifest, type Namespace } from "../support/namespace.ts";
import { fastCloud } from "../support/operator.ts";
import { startRds } from "../support/rds.ts";

interface Provider {
  readonly name: string;
  readonly port: number;
  readonly parameters?: Record<string, string>;
  readonly credentials: Record<string, string>;
  readonly spec: Record<string, string>;
  /** Lists what exists at the provider. */
  readonly leftovers: () => readonly unknown[] | Promise<readonly unknown[]>;
}

/** Starts the backends on 127.0.0.1. `stack` stops them. */
export async function startProviders(stack: AsyncDisposableStack): Promise<Provider[]> {
  const cloud = fastCloud();
  const { url } = stack.adopt(serveCloud(cloud, { tokens: () => ["token"] }), (server) => server.close());
  const mariadb = stack.use(await startMysql("mariadb"));
  const rds = stack.adopt(await startRds(DEFAULT_TIMING), (server) => server.stop());
  return [{
    name: "http",
    port: Number(new URL(url).port),
    parameters: { url },
    credentials: { token: "token" },
    spec: {},
    leftovers: () => cloud.databases(),
  }, {
    name: "mysql",
    port: mariadb.port,
    // mysql/driver.ts patches the driver so that it can verify a certificate for an IP address. Using
    // verify-full checks that the patch still works in the image's minified code.
    credentials: {
      servers: mariadb.url("sslmode=verify-full"),
      "ca.crt": await Deno.readTextFile(mariadb.caFile),
    },
    spec: { engine: "mariadb", version: mariadb.version, recoveryWindow: "0s" },
    leftovers: () => objectsOn(mariadb),
  }, {
    name: "aws-rds",
    port: rds.port,
    parameters: { region: REGION, endpointUrl: rds.url, effectBoundSeconds: "2", readLagSeconds: "0" },
    credentials: KEYS,
    spec: { version: "16" },
    leftovers: () => rds.instances(),
  }];
}

/** Creates the provider's class and a resource of that class, and waits until the resource is Ready. */
export async function provisionOn(namespace: Namespace, { name, parameters, credentials, spec }: Provider) {
  await applyAll(namespace.kube, [
    { apiVersion: "v1", kind: "Secret", metadata: { name, namespace: SYSTEM }, stringData: credentials },
    classManifest(name, { provider: name, parameters, credentialsSecretRef: { name } }),
  ]);
  await namespace.provision(name, { ...spec, className: name, connectionSecretRef: {} });
}
