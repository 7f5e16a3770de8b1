/**
 * Tests which RDS instance a resource owns after a copy or a blue/green switchover, and the default deletion
 * behavior. The operator runs as a subprocess.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { readSection } from "../../docs/support.ts";
import { awsProtocol, FaultProxy } from "../../support/fault_proxy.ts";
import { SECRETS, TestCluster } from "../providers/cluster.ts";
import { concurrently } from "../support/steps.ts";
import { kubeBinaries } from "../support/kube.ts";
import { installAwsCli, type RdsInstance } from "../support/rds.ts";
import { Administrator } from "./administrator.ts";
import { emptyRds, KEYS, REGION } from "./support.ts";

Deno.test("RDS: the operator changes only the instance that a resource owns", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const bin = cleanup.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  await installAwsCli(bin);
  await Deno.symlink((await kubeBinaries())["kubectl"]!, `${bin}/kubectl`);
  const server = await emptyRds();
  const proxy = cleanup.adopt(new FaultProxy(server.port, awsProtocol), (proxy) => proxy.close());
  const parameters = { region: REGION, endpointUrl: proxy.url, effectBoundSeconds: "2", readLagSeconds: "0" };
  const cluster = cleanup.use(await TestCluster.start({ provider: "aws-rds", parameters }, KEYS));
  const admin = new Administrator(server);
  const create = async (name: string, spec = {}) => await admin.available(await cluster.create(name, spec));
  const owns = (name: string, { resourceId }: RdsInstance) =>
    cluster.ready(name, ({ providerId }) => providerId === resourceId);

  await concurrently(t, {
    async "deletion leaves a restored snapshot and a promoted replica"() {
      const original = await create("audited");
      const copy = await admin.restore(original, "audit-copy");
      await admin.call("CreateDBInstanceReadReplica", {
        DBInstanceIdentifier: "replica",
        SourceDBInstanceIdentifier: original.identifier,
      });
      await admin.call("PromoteReadReplica", { DBInstanceIdentifier: "replica" });
      const replica = await admin.available("replica");
      await cluster.ready("audited", ({ observed }) => observed?.related?.length === 2);
      await cluster.delete("audited");
      assertEquals(await admin.tagged("audited"), [copy, replica]);
    },

    async "a copy is reported, not taken, when the original is deleted in the console"() {
      const original = await create("lost");
      const copy = await admin.restore(original, "lost-copy");
      await server.vanish(original.identifier);
      await cluster.reports("lost", "ExternalMissing", copy.resourceId);
      await cluster.wipeStatus("lost");
      await cluster.reports("lost", "Conflict", copy.resourceId);
      await cluster.delete("lost");
      assertEquals(await admin.tagged("lost"), [copy]);
    },

    async "a wiped status finds the original beside a copy"() {
      const original = await create("wiped");
      const copy = await admin.restore(original, "a-copy");
      await cluster.wipeStatus("wiped");
      await owns("wiped", original);
      await cluster.delete("wiped");
      assertEquals(await admin.tagged("wiped"), [copy]);
    },

    async "deletion takes a final snapshot and keeps automated backups by default"() {
      const { resourceId, identifier } = await create("plain");
      await cluster.delete("plain");
      assertEquals((await server.snapshots()).filter((s) => s.resourceId === resourceId).length, 1);
      const sent = proxy.requests.find(({ action, parameters }) =>
        action === "DeleteDBInstance" && parameters.get("DBInstanceIdentifier") === identifier
      );
      assertEquals(sent?.parameters.get("DeleteAutomatedBackups"), "false");
    },

    async "an older snapshot with the final name blocks deletion"() {
      const { identifier, resourceId } = await create("stale", { deletionPolicy: "Snapshot" });
      await server.set(identifier, { deletion_protection: true });
      await cluster.delete("stale", { wait: false });
      const { finalSnapshot } = await cluster.reports("stale", "DeletionProtected");
      await admin.call("CreateDBSnapshot", {
        DBInstanceIdentifier: identifier,
        DBSnapshotIdentifier: finalSnapshot!,
      });
      await server.set(identifier, { deletion_protection: false });
      await cluster.reports("stale", "Conflict");
      await admin.available(resourceId);
    },

    async "an edit after a switchover changes only the new instance"() {
      const blue = await create("switched");
      const secret = await cluster.secret("switched");
      const { old, green } = await admin.switchOver(blue);
      await cluster.edit("switched", { version: "17" });
      await cluster.ready("switched", ({ observed }) => observed?.version === "17.2");
      assertEquals(await admin.tagged("switched"), [old, { ...green, engineVersion: "17.2" }]);
      assertEquals(await cluster.secret("switched"), secret);
      await cluster.delete("switched");
      assertEquals(await admin.tagged("switched"), [old]);
    },

    async "an unchanged spec.providerId does not point back after a switchover"() {
      const providerId = await cluster.create("adopted", { deletionPolicy: "Retain" });
      await cluster.delete("adopted");
      const { old, green } = await admin.switchOver(
        await create("adopted", { providerId }),
      );
      await owns("adopted", green);
      await cluster.edit("adopted", { deletionPolicy: "Delete" });
      await owns("adopted", green);
      await cluster.wipeStatus("adopted");
      await owns("adopted", green);
      await cluster.delete("adopted");
      assertEquals(await admin.tagged("adopted"), [old]);
    },

    async "spec.providerId of a created instance does not point back after a switchover and a wiped status"() {
      const blue = await create("pinned");
      await cluster.edit("pinned", { providerId: blue.resourceId });
      const { old, green } = await admin.switchOver(blue);
      await owns("pinned", green);
      await cluster.wipeStatus("pinned");
      await owns("pinned", green);
      assertEquals(await admin.available(old.resourceId), old);
    },

    async "spec.providerId can be a name, which follows a switchover and survives a wiped status"() {
      const blue = await create("named", { deletionPolicy: "Retain" });
      await cluster.delete("named");
      // With this tag, the instance returns as an adopted one.
      await admin.call("AddTagsToResource", {
        "ResourceName": `arn:aws:rds:${REGION}:123456789012:db:${blue.identifier}`,
        "Tags.Tag.1.Key": TAG.adopted,
        "Tags.Tag.1.Value": "earlier",
      });
      await cluster.apply("named", { providerId: blue.identifier.toUpperCase() });
      assertEquals((await owns("named", blue)).adopted, true);
      const { old, green } = await admin.switchOver(await admin.available(blue.resourceId));
      await owns("named", green);
      await cluster.wipeStatus("named");
      assertEquals((await owns("named", green)).adopted, true);
      assertEquals(await admin.available(old.resourceId), old);
    },

    async "spec.providerId can be an ARN or a name to observe, or to repoint to"() {
      const { identifier, resourceId } = await create("by-arn", { deletionPolicy: "Retain" });
      const target = await admin.rename(identifier, "db-legacy");
      const arn = (region: string) => `arn:aws:rds:${region}:123456789012:db:db-legacy`;
      await cluster.apply("watcher", { providerId: "db-legacy", managementPolicy: "ObserveOnly" });
      assert(!JSON.stringify(await cluster.reports("watcher", "Conflict")).includes(resourceId));
      await cluster.delete("by-arn");
      await cluster.reconcile("watcher");
      await owns("watcher", target);

      await create("repointed");
      await cluster.edit("repointed", { providerId: arn("us-east-1") });
      await cluster.reports("repointed", "CreateFailed", arn("us-east-1"));
      await cluster.edit("repointed", { providerId: arn(REGION) });
      await owns("repointed", target);
    },

    async "an observed name follows a switchover"() {
      const blue = await create("watched", { deletionPolicy: "Retain" });
      await cluster.delete("watched");
      await cluster.apply("follower", { providerId: blue.identifier, managementPolicy: "ObserveOnly" });
      await owns("follower", blue);
      const { old, green } = await admin.switchOver(await admin.available(blue.resourceId));
      await cluster.reconcile("follower");
      await owns("follower", green);
      assertEquals(await admin.tagged("watched"), [old, green]);
    },

    async "an instance restored under the previous name, with other tags, prevents a replacement"() {
      const { identifier, resourceId } = await create("broken", { onMissing: "Recreate" });
      const names = { DBInstanceIdentifier: identifier, DBSnapshotIdentifier: "before-break" };
      await admin.call("CreateDBSnapshot", names);
      await admin.rename(identifier, `${identifier}-broken`);
      await cluster.ready("broken", (status) => status.identifier === `${identifier}-broken`);
      await admin.call("RestoreDBInstanceFromDBSnapshot", { ...names, DBInstanceIdentifier: "repaired" });
      await admin.available("repaired");
      // The emulator always copies the snapshot's tags.
      await server.set("repaired", { tags: [{ Key: "team", Value: "a" }] });
      const restored = await admin.rename("repaired", identifier);
      await server.vanish(`${identifier}-broken`);
      const { providerId } = await cluster.reports("broken", "ExternalMissing", restored.resourceId);
      assertEquals([providerId, await admin.tagged("broken")], [resourceId, []]);
    },

    async "engine aliases are accepted"() {
      await create("alias", { engine: "postgresql" });
      assertEquals((await cluster.ready("alias")).observed?.engine, "postgres");
    },

    async "a switchover during deletion stops the deletion"() {
      const blue = await create("deleting");
      await cluster.edit("deleting", { paused: true });
      await cluster.delete("deleting", { wait: false });
      const { old, green } = await admin.switchOver(blue);
      await cluster.edit("deleting", { paused: false });
      await cluster.reports("deleting", "Conflict", green.resourceId);
      assertEquals(await admin.tagged("deleting"), [old, green]);
    },

    async "repointing to a restored copy needs a grant and retains the previous instance"() {
      const original = await create("restored");
      const secret = await cluster.secret("restored");
      const copy = await admin.restore(original, "yesterday");
      await cluster.edit("restored", { providerId: copy.resourceId });
      await cluster.reports("restored", "Conflict");
      assertEquals(await admin.tagged("restored"), [original, copy]);
      assertEquals(await cluster.secret("restored"), secret);

      await cluster.grant(copy.resourceId);
      await owns("restored", copy);
      const { host, password } = await cluster.secret("restored");
      assert(host?.startsWith("yesterday."), host);
      assertEquals(password, (await admin.available(copy.resourceId)).password);
      await cluster.delete("restored");
      assertEquals((await admin.tagged("restored")).map(({ status }) => status), ["available", "available"]);
      const secrets = await cluster.request<{ items: { data: Record<string, string> }[] }>("GET", SECRETS);
      const archived = secrets?.items.find(({ data }) => data["host"] === btoa(secret["host"]!));
      assertEquals(
        atob(archived?.data["password"] ?? ""),
        (await admin.available(original.resourceId)).password,
      );
    },

    async "the guide to a blue/green switchover works as written"() {
      const blue = await create("orders");
      const secret = await cluster.secret("orders");
      const path = "docs/tasks/administrator/use-rds.md";
      const aws = { ...KEYS, AWS_DEFAULT_REGION: REGION, AWS_ENDPOINT_URL: server.url };
      await runDocument(path, await readSection(path, "Upgrade with a blue/green switchover"), {
        directory: bin,
        env: { ...shellEnv(bin), ...aws, KUBECONFIG: cluster.kubeconfig },
      });
      const green = await admin.available(blue.identifier);
      assertNotEquals(green.resourceId, blue.resourceId);
      await owns("orders", green);
      assertEquals(await cluster.secret("orders"), secret);
      assertEquals(green.password, secret["password"]);
    },
  });
});
