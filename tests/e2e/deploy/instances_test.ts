/** Follows the guide from one release to two, each with its own permissions, and tries releases that overlap. @module */
import { dirname } from "node:path";
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { CLASS_FINALIZER, IS_DEFAULT_CLASS } from "../../../src/api/constants.ts";
import { shellEnv } from "../../docs/run.ts";
import { newServer, OPERATOR, sql } from "../postgres/support.ts";
import { startDeployed } from "../support/deployed.ts";
import { applyAll, CHART, helm, succeeds } from "../support/helm.ts";
import { assertCleanExit, JOB_NAMESPACE, NAME, startTenantKube, SYSTEM } from "../support/installed.ts";
import { operatorJobs } from "../support/local_jobs.ts";
import { CLASSES, classManifest, classReaches, Namespace, request } from "../support/namespace.ts";
import { installPlugin } from "../support/plugin.ts";
import { runOrThrow } from "../support/process.ts";
import { startS3 } from "../support/s3.ts";
import { STOCK } from "../support/server_settings.ts";
import { inOrder } from "../support/steps.ts";
import { client, documentedCommands, shell } from "./support.ts";

const [LIMIT_FIRST, _awaitRollout, LABEL, INSTALL_SECOND, CHECK] = documentedCommands(
  "docs/tasks/administrator/scale-up.md",
)
  .map((command) => command.replace("REGISTRY", "registry.example"));

Deno.test("an administrator hands a class to a second release", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const [kube, s3] = [stack.use(await startTenantKube()), stack.use(await startS3())];
  const admin = client(kube);
  const env = {
    ...shellEnv(await installPlugin(kube.dir), dirname(kube.kubectlBin)),
    KUBECONFIG: kube.kubeconfig,
  };
  const start = async (name: string) =>
    stack.use(await startDeployed(kube, SYSTEM, name, {}, operatorJobs(kube.dir)));
  await succeeds(helm(["install", NAME, CHART, "-n", SYSTEM, "--create-namespace"], kube));
  await admin.ok("wait --for=condition=Established crd --all");
  let first = await start(NAME);

  async function newTeam(namespace: string, className: string, bucketSecret: string, isDefault: boolean) {
    const [server, bucket] = [stack.use(await newServer(18, STOCK)), await s3.newBucket()];
    const [credentialsSecretRef, secretRef] = [`${className}-servers`, bucketSecret].map((name) => ({
      namespace: SYSTEM,
      name,
    }));
    const backups = { url: bucket.url, secretRef, verifyInterval: "0s" };
    await applyAll(kube, [
      {
        apiVersion: "v1",
        kind: "Secret",
        metadata: credentialsSecretRef,
        stringData: { servers: server.urlOf(OPERATOR) },
      },
      { apiVersion: "v1", kind: "Secret", metadata: secretRef, stringData: bucket.secret },
      classManifest(className, { provider: "postgres", credentialsSecretRef, backups }, {
        [IS_DEFAULT_CLASS]: `${isDefault}`,
      }),
    ]);
    const ns = new Namespace(kube, namespace);
    await ns.provision("orders", { version: "18", ...!isDefault && { className } });
    const secret = (await ns.secret("orders-connection"))!;
    const query = (text: string) => sql({ urlOf: () => secret.uri! }, text);
    await query("CREATE TABLE t AS SELECT 1 AS n");
    const edb = (line: string) =>
      runOrThrow("sh", ["-c", `kubectl edb ${line} -n ${namespace}`], { env, timeoutMs: 300_000 });
    return { className, ns, secret, query, edb };
  }
  const a = await newTeam("team-a", "postgres", "backups", false);
  const b = await newTeam("team-b", "analytics", "analytics-backups", true);

  async function assertRefused(command: string, values: string): Promise<void> {
    const state = () => admin.ok("get deployments,clusterrolebindings,rolebindings,namespaces -A -o json");
    const before = await state();
    const { stderr } = await helm(
      [...command.split(" "), CHART, "--take-ownership", `--set=${values}`],
      kube,
    );
    assertMatch(stderr, /This release overlaps/, `${values}: ${stderr}`);
    assertEquals(await state(), before);
  }
  const [third, separate] = ["install third -n=default", "operator.instance=third,namespaces={elsewhere}"];

  await step("no release can join a cluster-wide one", () => assertRefused(third, separate));

  await step("the first release gives up a namespace and a class's Secrets", async () => {
    await b.ns.patch("orders", { spec: { className: b.className } });
    await admin.ok(`annotate edbclass analytics ${IS_DEFAULT_CLASS}-`);
    await assertCleanExit(first);
    await shell(kube, LIMIT_FIRST!);
    await admin.ok(
      'patch edbclass postgres --type=merge -p {"metadata":{"finalizers":["in-use.db.my.domain/gone"]}}',
    );
    first = await start(NAME);
    await classReaches(kube, b.className, "Ready", "False/CredentialsMissing");
  });

  const check = (flags = "") => runOrThrow("sh", ["-c", `${CHECK} ${flags}`], { env, timeoutMs: 300_000 });

  await step("the guide's check fails while the label names no running release", async () => {
    await shell(kube, LABEL!);
    await assertRejects(() => check("--timeout=3s"));
  });

  await step(
    "after the handover, the Secrets and rows stay, and each operator backs up and restores",
    async () => {
      await shell(kube, INSTALL_SECOND!);
      const second = await start(`analytics-${NAME}`);
      await b.ns.waitFor("orders", ({ status }) => status?.transfer?.phase === "Complete");
      await check();
      for (const { className, ns, secret, query, edb } of [a, b]) {
        await classReaches(kube, className, "Ready", "True/Available");
        await edb("backup orders");
        await query("DELETE FROM t");
        await edb("restore orders --from=backup/latest --yes");
        assertEquals([await query("TABLE t"), await ns.secret("orders-connection")], [[{ n: 1 }], secret]);
        await classReaches(kube, className, "Configured", "True/Configured");
        assertEquals((await request(kube, "GET", `${CLASSES}/${className}`)).body.metadata.finalizers, [
          CLASS_FINALIZER,
        ]);
      }
      await assertCleanExit(second);
    },
  );

  await step("Helm refuses each overlap before it changes anything", async () => {
    await assertRefused(third, "namespaces={elsewhere}");
    await assertRefused(third, `${separate},operator.instance=analytics`);
    await assertRefused(third, `${separate},namespaces={elsewhere,team-b}`);
    await assertRefused(third, `${separate},jobs.namespace=${JOB_NAMESPACE}`);
    await assertRefused("install analytics -n=default", `${separate},jobs.enabled=false`);
    await assertRefused(`upgrade ${NAME} -n=${SYSTEM}`, "replicas=2"); // This drops its list of namespaces.
  });

  await step("a reinstallation and a rollback work", async () => {
    await succeeds(helm(["uninstall", "analytics", "-n", SYSTEM], kube));
    await shell(kube, INSTALL_SECOND!);
    await shell(kube, LIMIT_FIRST!);
    await succeeds(helm(["rollback", NAME, "-n", SYSTEM], kube));
  });
});
