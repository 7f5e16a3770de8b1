/** Follows the guide to recovery: a fleet loses its server, and then its cluster too. @module */
import { dirname } from "node:path";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { isLost } from "../../../src/plugin/cluster/resource.ts";
import { shellEnv, startShell } from "../../docs/run.ts";
import { waitFailed } from "../../support/conditions.ts";
import { eventually } from "../../support/eventually.ts";
import { LONG } from "../../support/long.ts";
import { backupsIn, leftBehindIn } from "../../support/points.ts";
import { Reader } from "../docs/reader.ts";
import { isSleeping, READER } from "../move/rig.ts";
import { leftovers, OPERATOR, RECORD_DATABASE, sql } from "../postgres/support.ts";
import { GATE, INSTALLATIONS } from "../support/local_jobs.ts";
import { CLASSES, classManifest, request } from "../support/namespace.ts";
import { manifest } from "../support/operator.ts";
import { inOrder } from "../support/steps.ts";
import { installPhaseGate } from "./phase_gate.ts";
import { FIRST_CLUSTER, type Site, startSite } from "./rig.ts";

const GUIDE = "docs/tasks/administrator/recover.md";

/** Where the operator is killed. The early phases are slow: a kill in Preparing alone costs 40 seconds. */
const PHASES = [
  ...LONG ? ["Queued", "Preparing", "Starting", "Filling"] : [],
  "Committing",
  "Finishing",
  "CleaningUp",
];

/** The specs by name. */
const FLEET: Record<string, object> = Object.fromEntries(
  (LONG ? ["", "2", "3", "4"] : [""]).flatMap((n) => [
    [`orders${n}`, {}],
    [`named${n}`, { databaseName: `shop${n}`, username: `db_shop${n}` }],
    [`imported${n}`, { providerId: `imported${n}` }],
    [`retained${n}`, { deletionPolicy: "Retain" }],
    [`rotating${n}`, { rotation: { interval: "30d", overlap: "1h" }, users: [READER] }],
  ]),
);
const NAMES = Object.keys(FLEET);
const named = (prefix: string) => NAMES.filter((name) => name.startsWith(prefix));
const LOGINS = [...NAMES, ...named("rotating").map((name) => `${name}/reader`)];

const until = (what: string, holds: () => boolean | Promise<boolean>) =>
  eventually(what, holds, 300_000, 250);

const canUndelete = (each: ExternalDatabase) => isLost(each) && each.status?.recoveryPoint !== undefined;

/** Waits until each of these resources matches. It cuts short the pause after an interrupted attempt. */
async function untilEach({ ns }: Site, names: string[], matches: (resource: ExternalDatabase) => unknown) {
  let others: ExternalDatabase[] = [];
  await until(`${names}`, async () => {
    others = (await ns.list()).filter((each) => names.includes(each.metadata.name) && !matches(each));
    for (const { metadata: { name }, status: { transfer } = {} } of others) {
      if (transfer?.phase === "Queued" && transfer.failures > 0) {
        await ns.annotate(name, ANNOTATION.reconcile, `${transfer.attempt}`);
      }
    }
    return others.length === 0;
  }).catch((cause) => Promise.reject(waitFailed(`${matches}`, others, "", cause)));
}

/** Returns a terminal with the key, whose folder has the manifests from Git. */
async function openTerminal({ rig: { kube, from, to }, ns, bucket }: Site) {
  const directory = `${kube.dir}/git`;
  const write = (name: string, text: string) => Deno.writeTextFile(`${directory}/${name}`, `${text}\n`);
  await Deno.mkdir(`${directory}/manifests`, { recursive: true });
  for (const [name, spec] of Object.entries(FLEET)) {
    const resource = manifest(ns.name, name, { className: "shared", version: "15", ...spec });
    await write(`manifests/${name}.yaml`, JSON.stringify(resource));
  }
  await write("../backups.key", bucket.secret.ageIdentity);
  await Deno.copyFile(kube.kubeconfig, `${kube.dir}/terminal`);
  const env = {
    ...shellEnv(`${kube.dir}/bin`, dirname(kube.kubectlBin), `${INSTALLATIONS}/18/bin`),
    ...bucket.secret,
    AWS_REGION: "us-east-1",
    KUBECONFIG: `${kube.dir}/terminal`,
    LOST: `127.0.0.1:${from.port}`,
    LOST_URL: `${from.urlOf(OPERATOR)}?cordoned=true`,
    KEY_FILE: `${kube.dir}/backups.key`,
    URL: to.urlOf(OPERATOR),
    OLD_ID: FIRST_CLUSTER,
  };
  const reader = new Reader({ directory, env }, (text) =>
    text.replaceAll("default/", `${ns.name}/`)
      .replaceAll("externaldatabase-system", "default")
      .replaceAll("postgres-servers", "servers")
      .replaceAll("generic backups", "generic bucket")
      .replace(/(class[ /]|recover |server \w+ )postgres/g, "$1shared"));
  await reader.run(`kubectl config set-context --current --namespace=${ns.name}`);
  return { reader, write, start: (line: string) => startShell(line, { directory, env }) };
}

Deno.test(`the drill brings back ${NAMES.length} databases`, async (t) => {
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, bucket, rig: { kube, from: old, to: next } } = site;
  const { reader, write, start } = await openTerminal(site);
  const step = inOrder(t);
  const classPath = `${CLASSES}/shared`;
  let holdAt: Awaited<ReturnType<typeof installPhaseGate>>;

  /** The rows name their database, so that a mix-up shows. */
  const insert = async (batch: number) => {
    for (const name of NAMES) {
      await site.query(name, `INSERT INTO orders SELECT '${name}', ${batch} FROM generate_series(1, 100)`);
    }
  };
  const assertRows = async (login: string, batches: number[], name = login.split("/")[0]) =>
    assertEquals(
      await site.query(login, "SELECT name, batch, count(*)::int FROM orders GROUP BY 1, 2 ORDER BY 2"),
      batches.map((batch) => ({ name, batch, count: 100 })),
    );
  const inSecrets = (key: string, logins = LOGINS) =>
    Promise.all(logins.map(async (login) => (await site.secret(login))[key]));
  const surviving = LOGINS.filter((login) => !login.startsWith("retained"));
  const credentials = () => Promise.all(["username", "password"].map((key) => inSecrets(key, surviving)));
  let databases: unknown[];

  /** Kills the operator, and waits until the next has listed the bucket. */
  async function restart(meanwhile?: () => Promise<void>): Promise<void> {
    const waiting = (await ns.list()).filter(({ status }) => !status?.transfer).map(({ metadata }) =>
      metadata.name
    );
    await site.restart(async () => {
      for (const name of waiting) await ns.patch(`${name}/status`, { status: { recoveryPoint: null } });
      await meanwhile?.();
    });
    await untilEach(site, waiting, canUndelete);
  }

  /** Recovers one database, and kills the operator in each phase. */
  async function killInEachPhase(name: string): Promise<void> {
    if (PHASES.includes("Filling")) await sql(next, "CREATE ROLE hold");
    await holdAt(name, PHASES[0]!);
    await using _ = start(`kubectl edb restore ${name} --from=backup/latest --version=18 --yes`);
    for (const [index, phase] of PHASES.entries()) {
      await untilEach(site, [name], ({ status }) => status?.transfer?.phase === phase);
      if (phase === "Filling") await until("the load waits", () => isSleeping(next));
      if (phase === "Committing") {
        const unopened = "SELECT FROM externaldatabase.records WHERE record::jsonb ? 'copy'";
        await until(
          "only the server knows",
          async () => (await sql(next, unopened, RECORD_DATABASE)).length === 0,
        );
      }
      await restart(async () => {
        if (phase === "Filling") await sql(next, "DROP ROLE hold");
        await holdAt(name, PHASES[index + 1] ?? null);
      });
    }
    await untilEach(site, [name], ({ status }) => status?.transfer?.phase === "Complete");
  }

  /** Kills both the command and the operator while the first databases load, and repeats the command. */
  async function recoverInTwoRuns(): Promise<void> {
    const command = "kubectl edb recover shared --version=18 --yes";
    await sql(next, "CREATE ROLE hold");
    {
      await using _ = start(command);
      await until("each request is loading or queued", async () => {
        const phases = (await ns.list()).map(({ status }) => status?.transfer?.phase);
        const count = (phase: string) => phases.filter((each) => each === phase).length;
        return count("Filling") === 2 && count("Queued") === 3;
      });
    }
    await restart();
    await using repeated = start(`${command} && echo SUCCEEDED`);
    await until("the command has its plan", () => repeated.output().includes("RESTORE POINT"));
    await sql(next, "DROP ROLE hold");
    await untilEach(site, NAMES, ({ status }) => status?.transferHistory);
    await repeated.finished;
    assertStringIncludes(repeated.output(), "SUCCEEDED");
    const retried = (await ns.list()).filter(({ status }) => status!.transferHistory![0]!.failures === 1);
    assertEquals(retried.length, 2, "only the loads lose an attempt");
  }

  /** Checks that each database was recovered once, under its name and with these rows, and that nothing else is left. */
  async function assertRecovered(batches: number[]): Promise<void> {
    await ns.allReady();
    for (const login of LOGINS) await assertRows(login, batches);
    assertEquals(await inSecrets("database"), databases);
    assertEquals((await leftovers(next)).filter((each) => each.startsWith("database")).length, NAMES.length);
    for (const { metadata: { name }, status } of await ns.list()) {
      assertEquals(
        [name, status!.transferHistory!.map(({ phase }) => phase), status!.policies!.deletionPolicy],
        [name, ["Complete"], /imported|retained/.test(name) ? "Retain" : "Delete"],
      );
    }
  }

  await step("the fleet is backed up, and goes on writing", async () => {
    for (const name of named("imported")) {
      await sql(old, `CREATE ROLE ${name} ADMIN "${OPERATOR.user}"`);
      await sql(old, `CREATE DATABASE ${name} OWNER ${name}`);
      await sql(old, `REVOKE ALL ON DATABASE ${name} FROM PUBLIC`);
      await sql(old, `GRANT CONNECT ON DATABASE ${name} TO "${OPERATOR.user}"`);
    }
    const adoption = [{ namespace: ns.name, providerIds: named("imported") }];
    await site.list([old], { adoption, backups: undefined });
    await reader.run("kubectl apply -f manifests/");
    await ns.allReady();
    for (const name of NAMES) await site.query(name, `CREATE TABLE orders (name text, batch int); ${GATE}`);
    await insert(1);
    await site.list([old], { backups: site.backups });
    const { spec } = (await request(kube, "GET", classPath)).body;
    await write("class.yaml", JSON.stringify(classManifest("shared", spec)));
    holdAt = await installPhaseGate(ns, "orders");
    await untilEach(site, NAMES, ({ status }) => backupsIn(status));
    await insert(2);
    databases = await inSecrets("database");
    for (const name of named("rotating")) await site.edb(`rotate ${name}`);
    for (const name of named("retained")) {
      await reader.run(
        `kubectl delete edb ${name}; kubectl delete secret ${name}-connection --ignore-not-found`,
      );
    }
  });

  await step("the server is lost", async () => {
    const before = await credentials();
    await assertRejects(() => reader.follow(GUIDE, "Fence the lost server"));
    await old.halt("SIGQUIT");
    await reader.follow(GUIDE, "Fence the lost server");
    await reader.follow(GUIDE, "Replace the server");
    await reader.run("kubectl apply -f manifests/");
    await untilEach(site, NAMES, canUndelete);
    if (LONG) await killInEachPhase("rotating");
    await recoverInTwoRuns();
    await assertRecovered([1]);
    assertEquals(await credentials(), before);
  });

  await step("the server returns with the last writes", async () => {
    await insert(3);
    await Promise.all(NAMES.map((name) => site.edb(`backup ${name}`)));
    await old.start();
    await reader.follow(GUIDE, "If the server returns");
    await assertRows("orders-lost", [1, 2], "orders");
    await untilEach(site, NAMES, ({ status }) => leftBehindIn(status)?.[0]?.kind === "Returned");
    await insert(4);
    await old.halt();
  });

  for (const isRehearsal of LONG ? [true, false] : [true]) {
    await step(`the cluster is lost too${isRehearsal ? ", and the bucket is read-only" : ""}`, async () => {
      using denials = new DisposableStack();
      await site.loseCluster(async () => {
        await site.replace(next);
        await request(kube, "PATCH", classPath, { metadata: { finalizers: null } });
        await reader.run("kubectl -n default delete edbclass/shared secret/servers secret/bucket");
        if (isRehearsal) {
          for (const method of ["PUT", "DELETE"] as const) denials.use(bucket.deny(method));
        }
      });
      await reader.follow(GUIDE, "Rebuild the cluster", { CA_FILE: `${kube.dir}/ca.crt` });
      await untilEach(site, NAMES, canUndelete);
      assertEquals(await leftovers(next), []);
      if (isRehearsal) await killInEachPhase("imported");
      await reader.follow(GUIDE, "Recover the databases");
      await assertRecovered([1, 3]);
      assertStringIncludes((await site.secret("orders"))["ca.crt"]!, "CERTIFICATE");
    });
  }
});
