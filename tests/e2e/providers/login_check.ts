/** Only a login that has worked counts as working, on every SQL engine. */
import { assert, assertEquals } from "@std/assert";
import { logsIn, type Subject, type Tests } from "../../contract/provider/sql/subject.ts";
import { TestCluster } from "./cluster.ts";

const isPostgres = (f: Subject) => f.spec.engine === "postgres";

async function start(f: Subject): Promise<TestCluster> {
  const cluster = await TestCluster.start({ provider: f.provider.name }, { servers: f.url });
  cluster.spec = f.spec;
  return cluster;
}

/** Makes the server refuse the logins of `db_shop` with an error that the operator does not know. */
async function breakLogins(f: Subject): Promise<AsyncDisposableStack> {
  const [now, later] = isPostgres(f)
    ? ["ALTER DATABASE db_shop SET session_preload_libraries = missing", "ALTER DATABASE db_shop RESET ALL"]
    : ["SET GLOBAL init_connect = 'CALL missing()'", "SET GLOBAL init_connect = ''"];
  await f.admin(now);
  const broken = new AsyncDisposableStack();
  broken.defer(async () => void await f.admin(later));
  return broken;
}

function limitConnections(f: Subject, user: string, limit: number) {
  return f.admin(
    isPostgres(f)
      ? `ALTER ROLE ${user} CONNECTION LIMIT ${limit}`
      : `ALTER USER ${user} WITH MAX_USER_CONNECTIONS ${limit}`,
  );
}

export const LOGIN_CHECK_TESTS: Tests = {
  async "an unknown error at login ends Ready, and a connection limit changes nothing"(f) {
    await using cluster = await start(f);
    await cluster.create("shop", { databaseName: "db_shop" });
    const secret = await cluster.secret("shop");
    await limitConnections(f, secret.username!, 1);
    {
      await using _session = await f.connect("db_shop", secret.username!, secret.password!);
      await cluster.until("a login check", () => cluster.operator!.out.includes("LoginCheckFailed"));
    }
    await cluster.ready("shop");
    const events = JSON.stringify(await cluster.request("GET", "/apis/events.k8s.io/v1/events"));
    assert(!events.includes("LoginRefused"));

    await limitConnections(f, secret.username!, 10);
    await using broken = await breakLogins(f);
    const { conditions } = await cluster.reports("shop", "SecretPending", "still refuses");
    assertEquals(conditions!.find(({ type }) => type === "Ready")!.status, "False");
    await broken.disposeAsync();
    await cluster.reconcile("shop");
    await cluster.ready("shop");
    assertEquals(await cluster.secret("shop"), secret);
  },

  async "without a verdict on its Secret, a takeover from another cluster waits and ends no session"(f) {
    await using cluster = await start(f);
    const providerId = await cluster.create("shop", { databaseName: "db_shop", deletionPolicy: "Retain" });
    const { username = "", password = "" } = await cluster.secret("shop");
    await cluster.delete("shop");
    await limitConnections(f, username, 1);
    await using session = await f.connect("db_shop", username, password);
    cluster.env = { EDB_CLUSTER_ID: "next" };
    await cluster.restart();
    await cluster.grant(providerId);
    await cluster.apply("shop", { providerId });
    assertEquals((await cluster.reports("shop", "Pending", "Cannot test")).providerId, undefined);

    await using broken = await breakLogins(f);
    await limitConnections(f, username, 10);
    assertEquals((await cluster.reports("shop", "CreateFailed", "test login")).providerId, undefined);

    await broken.disposeAsync();
    await cluster.edit("shop", { sizeGb: 21 }); // An edit ends the backoff.
    await cluster.ready("shop");
    assertEquals([await session!.isOpen(), await logsIn(f, "db_shop", username, password)], [true, true]);
  },
};
