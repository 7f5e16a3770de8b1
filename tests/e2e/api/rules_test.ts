/** A real API server refuses what can never work, merges shared lists, and never blocks a deletion. */
import { assert, assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { stringify } from "yaml";
import { CLASS_CRD_NAME, CRD_NAME } from "../../../src/api/constants.ts";
import { editCommand } from "../../docs/run.ts";
import { blockWith } from "../../docs/support.ts";
import {
  type Case,
  INVALID_CLASSES,
  INVALID_COMBINATIONS,
  INVALID_FIELDS,
  RESOURCE,
  VALID_CLASSES,
  VALID_FIELDS,
} from "../../support/invalid_specs.ts";
import { LONG } from "../../support/long.ts";
import { installCrd, installLooseCrd, MINIMAL_SPEC } from "../support/crd.ts";
import { succeeds } from "../support/helm.ts";
import { type Kube, sharedKube, startKube } from "../support/kube.ts";
import { CLASSES, classManifest, Namespace, request, until } from "../support/namespace.ts";
import { manifest } from "../support/operator.ts";
import { runOrThrow } from "../support/process.ts";

const kube = await sharedKube();
await installCrd(kube);
const ns = await Namespace.create(kube);

const resource = (name: string, fields: object, namespace = ns.name) => ({
  ...manifest(namespace, name),
  spec: { ...MINIMAL_SPEC, ...fields },
});
const rdsClass = (name: string, fields: object) => ({
  ...classManifest(name, { provider: "aws-rds", ...fields }),
  metadata: { name },
});
const dryRun = (path: string, object: object) => request(kube, "POST", `${path}?dryRun=All`, object);

function assertRefused({ status, body }: Awaited<ReturnType<typeof request>>, [field, fields]: Case): void {
  assertEquals(status, 422, JSON.stringify(fields));
  assertStringIncludes(body.message, field);
  // Neither a regular expression nor CEL reaches the user.
  assertNotMatch(body.message, /should match|\[a-z|\[0-9|evaluat|failed rule|oldSelf/);
}

Deno.test("a dry run refuses a resource that can never work, in plain words", async () => {
  for (const each of [...INVALID_FIELDS, ...INVALID_COMBINATIONS]) {
    assertRefused(await dryRun(ns.path, resource(RESOURCE, each[1])), each);
  }
});

Deno.test("a dry run refuses a class that can never work, in plain words", async () => {
  for (const each of INVALID_CLASSES) assertRefused(await dryRun(CLASSES, rdsClass("dry", each[1])), each);
  assertRefused(await dryRun(CLASSES, { ...rdsClass("dry", {}), spec: undefined }), ["provider", {}]);
});

Deno.test("a resource is refused if its name leaves no room for the default name of a Secret", async () => {
  const name = "a".repeat(250);
  const cases: Case[] = [["connectionSecretRef", { connectionSecretRef: {} }], ["users", {
    users: [{ name: "app", access: "Owner" }],
  }]];
  for (const each of cases) assertRefused(await dryRun(ns.path, resource(name, each[1])), each);
  assertEquals(
    (await dryRun(ns.path, resource(name, { connectionSecretRef: { name: "short" } }))).status,
    201,
  );
});

Deno.test("a refusal of a name or a duration gives an example", async () => {
  for (
    const fields of [{ users: [{ name: "app_user", access: "Owner" }] }, {
      rotation: { interval: "30 days" },
    }]
  ) {
    assertStringIncludes((await dryRun(ns.path, resource(RESOURCE, fields))).body.message, "such as");
  }
});

Deno.test("values at the limits are accepted, and every duration takes days", async () => {
  const answers = [
    ...VALID_FIELDS.map((fields) => dryRun(ns.path, resource(RESOURCE, fields))),
    ...VALID_CLASSES.map((fields) => dryRun(CLASSES, rdsClass("dry", fields))),
  ];
  for (const { status, body } of await Promise.all(answers)) assertEquals(status, 201, body.message);
});

Deno.test("an update is refused for an invalid field, but never for a combination of fields", async () => {
  const own = await Namespace.create(kube);
  await own.apply(RESOURCE, { rotation: { interval: "1d" }, tags: { a: "b" }, pollInterval: "1m" });
  const update = (spec: object) => request(kube, "PATCH", `${own.path}/${RESOURCE}?dryRun=All`, { spec });
  for (const each of INVALID_FIELDS) assertRefused(await update(each[1]), each);
  for (const [, fields] of INVALID_COMBINATIONS) {
    const { status, body } = await update(fields);
    assertEquals(status, 200, body.message);
  }
});

Deno.test("an update cannot make a class invalid", async () => {
  const { allowed, ...valid } = Object.assign({}, ...VALID_CLASSES.filter((each) => !("provider" in each)));
  const adoption = [{ namespace: "z", providerIds: ["z"] }];
  const spec = {
    ...valid,
    adoption,
    allowed: { ...allowed, sizeGb: { min: 1, max: 10 }, parameters: [{ name: "multiAz" }] },
  };
  assertEquals((await request(kube, "POST", CLASSES, rdsClass(ns.name, spec))).status, 201);
  try {
    for (const each of INVALID_CLASSES) {
      assertRefused(
        await request(kube, "PATCH", `${CLASSES}/${ns.name}?dryRun=All`, { spec: each[1] }),
        each,
      );
    }
  } finally {
    await request(kube, "DELETE", `${CLASSES}/${ns.name}`);
  }
});

Deno.test("a class with monthly backups takes a shorter keep only in two steps", async () => {
  const backups = { url: "s3://bucket", secretRef: { name: "bucket" } };
  const edit = (backups: object) => request(kube, "PATCH", `${CLASSES}/${ns.name}`, { spec: { backups } });
  await request(kube, "POST", CLASSES, rdsClass(ns.name, { provider: "postgres", backups }));
  try {
    for (
      const [change, expected] of [
        [{ keep: "365d", monthlyAfter: "14d" }, 200],
        [{ keep: null, monthlyAfter: null }, 422],
        [{ keep: "14d", monthlyAfter: null }, 422],
        [{ keep: "364d" }, 422],
        [{ keep: "8760h", monthlyAfter: "7d" }, 200],
        [{ monthlyAfter: null }, 200],
        [{ keep: "90d", monthlyAfter: "14d" }, 200],
      ] as const
    ) assertEquals((await edit(change)).status, expected, JSON.stringify(change));
  } finally {
    await request(kube, "DELETE", `${CLASSES}/${ns.name}`);
  }
});

async function applyAs(manager: string, object: object) {
  const args = ["apply", "--server-side", `--field-manager=${manager}`, "-o=json", "-f-"];
  return JSON.parse(await succeeds(kube.kubectlWith({ stdin: JSON.stringify(object) }, ...args))).spec;
}

Deno.test("two field managers each keep their entry of spec.users", async () => {
  const [a, b] = ["a", "b"].map((name) => ({ name, access: "ReadOnly" }));
  await applyAs("team-a", resource("shared", { users: [a] }));
  assertEquals((await applyAs("team-b", resource("shared", { users: [b] }))).users, [a, b]);
  assertEquals((await applyAs("team-a", resource("shared", {}))).users, [b]);
});

Deno.test("two field managers each keep their adoption grant", async () => {
  const grant = (namespace: string, ...providerIds: string[]) => ({ namespace, providerIds });
  const applyGrant = async (manager: string, entry: object) =>
    (await applyAs(manager, rdsClass(ns.name, { adoption: [entry] }))).adoption;
  try {
    await applyGrant("first", grant("a", "db-1"));
    assertEquals(await applyGrant("second", grant("b", "db-2")), [grant("a", "db-1"), grant("b", "db-2")]);
    assertEquals(await applyGrant("third", grant("b", "db-3")), [
      grant("a", "db-1"),
      grant("b", "db-2", "db-3"),
    ]);
  } finally {
    await request(kube, "DELETE", `${CLASSES}/${ns.name}`);
  }
});

Deno.test("the copy guide's grant for a second team keeps the first team's", async () => {
  const grant = await blockWith("docs/tasks/administrator/share-between-namespaces.md", "copyGrants");
  const file = `${kube.dir}/${ns.name}.yaml`;
  await Deno.writeTextFile(file, stringify(rdsClass(ns.name, {})));
  try {
    for (const team of ["team-a", "team-b"]) {
      await runOrThrow("bash", ["-ec", editCommand(file, grant.replace("default", team))]);
      await succeeds(kube.kubectl("apply", "-f", file));
    }
    const { copyGrants } = (await request(kube, "GET", `${CLASSES}/${ns.name}`)).body.spec;
    assertEquals(copyGrants.map(({ namespace }: { namespace: string }) => namespace), ["team-a", "team-b"]);
  } finally {
    await request(kube, "DELETE", `${CLASSES}/${ns.name}`);
  }
});

/** Takes a stored object through every write that the operator makes until it is gone. */
async function assertDeletable(kube: Kube, path: string, what: string): Promise<void> {
  for (
    const [method, suffix, body] of [
      ["PATCH", "", { metadata: { labels: { a: "b" }, finalizers: ["example.com/hold"] } }],
      ["PATCH", "/status", { status: { observedGeneration: 1 } }],
      ["DELETE", "", undefined],
      ["PATCH", "/status", [{ op: "add", path: "/status/observedGeneration", value: 2 }]],
      ["PATCH", "", [{ op: "remove", path: "/metadata/finalizers/0" }]],
    ] as const
  ) {
    const answer = await request(kube, method, path + suffix, body);
    assert(answer.status === 200, `${method} ${suffix} of ${what}: ${answer.body.message}`);
  }
}

Deno.test(
  "no rule blocks the deletion of an object that was stored under a looser schema",
  { ignore: !LONG },
  async () => {
    await using kube = await startKube();
    const { path } = new Namespace(kube, "default");
    for (const name of [CRD_NAME, CLASS_CRD_NAME]) await installLooseCrd(kube, name);
    const stored = [
      ...[...INVALID_FIELDS, ...INVALID_COMBINATIONS].map(([, fields], n) =>
        [path, resource(`old-${n}`, fields, "default")] as const
      ),
      ...INVALID_CLASSES.map(([, fields], n) => [CLASSES, rdsClass(`old-${n}`, fields)] as const),
    ];
    for (const [path, object] of stored) {
      assertEquals(
        (await request(kube, "POST", path, object)).status,
        201,
      );
    }
    await installCrd(kube);
    for (const [path, object] of [stored[0]!, stored.at(-1)!]) {
      await until("the new schema is enforced", async () => {
        const renamed = { ...object, metadata: { name: "probe" } };
        return (await request(kube, "POST", `${path}?dryRun=All`, renamed)).status === 422;
      });
    }
    await Promise.all(
      stored.map(([path, { metadata, spec }]) =>
        assertDeletable(kube, `${path}/${metadata.name}`, JSON.stringify(spec))
      ),
    );
  },
);
