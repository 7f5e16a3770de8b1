/** How kubectl displays resources and classes. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { applyResource, installCrd, MINIMAL_SPEC } from "../support/crd.ts";
import { applyAll, succeeds } from "../support/helm.ts";
import { sharedKube } from "../support/kube.ts";
import { classManifest, Namespace, until } from "../support/namespace.ts";

const kube = await sharedKube();
await installCrd(kube);
const ns = await Namespace.create(kube);
await succeeds(applyResource(kube, ns.name, "orders"));
const condition = { message: "", lastTransitionTime: "2026-01-01T00:00:00Z", observedGeneration: 1 };
await ns.patch("orders/status", {
  status: {
    state: "Available",
    providerId: "db-9f2c",
    className: "gold",
    endpoint: "orders.example:5432",
    observed: MINIMAL_SPEC,
    conditions: [
      { ...condition, type: "Synced", status: "False", reason: "Paused" },
      { ...condition, type: "Ready", status: "True", reason: "Available" },
    ],
  },
});

/** Returns the rows of a table with single spaces and without the last column, which is the age. */
async function table(command: string): Promise<string[]> {
  return (await ns.kubectl(command)).trim().split("\n").map((row) => row.split(/\s+/).slice(0, -1).join(" "));
}

Deno.test("kubectl get shows the status, and -o wide adds the class, ID and reasons", async () => {
  const header = "NAME ENGINE VERSION SIZE STATE READY SYNCED ENDPOINT";
  const row = "orders postgres 14.2 20 Available True False orders.example:5432";
  assertEquals(await table("get edb"), [header, row]);
  assertEquals(await table("get edb -o wide"), [
    `${header} CLASS PROVIDERID REASON SYNCREASON`,
    `${row} gold db-9f2c Available Paused`,
  ]);
});

Deno.test("kubectl get shows the provider and conditions of a class", async () => {
  await applyAll(kube, [classManifest("shown", { provider: "http" })]);
  try {
    assertEquals(await table("get edbclass shown"), ["NAME PROVIDER DEFAULT ACCEPTED READY", "shown http"]);
  } finally {
    await ns.kubectl("delete edbclass shown");
  }
});

Deno.test("kubectl get accepts every name of the resource and its category", async () => {
  for (
    const name of ["externaldatabases", "externaldatabase", "databases", "externaldatabases.v1.crd.my.domain"]
  ) {
    assertStringIncludes(await ns.kubectl(`get ${name} -o name`), "externaldatabase.crd.my.domain/orders");
  }
});

Deno.test("kubectl describe shows the spec, status and conditions", async () => {
  const text = await ns.kubectl("describe edb orders");
  for (const line of [/Size Gb: +20/, /Provider Id: +db-9f2c/, /Reason: +Available/, /State: +Available/]) {
    assertMatch(text, line);
  }
});

Deno.test("kubectl explain describes every field", async () => {
  await until("the schema is published", async () => (await kube.kubectl("explain", "edbclass")).code === 0);
  for (const path of ["edb", "edb.spec", "edb.status", "edb.status.conditions", "edbclass.spec"]) {
    const text = await ns.kubectl(`explain ${path}`);
    assertStringIncludes(text, "FIELDS:");
    assertNotMatch(text, /<no description>|<empty>/);
  }
});

Deno.test("applying the same manifest again changes nothing", async () => {
  const before = await ns.get("orders");
  assertStringIncludes(await succeeds(applyResource(kube, ns.name, "orders")), "unchanged");
  assertEquals(await ns.get("orders"), before);
});
