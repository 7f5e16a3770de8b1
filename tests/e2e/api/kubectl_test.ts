/** How kubectl displays resources and classes. */
import { assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { classConditions } from "../../../src/controller/classes/status.ts";
import { CONDITION_TYPES } from "../../../src/resource/vocabulary.ts";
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
    lastBackupAt: new Date(Date.now() - 10.5 * 3_600_000).toISOString(),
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

const HEADER = "NAME ENGINE VERSION SIZE USED STATE READY REASON BACKUP";

Deno.test("kubectl get shows the status, and -o wide adds the class, endpoint, ID and message", async () => {
  const row = "orders postgres 14.2 20 Available True Paused 10h";
  assertEquals(await table("get edb orders"), [HEADER, row]);
  assertEquals(await table("get edb orders -o wide"), [
    `${HEADER} SYNCED CLASS ENDPOINT PROVIDERID MESSAGE`,
    `${row} False gold orders.example:5432 db-9f2c`,
  ]);
});

Deno.test("kubectl get shows the running version, usage and the first problem within 120 columns", async () => {
  const name = "a-name-of-21-letters0";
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
      status: { state: "Available", observed: { version: "18.1", used: "1024Mi" }, conditions },
    });
    assertEquals(await table(`get edb ${name}`), [
      HEADER,
      `${name} postgres 18.1 20 1024Mi Available ${shown}`,
    ]);
    assertEquals((await ns.kubectl(`get edb ${name}`)).split("\n").filter((row) => row.length > 120), []);
  }
});

Deno.test("kubectl get shows why a class is not ready, but no warning as a fault", async () => {
  await applyAll(kube, [classManifest("shown", { provider: "postgres" })]);
  const show = async (own: readonly object[]) => {
    const conditions = own.map((each) => ({ ...condition, ...each, message: "" }));
    const patch = JSON.stringify({ status: { conditions } });
    await ns.kubectl(`patch edbclass shown --subresource=status --type=merge -p ${patch}`);
    return await table("get edbclass shown");
  };
  try {
    const failing = [
      { type: "Accepted", status: "True", reason: "Accepted" },
      { type: "Ready", status: "False", reason: "CredentialsMissing" },
    ];
    assertEquals(await show(failing), [
      "NAME PROVIDER DEFAULT ACCEPTED READY REASON",
      "shown postgres True False CredentialsMissing",
    ]);
    const warned = { account: { name: "postgres" }, insecureServers: ["db:5432"], warnings: ["No."] };
    const [, row] = await show(classConditions({ ...warned, error: undefined }));
    assertEquals(row, "shown postgres True True Available");
    assertStringIncludes(await ns.kubectl("describe edbclass shown"), "Unverified");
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

Deno.test("kubectl explain describes every field", async () => {
  await until("the schema is published", async () => (await kube.kubectl("explain", "edbclass")).code === 0);
  for (const path of ["edb", "edb.spec", "edb.status", "edb.status.conditions", "edbclass.spec"]) {
    const text = await ns.kubectl(`explain ${path}`);
    assertStringIncludes(text, "FIELDS:");
    assertNotMatch(text, /<no description>|<empty>/);
  }
});
