/**
 * Pastes the set-up guide for an operator on the reader's machine, with a server whose `pg_hba.conf` has only the
 * guide's lines. Nothing is changed but the guide's placeholders and the server's port.
 *
 * @module
 */
import { dirname } from "node:path";
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { checkOut, editCommand, shellEnv, startShell } from "../../docs/run.ts";
import { blockWith, codeBlocks, readSection } from "../../docs/support.ts";
import { backupsIn } from "../../support/points.ts";
import { CALL } from "../../support/provider_calls.ts";
import { paste } from "../postgres/paste.ts";
import { providerOn, serveTls, sql } from "../postgres/support.ts";
import { outcome } from "../postgres/tenants.ts";
import { makeCertificates } from "../support/certificates.ts";
import { untilServed } from "../support/crd.ts";
import { SYSTEM } from "../support/installed.ts";
import { startKube } from "../support/kube.ts";
import { INSTALLATIONS } from "../support/local_jobs.ts";
import { Namespace, until } from "../support/namespace.ts";
import { installPlugin } from "../support/plugin.ts";
import { type PostgresServer, startPostgres } from "../support/postgres.ts";
import { startS3 } from "../support/s3.ts";
import { inOrder } from "../support/steps.ts";
import { Reader } from "./reader.ts";
import { STOCK } from "../support/server_settings.ts";

const SETUP = "docs/tasks/administrator/set-up-server.md";
const CLASS = "examples/production/class.yaml";
const DATABASE = "examples/production/database.yaml";
const PASSWORD = "operator-0123456789";
/** The SQLSTATE of a refusal by `pg_hba.conf`. */
const REFUSED = "28000";
/** The roles that the server had before the operator, with their attributes. */
const OWN_ROLES = { postgres: "SUPERUSER", db_admin: "SUPERUSER", "Billing, old": "" };

const [REJECT_QUERY, , FROM_16, BEFORE_16, RELOAD] = codeBlocks(await readSection(SETUP, "Allow the logins"))
  .map(({ text }) => text);

async function rejectLine(server: PostgresServer): Promise<string> {
  return (await paste(server, REJECT_QUERY!))[0]!;
}

/** Replaces `pg_hba.conf` with a line for the test's own superuser, followed by the guide's lines. */
async function allowLogins(server: PostgresServer): Promise<void> {
  const allow = (server.major >= 16 ? FROM_16! : BEFORE_16!).replace("NETWORK", "127.0.0.0/8");
  const lines = ["host all admin all scram-sha-256", await rejectLine(server), allow];
  await Deno.writeTextFile(`${server.dir}/data/pg_hba.conf`, lines.join("\n"));
  const [reload, listErrors] = RELOAD!.split("\n");
  await paste(server, reload!);
  assertEquals(await paste(server, listErrors!), []);
}

for (const major of [15, 18] as const) {
  Deno.test(`PostgreSQL ${major}: the pasted set-up guide works with a strict pg_hba.conf`, async (t) => {
    const step = inOrder(t);
    await using stack = new AsyncDisposableStack();
    const use = <T extends AsyncDisposable>(started: Promise<T>) => started.then((each) => stack.use(each));
    const [kube, server, s3] = await Promise.all([
      use(startKube()),
      use(startPostgres(major, STOCK)),
      use(startS3()),
    ]);
    await makeCertificates(server.dir);
    await serveTls(server, "host");
    for (const [name, attributes] of Object.entries(OWN_ROLES)) {
      await sql(server, `CREATE ROLE "${name}" LOGIN ${attributes} PASSWORD '${PASSWORD}'`);
    }
    const bucket = await s3.newBucket();
    const directory = stack.adopt(await checkOut(), (path) => Deno.remove(path, { recursive: true }));
    const env = {
      ...shellEnv(await installPlugin(directory), dirname(kube.kubectlBin), `${INSTALLATIONS}/${major}/bin`),
      KUBECONFIG: kube.kubeconfig,
      EDB_LISTEN: "127.0.0.1:0",
    };
    const reader = new Reader(
      { directory, env },
      (text) =>
        text.replace("=HOST", `=127.0.0.1 --from-literal=port=${server.port}`)
          .replace("=PASSWORD", `=${PASSWORD}`)
          .replace("s3://BUCKET", `s3://${bucket.name}`)
          .replace('"16"', `"${major}"`),
    );
    const ns = new Namespace(kube, "default");

    await sql(server, (await blockWith(SETUP, "CREATE ROLE")).replace("…", PASSWORD));
    await allowLogins(server);
    const firstRejectLine = await rejectLine(server);

    await step("the commands give a database with a backup", async () => {
      stack.use(startShell(await blockWith(SETUP, "deno task start"), { directory, env }));
      await until("the namespace exists", async () => (await kube.kubectl("get", "ns", SYSTEM)).code === 0);
      await untilServed(kube);
      await reader.follow(SETUP, "3. Store the login");
      await reader.run(await blockWith(SETUP, "age-keygen"), {
        ...bucket.secret,
        AWS_REGION: "us-east-1",
        KEY_FILE: `${kube.dir}/backups.key`,
      });
      await reader.run(editCommand(CLASS, await blockWith(SETUP, "s3://BUCKET")));
      await reader.run(editCommand(DATABASE, await blockWith(SETUP, 'version: "16"')));
      await reader.follow(SETUP, "4. Create a class and a database");
      await reader.run(await blockWith(SETUP, "condition=BackedUp"));
      await reader.query("CREATE TABLE orders AS SELECT 1");
    });
    await step("the developer's guides go on with the same manifest", async () => {
      await reader.run(await blockWith("docs/tasks/developer/create-and-connect.md", "ln -s"));
      await reader.follow("docs/tasks/developer/use-extensions.md", "Install a trusted extension");
      assertEquals((await ns.get("orders"))!.spec.deletionProtection, true);
    });
    await step("both logins of each user can connect", async () => {
      await reader.apply(
        DATABASE,
        "spec: {users: [{name: reports, access: ReadOnly}], rotation: {overlap: 1h}}",
      );
      await reader.run("kubectl edb reconcile orders");
      await reader.assertHasRow("orders --db-user reports");
      const first = await reader.secret("orders-reports", "username");
      await reader.run("kubectl edb rotate orders");
      assertNotEquals(await reader.secret("orders-reports", "username"), first);
      await reader.assertHasRow();
      await reader.assertHasRow("orders --db-user reports");
    });
    await step("a chosen username can connect to a database with a chosen name", async () => {
      const names = { databaseName: "shop", username: "db_shop" };
      await ns.provision("shop", { className: "postgres", version: `${major}`, ...names });
      assertEquals(await reader.query("SELECT session_user, current_database()", "shop"), "db_shop|shop");
    });
    await step("a backup passes its trial, and can be restored", async () => {
      await reader.run("kubectl edb backup orders");
      const isVerified = async () =>
        backupsIn((await ns.get("orders"))!.status!)!.some(({ verifiedAt }) => verifiedAt);
      await until("the trial has passed", isVerified, 120_000);
      await reader.query("DROP TABLE orders");
      await reader.run("kubectl edb restore orders --from backup/latest --yes");
      await reader.assertHasRow();
    });
    await step("the reject line covers the server's own roles, and none of the operator's", async () => {
      for (const user of Object.keys(OWN_ROLES)) {
        assertEquals(
          await outcome(server, { user, password: PASSWORD, database: "postgres" }),
          REFUSED,
          user,
        );
      }
      assertEquals(await rejectLine(server), firstRejectLine);
    });
    await step("the operator still notices that the server does not require TLS", async () => {
      const url = server.urlOf({ user: "edb_operator", password: PASSWORD });
      await using provider = providerOn(`${url}?sslmode=require`);
      assert((await provider.info(CALL)).warnings!.some((text) => text.includes("hostssl")));
    });
  });
}
