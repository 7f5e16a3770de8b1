/** How a real API server enforces the schemas and validation rules of the CRDs. */
import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { installCrd, MINIMAL_SPEC } from "../support/crd.ts";
import { sharedKube } from "../support/kube.ts";
import { CLASSES, classManifest, Namespace, request } from "../support/namespace.ts";
import { manifest } from "../support/operator.ts";

const kube = await sharedKube();
await installCrd(kube);
const ns = await Namespace.create(kube);

const PROVISIONED = { state: "Available", providerId: "db-1", observed: MINIMAL_SPEC };

function create(spec: unknown) {
  const resource = { ...manifest(ns.name, crypto.randomUUID()), spec };
  return request(kube, "POST", `${ns.path}?fieldValidation=Strict`, resource);
}

/** Creates a resource with this status and returns its name. */
async function withStatus(status: object): Promise<string> {
  const { name } = (await ns.apply(crypto.randomUUID())).metadata;
  await ns.patch(`${name}/status`, { status });
  return name;
}

async function assertInvalidPatch(name: string, patch: unknown, field = ""): Promise<void> {
  const { status, body } = await request(kube, "PATCH", `${ns.path}/${name}`, patch);
  assertEquals(status, 422);
  assertStringIncludes(body.message, field);
}

Deno.test("a valid spec is stored without defaults and with an empty status", async () => {
  const variants = [
    {},
    { engine: "mysql", version: "8.0.36", sizeGb: 100 },
    { engine: "aurora-postgresql", version: "16.1", sizeGb: 1 },
    { engine: "sqlserver-ee", version: "15.00.4236.7.v1", sizeGb: 65536 },
    { version: "14" },
    { deletionPolicy: "Retain", driftPolicy: "Report", onMissing: "Report", paused: true },
    { providerId: "db-9f2c" },
    ...["10s", "23h59m60s", "86400s"].map((pollInterval) => ({ pollInterval })),
  ];
  for (const fields of variants) {
    const spec = { ...MINIMAL_SPEC, ...fields };
    const { status, body } = await create(spec);
    assertEquals(status, 201, body.message);
    const stored = await ns.get(body.metadata.name);
    assertEquals<unknown>([stored?.spec, stored?.status], [spec, { observedGeneration: 0 }]);
  }
});

const INVALID_VALUES = {
  engine: [undefined, "", "post gres", "postgres\n"],
  version: [undefined, 14.2, "14'", "-1"],
  sizeGb: [undefined, "20", 0, -1, 0.5, 20.5, 65537, 1e300],
  sizeGB: [20], // A misspelled field.
  deletionPolicy: ["Keep"],
  driftPolicy: ["repair"],
  providerId: [""],
  paused: ["yes"],
  pollInterval: ["90d", "9s", "25h", "5", "soon", "1.5h", "-5m", "", "99999h", "100ms", "9".repeat(31) + "h"],
};

for (const [field, values] of Object.entries(INVALID_VALUES)) {
  Deno.test(`an invalid spec.${field} is rejected with the name of the field`, async () => {
    for (const value of values) {
      const { status, body } = await create({ ...MINIMAL_SPEC, [field]: value });
      assert([400, 422].includes(status), `${value} returned HTTP ${status}`);
      assertStringIncludes(body.message, `spec.${field}`);
      // A CEL rule that cannot be evaluated gives an unhelpful error and would block updates to stored resources.
      assertNotMatch(body.message, /evaluation/);
    }
  });
}

Deno.test("errors list the required fields or the allowed values", async () => {
  for (const spec of [null, {}]) {
    const { body } = await create(spec);
    for (const field of Object.keys(MINIMAL_SPEC)) assertStringIncludes(body.message, field);
  }
  assertMatch((await create({ ...MINIMAL_SPEC, pollInterval: "90d" })).body.message, /10s.*24h/);
  assertMatch((await create({ ...MINIMAL_SPEC, deletionPolicy: "Keep" })).body.message, /Delete.*Retain/);
});

// Rejecting an update is dangerous, because `kubectl apply --force` then deletes and recreates the resource.
Deno.test("every update to a valid spec is accepted, regardless of the status", async () => {
  const statuses = [
    {},
    { state: "Creating", providerId: "db-1" },
    PROVISIONED,
    { ...PROVISIONED, observed: { engine: "Postgres", sizeGb: 35 } },
  ];
  const edits = [
    ...[10, 30, 50].map((sizeGb) => ({ sizeGb })),
    { className: "gold" },
    { version: "15.1" },
    { engine: "mysql" },
    { engine: "POSTGRES" },
    { providerId: "db-1" },
    { providerId: "db-2" },
    { providerId: "db-1", managementPolicy: "ObserveOnly" },
    { deletionPolicy: "Snapshot", deletionProtection: true },
  ];
  for (const status of statuses) {
    for (const spec of edits) await ns.patch(await withStatus(status), { spec });
  }
  const invalid = { spec: { managementPolicy: "Unknown" } };
  await assertInvalidPatch(await withStatus(PROVISIONED), invalid, "spec.managementPolicy");
});

Deno.test("the status can record a database that does not match the spec", async () => {
  await ns.apply("edited", { providerId: "db-other", engine: "mysql", sizeGb: 5 });
  for (const status of [{ providerId: "db-1" }, PROVISIONED, { providerId: null, incarnation: 2 }]) {
    await ns.patch("edited/status", { status });
  }
});

Deno.test("an invalid status is rejected", async () => {
  const name = await withStatus({});
  for (const status of [{ state: "Failed" }, { incarnation: 0 }, { conditions: [{ type: "Ready" }] }]) {
    await assertInvalidPatch(`${name}/status`, { status });
  }
});

const HTTP_CLASS = { provider: "http", parameters: { url: "https://db.example" } };

Deno.test("the parameters of a class can change, but its provider cannot", async () => {
  const path = `${CLASSES}/immutable`;
  assertEquals((await request(kube, "POST", CLASSES, classManifest("immutable", HTTP_CLASS))).status, 201);
  const patch = (spec: object) => request(kube, "PATCH", path, { spec });
  try {
    assertStringIncludes((await patch({ provider: "postgres" })).body.message, "spec.provider");
    assertEquals((await patch({ parameters: { url: "https://other.example" } })).status, 200);
  } finally {
    await request(kube, "DELETE", path);
  }
});

Deno.test("an invalid class is rejected", async () => {
  const variants = [
    { provider: undefined },
    { provider: "azure" },
    { credentialsSecretRef: { name: "Not_a_name" } },
    { allowed: { sizeGb: { min: 0 } } },
    { defaults: { pollInterval: "5 minutes" } },
    { defaults: { deletionPolicy: "Forget" } },
    { rateLimit: { concurrency: 0 } },
  ];
  for (const fields of variants) {
    const { status } = await request(
      kube,
      "POST",
      CLASSES,
      classManifest("invalid", { ...HTTP_CLASS, ...fields }),
    );
    assertEquals(status, 422, JSON.stringify(fields));
  }
});
