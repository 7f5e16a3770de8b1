/** Runs `kubectl edb copy` and `restore` with a tenant's rights, and follows their guide. */
import { dirname } from "node:path";
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { API_VERSION, KIND } from "../../../src/api/constants.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { read } from "../../docs/support.ts";
import { replacedDatabasesIn, replacedIn } from "../../support/points.ts";
import { client } from "../deploy/support.ts";
import { ROOT, succeeds } from "../support/helm.ts";
import type { Kube } from "../support/kube.ts";
import { JOB_NAMESPACE } from "../support/installed.ts";
import { GATE } from "../support/local_jobs.ts";
import { Namespace, request } from "../support/namespace.ts";
import { run } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { POD_TIMEOUT_MS } from "./cluster.ts";
import { adminUri, psql } from "./two_servers.ts";

const GUIDE = "docs/tasks/developer/copy-and-restore.md";
const SPEC = {
  engine: "postgres",
  version: "17",
  sizeGb: 2,
  users: [{ name: "reader", access: "ReadOnly" }],
};

/** Stands in for kubectl, and kills the plugin after its first change whose command line matches `KILL_AFTER`. */
const killer = (kubectl: string) =>
  `#!/bin/bash\n[[ "$*" =~ \${KILL_AFTER:-^$} ]] || exec ${kubectl} "$@"\n${kubectl} "$@" && kill -KILL $PPID\n`;

/** Runs the steps. Call `installTwoServers` first. Run this last, because it edits the class `postgres`. */
export async function restores(t: Deno.TestContext, kube: Kube, bin: string): Promise<void> {
  const step = inOrder(t);
  const admin = client(kube);
  const namespace = await Namespace.create(kube);
  await namespace.kubectl("create rolebinding tenant --clusterrole=edit --user=tenant");
  await Deno.writeTextFile(`${bin}/kubectl`, killer(kube.kubectlBin), { mode: 0o755 });
  const config = JSON.parse(await admin.ok("config view --raw --minify -o=json"));
  config.users[0].user.as = "tenant";
  config.contexts[0].context.namespace = namespace.name;
  await Deno.writeTextFile(`${kube.dir}/tenant`, JSON.stringify(config));
  const env = {
    ...shellEnv(bin, dirname(kube.kubectlBin)),
    KUBECONFIG: `${kube.dir}/tenant`,
    HOME: kube.dir,
  };
  const edb = (line: string, { KILL_AFTER = "", stdin = "" } = {}) =>
    run(kube.kubectlBin, ["edb", ...line.split(" ")], {
      env: { ...env, KILL_AFTER },
      stdin,
      timeoutMs: POD_TIMEOUT_MS,
    });
  const follow = async (heading: string) => {
    const part = (await read(GUIDE)).split(/^#+ /m).find((part) => part.startsWith(`${heading}\n`));
    await runDocument(GUIDE, part!, { directory: ROOT, env });
  };
  const applyManifest = () =>
    admin.ok(`apply -n ${namespace.name} -f -`, {
      apiVersion: API_VERSION,
      kind: KIND,
      metadata: { name: "orders" },
      spec: SPEC,
    });
  const uri = async (secret: string) => (await namespace.secret(secret))!.uri!;
  const query = async (text: string, secret = "orders-connection") =>
    await psql(kube, await uri(secret), text);
  const names = async () =>
    (await namespace.list()).filter(({ metadata }) => !metadata.deletionTimestamp).map(({ metadata }) =>
      metadata.name
    );
  const editClass = (allowed: object | null) =>
    admin.ok(`patch edbclass postgres --type=merge -p ${JSON.stringify({ spec: { allowed } })}`);
  /** Returns what a restore must leave as it is. */
  const identity = async () => {
    const { spec, status } = await namespace.ready("orders");
    return [
      spec,
      status!.providerId,
      status!.policies,
      await names(),
      await namespace.kubectl("get secrets -o json"),
    ];
  };
  const RESTORE = "restore orders --from=orders-before";
  await applyManifest();
  await namespace.ready("orders");
  await query("CREATE TABLE items AS SELECT 42 AS n");

  const [owner, reader] = [await uri("orders-connection"), await uri("orders-reader")];

  await step("the guide restores a copy and undoes that, in a class that allows only Delete", async () => {
    await follow("Make a copy");
    assertMatch(await succeeds(edb("status orders --verbose")), /orders-before +Copy +\d{4}-/);
    await editClass({ deletionPolicies: ["Delete"] });
    await psql(kube, owner, "UPDATE items SET n = 43");
    const before = await identity();
    for (const stdin of ["", "n\n"]) assertEquals((await edb(RESTORE, { stdin })).code, 1);
    assertEquals(replacedIn((await namespace.ready("orders")).status), undefined);

    await follow("Restore");
    assertEquals(await psql(kube, reader, "TABLE items"), "42");
    await follow("Undo a restore");
    const [undone] = replacedDatabasesIn((await namespace.ready("orders")).status);
    assertEquals(await psql(kube, adminUri(17, undone!), "TABLE items"), "42");
    assertEquals(await psql(kube, reader, "TABLE items"), "43");
    assertEquals(await identity(), before);
  });

  await step(
    "the operator finishes a restore whose plugin is killed, and a client keeps its Secret",
    async () => {
      await psql(kube, owner, "DROP TABLE items");
      const before = await identity();
      const session = assertRejects(
        () => psql(kube, owner, "SELECT pg_sleep(600)"),
        Error,
        "terminating connection",
      );
      const { code, stderr } = await edb(RESTORE, { stdin: "y\n", KILL_AFTER: "^patch.*generation" });
      assert(code !== 0 && code !== 1, stderr);
      await applyManifest();
      await namespace.waitFor("orders", ({ status }) => status?.transfer?.phase === "Complete");
      await session;
      assertEquals(await psql(kube, owner, "UPDATE items SET n = n RETURNING n"), "42");
      assertEquals(await psql(kube, reader, "TABLE items"), "42");
      assertEquals(await identity(), before);
      assertEquals(replacedIn((await namespace.ready("orders")).status)!.length, 2);
    },
  );

  await step("a restore whose pod is evicted gets another attempt", async () => {
    await query(GATE, "orders-before-connection");
    await psql(kube, adminUri(17), "CREATE ROLE hold");
    const restoring = edb(`${RESTORE} --yes`);
    await namespace.waitFor("orders", ({ status }) => status?.transfer?.phase === "Filling");
    const name = await admin.ok(`get pods -n ${JOB_NAMESPACE} -o jsonpath={.items[0].metadata.name}`);
    const eviction = await request(
      kube,
      "POST",
      `/api/v1/namespaces/${JOB_NAMESPACE}/pods/${name}/eviction`,
      {
        apiVersion: "policy/v1",
        kind: "Eviction",
        metadata: { name },
      },
    );
    assertEquals(eviction.status, 201);
    await namespace.waitFor("orders", ({ status }) => status?.transfer?.phase === "Queued");
    await psql(kube, adminUri(17), "DROP ROLE hold");
    const { code, stderr } = await restoring;
    assertEquals([code, await query("TABLE gated")], [0, "1"], stderr);
    assertMatch(stderr, /Evict/);
  });

  await step("a copy that is applied again from a backup has its own data and time", async () => {
    const saved = await namespace.ready("orders-before");
    await query("UPDATE items SET n = 43");
    await namespace.kubectl("delete edb orders-before");
    await namespace.applyFromBackup(saved);
    const { status } = await namespace.ready("orders-before");
    assertEquals([await query("TABLE items", "orders-before-connection"), status!.copiedFrom!.time], [
      "42",
      saved.status!.copiedFrom!.time,
    ]);
    await query("UPDATE items SET n = 42");
  });

  await editClass(null);
  await namespace.deleteAll();
  await admin.ok(`delete namespace ${namespace.name} --wait=false`);
}
