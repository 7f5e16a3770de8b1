import { assertEquals } from "@std/assert";
import { Inventory } from "../../../src/account/databases/inventory.ts";
import { dependsOn } from "../../../src/account/upkeep/purge_dependents.ts";
import { TAG } from "../../../src/api/constants.ts";
import { buildDatabase, buildResource } from "../../support/builders.ts";

Deno.test("a resource that records a database keeps it from its purge, even if the tags name another", () => {
  const database = buildDatabase({ tags: { [TAG.namespace]: "other", [TAG.crName]: "another" } });
  const tenant = { clusterId: "cluster", namespace: "other", namespaceUid: "uid" };
  const purge = { database, tenant, successor: undefined, recovery: undefined, inventory: new Inventory() };
  const statuses = [{ providerId: database.id }, { internal: { repointingTo: database.id } }, {
    providerId: "else",
  }];
  assertEquals(statuses.map((status) => dependsOn(buildResource({ status }), purge)), [true, true, false]);
});
