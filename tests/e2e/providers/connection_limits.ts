/** `connectionLimit` bounds a database, and the operator can still act on a full server. */
import { assertEquals, assertMatch } from "@std/assert";
import { delay } from "@std/async";
import { IDLE_SECONDS } from "../../../src/providers/sql/call.ts";
import { equal } from "../../../src/util/equal.ts";
import type { Subject, Tests } from "../../contract/provider/sql/subject.ts";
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

/** Waits for a Warning about exceeded shares, checks that there is no other, and returns its text. */
async function onlyWarning(cluster: TestCluster): Promise<string> {
  type Event = { type: string; reason: string; note: string };
  const warnings = async () =>
    (await cluster.request<{ items: Event[] }>("GET", "/apis/events.k8s.io/v1/events"))!.items
      .filter(({ type, reason }) => type === "Warning" && reason === "ConnectionShareExceeded");
  await cluster.until("the Warning", async () => (await warnings()).length > 0);
  const [first, ...others] = await warnings();
  assertEquals(others, []);
  return first!.note;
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

/** Waits until the status of `shop` shows these shares, and checks that the server has them. */
async function hasShares(
  f: Subject,
  cluster: TestCluster,
  shares: { limit?: number; main?: number; users?: Record<string, number> },
) {
  await cluster.until(
    JSON.stringify(shares),
    async () => equal((await cluster.get("shop"))!.status?.observed?.connections ?? {}, shares),
  );
  for (const [suffix, share] of Object.entries({ connection: shares.main ?? 0, ...shares.users })) {
    assertEquals(await limitOf(f, await cluster.secret("shop", `-${suffix}`)), share, suffix);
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
  async "connectionLimit bounds all users together, also if they pass a share around"(f) {
    await using cluster = await start(f, "20");
    const users = [reader("a"), reader("b"), { name: "c", access: "Owner", username: "db_c" }];
    await cluster.create("shop", { username: "db_shop", users: [...users, reader("d", 5)] });
    await hasShares(f, cluster, { limit: 20, main: 6, users: { a: 2, b: 2, c: 5, d: 5 } });
    await using app = new Greedy(f);
    for (const user of ["connection", "a", "b", "c", "d"]) {
      await app.fill(await cluster.secret("shop", `-${user}`));
    }
    assertEquals(await app.countOpen(), 20);

    await cluster.edit("shop", { users: [...users, reader("d", 12)] });
    await hasShares(f, cluster, { limit: 20, main: 2, users: { a: 2, b: 2, c: 2, d: 12 } });
    assertEquals([await app.fill(await cluster.secret("shop", "-d")), await app.countOpen()], [7, 20]);

    await cluster.edit("shop", { users });
    await cluster.ready("shop", ({ userBindings }) => userBindings?.length === 3);
    await hasShares(f, cluster, { limit: 20, main: 8, users: { a: 2, b: 2, c: 8 } });
    for (const user of ["connection", "c"]) {
      assertEquals(await app.fill(await cluster.secret("shop", `-${user}`)), 6);
    }
    assertEquals(await app.countOpen(), 20);
    await cluster.delete("shop");
    assertEquals(await app.countOpen(), 0);
  },

  async "a connectionLimit leaves a writer an equal share, and a Warning names a share that is exceeded"(f) {
    await using cluster = await start(f);
    await cluster.create("shop", { users: [WRITER] });
    const secret = await cluster.secret("shop", "-app");
    await using app = new Greedy(f);
    {
      await using early = new Greedy(f);
      await early.add(secret, 5);
      await setLimit(cluster, "20");
      await hasShares(f, cluster, { limit: 20, main: 10, users: { app: 10 } });
      await app.add(secret, 5);
      assertEquals(await early.countOpen(), 5);
    }
    // MySQL does not count sessions from before the first limit, so it would admit the login check as an eleventh.
    await app.add(secret, 5);
    await setLimit(cluster, "21");
    await hasShares(f, cluster, { limit: 21, main: 11, users: { app: 10 } });

    await setLimit(cluster, "14");
    assertMatch(await onlyWarning(cluster), /"app"\D+10\D+7\D+$/);
    assertEquals(await app.countOpen(), 10);

    // The Warning's advice.
    await cluster.edit("shop", { users: [{ ...WRITER, connectionLimit: 13 }] });
    await hasShares(f, cluster, { limit: 14, main: 1, users: { app: 13 } });
    await app.add(secret, 3);
  },

  async "a new writer takes half of the main user's connectionLimit, with a Warning"(f) {
    await using cluster = await start(f, "8");
    await cluster.create("shop");
    await using app = new Greedy(f);
    await app.fill(await cluster.secret("shop"));
    await cluster.edit("shop", { users: [WRITER] });
    assertMatch(await onlyWarning(cluster), /main user\D+8\D+4\D+$/);
    assertEquals(await app.countOpen(), 4);
  },

  async "a larger share of the connectionLimit for the main user ends the excess sessions of the others"(f) {
    await using cluster = await start(f, "10");
    await cluster.create("shop", { users: [reader("a", 8)] });
    await using app = new Greedy(f);
    assertEquals(await app.fill(await cluster.secret("shop", "-a")), 8);
    await cluster.edit("shop", { users: [reader("a", 3)] });
    await hasShares(f, cluster, { limit: 10, main: 7, users: { a: 3 } });
    assertEquals([await app.fill(await cluster.secret("shop")), await app.countOpen()], [7, 10]);
    assertMatch(await onlyWarning(cluster), /"a"\D+8\D+3\D+$/);
  },

  async "connectionLimit applies although drift is only reported, or the rest of the spec is refused"(f) {
    await using cluster = await start(f);
    await cluster.create("shop", { driftPolicy: "Report", users: [reader("a"), reader("b", 30)] });
    await hasShares(f, cluster, { users: { b: 30 } });
    await setLimit(cluster, "2");
    await hasShares(f, cluster, { limit: 2, main: 1, users: { a: 1, b: 1 } });
    await cluster.ready("shop");

    await cluster.edit("shop", { sizeGb: 2 });
    await setLimit(cluster, "40");
    await hasShares(f, cluster, { limit: 40, main: 6, users: { a: 4, b: 30 } });
    assertEquals((await cluster.reports("shop", "DriftReported")).observed!.sizeGb, 20);

    await cluster.edit("shop", { databaseName: "db_other", parameters: { connectionLimit: "999" } });
    await setLimit(cluster, "20");
    await hasShares(f, cluster, { limit: 20, main: 11, users: { a: 1, b: 8 } });
    await setLimit(cluster, null);
    await hasShares(f, cluster, { users: { b: 30 } });
    assertEquals(await limitOf(f, await cluster.secret("shop", "-a")), 0);
  },

  async "shares beyond connectionLimit are refused, until the resource may choose a higher one"(f) {
    await using cluster = await start(f, "10");
    await cluster.apply("shop", { users: [reader("a", 10)] });
    await cluster.reports("shop", "InvalidSpec");
    assertEquals(await f.leftovers(), []);
    await cluster.edit("shop", { users: [reader("a", 3)] });
    await cluster.ready("shop");

    await cluster.edit("shop", { users: [reader("a", 10)] });
    await cluster.reports("shop", "InvalidSpec");
    const logins = await f.users();
    await cluster.edit("shop", { users: [reader("a", 10), reader("b")] });
    await setLimit(cluster, "8");
    await hasShares(f, cluster, { limit: 8, main: 5, users: { a: 3 } });
    await cluster.reports("shop", "InvalidSpec");
    assertEquals(await f.users(), logins);

    const allowed = { parameters: [{ name: "connectionLimit", values: ["30"] }] };
    await cluster.request("PATCH", `${CLASSES}/production`, { spec: { allowed } });
    await cluster.edit("shop", { parameters: { connectionLimit: "30" } });
    await cluster.ready("shop");
    await hasShares(f, cluster, { limit: 30, main: 17, users: { a: 10, b: 3 } });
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
    await hasShares(f, cluster, { limit: 20, main: 12, users: { a: 8 } });
    await using app = new Greedy(f);
    await app.fill(previous);
    await setLimit(cluster, "10");
    await hasShares(f, cluster, { limit: 10, main: 2, users: { a: 8 } });
    assertEquals([await limitOf(f, previous), await app.countOpen()], [2, 12]);

    await cluster.delete("shop");
    await setLimit(cluster, "6");
    assertEquals(await cluster.create("shop", spec), id);
    await hasShares(f, cluster, { limit: 6, main: 3, users: { a: 3 } });
  },

  async "an import's logins share the connectionLimit"(f) {
    await using cluster = await start(f, "10");
    if (f.provider.name === "postgres") {
      await f.admin(`CREATE ROLE db_legacy ADMIN "${decodeURIComponent(new URL(f.url).username)}"`);
      await f.admin("CREATE DATABASE db_legacy OWNER db_legacy");
      await f.admin("REVOKE ALL ON DATABASE db_legacy FROM PUBLIC");
    } else await f.admin("CREATE DATABASE db_legacy");
    const { id } = await f.provider.get("db_legacy", CALL);
    await cluster.grant(id);
    await cluster.create("shop", { providerId: id, users: [reader("a")] });
    await hasShares(f, cluster, { limit: 10, main: 9, users: { a: 1 } });
    await setLimit(cluster, "5");
    await hasShares(f, cluster, { limit: 5, main: 4, users: { a: 1 } });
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
