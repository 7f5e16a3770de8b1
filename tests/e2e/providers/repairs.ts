/** The operator repairs a database only while it may change it. */
import { assert, assertEquals } from "@std/assert";
import { readOnly } from "../../contract/provider/sql/reads.ts";
import {
  editRecords,
  logsIn,
  records,
  type Subject,
  type Tests,
} from "../../contract/provider/sql/subject.ts";
import { TestCluster } from "./cluster.ts";

/** For each way to hold a resource: the spec that holds it, and the one that releases it. */
const HOLDS = {
  paused: [{ paused: true }, { paused: false }],
  observed: [{ managementPolicy: "ObserveOnly" }, { managementPolicy: "Full" }],
} as const;

/** Starts an operator with the database `db_shop`, and holds its resource. */
async function held(f: Subject, hold: object): Promise<TestCluster> {
  const cluster = await TestCluster.start({ provider: f.provider.name }, { servers: f.url });
  cluster.spec = f.spec;
  await cluster.create("shop", { databaseName: "db_shop" });
  await cluster.edit("shop", hold);
  await cluster.until("the edit", async () => {
    const { metadata, status } = (await cluster.get("shop"))!;
    return status!.conditions!.some((c) => c.observedGeneration === metadata.generation);
  });
  return cluster;
}

/** Makes the operator read the database, and waits until the status shows this state. */
async function shows(cluster: TestCluster, providerState: string): Promise<void> {
  await cluster.reconcile("shop");
  await cluster.until(
    providerState,
    async () => (await cluster.get("shop"))!.status!.providerState === providerState,
  );
}

function forEachHold(
  name: string,
  test: (f: Subject, hold: object, release: object) => Promise<void>,
): Tests {
  return Object.fromEntries(
    Object.entries(HOLDS).map((
      [how, [hold, release]],
    ) => [`${name} only once it is no longer ${how}`, (f) => test(f, hold, release)]),
  );
}

export const REPAIR_TESTS = forEachHold("the operator finishes a create", async (f, hold, release) => {
  await using cluster = await held(f, hold);
  await editRecords(f, '"ownsData":true', '"ownsData":false'); // MySQL
  await editRecords(f, '"ready":true', '"ready":true,"unchecked":true'); // PostgreSQL
  const before = await records(f);
  await shows(cluster, "CreateInterrupted");
  assertEquals(await records(f), before);
  await cluster.edit("shop", release);
  await cluster.ready("shop", ({ providerState }) => providerState === "Available");
});

export const EXPOSURE_TESTS = forEachHold(
  "the operator closes a recreated database",
  async (f, hold, release) => {
    await using cluster = await held(f, hold);
    await cluster.create("neighbor");
    const [owner, { username, password }] = [await cluster.secret("shop"), await cluster.secret("neighbor")];
    await f.admin("DROP DATABASE db_shop WITH (FORCE)");
    await f.admin(`CREATE DATABASE db_shop OWNER ${owner.username}`);
    await shows(cluster, "OpenToAll");
    const { providerId } = await cluster.reports("shop", "Available", "Every tenant");
    await readOnly(f, providerId!);
    assert(await logsIn(f, "db_shop", username!, password!));
    await cluster.edit("shop", release);
    await cluster.ready("shop", ({ providerState }) => providerState === "Available");
    assert(!await logsIn(f, "db_shop", username!, password!));
  },
);
