/** Runs the operator with each of the chart's options for restricting its permissions. */
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { awaitCrdDeletion } from "../support/crd.ts";
import { applyAll, CHART, exampleValues, helm, succeeds } from "../support/helm.ts";
import {
  assertCleanExit,
  createDatabase,
  HTTP_PROVIDER,
  installOperator,
  NAME,
  startTenantKube,
  SYSTEM,
} from "../support/installed.ts";
import { apply, conditionOf, fastCloud, manifest, messageOf, read } from "../support/operator.ts";
import { inOrder } from "../support/steps.ts";
import { client, shell } from "./support.ts";
import { classManifest } from "../support/namespace.ts";
import { terminate } from "../operator/support.ts";

const SECRETS_IN_TEAM_A = "--set=connectionSecrets.scope=named,connectionSecrets.namespaces={team-a}";

Deno.test("restricted installations", { ignore: !LONG }, async (t) => {
  await using kube = await startTenantKube();
  await using stack = new AsyncDisposableStack();
  const step = inOrder(t);
  const admin = client(kube);
  const cloud = fastCloud();
  const token = "class-token-1";
  const openServer = stack.adopt(serveCloud(cloud), (server) => server.close());
  const tokenServer = stack.adopt(serveCloud(cloud, { tokens: () => [token] }), (server) => server.close());
  const install = async (url: string, ...flags: string[]) =>
    stack.adopt(await installOperator(kube, url, ...flags), (operator) => operator.end());
  const installForClasses = () => install(tokenServer.url, exampleValues("classes"), SECRETS_IN_TEAM_A);

  await step("the operator ignores resources outside its namespaces", async () => {
    const operator = await install(openServer.url, HTTP_PROVIDER, "--set=namespaces={team-a}");
    await apply(kube, manifest("team-b", "orders", { connectionSecretRef: {} }));
    await createDatabase(kube, "team-a", "orders");
    await createDatabase(kube, "team-a", "invoices");
    assertEquals((await read(kube, "team-b", "orders"))?.status?.conditions, undefined);
    assertEquals(cloud.databases().length, 2);
    await assertCleanExit(operator);
  });

  await step("the commands in values.yaml free a listed namespace that was deleted", async () => {
    await admin.ok("create namespace doomed");
    const operator = await install(openServer.url, HTTP_PROVIDER, "--set=namespaces={team-a,doomed}");
    await createDatabase(kube, "doomed", "orders");
    // Kubernetes empties a namespace in no particular order. This is the worst one.
    await admin.ok("delete rolebindings --all -n doomed");
    await admin.ok("delete namespace doomed --wait=false");
    await operator.line((line) => /forbidden.*externaldatabases.*doomed/.test(line));
    const upgrade = (...flags: string[]) =>
      helm(["upgrade", NAME, CHART, "-n", SYSTEM, "--reuse-values", ...flags], kube);
    assertStringIncludes((await upgrade()).stderr, "being terminated");

    const values = await Deno.readTextFile(`${CHART}/values.yaml`);
    for (const command of values.match(/(?<=^# {3})kubectl .*/gm)!) {
      await shell(kube, command.replace("NAMESPACE", "doomed"));
    }
    assertEquals(cloud.databases().length, 2);
    await succeeds(upgrade("--set=namespaces={team-a}"));
    await terminate(operator);
  });

  await step("no database is created until the operator has permission to write its Secret", async () => {
    const operator = await install(openServer.url, HTTP_PROVIDER, SECRETS_IN_TEAM_A);
    await createDatabase(kube, "team-a", "payments");
    const reportsDenial = async () => {
      const resource = await read(kube, "team-b", "orders");
      return conditionOf(resource, "Ready").endsWith("/SecretPending") &&
        /cannot (get|create).*secrets/.test(messageOf(resource, "Ready"));
    };
    await eventually("the resource reports the API server's error", reportsDenial, 30_000, 50);
    assertEquals(cloud.databases().length, 3);
    await admin.ok(
      `create rolebinding secrets -n team-b --clusterrole=${NAME}-connections --serviceaccount=${SYSTEM}:${NAME}`,
    );
    await createDatabase(kube, "team-b", "orders");
    await admin.ok("delete edb --all -A --timeout=30s");
    assertEquals(cloud.databases(), []);
    await terminate(operator);
  });

  await step("a reconcile replaces a deleted Secret that the operator may not watch", async () => {
    const operator = await install(openServer.url, HTTP_PROVIDER, SECRETS_IN_TEAM_A);
    await createDatabase(kube, "team-a", "leaked");
    const password = () => admin.ok("get secret leaked-connection -n team-a -o jsonpath={.data.password}");
    const leaked = await password();
    await admin.ok("delete secret leaked-connection -n team-a");
    await admin.ok("annotate edb leaked -n team-a db.my.domain/reconcile=1");
    await admin.ok("wait --for=create secret/leaked-connection -n team-a");
    assertNotEquals(await password(), leaked);
    await admin.ok("delete edb leaked -n team-a --timeout=30s");
    await terminate(operator);
  });

  await step("classSecrets gives the operator access to the credentials of a class", async () => {
    await admin.ok(`create secret generic class-standard -n ${SYSTEM} --from-literal=token=${token}`);
    const spec = {
      provider: "http",
      parameters: { url: tokenServer.url },
      credentialsSecretRef: { name: "class-standard" },
    };
    await applyAll(kube, [classManifest("standard", spec, { "db.my.domain/is-default-class": "true" })]);
    const operator = await installForClasses();
    await createDatabase(kube, "team-a", "reports");
    const { status } = (await read(kube, "team-a", "reports"))!;
    assertEquals(status?.className, "standard");
    assertStringIncludes(status?.account ?? "", "simulated");
    assert(!operator.out.includes(token));
    await terminate(operator);
  });

  await step(
    "if the CRD is deleted while the operator is down, it retains and logs the database on restart",
    async () => {
      const crd = "crd/externaldatabases.crd.my.domain";
      await admin.ok(`delete ${crd} --wait=false`);
      const { stderr } = await admin.run(`wait --for=delete ${crd} --timeout=3s`);
      assertStringIncludes(stderr, "timed out", "the finalizer must block the deletion");
      const operator = await installForClasses();
      await awaitCrdDeletion(kube, admin.ok(`wait --for=delete ${crd} --timeout=60s`));
      assertEquals(cloud.databases().length, 1);
      assertStringIncludes(operator.out, cloud.databases()[0]!.id);
    },
  );
});
