/**
 * Tests pending changes, rollbacks and outages on RDS. The operator runs as a subprocess.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import type { ExternalDatabaseClass } from "../../../src/api/class_schema.ts";
import { CLASSES } from "../providers/cluster.ts";
import type { RdsServer } from "../support/rds.ts";
import { inOrder } from "../support/steps.ts";
import { ExampleCluster } from "./example.ts";
import { assertAllowed } from "./policy.ts";

/** Applies examples/rds.yaml, and then disturbs its instance. */
export async function disruptions(t: Deno.TestContext, server: RdsServer, region: string): Promise<void> {
  const step = inOrder(t);
  await using example = await ExampleCluster.start(server, region);
  const { cluster, proxy, admin } = example;
  await example.apply("examples/rds.yaml");
  await cluster.ready("orders");
  const instance = () => example.instance("orders");
  const { identifier } = await instance();
  const editClass = (parameters: object) =>
    cluster.request("PATCH", `${CLASSES}/rds`, { spec: { parameters } });
  const set = async (attributes: Record<string, unknown>) => {
    await server.set(identifier, attributes);
    await cluster.reconcile("orders");
  };
  const modifyByHand = async (fields: Record<string, string>) => {
    await admin.call("ModifyDBInstance", { DBInstanceIdentifier: identifier, ...fields });
    await cluster.reconcile("orders");
  };
  const sent = (field: string) =>
    example.requests("ModifyDBInstance").filter((request) => request.has(field));
  const isReady = async () =>
    (await cluster.get("orders"))?.status?.conditions?.find(({ type }) => type === "Ready")?.status;
  const schedule = async (spec: object, pending: object) => {
    await cluster.edit("orders", spec);
    await cluster.until(
      `${JSON.stringify(pending)} to be pending`,
      async () => JSON.stringify((await instance()).pending) === JSON.stringify(pending),
    );
  };

  await step(
    "a waiting change is replaced or canceled when the spec changes, even after a restart",
    async () => {
      await schedule({ sizeGb: 300 }, { AllocatedStorage: 300 });
      await schedule({ sizeGb: 100 }, { AllocatedStorage: 100 });
      await cluster.reports("orders", "Updating", "maintenance window");
      await cluster.restart();
      await schedule({ sizeGb: 20 }, {});
      await cluster.ready("orders");
    },
  );

  await step("someone else's waiting change and a pending reboot are reported and left alone", async () => {
    await modifyByHand({ AllocatedStorage: "300", DBInstanceClass: "db.t4g.small" });
    await cluster.reports("orders", "DriftReported", "sizeGb to 300");
    await set({ parameter_apply_status: "pending-reboot" });
    await cluster.reports("orders", "DriftReported", "reboot");
    assertEquals((await instance()).pending, { AllocatedStorage: 300, DBInstanceClass: "db.t4g.small" });
    await modifyByHand({ AllocatedStorage: "20", DBInstanceClass: "db.m7g.large" });
    await set({ parameter_apply_status: "in-sync" });
    await cluster.ready("orders");
  });

  await step("Ready is false while the instance is offline, but not during a backup", async () => {
    for (const [status, ready] of [["upgrading", "False"], ["backing-up", "True"], ["rebooting", "False"]]) {
      await set({ status });
      await cluster.until(
        status!,
        async () => (await cluster.get("orders"))?.status?.providerState === status,
      );
      assertEquals(await isReady(), ready, status);
    }
    await set({ status: "available" });
  });

  await step("an upgrade that RDS rolls back is sent once, and again only on request", async () => {
    await server.set(identifier, { upgrade_failure: "PreUpgrade checks failed" });
    await schedule({ version: "17" }, { EngineVersion: "17.2" });
    await cluster.reports("orders", "Updating", "maintenance window");
    await server.maintain(identifier);
    await cluster.until("the rollback", async () => Object.keys((await instance()).pending).length === 0);
    await cluster.restart();
    await cluster.reports("orders", "DriftNotRepairable", "PreUpgrade checks failed");
    await cluster.restart();
    await cluster.rotatePassword("orders", "1");
    await cluster.until(
      "the rotation",
      async () => (await cluster.get("orders"))?.status?.binding?.rotation === "1",
    );
    await cluster.reports("orders", "DriftNotRepairable", "PreUpgrade checks failed");
    assertEquals(sent("EngineVersion").length, 1);

    await set({ upgrade_failure: null });
    await cluster.reports("orders", "Updating", "maintenance window");
    await server.maintain(identifier);
    await cluster.reconcile("orders");
    await cluster.ready("orders", ({ observed }) => observed?.version === "17.2");
    assertEquals(sent("EngineVersion").length, 2);
  });

  await step("a full instance is resized first, and alone", async () => {
    await editClass({ applyImmediately: null, subnetGroup: null });
    await cluster.until("the class's warning", async () => {
      const { status } = (await cluster.request<ExternalDatabaseClass>("GET", `${CLASSES}/rds`))!;
      return !!status?.conditions?.some((c) => c.status === "False" && c.message.includes("subnetGroup"));
    });
    await set({ status: "storage-full" });
    await cluster.edit("orders", { sizeGb: 40, parameters: { instanceClass: "db.t4g.small" } });
    await cluster.ready("orders");
    assertEquals(sent("DBInstanceClass").map((request) => request.has("AllocatedStorage")), [false]);
  });

  await step("turning on Secrets Manager is reported, and turning it off restores the password", async () => {
    await cluster.edit("orders", { connectionSecretRef: {} });
    await modifyByHand({ ManageMasterUserPassword: "true" });
    const { observed } = await cluster.reports("orders", "PasswordManaged", "arn:aws:secretsmanager:");
    assertStringIncludes(observed?.passwordSecret ?? "", "arn:aws:secretsmanager:");
    assertEquals(await isReady(), "False");
    await modifyByHand({ ManageMasterUserPassword: "false", MasterUserPassword: "set-by-hand" });
    await cluster.ready("orders");
    const { password } = await cluster.secret("orders");
    assert(password === (await instance()).password);

    await cluster.edit("orders", { connectionSecretRef: null });
    await modifyByHand({ ManageMasterUserPassword: "true" });
    await cluster.until("the Secret's removal", async () => !(await cluster.get("orders"))?.status?.binding);
    await cluster.reports("orders", "PasswordManaged", "arn:aws:secretsmanager:");
  });

  await step("the documented IAM policy allows every request", () => assertAllowed(proxy.requests));
}
