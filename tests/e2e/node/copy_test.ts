/** Copies databases from PostgreSQL 15 to 17 with real Jobs, and follows the guides that do so. */
import { dirname } from "node:path";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { OpenTransfer } from "../../../src/api/transfer.ts";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { read, readSection } from "../../docs/support.ts";
import { client } from "../deploy/support.ts";
import { ROOT } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { Namespace, until } from "../support/namespace.ts";
import { installPlugin } from "../support/plugin.ts";
import { inOrder } from "../support/steps.ts";
import { connect, POD_TIMEOUT_MS } from "./cluster.ts";
import { moves } from "./moves.ts";
import { restores } from "./restores.ts";
import { adminUri, installTwoServers, psql } from "./two_servers.ts";
import { LONG } from "../../support/long.ts";

const JOBS = `${NAME}-jobs`;

const SCHEMA = `CREATE EXTENSION pg_trgm; CREATE SCHEMA shop;
CREATE TABLE shop.items (id serial PRIMARY KEY, name text); CREATE INDEX ON shop.items USING gin (name gin_trgm_ops);
CREATE TABLE shop.totals AS SELECT 2000 AS items;
INSERT INTO shop.items (name) SELECT md5(n::text) FROM generate_series(1, 2000) n;
SELECT lo_from_bytea(4242, 'a large object')`;

/** Keeps the number of items and their total equal, until the table `stop` exists. */
const LOAD = `DO $$ BEGIN WHILE NOT EXISTS (SELECT 1 FROM pg_tables WHERE tablename = 'stop') LOOP
  INSERT INTO shop.items (name) VALUES ('new'); UPDATE shop.totals SET items = items + 1; COMMIT; PERFORM pg_sleep(0.02);
END LOOP; END $$`;

/** Holds up a restore into PostgreSQL 17 until that server has the role `proceed`. */
const GATE = `CREATE FUNCTION gate() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
  WHILE version() LIKE 'PostgreSQL 17%' AND NOT EXISTS (SELECT 1 FROM pg_roles WHERE rolname = 'proceed') LOOP
    PERFORM pg_sleep(0.1);
  END LOOP; RETURN true; END $$;
CREATE TABLE gated (n int CHECK (gate())); INSERT INTO gated VALUES (1)`;

Deno.test("copies on a real node", async (t) => {
  const step = inOrder(t);
  await using kube = await connect();
  await using _ = await installTwoServers(kube);
  const admin = client(kube);
  const namespace = new Namespace(kube, "default");
  const query = async (secret: string, text: string) =>
    await psql(kube, (await namespace.secret(secret))!.uri!, text);
  const copy = (name: string, source: string, spec = {}) =>
    namespace.apply(name, {
      version: "17",
      recoveryWindow: "0s",
      restoreFrom: { database: { name: source } },
      ...spec,
    });
  const bin = await installPlugin(kube.dir);
  const follow = async (page: string, part?: string) => {
    const env = { ...shellEnv(bin, dirname(kube.kubectlBin)), KUBECONFIG: kube.kubeconfig, HOME: kube.dir };
    await runDocument(page, part ?? await read(page), { directory: kube.dir, env });
  };
  const assertNothingLeft = async () => {
    await until(
      "no Job, pod or Secret is left",
      async () => await admin.ok(`get jobs,pods,secrets -n ${JOBS} -o name`) === "",
    );
    for (const major of [15, 17] as const) {
      assertEquals(
        await psql(kube, adminUri(major), "SELECT rolname FROM pg_roles WHERE rolname ~ '^db_copy_'"),
        "",
      );
    }
  };
  await Promise.all(
    ["orders", "slow"].map((name) => namespace.provision(name, { version: "15", recoveryWindow: "0s" })),
  );
  await query("orders-connection", SCHEMA);
  await query("slow-connection", GATE);

  await step("a copy under write load is consistent and complete, and its users work", async () => {
    const load = query("orders-connection", LOAD);
    try {
      await until(
        "the load runs",
        async () => await query("orders-connection", "SELECT items > 2000 FROM shop.totals") === "t",
      );
      await copy("loaded", "orders", { users: [{ name: "reader", access: "ReadOnly" }] });
      const { status } = await namespace.waitFor(
        "loaded",
        ({ status }) => status?.transfer?.phase === "Starting",
      );
      const copiedAt = (await namespace.ready("loaded")).status!.copiedFrom!.time!;
      assert(Date.parse(copiedAt) > Date.parse(status!.transfer!.time), "the copy has no time of its own");
    } finally {
      await query("orders-connection", "CREATE TABLE stop ()");
      await load;
    }
    const facts = `SELECT current_setting('server_version_num')::int / 10000,
      (SELECT count(*) FROM shop.items) = items AND items > 2000, nextval('shop.items_id_seq') > items,
      similarity('a', 'a'), encode(lo_get(4242), 'escape') FROM shop.totals`;
    assertEquals(await query("loaded-connection", facts), "17|t|t|1|a large object");
    assertEquals(await query("loaded-reader", "SELECT count(*) > 2000 FROM shop.items"), "t");
    await assertRejects(() =>
      query("loaded-reader", "SET default_transaction_read_only = off; DELETE FROM shop.items")
    );
    await assertNothingLeft();
  });

  /** Waits until a restore into the resource's database is held up, and returns the attempt. */
  const untilHeld = async (name: string, after = 0) => {
    const { status } = await namespace.waitFor(
      name,
      ({ status }) => status?.transfer?.phase === "Filling" && status.transfer.attempt > after,
    );
    const session = `FROM pg_stat_activity WHERE datname = '${
      status!.providerId!.split("/")[1]
    }' AND wait_event = 'PgSleep'`;
    await until(
      "the restore waits",
      async () => await psql(kube, adminUri(17), `SELECT count(*) ${session}`) === "1",
    );
    assertEquals(await namespace.secret(`${name}-connection`), undefined);
    return { attempt: (status!.transfer as OpenTransfer).attempt, session };
  };
  const retryAfterFailure = async (name: string, token: string) => {
    await namespace.reaches(name, "Ready", "False/CopyFailed");
    await namespace.annotate(name, ANNOTATION.reconcile, token);
  };

  await step("deleting the new resource midway leaves nothing", async () => {
    await copy("unwanted", "slow");
    await untilHeld("unwanted");
    await namespace.delete("unwanted");
    await namespace.gone("unwanted");
    assertEquals(
      await psql(kube, adminUri(17), "SELECT datname FROM pg_database WHERE datname ~ 'unwanted'"),
      "",
    );
    await assertNothingLeft();
  });

  await step("a copy survives the loss of its pod, its connection and the operator", async () => {
    await copy("survivor", "slow");
    const first = await untilHeld("survivor");
    await admin.ok(`delete pods --all -n ${JOBS} --force --grace-period=0`);
    await retryAfterFailure("survivor", "1");
    const second = await untilHeld("survivor", first.attempt);
    await psql(kube, adminUri(17), `SELECT pg_terminate_backend(pid) ${second.session}`);
    await retryAfterFailure("survivor", "2");
    const third = await untilHeld("survivor", second.attempt);
    await admin.ok(`delete pods -n ${SYSTEM} -l app=${NAME} --force --grace-period=0`);
    await psql(kube, adminUri(17), "CREATE ROLE proceed");
    await admin.ok(`wait --for=condition=Ready edb/survivor --timeout=${POD_TIMEOUT_MS}ms`);
    const { transfer } = (await namespace.ready("survivor")).status!;
    assertEquals(transfer?.phase === "Complete" && transfer.attempt, third.attempt);
    assertEquals(await query("survivor-connection", "TABLE gated"), "1");
    await psql(kube, adminUri(17), "DROP ROLE proceed");
    await assertNothingLeft();
  }, { ignore: !LONG });

  await step("deleting the source while it is read fails the copy, and publishes nothing", async () => {
    // This table fills the pipe, so the dump cannot finish before the restore does.
    await query(
      "slow-connection",
      "CREATE TABLE large AS SELECT md5(n::text) FROM generate_series(1, 300000) n",
    );
    await copy("orphan", "slow");
    await untilHeld("orphan");
    await namespace.delete("slow");
    await namespace.gone("slow");
    await psql(kube, adminUri(17), "CREATE ROLE proceed");
    await retryAfterFailure("orphan", "1");
    await namespace.reaches("orphan", "Ready", "False/NotAllowed");
    assertEquals(await namespace.secret("orphan-connection"), undefined);
    await psql(kube, adminUri(17), "DROP ROLE proceed");
    await assertNothingLeft();
  });

  await t.step("kubectl edb move", (t) => moves(t, kube, bin));

  await step("the guide to moving upgrades the database and keeps its Secret", async () => {
    const rows = await query("orders-connection", "TABLE shop.totals");
    await admin.ok(`apply -f ${ROOT}examples/quickstart/app.yaml`);
    await admin.ok(`delete events --all -n ${JOBS}`);
    const page = "docs/tasks/administrator/move-databases.md";
    await follow(page, (await readSection(page, "Move one database")).replace("=18", "=17"));
    const facts = "SELECT current_setting('server_version_num')::int / 10000, items FROM shop.totals";
    assertEquals(await query("orders-connection", facts), `17|${rows}`);
    assertEquals(await admin.ok(`get events -n ${JOBS} --field-selector=type=Warning`), "");
    await namespace.ready("orders");
  });

  await step("the guide to copying gives a pull request its own database", async () => {
    const page = "docs/tasks/administrator/share-between-namespaces.md";
    const applied = await admin.ok("apply view-last-applied edbclass postgres");
    await Deno.writeTextFile(`${kube.dir}/class.yaml`, applied);
    await follow(page, (await readSection(page, "Copy into another namespace")).replace('"16"', '"17"'));
    assertEquals(
      await psql(kube, adminUri(17), "SELECT datname FROM pg_database WHERE datname ~ 'pr_123'"),
      "",
    );
    await assertNothingLeft();
  }, { ignore: !LONG });

  await admin.ok(`delete -f ${ROOT}examples/quickstart/app.yaml --ignore-not-found`);
  await namespace.deleteAll();
  await t.step("kubectl edb copy and restore", (t) => restores(t, kube, bin));
});
