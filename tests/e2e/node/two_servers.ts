/** A default class that lists a PostgreSQL 15 server and a 17 server, and a client for them. */
import { IS_DEFAULT_CLASS } from "../../../src/api/constants.ts";
import { client } from "../deploy/support.ts";
import { succeeds } from "../support/helm.ts";
import { SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { classManifest, classReaches } from "../support/namespace.ts";
import { addPostgres, installChart } from "./cluster.ts";

/** Returns the superuser's URI for one of the servers. */
export function adminUri(major: 15 | 17, database = "postgres"): string {
  return `postgres://postgres:trial-only@postgres-${major}.${SYSTEM}.svc:5432/${database}`;
}

/** Runs SQL in a server's pod and returns the output. */
export async function psql(kube: Kube, uri: string, text: string): Promise<string> {
  const command = ["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", uri];
  const exec = ["exec", "-i", "-n", SYSTEM, "deployment/postgres-17", "--", ...command];
  return (await succeeds(kube.kubectlWith({ stdin: text }, ...exec))).trim();
}

/** Installs the operator and creates the class `postgres`. Disposal deletes the class, and the servers with their data. */
export async function installTwoServers(kube: Kube): Promise<AsyncDisposable> {
  await installChart(kube, "--set=replicas=1");
  const single = await Promise.all([addPostgres(kube, 15), addPostgres(kube, 17)]);
  // One server belongs in one class.
  await client(kube).ok(`delete edbclass ${single.join(" ")}`);
  const secret = { name: "two-servers", namespace: SYSTEM };
  await client(kube).ok(
    "apply -f -",
    {
      apiVersion: "v1",
      kind: "Secret",
      metadata: secret,
      stringData: { servers: `${adminUri(15)}\n${adminUri(17)}` },
    },
    classManifest("postgres", { provider: "postgres", credentialsSecretRef: secret }, {
      [IS_DEFAULT_CLASS]: "true",
    }),
  );
  await classReaches(kube, "postgres", "Ready", "True/Available");
  return {
    async [Symbol.asyncDispose]() {
      await client(kube).ok("delete edbclass postgres --wait=false");
      await client(kube).ok(`delete deployments ${single.join(" ")} -n ${SYSTEM} --cascade=foreground`);
    },
  };
}
