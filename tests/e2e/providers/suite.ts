/**
 * Operator scenarios that apply to every real provider.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { FINALIZER, TAG } from "../../../src/api/constants.ts";
import { CALL } from "../../support/provider_calls.ts";
import { LONG } from "../../support/long.ts";
import { RESOURCES } from "./cluster.ts";
import { concurrently } from "../support/steps.ts";
import { type Backend, InProcessCluster } from "./in_process.ts";

/** Runs scenarios concurrently, each on its own backend. */
export async function runScenarios(t: Deno.TestContext, setUp: () => Promise<Backend>): Promise<void> {
  const steps: Record<string, () => Promise<void>> = {};
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    // To keep CI short, these two scenarios run only in `deno task test:long`.
    if (!LONG && ["update", "endpoint"].includes(name)) continue;
    const backend = await setUp();
    steps[name] = () => InProcessCluster.run(backend, scenario);
  }
  await concurrently(t, steps);
}

const SCENARIOS = {
  /** A retained database can be observed, and adopted by only one resource. */
  async adoption(cluster: InProcessCluster) {
    await cluster.apply("first", { deletionPolicy: "Retain", driftPolicy: "Report" });
    const { metadata, status } = await cluster.available("first");
    const id = status!.providerId!;
    await cluster.delete("first");
    assertEquals((await cluster.databases()).map((d) => [d.id, d.tags[TAG.retained]]), [[id, metadata.uid]]);

    const before = await cluster.backend.provider.get(id, CALL);
    cluster.changes = [];
    await cluster.apply("watching", {
      managementPolicy: "ObserveOnly",
      providerId: id,
      connectionSecretRef: undefined,
    });
    await cluster.until(
      "the observed state",
      async () => /^available$/i.test((await cluster.get("watching"))?.status?.providerState ?? ""),
    );
    await cluster.assertIdle();
    await cluster.delete("watching");
    assertEquals(cluster.changes, []);
    assertEquals(await cluster.backend.provider.get(id, CALL), before);

    await cluster.apply("second", { providerId: id, sizeGb: 30, connectionSecretRef: undefined });
    await cluster.syncReason("second", "DriftReported"); // The database has kept its drift policy.
    await cluster.until(
      "working credentials",
      async () => await cluster.condition("second", "Ready") === "True/Available",
    );
    assertEquals(cluster.changes, ["modify tags", "modify password"]);
    assertEquals(
      (await cluster.database("second")).tags[TAG.uid],
      (await cluster.get("second"))?.metadata.uid,
    );
    await cluster.apply("third", { providerId: id, connectionSecretRef: undefined });
    await cluster.syncReason("third", "Conflict");
    await cluster.delete("third");
    await cluster.assertIdle();
    assertEquals(cluster.changes, ["modify tags", "modify password"]);

    await cluster.edit("second", { sizeGb: 20, deletionPolicy: "Delete", paused: true });
    await cluster.delete("second", { wait: false });
    await cluster.syncReason("second", "Paused");
    await cluster.assertIdle();
    assertEquals((await cluster.databases()).length, 1);
    await cluster.edit("second", { paused: false });
    await cluster.gone("second");
    assertEquals(await cluster.databases(), []);
  },

  /**
   * The operator changes nothing while its credentials belong to another provider account. It also rebuilds a
   * status that was erased.
   */
  async account(cluster: InProcessCluster) {
    await cluster.apply("orders");
    const { status } = await cluster.available("orders");
    cluster.changes = [];
    cluster.switchAccount(cluster.backend.other);
    await cluster.syncReason("orders", status?.account === "postgres" ? "AwaitingRecovery" : "Conflict");
    await cluster.delete("orders", { wait: false });
    await cluster.assertIdle();
    assert(await cluster.get("orders") !== undefined);
    assertEquals([(await cluster.databases()).length, cluster.changes.length], [1, 0]);
    cluster.switchAccount(cluster.backend.provider);
    await cluster.gone("orders");
    assertEquals(await cluster.databases(), []);
    assertNotEquals(status?.account, undefined);

    await cluster.apply("wiped");
    const { status: had } = await cluster.available("wiped");
    cluster.changes = [];
    await cluster.wipeStatus("wiped");
    await cluster.request("PATCH", `${RESOURCES}/wiped`, { metadata: { finalizers: null } });
    await cluster.until("the id and finalizer to be restored", async () => {
      const { metadata, status } = (await cluster.get("wiped"))!;
      return status?.providerId === had?.providerId && metadata.finalizers?.includes(FINALIZER) === true;
    });
    await cluster.available("wiped");
    assertEquals(cluster.changes.filter((change) => change !== "modify password"), []);
    assertEquals(await cluster.logsIn("wiped"), true);
    await cluster.delete("wiped");
  },

  /** Deletes resources whose create was rejected, or that have deletion protection. */
  async deletion(cluster: InProcessCluster) {
    await cluster.apply("wrong", { version: "99" });
    await cluster.reports(
      "wrong",
      cluster.backend.provider.name === "aws-rds" ? "CreateFailed" : "InvalidSpec",
    );
    await cluster.delete("wrong");
    assertEquals(await cluster.databases(), []);

    await cluster.apply("kept", { deletionProtection: true });
    await cluster.reports("kept", "Available");
    await cluster.delete("kept", { wait: false });
    await cluster.syncReason("kept", "DeletionProtected");
    await cluster.assertIdle();
    assertEquals((await cluster.databases()).length, 1);
    assertEquals(await cluster.logsIn("kept"), true);
    await cluster.edit("kept", { deletionProtection: false });
    await cluster.gone("kept");
  },

  /** A minor upgrade outside the operator is accepted, a change is sent once, and an impossible one is reported. */
  async update(cluster: InProcessCluster) {
    await cluster.apply("orders", { engine: "Postgres", version: cluster.backend.version.split(".")[0]! });
    const { status } = await cluster.available("orders");
    cluster.changes = [];
    await cluster.backend.upgrade(await cluster.database("orders"));
    await cluster.ready("orders", ({ observed }) => observed?.version !== status?.observed?.version);
    const { metadata, status: upgraded } = await cluster.available("orders");
    await cluster.assertIdle();
    assertEquals((await cluster.get("orders"))?.metadata.resourceVersion, metadata.resourceVersion);

    await cluster.edit("orders", { sizeGb: 40 });
    await cluster.ready("orders", ({ observed }) => observed?.sizeGb === 40);
    await cluster.assertIdle();
    assertEquals(cluster.changes, ["modify sizeGb"]);
    assertEquals((await cluster.database("orders")).version, upgraded?.observed?.version);
    assert(await cluster.logsIn("orders"));

    // An unavailable version is reported and does not block the resize.
    const { version } = (await cluster.get("orders"))!.spec;
    await cluster.edit("orders", { version: "99", sizeGb: 60 });
    await cluster.until("60 GiB", async () => (await cluster.database("orders")).sizeGb === 60);
    await cluster.syncReason("orders", "UpdateFailed");
    assertEquals(await cluster.condition("orders", "Ready"), "True/Available");
    await cluster.edit("orders", { version });
    await cluster.available("orders");
    // Delete during a password rotation.
    await cluster.rotatePassword("orders", "1");
    await cluster.delete("orders");
    assertEquals(await cluster.databases(), []);
  },

  /** The Secret follows a new endpoint, and a manually dropped database does not block deletion. */
  async endpoint(cluster: InProcessCluster) {
    const [id] = await Promise.all(["orders", "other"].map((name) => cluster.create(name)));
    const had = await cluster.secret("orders");
    const keys = ["database", "host", "jdbc-uri", "password", "port", "provider", "type", "uri", "username"];
    assertEquals(Object.keys(had).filter((key) => key !== "sslmode" && key !== "owner").sort(), keys);
    cluster.changes = [];
    await cluster.backend.move(await cluster.database("orders"));
    await cluster.until("the new address", async () => (await cluster.secret("orders")).uri !== had.uri);
    const { endpoint, providerId } = await cluster.ready(
      "orders",
      (status) => status.endpoint !== `${had.host}:${had.port}`,
    );
    const { host, port, uri, password } = await cluster.secret("orders");
    assertEquals([`${host}:${port}`, new URL(uri!).host, password], [endpoint, endpoint, had.password]);
    assertEquals([providerId, await cluster.logsIn("orders")], [id, true]);
    await cluster.assertIdle();
    assertEquals(cluster.changes, []);

    await cluster.available("other");
    const other = await cluster.database("other");
    await cluster.backend.drop(await cluster.database("orders"));
    await cluster.delete("orders");
    assertEquals(await cluster.databases(), [other]);
    assertEquals(await cluster.condition("other", "Ready"), "True/Available");
    assertEquals(await cluster.logsIn("other"), true);
    await cluster.delete("other");
    assertEquals(await cluster.databases(), []);
  },

  /** While all databases are missing, none is recreated and no finalizer is removed. */
  async massAbsence(cluster: InProcessCluster) {
    // Use enough databases to open the circuit breaker, which blocks recreation if more than three go
    // missing.
    const names = ["a", "b", "c", "d", "e"];
    await cluster.backend.backUp?.();
    for (const name of names) await cluster.apply(name);
    const ids = new Map<string, string | undefined>();
    for (const name of names) ids.set(name, (await cluster.available(name)).status?.providerId);
    const databases = await cluster.databases();
    cluster.changes = [];
    const undo = await cluster.backend.restore();
    try {
      for (const name of names) await cluster.syncReason(name, "MassAbsence");
      await cluster.delete("e", { wait: false });
      await cluster.assertIdle();
      for (const name of names) {
        const { metadata, status } = (await cluster.get(name))!;
        assertEquals([metadata.finalizers, status?.providerId], [[FINALIZER], ids.get(name)]);
      }
      assertEquals([await cluster.databases(), cluster.changes], [[], []]);
    } finally {
      await undo();
    }
    await cluster.gone("e");
    for (const name of names.slice(0, -1)) {
      assertEquals((await cluster.available(name)).status?.providerId, ids.get(name));
    }
    assertEquals(cluster.changes, ["delete"]);
    assertEquals(await cluster.databases(), databases.filter(({ id }) => id !== ids.get("e")));
    for (const name of names.slice(0, -1)) assertEquals(await cluster.logsIn(name), true);
    for (const name of names.slice(0, -1)) await cluster.delete(name, { wait: false });
    for (const name of names.slice(0, -1)) await cluster.gone(name);
    assertEquals(await cluster.databases(), []);
  },

  /** If snapshots are unsupported, the Snapshot policy is invalid at once, and blocks deletion. */
  async snapshot(cluster: InProcessCluster) {
    await cluster.apply("orders", { deletionPolicy: "Snapshot" });
    if (!cluster.backend.snapshots) {
      await cluster.syncReason("orders", "InvalidSpec");
      assertEquals(await cluster.databases(), []);
      await cluster.edit("orders", { deletionPolicy: "Delete" });
    }
    const { status } = await cluster.available("orders");
    await cluster.edit("orders", { deletionPolicy: "Snapshot" });
    cluster.changes = [];
    await cluster.delete("orders", { wait: false });
    if (!cluster.backend.snapshots) {
      await cluster.until(
        "the deletion",
        async () => (await cluster.get("orders"))?.status?.state === "Deleting",
      );
      await cluster.syncReason("orders", "InvalidSpec");
      await cluster.assertIdle();
      assertEquals((await cluster.databases()).map(({ id }) => id), [status!.providerId!]);
      assertEquals(await cluster.logsIn("orders"), true);
      await cluster.edit("orders", { deletionPolicy: "Delete" });
    }
    await cluster.gone("orders");
    assertEquals(await cluster.databases(), []);
  },
};
