/** Runs the operator with PostgreSQL 15 and 18, local Jobs and the plugin. @module */
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { generateX25519Identity } from "age-encryption";
import { LocalJobs } from "../../../src/kube/local_jobs/jobs.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { shellEnv } from "../../docs/run.ts";
import { tempDirectory } from "../../support/subprocess.ts";
import { Reader } from "../docs/reader.ts";
import { newServer, OPERATOR } from "../postgres/support.ts";
import { CLASSES, SECRETS } from "../providers/cluster.ts";
import { findBinary } from "../support/kube.ts";
import { CLIENTS_PATH } from "../support/local_jobs.ts";
import { installPlugin } from "../support/plugin.ts";
import { DATABASES, startOperator } from "./operator.ts";

/** Starts them, and waits until the resource `shop` is Ready on the older server. `stack` stops them. */
export async function startShop(stack: AsyncDisposableStack) {
  const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
  const [old, next] = await Promise.all([use(newServer(15)), use(newServer(18))]);
  const { path: directory } = await use(tempDirectory());
  const jobs = stack.use(
    new LocalJobs({ clock: systemClock, searchPath: CLIENTS_PATH, temporaryFolder: tmpdir() }),
  );
  const operator = await use(startOperator(jobs));
  const env = shellEnv(await installPlugin(directory), dirname(await findBinary("kubectl")));
  const reader = new Reader({ directory, env: { ...env, KUBECONFIG: operator.kubeconfig } });
  const create = (path: string, kind: string, name: string, spec: object) =>
    operator.kube("POST", path, { apiVersion: "crd.my.domain/v1", kind, metadata: { name }, spec });
  await operator.kube("POST", SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "servers" },
    data: { servers: btoa([old, next].map((server) => server.urlOf(OPERATOR)).join("\n")) },
  });
  await create(CLASSES, "ExternalDatabaseClass", "postgres", {
    provider: "postgres",
    credentialsSecretRef: { name: "servers" },
  });
  const spec = { className: "postgres", engine: "postgres", version: "15", sizeGb: 1 };
  await create(DATABASES, "ExternalDatabase", "shop", spec);
  await reader.ready("shop");
  /** Gives the class a bucket, and returns its URL. */
  const addBucket = async () => {
    const data = { ageIdentity: btoa(await generateX25519Identity()) };
    await operator.kube("POST", SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "key" },
      data,
    });
    await Deno.mkdir(`${directory}/bucket`);
    const backups = { url: `file://${directory}/bucket`, secretRef: { name: "key" } };
    await operator.kube("PATCH", `${CLASSES}/postgres`, { spec: { backups } });
    return backups.url;
  };
  return { operator, reader, jobs, old, next, addBucket };
}
