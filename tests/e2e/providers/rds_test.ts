import { assertEquals } from "@std/assert";
import type { Database } from "../../../src/providers/provider.ts";
import { createTransport, type Fetch } from "../../../src/providers/transport.ts";
import { emptyRds, providerAt } from "../rds/support.ts";
import type { RdsInstance, RdsServer } from "../support/rds.ts";
import { concurrently } from "../support/steps.ts";
import { type Backend, InProcessCluster } from "./in_process.ts";
import { runScenarios } from "./suite.ts";

const EMPTY_LIST = "<DescribeDBInstancesResponse><DescribeDBInstancesResult><DBInstances></DBInstances>" +
  "</DescribeDBInstancesResult></DescribeDBInstancesResponse>";
const NOT_FOUND = "<ErrorResponse><Error><Code>DBInstanceNotFound</Code></Error></ErrorResponse>";

/** Each scenario gets its own region of the shared emulator. */
const regions = ["us-east", "us-west", "eu-west", "ap-northeast", "ap-southeast", "eu-central"].flatMap((
  area,
) => [`${area}-1`, `${area}-2`]);
const transport = createTransport();

async function instanceOf(server: RdsServer, { id }: Database): Promise<RdsInstance> {
  return (await server.instances()).find(({ resourceId }) => resourceId === id)!;
}

function backendOn(server: RdsServer, parameters = {}): Backend {
  const extra = { effectBoundSeconds: 3, readLagSeconds: 0, region: regions.shift()!, ...parameters };
  let empty = false;
  const fetch: Fetch = (url, init) => {
    const query = new URLSearchParams(String(init.body));
    if (!empty || query.get("Action") !== "DescribeDBInstances") return transport.mutate(url, init);
    const isNamed = query.has("DBInstanceIdentifier");
    return Promise.resolve(isNamed ? new Response(NOT_FOUND, { status: 404 }) : new Response(EMPTY_LIST));
  };
  return {
    provider: providerAt(server.url, { extra, fetch }),
    other: providerAt(server.url, { extra: { ...extra, region: "sa-east-1" } }),
    version: "16",
    snapshots: true,
    // The emulator runs no database engine, so compare with the password that it stored.
    logsIn: async ({ password }, database) => (await instanceOf(server, database)).password === password,
    drop: ({ identifier }) => server.vanish(identifier!),
    move: ({ identifier }) => server.set(identifier!, { address: "elsewhere.example" }),
    upgrade: ({ identifier }) => server.set(identifier!, { engine_version: "16.9" }),
    restore() {
      empty = true;
      return Promise.resolve(() => Promise.resolve(void (empty = false)));
    },
    close: async () => assertEquals(await server.instances(extra.region), []),
  };
}

async function managedPassword(server: RdsServer, cluster: InProcessCluster): Promise<void> {
  await cluster.create("orders", { connectionSecretRef: undefined });
  assertEquals((await instanceOf(server, await cluster.database("orders"))).password, null);
  assertEquals(await cluster.secret("orders"), {});
  await cluster.edit("orders", { sizeGb: 40 });
  await cluster.ready("orders", ({ observed }) => observed?.sizeGb === 40);
  assertEquals(cluster.changes, ["create", "modify sizeGb"]);

  await cluster.apply("with-secret");
  await cluster.reports("with-secret", "SecretPending");
  assertEquals(await cluster.condition("with-secret", "Ready"), "False/SecretPending");
  assertEquals(await cluster.secret("with-secret"), {});
  await Promise.all(["orders", "with-secret"].map((name) => cluster.delete(name)));
}

async function consoleChanges(server: RdsServer, cluster: InProcessCluster): Promise<void> {
  const id = await cluster.create("orders");
  const identifier = (await cluster.database("orders")).identifier!;
  cluster.changes = [];
  await server.set(identifier, { allocated_storage: 35 });
  await cluster.ready("orders", ({ observed }) => observed?.sizeGb === 35);
  await cluster.edit("orders", { sizeGb: 50, version: "17" });
  await cluster.ready("orders", ({ observed }) => observed?.sizeGb === 50 && observed.version === "17.2");
  assertEquals(cluster.changes, ["modify sizeGb,version"]);

  await cluster.edit("orders", { onMissing: "Recreate" });
  await cluster.backend.drop(await cluster.database("orders"));
  const { providerId, identifier: replacement } = await cluster.ready(
    "orders",
    ({ providerId }) => providerId !== undefined && providerId !== id,
  );

  const snapshots = async () =>
    (await server.snapshots()).filter(({ resourceId }) => resourceId === providerId).map(({ status }) =>
      status
    );
  await server.set(replacement!, { deletion_protection: true });
  await cluster.delete("orders", { wait: false });
  await cluster.reports("orders", "DeletionProtected");
  assertEquals(await snapshots(), []);
  await server.set(replacement!, { deletion_protection: false });
  await cluster.gone("orders");
  assertEquals(await snapshots(), ["available"]);
}

Deno.test("operator scenarios on the aws-rds provider", async (t) => {
  const server = await emptyRds();
  const run = (scenario: typeof consoleChanges, parameters = {}) => () =>
    InProcessCluster.run(backendOn(server, parameters), (cluster) => scenario(server, cluster));
  await Promise.all([
    runScenarios(t, () => Promise.resolve(backendOn(server))),
    concurrently(t, {
      "an RDS-managed password needs no Secret": run(managedPassword, { managedMasterPassword: true }),
      "storage growth, deletion and protection in the AWS console are handled": run(consoleChanges),
    }),
  ]);
});
