/** Runs the guide to sharing an RDS instance. A real PostgreSQL server stands in for the emulator's instance. @module */
import { dirname } from "node:path";
import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { literal } from "../../../src/providers/postgres/statements.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { readSection } from "../../docs/support.ts";
import { PROFILES, startProfile } from "../postgres/profiles.ts";
import { logsIn, sql } from "../postgres/support.ts";
import { CLASSES, SECRETS, TestCluster } from "../providers/cluster.ts";
import { findBinary } from "../support/kube.ts";
import { startRds } from "../support/rds.ts";
import { LONG } from "../../support/long.ts";

const GUIDE = "docs/tasks/administrator/use-rds.md";
const SYSTEM = "externaldatabase-system";

Deno.test("an RDS resource's Secret backs a class, also after a rotation", { ignore: !LONG }, async () => {
  await using stack = new AsyncDisposableStack();
  const rds = stack.adopt(await startRds(), (rds) => rds.stop());
  const server = stack.use(await startProfile({ ...PROFILES["RDS 15 as the master user"], major: 16 }));
  await sql(server, "CREATE DATABASE app OWNER master");

  let password: string | null = null;
  let running = true;
  const mirroring = (async () => {
    for (; running; await delay(100)) {
      const [instance] = await rds.instances();
      if (!instance?.password || instance.password === password) continue;
      await rds.set(instance.identifier, { address: "127.0.0.1" });
      await sql(server, `ALTER ROLE master PASSWORD ${literal(instance.password)}`);
      password = instance.password;
    }
  })();
  stack.defer(() => {
    running = false;
    return mirroring;
  });

  const cluster = stack.use(await TestCluster.open());
  await cluster.request("POST", SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { name: "account" } });
  await cluster.setCredentials({ AWS_ACCESS_KEY_ID: "testing", AWS_SECRET_ACCESS_KEY: "testing" });
  await cluster.request("POST", "/api/v1/namespaces", {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: SYSTEM },
  });
  await cluster.request("POST", CLASSES, {
    apiVersion: "crd.my.domain/v1",
    kind: "ExternalDatabaseClass",
    metadata: { name: "rds" },
    spec: {
      provider: "aws-rds",
      credentialsSecretRef: { name: "account", namespace: "default" },
      parameters: {
        region: "us-east-1",
        endpointUrl: rds.url,
        port: `${server.port}`,
        masterUsername: "master",
        readLagSeconds: "0",
        effectBoundSeconds: "3",
      },
    },
  });
  await cluster.restart();
  const env = { ...shellEnv(dirname(await findBinary("kubectl"))), KUBECONFIG: cluster.kubeconfig };
  await runDocument(GUIDE, await readSection(GUIDE, "Share an instance"), { directory: cluster.dir, env });
  assertEquals((await rds.instances()).map(({ deletionProtection }) => deletionProtection), [true]);

  const first = password;
  await cluster.request("PATCH", `/apis/crd.my.domain/v1/namespaces/${SYSTEM}/externaldatabases/shared`, {
    metadata: { annotations: { [ANNOTATION.rotatePassword]: "1" } },
  });
  await cluster.until("the new password", () => password !== first);
  await sql(server, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'master'");
  await cluster.create("later", { className: "shared" });
  for (const name of ["wiki", "later"]) {
    const secret = await cluster.secret(name);
    assert(await logsIn(server, secret["username"]!, secret["password"]!));
  }
});
