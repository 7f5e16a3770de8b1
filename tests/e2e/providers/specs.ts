/** A database on a database server follows its spec and its class. */
import { assertEquals } from "@std/assert";
import type { Subject, Tests } from "../../contract/provider/sql/subject.ts";
import { CALL } from "../../support/provider_calls.ts";
import { CLASSES, SECRETS, TestCluster } from "./cluster.ts";

/** Starts an operator whose polls are too rare to help a test. */
async function start(f: Subject): Promise<TestCluster> {
  const cluster = await TestCluster.start({ provider: f.provider.name, defaults: { pollInterval: "1h" } }, {
    servers: f.url,
  });
  cluster.spec = f.spec;
  return cluster;
}

export const SPEC_TESTS: Tests = {
  async "a spec that no server can serve is invalid, and leaves nothing to undo"(f) {
    await using cluster = await start(f);
    const specs = {
      newer: { version: "99" },
      latest: { version: "latest" },
      engine: { engine: "mysql" === f.spec.engine ? "mariadb" : "mysql" },
      reserved: { databaseName: "externaldatabase" },
    };
    for (const [name, spec] of Object.entries(specs)) {
      await cluster.apply(name, spec);
      const { state, className } = await cluster.reports(name, "InvalidSpec");
      const { finalizers, annotations } = (await cluster.get(name))!.metadata;
      assertEquals([state, className, finalizers, annotations], ["Pending", undefined, undefined, undefined]);
    }
    assertEquals((await cluster.request<{ items: object[] }>("GET", SECRETS))!.items.length, 1);
    assertEquals(await f.leftovers(), []);
    await cluster.edit("newer", f.spec);
    await cluster.ready("newer");
  },

  async "a deletion can be undone although the class no longer allows a new database of that name"(f) {
    await using cluster = await start(f);
    const id = await cluster.create("shop", { databaseName: "db_shop" });
    await cluster.delete("shop");
    const parameters = f.provider.name === "postgres" ? { template: "db_shop" } : { prefix: "db_team_" };
    await cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters } });
    // The next operator sees both resources before it has listed the databases.
    await cluster.operator!.end();
    for (const name of ["other", "shop"]) await cluster.apply(name, { databaseName: "db_shop" });
    await cluster.restart();
    await cluster.reports("other", "InvalidSpec", "databaseName");
    // PostgreSQL's class is not usable with this template, so only the finalizer shows that the spec passed.
    await cluster.until(
      "the finalizer",
      async () => (await cluster.get("shop"))!.metadata.finalizers !== undefined,
    );
    await cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters: { template: null } } });
    assertEquals((await cluster.ready("shop")).providerId, id);
  },

  async "the quota follows a lower sizeGb, unless drift is only reported"(f) {
    await using cluster = await start(f);
    const id = await cluster.create("shop", { driftPolicy: "Report" });
    await cluster.edit("shop", { sizeGb: 2 });
    await cluster.reports("shop", "DriftReported", "sizeGb");
    assertEquals((await f.provider.get(id, CALL)).sizeGb, 20);
    await cluster.edit("shop", { driftPolicy: null });
    await cluster.ready("shop", ({ observed }) => observed?.sizeGb === 2);
    await cluster.reports("shop", "WithinQuota", " 2Gi");
  },
};
