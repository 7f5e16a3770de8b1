/** `connectionLimit` and `allowed.maxUsers` bound a database, and the operator can still act on a full server. */
import { assertEquals, assertMatch } from "@std/assert";
import { delay } from "@std/async";
import { parse } from "yaml";
import { IDLE_SECONDS } from "../../../src/providers/sql/call.ts";
import { equal } from "../../../src/util/equal.ts";
import type { Subject, Tests } from "../../contract/provider/sql/subject.ts";
import { ROOT } from "../../docs/support.ts";
import { probe } from "../../support/operator_process.ts";
import { CALL, waitFor } from "../../support/provider_calls.ts";
import { CLASSES, TestCluster } from "./cluster.ts";
import { withGrants } from "./usernames.ts";

type Secret = Record<string, string>;

async function start(f: Subject, connectionLimit?: string): Promise<TestCluster> {
  const spec = {
    provider: f.provider.name,
    defaults: { pollInterval: "1h" },
    parameters: { connectionLimit },
  };
  const cluster = await TestCluster.start(spec, { servers: f.url });
  cluster.spec = f.spec;
  return cluster;
}

function setLimit(cluster: TestCluster, connectionLimit: string | null) {
  return cluster.request("PATCH", `${CLASSES}/production`, { spec: { parameters: { connectionLimit } } });
}

function reader(name: string, connectionLimit?: number) {
  return { name, access: "ReadOnly", connectionLimit };
}

const WRITER = { name: "app", access: "ReadWrite" };

/** Waits until `shop` is ready and refuses a user, and checks that only the `allowed` users have a working Secret. */
async function refuses(f: Subject, cluster: TestCluster, refused: string, allowed: string[]) {
  await cluster.reconcile("shop");
  const { conditions } = await cluster.reports("shop", "NotAllowed", `"${refused}"`);
  assertEquals(conditions!.find(({ type }) => type === "Ready")!.status, "True");
  assertEquals(await cluster.secret("shop", `-${refused}`), {});
  await using app = new Greedy(f);
  for (const user of allowed) await app.add(await cluster.secret("shop", `-${user}`), 1);
}

/** Returns a login's connection limit, or 0 if it has none. */
async function limitOf(f: Subject, { username }: Secret): Promise<number> {
  const [row] = await f.admin(
    f.provider.name === "postgres"
      ? `SELECT greatest(rolconnlimit, 0) AS n FROM pg_roles WHERE rolname = '${username}'`
      : `SELECT max_user_connections AS n FROM mysql.user WHERE user = '${username}'`,
  );
  return Number(row?.n);
}

/** Waits until the status of `shop` shows these limits, and checks that the server has them. */
async function hasLimits(
  f: Subject,
  cluster: TestCluster,
  limits: { limit?: number; main?: number; users?: Record<string, number> },
) {
  await cluster.until(
    JSON.stringify(limits),
    async () => equal((await cluster.get("shop"))!.status?.observed?.connections ?? {}, limits),
  );
  for (const [suffix, limit] of Object.entries({ connection: limits.main ?? 0, ...limits.users })) {
    assertEquals(await limitOf(f, await cluster.secret("shop", `-${suffix}`)), limit, suffix);
  }
}

/** An application that takes every connection that it can get. */
class Greedy implements AsyncDisposable {
  readonly sessions: NonNullable<Awaited<ReturnType<Subject["connect"]>>>[] = [];

  constructor(private readonly f: Subject) {}

  /** Connects until the server refuses because of a limit, or `max` times. Returns the number of new sessions. */
  async fill({ database, username, password }: Secret, max = Infinity): Promise<number> {
    for (let count = 0; count < max; count++) {
      const session = await this.f.connect(database!, username!, password!)
        .catch((error) =>
          error.code === "53300" || [1040, 1226].includes(error.errno) ? null : Promise.reject(error)
        );
      if (session === null) return count;
      this.sessions.push(session);
    }
    return max;
  }

  /** Opens `count` more sessions. It retries, because the operator's login check can hold a connection for a moment. */
  async add(secret: Secret, count: number): Promise<void> {
    const total = this.sessions.length + count;
    await waitFor(`${total} sessions`, async () => {
      await this.fill(secret, total - this.sessions.length);
      return this.sessions.length === total;
    });
  }

  async countOpen(): Promise<number> {
    return (await Promise.all(this.sessions.map((session) => session.isOpen()))).filter(Boolean).length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const session of this.sessions) await session[Symbol.asyncDispose]();
  }
}

export const CONNECTION_LIMIT_TESTS: Tests = withGrants({
  async "with the production example's connectionLimit, an application does not notice a new user"(f) {
    const { spec } = parse(await Deno.readTextFile(`${ROOT}examples/production/class.yaml`));
    await using cluster = await start(f, spec.parameters.connectionLimit);
    await cluster.allow({ maxUsers: spec.allowed.maxUsers });
    await cluster.create("shop");
    const secret = await cluster.secret("shop");
    await using app = new Greedy(f);
    await app.add(secret, 20);

    await cluster.edit("shop", { users: [{ name: "migrate", access: "Owner" }] });
    await cluster.ready("shop");
    await app.add(await cluster.secret("shop", "-migrate"), 1);
    await app.add(secret, 10); // The third pod of a rolling update.
    assertEquals([await app.countOpen(), await cluster.secret("shop")], [31, secret]);
    await hasLimits(f, cluster, { limit: 40, main: 40, users: { migrate: 40 } });
  },

  async "each user has the connectionLimit or a lower one, and a change ends no session"(f) {
    await using cluster = await start(f, "4");
    const owner = { name: "c", access: "Owner", username: "db_c" };
    await cluster.create("shop", { username: "db_shop", users: [reader("a", 2), reader("b", 9), owner] });
    await hasLimits(f, cluster, { limit: 4, main: 4, users: { a: 2, b: 4, c: 4 } });
    await using app = new Greedy(f);
    for (const [user, limit] of Object.entries({ connection: 4, a: 2, b: 4, c: 4 })) {
      const secret = await cluster.secret("shop", `-${user}`);
      await app.add(secret, limit);
      assertEquals(await app.fill(secret), 0, user);
    }
    // This would block a change of the main user's role.
    if (f.provider.name === "postgres") {
      await app.sessions[0]!.sql("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'held'");
    }
    await cluster.edit("shop", { users: [reader("a"), reader("b", 1), owner] });
    await hasLimits(f, cluster, { limit: 4, main: 4, users: { a: 4, b: 1, c: 4 } });
    await app.sessions[0]!.sql("ROLLBACK");

    await cluster.allow({ parameters: [{ name: "connectionLimit", values: ["30"] }] });
    await cluster.edit("shop", { parameters: { connectionLimit: "30" } });
    await hasLimits(f, cluster, { limit: 30, main: 30, users: { a: 30, b: 1, c: 30 } });
    assertEquals(await app.countOpen(), 14);
    await cluster.delete("shop");
    assertEquals(await app.countOpen(), 0);
  },

  async "maxUsers refuses only new users, and an undelete neither loses nor gains one"(f) {
    await using cluster = await start(f, "5");
    const id = await cluster.create("shop", { users: [reader("a"), WRITER] });
    const logins = await f.users();
    await cluster.allow({ maxUsers: 1 });
    await setLimit(cluster, "6");
    await hasLimits(f, cluster, { limit: 6, main: 6, users: { a: 6, app: 6 } });
    await cluster.edit("shop", { users: [reader("b"), reader("a"), WRITER] });
    await refuses(f, cluster, "b", ["a", "app"]);
    assertEquals(await f.users(), logins);

    await cluster.delete("shop");
    await cluster.apply("shop", { users: [reader("b"), reader("a"), WRITER] });
    await refuses(f, cluster, "b", ["a", "app"]);
    await cluster.edit("shop", { users: [reader("b"), reader("app")] });
    await refuses(f, cluster, "b", ["app"]);
    await cluster.edit("shop", { users: [reader("a"), reader("app")] });
    await refuses(f, cluster, "a", ["app"]);

    await cluster.delete("shop");
    assertEquals(await cluster.create("shop", { users: [reader("b")] }), id);
    await cluster.edit("shop", { users: [reader("app"), reader("b")] });
    await refuses(f, cluster, "app", ["b"]);
    await cluster.allow({ maxUsers: 2 });
    await cluster.ready("shop");
    await hasLimits(f, cluster, { limit: 6, main: 6, users: { app: 6, b: 6 } });
  },

  async "connectionLimit applies although drift is only reported, or the rest of the spec is refused"(f) {
    await using cluster = await start(f);
    await cluster.create("shop", { driftPolicy: "Report", users: [reader("a"), reader("b", 30)] });
    await hasLimits(f, cluster, { users: { b: 30 } });
    await setLimit(cluster, "2");
    await hasLimits(f, cluster, { limit: 2, main: 2, users: { a: 2, b: 2 } });
    await cluster.ready("shop");

    await cluster.edit("shop", { sizeGb: 2 });
    await setLimit(cluster, "40");
    await hasLimits(f, cluster, { limit: 40, main: 40, users: { a: 40, b: 30 } });
    assertEquals((await cluster.reports("shop", "DriftReported")).observed!.sizeGb, 20);

    await cluster.edit("shop", { databaseName: "db_other", parameters: { connectionLimit: "999" } });
    await setLimit(cluster, "20");
    await hasLimits(f, cluster, { limit: 20, main: 20, users: { a: 20, b: 20 } });
    await setLimit(cluster, null);
    await hasLimits(f, cluster, { users: { b: 30 } });
    assertEquals(await limitOf(f, await cluster.secret("shop", "-a")), 0);
  },

  async "a lowered connectionLimit reaches both logins of an overlap, and a deletion that is undone"(f) {
    await using cluster = await start(f, "20");
    const spec = { users: [reader("a", 8)], rotation: { overlap: "1h" } };
    const id = await cluster.create("shop", spec);
    const previous = await cluster.secret("shop");
    await cluster.rotatePassword("shop", "1");
    await cluster.until(
      "the rotation",
      async () => (await cluster.secret("shop")).username !== previous.username,
    );
    await hasLimits(f, cluster, { limit: 20, main: 20, users: { a: 8 } });
    await using app = new Greedy(f);
    await app.add(previous, 20);
    await setLimit(cluster, "10");
    await hasLimits(f, cluster, { limit: 10, main: 10, users: { a: 8 } });
    assertEquals([await limitOf(f, previous), await app.countOpen()], [10, 20]);

    await cluster.delete("shop");
    await setLimit(cluster, "6");
    assertEquals(await cluster.create("shop", spec), id);
    await hasLimits(f, cluster, { limit: 6, main: 6, users: { a: 6 } });
  },

  async "an import's users follow connectionLimit and maxUsers"(f) {
    await using cluster = await start(f, "10");
    if (f.provider.name === "postgres") {
      await f.admin(`CREATE ROLE db_legacy ADMIN "${decodeURIComponent(new URL(f.url).username)}"`);
      await f.admin("CREATE DATABASE db_legacy OWNER db_legacy");
      await f.admin("REVOKE ALL ON DATABASE db_legacy FROM PUBLIC");
    } else await f.admin("CREATE DATABASE db_legacy");
    const { id } = await f.provider.get("db_legacy", CALL);
    await cluster.allow({ maxUsers: 1 });
    await cluster.grant(id);
    await cluster.apply("shop", { providerId: id, users: [reader("a"), reader("b")] });
    await refuses(f, cluster, "b", ["a"]);
    await hasLimits(f, cluster, { limit: 10, main: 10, users: { a: 10 } });
    await setLimit(cluster, "5");
    await hasLimits(f, cluster, { limit: 5, main: 5, users: { a: 5 } });
  },

  async "the operator names, gives a connectionLimit to, and locks a tenant that has filled the server"(f) {
    await using cluster = await start(f);
    await cluster.create("shop");
    const secret = await cluster.secret("shop");
    await using app = new Greedy(f);
    await app.fill(secret);
    // Take the connections that the operator's pool and the server's idle timeout give up.
    await delay((IDLE_SECONDS + 1) * 1_000);
    await app.fill(secret);
    // MySQL admits one more administrator, which may be someone else.
    const { username, password } = new URL(f.url);
    const administrator = {
      database: "externaldatabase",
      username: decodeURIComponent(username),
      password: decodeURIComponent(password),
    };
    await using others = new Greedy(f);
    await others.fill(administrator);
    if (f.provider.name === "postgres") {
      // This blocks ALTER ROLE, until a second connection of the operator ends the session.
      await app.sessions[0]!.sql("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'held'");
    }

    await setLimit(cluster, "5");
    await cluster.until("the limit, while the server stays full", async () => {
      await others.fill(administrator);
      return (await cluster.get("shop"))!.status?.observed?.connections?.limit === 5;
    });
    // The gauges show the last poll, which can have come just after the replaced provider freed a connection.
    await cluster.request("PATCH", `${CLASSES}/production`, { spec: { defaults: { pollInterval: "10s" } } });
    let text = "";
    const value = (name: string) =>
      Number(new RegExp(`^externaldatabase_${name}.* (\\d+)$`, "m").exec(text)?.[1]);
    await cluster.until("a poll of the full server", async () => {
      await others.fill(administrator);
      ({ text } = await probe(cluster.operator!, "/metrics"));
      return value("server_connections") >= value("server_max_connections");
    });
    assertEquals(value('database_connections.*name="shop"'), app.sessions.length);
    assertMatch(text, /^externaldatabase_database_bytes.*name="shop"/m);

    await others.fill(administrator);
    await cluster.delete("shop");
    assertEquals([await app.countOpen(), await limitOf(f, secret)], [0, 5]);
  },
});
