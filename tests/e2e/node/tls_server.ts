/** PostgreSQL servers with certificates, in pods that the test's own process can reach too. */
import { client } from "../deploy/support.ts";
import { makeCertificates } from "../support/certificates.ts";
import { parseManifests, ROOT, succeeds } from "../support/helm.ts";
import { SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { until } from "../support/namespace.ts";
import { run } from "../support/process.ts";
import { POD_TIMEOUT_MS } from "./cluster.ts";

/**
 * Creates the TLS Secret `server`, with a wildcard certificate for the Services in the operator's namespace.
 * Returns the path of the CA's certificate file.
 */
export async function issueCertificate(kube: Kube): Promise<string> {
  const dir = await Deno.makeTempDir({ dir: kube.dir });
  await makeCertificates(dir, `DNS:*.${SYSTEM}.svc`);
  await client(kube).ok(
    `create secret tls server -n ${SYSTEM} --cert=${dir}/server.crt --key=${dir}/server.key`,
  );
  return `${dir}/ca.crt`;
}

/** Starts a copy of the quickstart's server. Call {@linkcode issueCertificate} first. */
export async function startTlsServer(kube: Kube, name: string, major: number) {
  const admin = client(kube);
  const example = await Deno.readTextFile(`${ROOT}examples/quickstart/postgres.yaml`);
  const objects = parseManifests(example.replaceAll("trial-postgres", name));
  const { volumes, containers: [container] } =
    objects.find(({ kind }) => kind === "Deployment")!.spec.template.spec;
  volumes.push({ name: "tls", secret: { secretName: "server", defaultMode: 0o640 } });
  container.volumeMounts.push({ name: "tls", mountPath: "/tls" });
  container.image = `postgres:${major}`;
  container.args = ["--ssl=on", "--ssl_cert_file=/tls/tls.crt", "--ssl_key_file=/tls/tls.key", "--fsync=off"];
  await admin.ok("apply -f -", ...objects);

  const HOST = `${name}.${SYSTEM}.svc`;
  const ADMIN_URI = `postgres://postgres:trial-only@${HOST}/postgres`;
  // Only pods can resolve the Service's name.
  const PGHOSTADDR = await admin.ok(`get service ${name} -n ${SYSTEM} -o jsonpath={.spec.clusterIP}`);
  const env = { HOST, PORT: "5432", ADMIN_URI, PGHOSTADDR };
  const responds = async () => (await run("pg_isready", ["-d", ADMIN_URI], { env })).code === 0;
  await until(`${name} responds`, responds, POD_TIMEOUT_MS);
  return {
    address: `${HOST}:5432`,
    /** The variables with which the guides' commands reach this server. */
    env,
    /** Runs statements as the superuser. */
    sql: async (text: string) => (await succeeds(run("psql", ["-XAtc", text, ADMIN_URI], { env }))).trim(),
    /** Removes the pod with its data. */
    destroy: () => admin.ok(`delete deployment ${name} -n ${SYSTEM} --cascade=foreground`),
  };
}
