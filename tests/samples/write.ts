/**
 * Writes the samples of the version in deno.json: `deno task tool tests/samples/write.ts`.
 *
 * It runs the operator with real servers, kills it in the middle of a restore and of a rotation, and saves all that
 * is stored. Each database has the table `notes`, whose only row is the name of its resource.
 *
 * @module
 */
import { cpSync, existsSync } from "node:fs";
import { assert } from "@std/assert";
import project from "../../deno.json" with { type: "json" };
import type { ExternalDatabaseClass } from "../../src/api/class_schema.ts";
import { serverOf } from "../../src/api/provider_id.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import type { KubeObject } from "../../src/demo/kube_api/types.ts";
import { newServer, OPERATOR, RECORD_DATABASE, sql } from "../e2e/postgres/support.ts";
import { CLASSES, RESOURCES, SECRETS } from "../e2e/providers/cluster.ts";
import { INSTALLATIONS, operatorJobs } from "../e2e/support/local_jobs.ts";
import { type MysqlServer, startMysql } from "../e2e/support/mysql.ts";
import type { PostgresServer } from "../e2e/support/postgres.ts";
import { runOrThrow } from "../e2e/support/process.ts";
import { SampleCluster } from "../e2e/support/sample_cluster.ts";
import { FaultProxy, postgresProtocol } from "../support/fault_proxy.ts";
import { startOperator } from "../support/operator_process.ts";
import { listFields } from "./fields.ts";
import { BUCKET_PATH, type SampleServer, type StoredCluster } from "./samples.ts";
import { STOCK } from "../e2e/support/server_settings.ts";

const AGE_IDENTITY = `# This key is public. Use it only for tests.
AGE-SECRET-KEY-1TESTTESTTESTTESTTESTTESTTESTTESTTESTTESTTESTTESTQQQQV3YH2G
`;

/** A server's clock ends a recovery window, and a test cannot set that clock back. */
const CENTURY = "36500d";

const POSTGRES = { className: "postgres", engine: "postgres", version: "18" };
const MYSQL = { className: "mysql", engine: "mariadb", version: "10.11" };
const NO_BACKUPS = { ...POSTGRES, backupPolicy: "None" };
const USERS = [
  { name: "reader", access: "ReadOnly" },
  { name: "writer", access: "ReadWrite", connectionLimit: 5 },
];

const folder = `${import.meta.dirname}/${project.version}`;
if (existsSync(folder)) {
  throw new Error(`${folder} exists. The samples of a version are never written again.`);
}

await using stack = new AsyncDisposableStack();
const cluster = stack.use(await SampleCluster.open());
const [first, second] = [stack.use(await newServer(18, STOCK)), stack.use(await newServer(18, STOCK))];
const mariadb = stack.use(await startMysql("mariadb", [], STOCK));
const proxy = stack.use(new FaultProxy(first.port, postgresProtocol));
const firstUrl = first.urlOf({ ...OPERATOR, port: proxy.port });
const bucket = `${cluster.dir}/bucket`;
const jobs = operatorJobs(cluster.dir);
const deleted: ExternalDatabase[] = [];

await addClasses();
const flags = [jobs.flag, "--poll-interval=10s", "--missing-grace-period=1s", "--leader-elect=false"];
const operator = stack.use(startOperator(cluster.kubeconfig, flags, jobs.launch));
await addMysqlDatabases();
await addPostgresDatabases();
await addMarkers();
await moveDatabase();
await killDuringWork();
await save();

async function addClasses(): Promise<void> {
  await Deno.mkdir(bucket);
  const secretRef = { namespace: "default", name: "bucket" };
  await cluster.request("POST", SECRETS, { metadata: secretRef, data: { ageIdentity: btoa(AGE_IDENTITY) } });
  const common = {
    parameters: { connectionLimit: "30" },
    defaults: { recoveryWindow: CENTURY },
    adoption: [{ namespace: "default", providerIds: ["db_legacy"] }],
  };
  await cluster.addNamedClass("postgres", {
    ...common,
    provider: "postgres",
    allowed: { extensions: ["citext"] },
    backups: { url: `file://${bucket}`, secretRef, verifyMaxSizeGb: 1 },
  }, { servers: firstUrl });
  await cluster.addNamedClass("mysql", { ...common, provider: "mysql" }, { servers: mariadb.url() });
}

/** Creates a resource with its table, and returns the ID of its database. */
async function create(name: string, spec: object): Promise<string> {
  console.log(`Creating ${name}`);
  const id = await cluster.create(name, spec);
  await cluster.query(`${name}-connection`, `CREATE TABLE notes AS SELECT '${name}' AS note`);
  return id;
}

/** Takes a backup, and returns its name as a restore point. */
async function backUp(name: string): Promise<string> {
  await cluster.answer(name, await cluster.ask(name, { kind: "Backup" }), "Complete");
  const { restorePoints } = await cluster.ready(
    name,
    ({ restorePoints, internal }) =>
      internal?.scheduledTransfer === undefined && restorePoints?.some(({ verifiedAt }) => verifiedAt) &&
      restorePoints.some(({ requested }) => requested),
  );
  return restorePoints!.findLast(({ requested }) => requested)!.name;
}

async function leaveBehind(name: string): Promise<void> {
  deleted.push((await cluster.get(name))!);
  await cluster.delete(name);
}

async function rotate(name: string): Promise<void> {
  await cluster.rotatePassword(name, "first");
  await cluster.ready(
    name,
    ({ binding, userBindings = [] }) =>
      [binding, ...userBindings].every((each) => each?.rotation === "first"),
  );
}

async function addMysqlDatabases(): Promise<void> {
  await create("mysql-orders", { ...MYSQL, users: USERS, rotation: { overlap: "1d" } });
  await rotate("mysql-orders");
  await create("mysql-locked", { ...MYSQL, databaseName: "db_locked" });
  await leaveBehind("mysql-locked");
  await create("mysql-retained", { ...MYSQL, username: "db_retained", deletionPolicy: "Retain" });
  await leaveBehind("mysql-retained");
  await mariadb.sql("CREATE DATABASE db_legacy");
  await create("mysql-imported", { ...MYSQL, providerId: "db_legacy" });
}

async function addPostgresDatabases(): Promise<void> {
  await create("orders", {
    ...POSTGRES,
    databaseName: "orders",
    extensions: ["citext"],
    users: USERS,
    rotation: { overlap: "1d" },
  });
  await rotate("orders");
  await cluster.query("orders-connection", "ALTER DATABASE orders SET work_mem = '8MB'");
  await cluster.transfer("orders", { kind: "Restore", point: await backUp("orders") });
  await create("locked", NO_BACKUPS);
  await leaveBehind("locked");
  await create("retained", { ...NO_BACKUPS, username: "db_retained", deletionPolicy: "Retain" });
  await leaveBehind("retained");
  await sql(first, `CREATE ROLE legacy; GRANT legacy TO "${OPERATOR.user}" WITH ADMIN OPTION`);
  await sql(first, "CREATE DATABASE db_legacy OWNER legacy");
  await sql(first, "REVOKE CONNECT ON DATABASE db_legacy FROM PUBLIC");
  await sql(first, `GRANT CONNECT ON DATABASE db_legacy TO "${OPERATOR.user}"`);
  await create("imported", { ...POSTGRES, providerId: "db_legacy" });
  await backUp("imported");
  await create("rotating", NO_BACKUPS);
  await create("restoring", POSTGRES);
}

/** A purge leaves an end marker, and a database that replaces a missing one leaves a dismissal. */
async function addMarkers(): Promise<void> {
  await create("purged", { ...POSTGRES, recoveryWindow: "0s" });
  await backUp("purged");
  await cluster.delete("purged");

  const lost = await create("recreated", { ...POSTGRES, onMissing: "Recreate" });
  await backUp("recreated");
  await sql(first, `DROP DATABASE ${(await cluster.secret("recreated")).database} WITH (FORCE)`);
  await cluster.ready("recreated", ({ lostProviderId }) => lostProviderId === lost);
  await cluster.query("recreated-connection", "CREATE TABLE notes AS SELECT 'recreated' AS note");
}

async function moveDatabase(): Promise<void> {
  await create("moved", POSTGRES);
  await backUp("moved");
  await cluster.setServers("postgres", [firstUrl, second.urlOf(OPERATOR)]);
  await cluster.until("the class has both servers", async () => (await serversOf("postgres")).length === 2);
  await cluster.transfer("moved", { kind: "Move" });
}

/** Leaves a restore without its Job, and a password that only the server and the pending Secret have. */
async function killDuringWork(): Promise<void> {
  const point = await backUp("restoring");
  await cluster.query("restoring-connection", "UPDATE notes SET note = 'a mistake'");
  for (const name of ["orders", "recreated", "moved"]) {
    await cluster.ready(name, ({ internal }) => internal?.scheduledTransfer === undefined);
  }
  stack.use(jobs.stall(18));
  await cluster.startTransfer("restoring", { kind: "Restore", point });
  await cluster.until(
    "the restore has a Job",
    async () =>
      (await cluster.get("restoring"))!.status!.transfer!.phase === "Starting" && jobs.list().length > 0,
  );

  const { username } = await cluster.secret("rotating");
  let isKilled = false;
  proxy.cut = (statement) => {
    if (!statement.includes(username!) || !statement.includes("PASSWORD")) return "pass";
    operator.kill("SIGKILL");
    isKilled = true;
    return "after";
  };
  await cluster.rotatePassword("rotating", "first");
  await cluster.until("the operator is killed", () => isKilled);
  await operator.end();
}

async function serversOf(className: string) {
  const object = await cluster.request<ExternalDatabaseClass>("GET", `${CLASSES}/${className}`);
  return object!.status!.servers!.filter(({ identity }) => identity !== undefined);
}

async function save(): Promise<void> {
  const time = new Date().toISOString();
  const lists = ["/api/v1/namespaces", SECRETS, CLASSES, RESOURCES]
    .map(async (path) => (await cluster.request<{ items: KubeObject[] }>("GET", path))!.items);
  const stored: StoredCluster = { time, objects: (await Promise.all(lists)).flat(), deleted };
  const identityOf = async (resource: string) => serverOf((await cluster.get(resource))!.status!.providerId!);
  const query = "SELECT record FROM externaldatabase.records ORDER BY record";
  const texts = (rows: Record<string, unknown>[]) => rows.map(({ record }) => String(record));
  const servers: SampleServer[] = [{
    name: "postgres-1",
    provider: "postgres",
    identity: await identityOf("orders"),
    records: texts(await sql(first, query, RECORD_DATABASE)),
  }, {
    name: "postgres-2",
    provider: "postgres",
    identity: await identityOf("moved"),
    records: texts(await sql(second, query, RECORD_DATABASE)),
  }, {
    name: "mariadb",
    provider: "mysql",
    identity: await identityOf("mysql-orders"),
    records: texts(await mariadb.sql(query)),
  }];
  const files = {
    "cluster.json": `${JSON.stringify(stored, null, 2)}\n`.replaceAll(bucket, BUCKET_PATH),
    "servers.json": `${JSON.stringify(servers, null, 2)}\n`,
    "postgres-1.sql": await dumpPostgres(first),
    "postgres-2.sql": await dumpPostgres(second),
    "mariadb.sql": await dumpMariadb(mariadb),
    "fields.txt": listFields(),
    "test-only.key": AGE_IDENTITY,
  };
  cpSync(bucket, `${folder}/bucket`, { recursive: true });
  for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(`${folder}/${name}`, text);
  console.log(`Wrote ${folder}`);
}

/** Returns a script that also keeps what pg_dumpall does not: the OIDs of databases, which records name. */
async function dumpPostgres(server: PostgresServer): Promise<string> {
  const databases = await sql(
    server,
    "SELECT oid, datname, datallowconn FROM pg_database WHERE oid >= 16384",
  );
  assert(databases.every(({ datallowconn }) => datallowconn), "pg_dumpall would omit a database");
  const env = { PGPASSWORD: new URL(server.url).password };
  const dump = await runOrThrow(`${INSTALLATIONS}/18/bin/pg_dumpall`, [`--dbname=${server.url}`], { env });
  const oidOf = (name: string) => databases.find(({ datname }) => datname === name)!.oid;
  return dump
    .replace(/^CREATE DATABASE (\w+) WITH/gm, (start, name) => `${start} OID = ${oidOf(name)}`)
    .replace(/^(CREATE|ALTER) ROLE admin\b.*\n/gm, "")
    .replace(/^(--.*|\\(un)?restrict .*|)\n/gm, "");
}

/** Returns a script with the databases and the users that a new server of the tests lacks. */
async function dumpMariadb(server: MysqlServer): Promise<string> {
  const databases = await server.sql("SHOW DATABASES WHERE `Database` RLIKE '^(db_|externaldatabase)'");
  const dump = await runOrThrow("mysqldump", [
    ...["--no-defaults", `--socket=${server.dir}/socket`, "--user=root", "--compact", "--databases"],
    ...databases.map((row) => row.Database!),
  ]);
  const users = await server.sql(
    `SELECT CONCAT(QUOTE(user), '@', QUOTE(host)) AS account FROM mysql.user
     WHERE user NOT IN ('root', 'mysql', 'mariadb.sys', 'edb_operator', 'PUBLIC', '') ORDER BY 1`,
  );
  const rows = [];
  for (const { account } of users) {
    rows.push(
      ...await server.sql(`SHOW CREATE USER ${account}`),
      ...await server.sql(`SHOW GRANTS FOR ${account}`),
    );
  }
  return dump + rows.map((row) => `${Object.values(row)[0]};\n`).join("");
}
