/**
 * `spec.restoreFrom`, with the operator as a process.
 *
 * @module
 */
import { assertEquals, assertNotEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { waitFor } from "../../support/provider_calls.ts";
import { CLASSES, RESOURCES } from "../providers/cluster.ts";
import type { RdsServer } from "../support/rds.ts";
import { inOrder } from "../support/steps.ts";
import { ExampleCluster, SPEC } from "./example.ts";
import { assertAllowed } from "./policy.ts";

const RESTORE = "RestoreDBInstanceFromDBSnapshot";

/** Restores snapshots of the database in examples/rds.yaml. */
export async function restores(t: Deno.TestContext, server: RdsServer, region: string): Promise<void> {
  const step = inOrder(t);
  await using example = await ExampleCluster.start(server, region);
  const { cluster, proxy, admin } = example;
  const editClass = (spec: object) => cluster.request("PATCH", `${CLASSES}/rds`, { spec });
  const restore = (name: string, snapshot: string, spec = {}) =>
    cluster.apply(name, { ...SPEC, restoreFrom: { snapshot }, ...spec });
  const takeSnapshot = (DBInstanceIdentifier: string, DBSnapshotIdentifier: string) =>
    admin.call("CreateDBSnapshot", { DBInstanceIdentifier, DBSnapshotIdentifier });
  /** Waits until a resource is ready, and checks that its Secret logs in to its only instance. */
  const usable = async (name: string) => {
    const { providerId } = await cluster.ready(name);
    const instance = await example.instance(name);
    const { username, password } = await cluster.secret(name);
    assertEquals([instance.resourceId, instance.username, instance.password], [
      providerId,
      username,
      password,
    ]);
    return instance;
  };

  await example.apply("examples/rds.yaml");
  const original = await usable("orders");
  const manual = "orders-before-migration";
  await takeSnapshot(original.identifier, manual);
  let final = "";

  await step(
    "the example restores a snapshot of a live database, and leaves that database alone",
    async () => {
      await example.apply("examples/rds-restore.yaml");
      assertNotEquals((await usable("orders-restored")).password, original.password);
      assertEquals(await usable("orders"), original);
    },
  );

  await step(
    "a final snapshot restores with the class's settings and without its former owner's tags",
    async () => {
      // Retain and adopt the instance first, so that its final snapshot has the adoption tags. If the
      // restored instance inherited those tags, the operator would mistake it for a copy that it does not
      // own.
      await cluster.edit("orders", { deletionPolicy: "Retain" });
      await cluster.delete("orders");
      await takeSnapshot(original.identifier, "retained");
      await restore("orders", manual);
      await cluster.reports("orders", "DatabaseExists");
      await cluster.edit("orders", { providerId: original.resourceId, deletionPolicy: "Snapshot" });
      assertEquals(
        (await cluster.reports("orders", ["ImmutableFieldChanged", "DriftReported"], manual)).providerId,
        original.resourceId,
      );
      await cluster.delete("orders");
      final =
        (await server.snapshots()).find((s) =>
          s.resourceId === original.resourceId && s.name.startsWith("default-orders-")
        )!.name;

      const parameters = { masterUsername: "other", maintenanceWindow: "mon:03:00-mon:04:00" };
      await editClass({ parameters: { ...parameters, repairDrift: null, applyImmediately: null } });
      await restore("orders", final, { sizeGb: 30 });
      const { username, allocatedStorage, instanceClass, maintenanceWindow, tags } = await usable("orders");
      assertEquals([username, allocatedStorage, instanceClass, maintenanceWindow], [
        original.username,
        30,
        "db.t4g.small",
        parameters.maintenanceWindow,
      ]);
      assertEquals(
        [TAG.adopted, TAG.original, TAG.provisioned, TAG.restoring].filter((key) => key in tags),
        [],
      );
      assertEquals((await cluster.get("orders"))?.status?.adopted, undefined);
    },
  );

  await step("another namespace is refused, learns nothing, and succeeds with a grant", async () => {
    const resources = RESOURCES.replace("default", "team-b");
    await cluster.request("POST", "/api/v1/namespaces", {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: "team-b" },
    });
    const synced = (name: string, reason: string) =>
      waitFor(`${name}: ${reason}`, async () => {
        const { status } = (await cluster.request<ExternalDatabase>("GET", `${resources}/${name}`))!;
        return status?.conditions?.find((c) => c.type === "Synced" && c.reason === reason);
      });
    const refusal = async (name: string, snapshot: string) => {
      const spec = { ...SPEC, restoreFrom: { snapshot } };
      await cluster.request("POST", resources, {
        apiVersion: "crd.my.domain/v1",
        kind: "ExternalDatabase",
        metadata: { name },
        spec,
      });
      return (await synced(name, "Conflict")).message.replace(snapshot, "");
    };
    const sent = example.requests(RESTORE).length;
    assertEquals(await refusal("stolen", final), await refusal("guessed", "no-such-snapshot"));
    await editClass({
      adoption: [{ namespace: "default", providerIds: [final] }, {
        namespace: "team-b",
        providerIds: [manual],
      }],
    });
    await refusal("misgranted", final);
    assertEquals(example.requests(RESTORE).length, sent);
    await cluster.request("DELETE", `${resources}/misgranted`);
    await editClass({ adoption: [{ namespace: "team-b", providerIds: [final] }] });
    await synced("stolen", "Available");
    assertEquals((await example.instance("stolen")).tags[TAG.namespace], "team-b");
  });

  await step(
    "a snapshot of a copy, of another engine or above the class's size limit is refused",
    async () => {
      const copy = await admin.restore(await example.instance("orders"), "audit");
      await takeSnapshot(copy.identifier, "of-copy");
      await server.vanish(copy.identifier);
      await editClass({ allowed: { sizeGb: { max: 25 } } });
      await restore("copied", "of-copy");
      await restore("engine", final, { engine: "mysql", version: "8.0" });
      await restore("older", final, { version: "15" });
      await restore("large", "audit");
      const reasons = {
        copied: "Conflict",
        engine: "CreateFailed",
        older: "CreateFailed",
        large: "NotAllowed",
      };
      for (const [name, reason] of Object.entries(reasons)) {
        await cluster.reports(name, reason, "Snapshot");
        assertEquals(await admin.tagged(name), []);
        await cluster.delete(name);
      }
      await editClass({ allowed: { sizeGb: null } });
    },
  );

  await step("a lost response or a crash gives one instance", async () => {
    const sent = example.requests(RESTORE).length;
    proxy.cut = ({ action }) => action === RESTORE ? "after" : "pass";
    await restore("lost", "retained");
    await usable("lost");
    await cluster.killAt(proxy, ({ action }) => action === RESTORE, "after", () => restore("killed", final));
    await usable("killed");
    assertEquals(example.requests(RESTORE).length, sent + 2);
  });

  await step("editing restoreFrom is reported and replaces nothing", async () => {
    const before = await usable("lost");
    await cluster.edit("lost", { restoreFrom: { snapshot: final } });
    await cluster.reports("lost", "ImmutableFieldChanged", final);
    await cluster.edit("lost", { restoreFrom: null });
    assertEquals(await usable("lost"), before);
  });

  await step("a missing database is restored again only if the spec sets onMissing", async () => {
    const { identifier, resourceId } = await example.instance("orders-restored");
    await editClass({ defaults: { onMissing: "Recreate" } });
    await server.vanish(identifier);
    await cluster.reconcile("orders-restored");
    await cluster.reports("orders-restored", "ExternalMissing", "set spec.onMissing to Recreate");
    await cluster.edit("orders-restored", { onMissing: "Recreate" });
    await cluster.ready("orders-restored", ({ lostProviderId }) => lostProviderId === resourceId);
    assertEquals((await usable("orders-restored")).tags[TAG.restoredFrom], manual);
  });

  await step("an automated snapshot is restored, although its name is no valid tag value", async () => {
    const { identifier } = await example.instance("orders");
    const listed = await admin.call("DescribeDBSnapshots", {
      DBInstanceIdentifier: identifier,
      SnapshotType: "automated",
    });
    const snapshot = /<DBSnapshotIdentifier>(rds:[^<]+)/.exec(listed)![1]!;
    await editClass({ adoption: [{ namespace: "default", providerIds: [snapshot] }] });
    await restore("automated", snapshot);
    await usable("automated");
  });

  await step(
    "the password is set even if the class's maintenance window overlaps the snapshot's backups",
    async () => {
      await editClass({ parameters: { maintenanceWindow: "mon:13:00-mon:14:00" } });
      await restore("overlap", final);
      await cluster.reports("overlap", "DriftReported", "backupWindow");
      await cluster.reports("overlap", "Available");
      assertEquals(
        (await example.instance("overlap")).password,
        (await cluster.secret("overlap"))["password"],
      );
    },
  );

  await step("the documented IAM policy allows every request", () => assertAllowed(proxy.requests));
}
