/** Upgrades, deletes and reinstalls the CRD in a dedicated cluster. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import {
  ANNOTATION,
  API_VERSION,
  CLASS_CRD_NAME,
  CLASS_KIND,
  CLASS_PLURAL,
  CRD_NAME,
  FINALIZER,
  TAG,
} from "../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { LONG } from "../../support/long.ts";
import { skipping } from "../../support/skips.ts";
import { awaitCrdDeletion, CRDS, installCrd, installLooseCrd, MINIMAL_SPEC } from "../support/crd.ts";
import { startKube } from "../support/kube.ts";
import { Namespace, request, until } from "../support/namespace.ts";
import { apply, conditionOf, fastCloud, manifest, messageOf } from "../support/operator.ts";
import { httpProvider, logged, probe, startOperator } from "../../support/operator_process.ts";
import { inOrder } from "../support/steps.ts";
import { assertNoOrphans, serve, spawnOperator, terminate, waitForReadiness } from "./support.ts";

const COUNT = LONG ? 20 : 5;

/** Values that an older schema could have accepted. */
const INVALID_FIELDS: [field: string, value: unknown][] = [
  ["pollInterval", "90d"],
  ["pollInterval", "99999999999999999999999h"],
  ["pollInterval", "99999h".repeat(40)],
  ["engine", undefined],
  ["engine", "post gres"],
  ["engine", 14],
  ["sizeGb", undefined],
  ["sizeGb", 0],
  ["sizeGb", "20"],
  ["deletionPolicy", "Keep"],
];
const INVALID_RESOURCES = [
  ...INVALID_FIELDS.map(([field, value], i) => ({
    name: `old-${i}`,
    field,
    spec: { ...MINIMAL_SPEC, [field]: value },
  })),
  { name: "no-spec", field: "engine", spec: undefined },
];

/** Removes a status field from the CRD of the object at `path`. Returns a function that applies the current CRDs. */
async function removeStatusField(ns: Namespace, crd: string, field: string, path: string) {
  const schema = `/spec/versions/0/schema/openAPIV3Schema/properties/status/properties/${field}`;
  const isDropped = async () => {
    const change = { status: { [field]: "x" } };
    const { status, body } = await request(ns.kube, "PATCH", `${path}/status?dryRun=All`, change);
    return status === 200 && body.status?.[field] === undefined;
  };
  await ns.kubectl(`patch crd ${crd} --type=json -p ${JSON.stringify([{ op: "remove", path: schema }])}`);
  await until("the field is dropped", isDropped);
  return async () => {
    await ns.kubectl(`apply --server-side --force-conflicts -f ${CRDS}`);
    await until("the field is kept", async () => !await isDropped());
  };
}

Deno.test("changes to the CRD", async (t) => {
  const step = inOrder(t);
  await using kube = await startKube();
  const ns = new Namespace(kube, "default");
  const other = await Namespace.create(kube);
  const cloud = fastCloud();
  await using server = serve(cloud);

  await installLooseCrd(kube);
  await Promise.all(
    INVALID_RESOURCES.flatMap(({ name, spec }) =>
      [ns, other].map((each) => apply(kube, { ...manifest(each.name, name), spec }))
    ),
  );
  await installCrd(kube);
  await until("the new schema is enforced", async () => {
    const { status } = await request(kube, "PATCH", `${ns.path}/old-0?dryRun=All`, { spec: { sizeGb: -5 } });
    return status === 422;
  });

  await step("resources that are invalid after an upgrade accept metadata and status changes", async () => {
    for (const { name } of INVALID_RESOURCES) {
      const setStatus = (field: string, value: unknown) =>
        other.patch(`${name}/status`, [{ op: "add", path: `/status/${field}`, value }]);
      await other.patch(name, { metadata: { labels: { a: "b" }, finalizers: [FINALIZER] } });
      await setStatus("providerId", "db-1");
      await setStatus("observed", { engine: "postgres", sizeGb: 30 });
      await other.delete(name);
      await setStatus("state", "Deleting");
      await other.patch(name, [{ op: "remove", path: "/metadata/finalizers/0" }]);
      assertEquals(await other.get(name), undefined);
    }
  });

  await kube.killApiServer();
  await using operator = startOperator(kube.kubeconfig, [...httpProvider(server.url), "--poll-interval=10s"]);
  await step("the operator waits for an API server that is down at startup", async () => {
    await waitForReadiness(operator, 503, "refused");
    await kube.startApiServer();
    await waitForReadiness(operator, 200);
  });

  await step("invalid resources report the field and cause no mutations", async () => {
    for (const { name, field } of INVALID_RESOURCES) {
      const resource = await ns.reaches(name, "Ready", "False/InvalidSpec");
      assertEquals(conditionOf(resource, "Synced"), "False/InvalidSpec");
      assertStringIncludes(messageOf(resource, "Ready"), `spec.${field}`);
    }
    assertEquals(cloud.ledger.mutatingCalls(), []);
  });

  await step("invalid resources can be fixed or deleted, and do not affect valid resources", async () => {
    await Promise.all([ns.provision("valid"), ns.provision("old-0", { pollInterval: "30s" })]);
    await ns.deleteAll();
    assertEquals([cloud.ledger.createEffects().length, cloud.databases()], [2, []]);
  });

  await ns.applyMany(COUNT);
  await ns.allReady();
  const resources = await ns.list();
  const ids = resources.map(({ status }) => status!.providerId!);

  await step("deleting the CRD retains every database", async () => {
    const mark = cloud.ledger.mark();
    await awaitCrdDeletion(kube, ns.kubectl(`delete crd ${CRD_NAME} --timeout=120s`));
    assertEquals(
      ids.map((id) => [cloud.get(id)?.state, cloud.get(id)?.tags[TAG.retained]]),
      resources.map(({ metadata }) => ["Available", metadata.uid]),
    );
    assertEquals(cloud.ledger.mutatingCalls(mark).filter(({ verb }) => verb !== "modify"), []);
    assertEquals(cloud.ledger.effects({ since: mark, kind: "modify" }).length, COUNT);
  });

  await step("the log and the metrics report the retained databases", async () => {
    const lines = () => logged(operator).filter(({ cause }) => cause === "crdDeleted");
    await until("every database is logged", () => lines().length >= COUNT);
    assertEquals(
      lines().map(({ name, providerId }) => [name, providerId]).toSorted(),
      resources.map(({ metadata, status }) => [metadata.name, status?.providerId]).toSorted(),
    );
    const { text } = await probe(operator, "/metrics");
    assertStringIncludes(text, `externaldatabase_released_total{cause="crdDeleted"} ${COUNT}\n`);
    await assertNoOrphans(operator);
  });

  await step("running and newly started operators wait for the CRD", async () => {
    await using started = spawnOperator(other, server.url);
    for (const each of [operator, started]) await waitForReadiness(each, 503, CRD_NAME);
    await installCrd(kube);
    for (const each of [operator, started]) await waitForReadiness(each, 200);
  });

  await step("a recreated resource gets a new database only if it skips the retained one", async () => {
    await ns.apply("db-0", {}, skipping(ids[0]!));
    assert(!ids.includes((await ns.ready("db-0")).status!.providerId!));
    assertEquals(cloud.databases().filter(({ state }) => state === "Available").length, COUNT + 1);
  });

  await step("a retained database returns to its resource", async () => {
    const providerId = ids[1]!;
    await ns.apply("db-1");
    const { metadata, status } = await ns.ready("db-1");
    assertEquals([status?.adopted, status?.providerId], [undefined, providerId]);
    assertEquals(cloud.get(providerId)?.tags[TAG.uid], metadata.uid);
  });

  // Each change of a CRD ends its watches, and the outages above have raised the backoff of those.
  await terminate(operator);
  await using restarted = spawnOperator(ns, server.url);
  await waitForReadiness(restarted, 200);

  await step("a deletion waits while the CRD drops the name of its snapshot", async () => {
    const id = await ns.provision("saved", { deletionPolicy: "Snapshot" });
    const upgrade = await removeStatusField(ns, CRD_NAME, "finalSnapshot", `${ns.path}/saved`);
    await ns.delete("saved");
    const resource = await ns.reaches("saved", "Synced", "Unknown/CrdOutdated");
    assertStringIncludes(messageOf(resource, "Synced"), "status.finalSnapshot");
    assertEquals(cloud.get(id)?.state, "Available");
    await upgrade();
    await ns.gone("saved");
    assertEquals(cloud.snapshots().map(({ databaseId }) => databaseId), [id]);
  });

  await step("a class reports a field that its CRD drops, until the CRD is upgraded", async () => {
    const classes = `/apis/${API_VERSION}/${CLASS_PLURAL}`;
    const path = `${classes}/gold`;
    const reconcile = (value: string) =>
      request(kube, "PATCH", path, { metadata: { annotations: { [ANNOTATION.reconcile]: value } } });
    const isReported = async () =>
      conditionOf((await request(kube, "GET", path)).body as ExternalDatabase, "Configured") ===
        "False/CrdOutdated";
    const gold = { metadata: { name: "gold" }, spec: { provider: "simulated" } };
    await request(kube, "POST", classes, { apiVersion: API_VERSION, kind: CLASS_KIND, ...gold });
    const upgrade = await removeStatusField(ns, CLASS_CRD_NAME, "lastHandledReconcile", path);
    await reconcile("1");
    await until("the class reports its CRD", isReported);
    await upgrade();
    await reconcile("2"); // This skips the backoff.
    await until("the report ends", async () => !await isReported());
  });

  await terminate(restarted);
});
