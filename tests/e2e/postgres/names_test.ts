/**
 * Tests `spec.databaseName`. If another database already has the requested name, the provider must not change
 * that database.
 */
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { CALL, classOf, failure, listAll, retryUntil } from "../../support/provider_calls.ts";
import { CLASSES, RESOURCES, SECRETS, TestCluster } from "../providers/cluster.ts";
import { parseManifests, ROOT } from "../support/helm.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { leftovers, newServer, OPERATOR, providerOn, requestFor, sharedServer, sql } from "./support.ts";

const databaseName = "shop";

/** Returns everything that the catalog stores about a database. */
const describe = (server: PostgresServer, name: string) =>
  sql(
    server,
    `SELECT oid, datdba, datacl, datallowconn, datconnlimit, shobj_description(oid, 'pg_database')
    FROM pg_database WHERE datname = '${name}'`,
  );

Deno.test("a chosen name has one winner, and a new id each time that it is used", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR));
  const create = () => provider.create(requestFor(server, { databaseName }), CALL);
  const outcomes = await Promise.all([1, 2, 3].map(() => classOf(create())));
  assertEquals(outcomes.filter((outcome) => outcome === "ok").length, 1);
  assertEquals((await failure(create())).code, "NameTaken");
  const [first] = (await listAll(provider)).items;

  // If a database is dropped by hand, its role still reserves the name, so that the database can be restored.
  await sql(server, `DROP DATABASE ${databaseName}`);
  assertEquals((await failure(create())).code, "NameTaken");
  await provider.undelete.purge(first!.id, { owner: first!.tags[TAG.uid]! }, CALL);

  const request = requestFor(server, { databaseName });
  const second = await provider.create(request, CALL);
  const renamed = provider.create({ ...request, databaseName: "other" }, CALL);
  assertEquals((await failure(renamed)).code, "IdempotencyMismatch");
  const [identity, , role] = second.id.split("/");
  for (
    const id of [first!.id, `${identity}/${databaseName}`, `${identity}/${role}`, `${identity}/other/${role}`]
  ) {
    assertEquals(await classOf(provider.tag(id, { a: "1" }, CALL)), "absent", id);
    assertEquals(await classOf(provider.delete(id, CALL)), "absent", id);
  }
  assertEquals((await listAll(provider)).items, [second]);
  await provider.delete(second.id, CALL);
  assertEquals(await leftovers(server), []);
});

Deno.test("a database that appears during a create, or before its recovery, is not touched", async () => {
  const server = await sharedServer(18);
  await using proxy = new FaultProxy(server.port, postgresProtocol);
  await using provider = providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }));
  // Create the conflicting database with the operator's own role. PostgreSQL then permits the provider to
  // change or drop it, so only the provider's ownership checks protect it.
  const intrude = () =>
    sql(server, `CREATE DATABASE ${databaseName}`, OPERATOR).then(() => describe(server, databaseName));
  const assertUntouched = async (before: unknown) => {
    assertEquals([await describe(server, databaseName), await leftovers(server)], [before, [
      "database shop",
    ]]);
    await sql(server, `DROP DATABASE ${databaseName}`);
  };

  let intrusion: Promise<unknown> | undefined;
  const beforeSend = () => void (intrusion = intrude()).then(proxy.hold());
  const raced = provider.create(requestFor(server, { databaseName }), { ...CALL, beforeSend });
  assertEquals((await failure(raced)).code, "NameTaken");
  await assertUntouched(await intrusion);

  for (const statement of ["CREATE ROLE", "DROP DATABASE"]) {
    proxy.cut = (text) => text.startsWith(statement) ? "after" : "pass";
    const work = provider.create(requestFor(server, { databaseName }), CALL).then(({ id }) =>
      provider.delete(id, CALL)
    );
    assertEquals(await classOf(work), "unknown");
    proxy.cut = () => "pass";
    const before = await intrude();
    const { id } = (await listAll(provider)).items[0]!;
    await retryUntil(() => provider.get(id, CALL), ({ state }) => state === "Failed");
    await provider.delete(id, CALL);
    await assertUntouched(before);
  }
});

Deno.test("a database that someone else gave to the role of an interrupted create is reported and kept", async () => {
  const server = await sharedServer(18);
  await using proxy = new FaultProxy(server.port, postgresProtocol);
  await using provider = providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }));
  const request = requestFor(server, { databaseName });
  proxy.cut = (text) => text.startsWith("CREATE ROLE") ? "after" : "pass";
  assertEquals(await classOf(provider.create(request, CALL)), "unknown");
  const { id, access } = (await listAll(provider)).items[0]!;
  await sql(server, `CREATE DATABASE ${databaseName} OWNER ${access!.username}`);
  const before = await describe(server, databaseName);
  for (const found of [await provider.get(id, CALL), await provider.create(request, CALL)]) {
    assertEquals([found.providerState, found.mayHoldData], ["DatabaseNotEmpty", true]);
  }
  assertEquals((await failure(provider.delete(id, CALL))).code, "DatabaseNotEmpty");
  assertEquals(await describe(server, databaseName), before);
  await sql(server, `DROP DATABASE ${databaseName}`);
  await provider.delete(id, CALL);
});

Deno.test("hostile and system names are refused", async () => {
  const server = await sharedServer(18);
  await using provider = providerOn(server.urlOf(OPERATOR), { template: "golden" });
  const hostile = [
    'a"; DROP DATABASE postgres; --',
    "a' OR '1",
    "a\\",
    "A",
    "é",
    "a\0",
    "a\n",
    "a/b",
    "a".repeat(64),
  ];
  for (
    const name of [...hostile, "postgres", "template1", "pg_a", "replication", "golden", "externaldatabase"]
  ) {
    const { code } = await failure(provider.create(requestFor(server, { databaseName: name }), CALL));
    assertEquals(code, "InvalidParameter", name);
  }
  assertEquals(await leftovers(server), []);
});

Deno.test("the operator runs examples/postgres.yaml, and reports taken names, renames and forbidden extensions", async () => {
  await using server = await newServer(18);
  await sql(server, "CREATE DATABASE app_template IS_TEMPLATE true");
  await sql(server, "REVOKE CONNECT ON DATABASE app_template FROM PUBLIC");
  await sql(server, "CREATE TABLE seeded (); GRANT SELECT ON seeded TO PUBLIC", { database: "app_template" });
  await using cluster = await TestCluster.open();
  cluster.version = "18";
  const data = { servers: btoa(server.urlOf(OPERATOR)) };
  await cluster.request("POST", SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "postgres-servers" },
    data,
  });
  const [databaseClass, database] = parseManifests(await Deno.readTextFile(`${ROOT}examples/postgres.yaml`));
  databaseClass!.spec.parameters.template = "app_template";
  await cluster.request("POST", CLASSES, databaseClass);
  const spec = { ...database!.spec, version: "18", databaseName: "orders" };
  await cluster.request("POST", RESOURCES, { ...database, metadata: { name: "orders" }, spec });

  await cluster.restart();
  const { providerId } = await cluster.ready("orders");
  const secret = await cluster.secret("orders");
  assertEquals(secret["database"], "orders");
  const asTenant = (text: string) =>
    sql(server, text, { user: secret["username"]!, password: secret["password"]!, database: "orders" });
  await asTenant("CREATE TABLE kept AS SELECT similarity('a', 'b') FROM seeded");
  assertEquals(await asTenant("SELECT rolconnlimit FROM pg_roles WHERE rolname = user"), [{
    rolconnlimit: 20,
  }]);

  await cluster.edit("orders", { extensions: ["hstore"] });
  await cluster.reports("orders", "NotAllowed", "hstore");
  await cluster.edit("orders", { extensions: ["citext"] });
  await cluster.ready("orders");
  await asTenant("DROP EXTENSION citext");
  await cluster.reconcile("orders");
  await cluster.ready("orders");
  await asTenant("SELECT similarity('a', 'b'), 'a'::citext");

  const before = await describe(server, "orders");
  await cluster.edit("orders", { databaseName: "renamed" });
  await cluster.reports("orders", "ImmutableFieldChanged", "databaseName");
  await cluster.delete("orders");

  // The retained database keeps its name, and deleting the resource that conflicts with it changes nothing.
  const wanted = {
    className: "postgres",
    databaseName: "orders",
    deletionPolicy: "Delete",
    recoveryWindow: "0s",
  };
  await cluster.apply("rival", wanted);
  await cluster.reports("rival", "Conflict", "databaseName");
  await cluster.delete("rival");
  assertEquals(await describe(server, "orders"), before);
  await asTenant("TABLE kept");

  await cluster.create("orders", { ...wanted, providerId });
  assertEquals(await cluster.secret("orders"), secret);
  await cluster.delete("orders");
  assertNotEquals(await cluster.create("rival", wanted), providerId);
  assert(!(await leftovers(server)).includes("database renamed"));
});

Deno.test("a class's missing or malformed Secret is reported without prefixes, with every provider", async () => {
  await using cluster = await TestCluster.open();
  const malformed = { servers: btoa("postgres://op:a#b@db/postgres") };
  await cluster.request("POST", SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "bad" },
    data: malformed,
  });
  const missing = /^Secret default\/gone of class "[\w-]+" does not exist\. Ask an administrator[^.:]*\.$/;
  const cases = [
    ["postgres", "gone", {}, missing],
    ["mysql", "gone", {}, missing],
    ["http", "gone", { url: "http://127.0.0.1:1" }, missing],
    ["aws-rds", "gone", { region: "us-east-1" }, missing],
    ["postgres", "bad", {}, /^Line 1 .*%23.*administrator/],
  ] as const;
  for (const [provider, secret, parameters] of cases) {
    await cluster.request("POST", CLASSES, {
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabaseClass",
      metadata: { name: `${provider}-${secret}` },
      spec: { provider, parameters, credentialsSecretRef: { name: secret } },
    });
    await cluster.apply(`${provider}-${secret}`, { className: `${provider}-${secret}` });
  }
  await cluster.restart();
  for (const [provider, secret, , message] of cases) {
    const { conditions } = await cluster.reports(`${provider}-${secret}`, "CredentialsMissing");
    assertMatch(conditions![0]!.message, message);
  }
});
