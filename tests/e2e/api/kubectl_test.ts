/** How kubectl displays resources and classes. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { classConditions } from "../../../src/controller/classes/status.ts";
import { CONDITION_TYPES } from "../../../src/statechart/vocabulary.ts";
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

/** Returns the rows of a table with single spaces and without the age. */
async function table(command: string): Promise<string[]> {
  const rows = (await ns.kubectl(command)).trim().split("\n");
  return rows.map((row) => row.split(/\s+/).filter((cell) => !/^(AGE|(\d+[ms])+|)$/.test(cell)).join(" "));
}

const HEADER = "NAME ENGINE VERSION SIZE USED STATE READY REASON";

Deno.test("kubectl get shows the status, and -o wide adds the class, endpoint, ID and message", async () => {
  const row = "orders postgres 14.2 20 Available True Paused";
  assertEquals(await table("get edb orders"), [HEADER, row]);
  assertEquals(await table("get edb orders -o wide"), [
    `${HEADER} SYNCED CLASS ENDPOINT PROVIDERID MESSAGE`,
    `${row} False gold orders.example:5432 db-9f2c`,
  ]);
});

Deno.test("kubectl get shows usage and the first problem within 120 columns", async () => {
  const name = "a-name-that-has-30-characters0";
  await succeeds(applyResource(kube, ns.name, name));
  const cases = [
    [["True/Available", "True/Available", "True/WithinQuota"], "True"],
    [["True/Available", "True/Available", "False/QuotaExceeded"], "True QuotaExceeded"],
    [["True/Available", "False/ImmutableFieldChanged", "False/QuotaExceeded"], "True ImmutableFieldChanged"],
    [["Unknown/CredentialsMissing", "False/Paused"], "Unknown CredentialsMissing"],
  ] as const;
  for (const [values, shown] of cases) {
    const conditions = values.map((value, n) => {
      const [status, reason] = value.split("/");
      return { ...condition, type: CONDITION_TYPES[n], status, reason };
    });
    await ns.patch(`${name}/status`, {
      status: { state: "Available", observed: { used: "1024Mi" }, conditions },
    });
    assertEquals(await table(`get edb ${name}`), [
      HEADER,
      `${name} postgres 14.2 20 1024Mi Available ${shown}`,
    ]);
    assertEquals((await ns.kubectl(`get edb ${name}`)).split("\n").filter((row) => row.length > 120), []);
  }
});

Deno.test("kubectl get shows the provider of a class, and why it is not ready", async () => {
  await applyAll(kube, [classManifest("shown", { provider: "http" })]);
  try {
    const conditions = [
      { ...condition, type: "Accepted", status: "True", reason: "Accepted" },
      { ...condition, type: "Ready", status: "False", reason: "CredentialsMissing" },
    ];
    const patch = JSON.stringify({ status: { conditions } });
    await ns.kubectl(`patch edbclass shown --subresource=status --type=merge -p ${patch}`);
    assertEquals(await table("get edbclass shown"), [
      "NAME PROVIDER DEFAULT ACCEPTED READY REASON",
      "shown http True False CredentialsMissing",
    ]);
  } finally {
    await ns.kubectl("delete edbclass shown");
  }
});

Deno.test("kubectl get does not show the warnings of a ready class as a fault", async () => {
  await applyAll(kube, [classManifest("warned", { provider: "postgres" })]);
  try {
    const state = {
      account: { name: "postgres" },
      insecureServers: ["db:5432"],
      warnings: ["No."],
      error: undefined,
    };
    const conditions = classConditions(state).map((own) => ({ ...condition, ...own, message: "" }));
    const patch = JSON.stringify({ status: { conditions } });
    await ns.kubectl(`patch edbclass warned --subresource=status --type=merge -p ${patch}`);
    assertEquals((await table("get edbclass warned"))[1], "warned postgres True True Available");
    assertStringIncludes(await ns.kubectl("describe edbclass warned"), "Unverified");
  } finally {
    await ns.kubectl("delete edbclass warned");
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
