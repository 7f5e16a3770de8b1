/** Connection Secrets on a real API server with garbage collection. */
import { assert, assertEquals } from "@std/assert";
import { installCrd } from "../support/crd.ts";
import { parseManifests, ROOT } from "../support/helm.ts";
import { sharedKube } from "../support/kube.ts";
import { Namespace, until } from "../support/namespace.ts";
import { fastCloud } from "../support/operator.ts";
import { inOrder } from "../support/steps.ts";
import { runOperator } from "./support.ts";
import { loginWorks } from "../../support/cloud_queries.ts";
import { eventually } from "../../support/eventually.ts";

const kube = await sharedKube();
await installCrd(kube);

const SECRET = "orders-connection";

Deno.test("the lifecycle of a connection Secret", async (t) => {
  const step = inOrder(t);
  const ns = await Namespace.create(kube);
  const cloud = fastCloud();
  await using _operator = await runOperator(ns, cloud);
  const id = await ns.provision("orders", { connectionSecretRef: {} });
  const { password = "" } = (await ns.secret(SECRET))!;

  await step("the Secret has the Service Binding keys and no owner reference", async () => {
    assert(loginWorks(cloud, id, password));
    const data = (await ns.secret(SECRET))!;
    const { status } = await ns.ready("orders");
    assertEquals(
      Object.keys(data).sort().join(),
      "database,host,jdbc-uri,password,port,provider,type,uri,username",
    );
    assertEquals(data.uri, `postgresql://dbadmin:${data.password}@${status?.endpoint}/orders`);
    assertEquals(status?.binding?.name, SECRET);
    const { type, metadata } = JSON.parse(await ns.kubectl(`get secret ${SECRET} -o json`));
    assertEquals([type, metadata.ownerReferences], ["servicebinding.io/postgresql", undefined]);
  });

  await step("entries from the spec are added and removed, and other entries are kept", async () => {
    const metadata = async () => JSON.parse(await ns.kubectl(`get secret ${SECRET} -o json`)).metadata;
    const other = { other: "kept" };
    const patch = { stringData: other, metadata: { labels: other, annotations: other } };
    await ns.kubectl(`patch secret ${SECRET} -p ${JSON.stringify(patch)}`);
    const [data, before] = [(await ns.secret(SECRET))!, await metadata()];

    const [example] = parseManifests(await Deno.readTextFile(`${ROOT}examples/connection-secret.yaml`));
    const { connectionSecretRef } = example!.spec;
    Object.assign(connectionSecretRef.extraKeys, { EMPTY: "", constructor: "x" });
    await ns.provision("orders", { connectionSecretRef });
    assertEquals(await ns.secret(SECRET), {
      ...data,
      ...connectionSecretRef.extraKeys,
      DATABASE_URL: data.uri,
      DATABASE_ADDRESS: `${data.host}:${data.port}`,
    });
    const added = await metadata();
    assertEquals(added.labels, { ...before.labels, ...connectionSecretRef.labels });
    assertEquals(added.annotations["reloader.stakater.com/match"], "true");

    await ns.provision("orders", { connectionSecretRef: { name: SECRET } });
    const { labels, annotations } = await metadata();
    assertEquals([await ns.secret(SECRET), labels, annotations], [data, before.labels, before.annotations]);
  });

  await step("an unrelated Secret is not overwritten", async () => {
    await ns.kubectl("create secret generic unrelated --from-literal=key=value");
    await ns.apply("orders", { connectionSecretRef: { name: "unrelated" } });
    await ns.reaches("orders", "Ready", "False/SecretConflict");
    assertEquals(await ns.secret("unrelated"), { key: "value" });
  });

  await step("renaming the Secret keeps the password", async () => {
    await ns.provision("orders", { connectionSecretRef: { name: "login" } });
    await until("the old Secret is deleted", async () => await ns.secret(SECRET) === undefined);
    assertEquals((await ns.secret("login"))?.password, password);
  });

  await step("the Secret is deleted with the database", async () => {
    await ns.deleteAll();
    assertEquals([cloud.databases(), await ns.secret("login")], [[], undefined]);
  });
});

Deno.test("foreground deletion keeps the Secret of a retained or protected database", async () => {
  const ns = await Namespace.create(kube);
  await using _operator = await runOperator(ns, fastCloud());
  const specs = { retained: { deletionPolicy: "Retain" }, protected: { deletionProtection: true } };
  await Promise.all(
    Object.entries(specs).map(async ([name, spec]) => {
      await ns.provision(name, { connectionSecretRef: {}, ...spec });
      const before = await ns.secret(`${name}-connection`);
      await ns.kubectl(`delete edb ${name} --cascade=foreground --wait=false`);
      await until(
        "garbage collection has finished",
        async () => !(await ns.get(name))?.metadata.finalizers?.includes("foregroundDeletion"),
        90_000,
      );
      assertEquals(await ns.secret(`${name}-connection`), before);
    }),
  );
  await ns.patch("protected", { spec: { deletionProtection: false } });
  await ns.allGone();
  assertEquals(await ns.secret("protected-connection"), undefined);
  assert(await ns.secret("retained-connection"));
});

Deno.test("a writer that keeps replacing the password is named", async () => {
  const ns = await Namespace.create(kube);
  await using _operator = await runOperator(ns, fastCloud());
  await ns.provision("orders", { connectionSecretRef: {} });
  const patch = JSON.stringify({ stringData: { password: "from-the-vault" } });
  await eventually("the field manager in Ready", async () => {
    await ns.kubectl(`patch secret ${SECRET} --field-manager=vault-sync -p ${patch}`);
    const ready = await ns.kubectl('get edb orders -o jsonpath={.status.conditions[?(@.type=="Ready")]}');
    return ready.includes("SecretConflict") && ready.includes("vault-sync");
  }, 120_000);
});
