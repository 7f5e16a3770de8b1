/**
 * Tests updates on RDS: instance classes, tags, changed ExternalDatabaseClass parameters and maintenance
 * windows. The operator runs as a subprocess.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { isReservedTag } from "../../../src/api/tags.ts";
import { CLASSES } from "../providers/cluster.ts";
import type { RdsServer } from "../support/rds.ts";
import { inOrder } from "../support/steps.ts";
import { ExampleCluster, SPEC } from "./example.ts";
import { assertAllowed } from "./policy.ts";

/** Applies examples/rds.yaml and changes the resource, the class and the instance. */
export async function updates(t: Deno.TestContext, server: RdsServer, region: string): Promise<void> {
  const step = inOrder(t);
  await using example = await ExampleCluster.start(server, region);
  const { cluster, proxy } = example;
  const instance = () => example.instance("orders");
  const tags = async () =>
    Object.fromEntries(Object.entries((await instance()).tags).filter(([key]) => !isReservedTag(key)));
  const editClass = (spec: object) => cluster.request("PATCH", `${CLASSES}/rds`, { spec });
  const changeByHand = async (attributes: Record<string, unknown>) => {
    await server.set((await instance()).identifier, attributes);
    await cluster.reconcile("orders");
  };
  /** Returns the values that ModifyDBInstance requests have sent for a field. */
  const sent = (field: string) =>
    example.requests("ModifyDBInstance").flatMap((parameters) => parameters.get(field) ?? []);
  const scheduled = () => cluster.reports("orders", "Updating", "sun:03:00-sun:04:00");
  const maintain = async () => {
    await server.maintain((await instance()).identifier);
    await cluster.reconcile("orders");
    return await cluster.ready("orders");
  };

  await step("the example gets its instance class and the tags of resource and class", async () => {
    await example.apply("examples/rds.yaml");
    assertEquals((await cluster.ready("orders")).observed?.parameters?.["instanceClass"], "db.m7g.large");
    assertEquals(await tags(), { team: "checkout", environment: "production" });
    assertEquals(proxy.requests.filter(({ mutates }) => mutates).length, 1);
  });

  await step("a forbidden instance class changes nothing", async () => {
    const before = await instance();
    await cluster.edit("orders", { parameters: { instanceClass: "db.r7g.16xlarge" } });
    await cluster.reports("orders", "NotAllowed", "db.t4g.small, db.m7g.large");
    await cluster.edit("orders", { parameters: { instanceClass: "db.m7g.large" } });

    await cluster.ready("orders");
    assertEquals(await instance(), before);
  });

  await step("a disruptive change is sent once and waits for the maintenance window", async () => {
    await cluster.edit("orders", { parameters: { instanceClass: "db.t4g.small" } });
    await scheduled();
    await cluster.restart();
    await cluster.rotatePassword("orders", "1");
    await cluster.edit("orders", { tags: { tier: "1" }, deletionProtection: true });
    await cluster.until("the other changes", async () => {
      const { deletionProtection, tags } = await instance();
      const { binding } = (await cluster.get("orders"))!.status!;
      return deletionProtection && tags["tier"] === "1" && binding?.rotation === "1";
    });
    await scheduled();
    assertEquals((await instance()).instanceClass, "db.m7g.large");
    assertEquals([sent("DBInstanceClass"), sent("ApplyImmediately")], [["db.t4g.small"], []]);
    assertEquals((await maintain()).observed?.parameters?.["instanceClass"], "db.t4g.small");
  });

  await step("reverting the spec cancels a scheduled change", async () => {
    await cluster.edit("orders", { parameters: { instanceClass: "db.m7g.large" }, version: "17" });
    await scheduled();
    await cluster.edit("orders", { parameters: { instanceClass: "db.t4g.small" }, version: "16" });
    await cluster.ready("orders");
    const { observed } = await maintain();
    assertEquals([observed?.parameters?.["instanceClass"], observed?.version], ["db.t4g.small", "16.4"]);
  });

  await step("a full instance is resized without waiting for the window", async () => {
    await cluster.edit("orders", { sizeGb: 30 });
    await scheduled();
    await changeByHand({ status: "storage-full" });
    await cluster.ready("orders", ({ observed }) => observed?.sizeGb === 30);
  });

  await step("class tags win, foreign tags are kept and removed tags are removed", async () => {
    const edited = { ...(await instance()).tags, backup: "daily", team: "edited" };
    await changeByHand({ tags: Object.entries(edited).map(([Key, Value]) => ({ Key, Value })) });
    await cluster.edit("orders", { tags: { tier: null, environment: "test", Environment: "test" } });
    await cluster.ready("orders");
    assertEquals(await tags(), { team: "checkout", environment: "production", backup: "daily" });

    // The operator must remove its tags even after the status is erased, because the list of tags that it
    // manages is stored on the instance.
    await cluster.edit("orders", { paused: true, tags: null });
    await editClass({ tags: null });
    await cluster.wipeStatus("orders");
    await cluster.edit("orders", { paused: null });
    await cluster.until("the tags to be removed", async () => Object.keys(await tags()).length === 1);
    assertEquals(await tags(), { backup: "daily" });
  });

  await step("class drift is reported by default, and does not block spec changes", async () => {
    const parameters = { instanceClass: "db.m7g.xlarge", multiAz: "true", backupRetentionDays: "14" };
    await editClass({ parameters: { ...parameters, repairDrift: null, applyImmediately: null } });
    await cluster.reports("orders", "DriftReported", "multiAz");
    await changeByHand({ publicly_accessible: true });
    await cluster.edit("orders", { parameters: { instanceClass: null }, sizeGb: 40 });
    await cluster.until("the resize", async () => (await instance()).allocatedStorage === 40);
    await cluster.reconcile("orders");
    const { conditions = [] } = await cluster.reports("orders", "DriftReported", "publiclyAccessible");
    const { message } = conditions.find(({ type }) => type === "Synced")!;
    for (const name of Object.keys(parameters)) assertStringIncludes(message, name);
    assert(conditions.some(({ type, status }) => type === "Ready" && status === "True"));
    const { instanceClass, multiAz, backupRetentionDays, publiclyAccessible } = await instance();
    assertEquals([instanceClass, multiAz, backupRetentionDays, publiclyAccessible], [
      "db.t4g.small",
      false,
      7,
      true,
    ]);
  });

  await step("driftPolicy: Report holds back the repair of a class parameter", async () => {
    await cluster.edit("orders", { driftPolicy: "Report" });
    await editClass({ parameters: { repairDrift: "true", applyImmediately: "false" } });
    await cluster.reports("orders", "DriftReported", "driftPolicy");
  });

  await step("a repair closes public access at once, and schedules the rest", async () => {
    await cluster.edit("orders", { driftPolicy: null });
    await scheduled();
    assertEquals([(await instance()).publiclyAccessible, (await instance()).multiAz], [false, false]);
    await maintain();
    const { instanceClass, multiAz, backupRetentionDays } = await instance();
    assertEquals([instanceClass, multiAz, backupRetentionDays], ["db.m7g.xlarge", true, 14]);
    assertEquals(sent("MultiAZ"), ["true"]);
  });

  const own = { multiAz: "false", backupRetentionDays: "30" };
  const values = async (name: string) => {
    const { multiAz, backupRetentionDays } = await example.instance(name);
    return { multiAz: String(multiAz), backupRetentionDays: String(backupRetentionDays) };
  };
  const allow = (parameters: object[] | null) => editClass({ allowed: { parameters } });

  await step(
    "an unsupported or forbidden override creates nothing, and an allowed one is created",
    async () => {
      await editClass({ parameters: { repairDrift: null, applyImmediately: null } });
      await cluster.apply("own", { ...SPEC, parameters: { ...own, region: "us-east-1" } });
      await cluster.reports("own", "InvalidSpec", "region");
      await cluster.edit("own", { parameters: { region: null, maxAllocatedStorage: "21" } });
      await cluster.reports("own", "InvalidSpec", "maxAllocatedStorage");
      await cluster.edit("own", { parameters: { maxAllocatedStorage: null } });
      await cluster.reports("own", "NotAllowed", "allowed.parameters");
      await allow([{ name: "multiAz" }, { name: "backupRetentionDays", values: ["7", "21"] }]);
      await cluster.reports("own", "NotAllowed", "7, 21");
      assertEquals(await example.admin.tagged("own"), []);
      await allow([{ name: "multiAz" }, { name: "backupRetentionDays" }]);
      await cluster.ready("own");
      assertEquals(await values("own"), own);
    },
  );

  await step(
    "an override is applied, and removing it or its permission changes nothing",
    async () => {
      await cluster.edit("own", { parameters: { backupRetentionDays: "3" } });
      await cluster.ready("own");
      const before = example.requests("ModifyDBInstance").length;
      await cluster.edit("own", { parameters: { multiAz: null } });
      await cluster.reports("own", "DriftReported", "parameters.multiAz");
      await allow(null);
      await cluster.reports("own", "DriftReported", "parameters.backupRetentionDays");
      assertEquals(await values("own"), { ...own, backupRetentionDays: "3" });
      assertEquals(example.requests("ModifyDBInstance").length, before);
    },
  );

  await step("the documented IAM policy allows every request", () => assertAllowed(proxy.requests));
}
