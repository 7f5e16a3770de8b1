/** Runs the operator on two servers that are reordered, retired, stopped and replaced. @module */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import type { ExternalDatabaseClass } from "../../../src/api/class_schema.ts";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { FaultProxy, mysqlProtocol, postgresProtocol } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { probe } from "../../support/operator_process.ts";
import { newServer, OPERATOR, sql } from "../postgres/support.ts";
import { connect, type Engine, startMysql } from "../support/mysql.ts";
import { runOrThrow } from "../support/process.ts";
import { assertFired, forAnHour } from "../support/promtool.ts";
import { concurrently, inOrder } from "../support/steps.ts";
import { CLASSES, RESOURCES, TestCluster } from "./cluster.ts";
import { logsInBy } from "./logins.ts";

/** A real database server that the operator reaches through a proxy on `port`. */
interface Server {
  readonly port: number;
  readonly proxy: FaultProxy<string>;
  readonly url: string;
  readonly process: { halt(): Promise<unknown>; start(): Promise<unknown> };
  /** Returns the names of the tenants' databases. */
  databases(): Promise<string[]>;
}

interface Servers {
  readonly provider: string;
  readonly spec: { readonly engine: string; readonly version: string };
  readonly a: Server;
  readonly b: Server;
  /** Gives `a` a new identity and keeps its data. */
  upgradeA(): Promise<void>;
  /** Turns `b` into a read-only copy of `a`. */
  replicateA(): Promise<void>;
  /** After `replicateA`, puts a server at the address of `a` that lacks a later database and password. */
  failOver(database: string, username: string): Promise<void>;
  logsIn(secret: Record<string, string>): Promise<boolean>;
}

async function postgresServers(stack: AsyncDisposableStack): Promise<Servers> {
  const [first, second] = [stack.use(await newServer(15)), stack.use(await newServer(15))];
  const [a, b] = [first, second].map((server): Server => {
    const proxy = stack.use(new FaultProxy(server.port, postgresProtocol));
    const names = "SELECT datname AS n FROM pg_database WHERE datname LIKE 'db%' ORDER BY 1";
    return {
      port: server.port,
      proxy,
      process: server,
      url: `${server.urlOf({ ...OPERATOR, port: proxy.port })}?sslmode=disable`,
      databases: async () => (await sql<{ n: string }>(server, names)).map(({ n }) => n),
    };
  }) as [Server, Server];
  const installation = `${Deno.env.get("POSTGRES_INSTALLATIONS") ?? "/usr/lib/postgresql"}/15`;
  return {
    provider: "postgres",
    spec: { engine: "postgres", version: "15" },
    a,
    b,
    upgradeA: () => first.upgradeMajor(installation, installation),
    async replicateA() {
      await Promise.all([first.halt(), second.halt()]);
      const script = 'rm -r "$1/data" && cp -a "$0/data" "$1" && touch "$1/data/standby.signal"';
      await runOrThrow("sh", ["-c", script, first.dir, second.dir]);
      await Promise.all([first.start(), second.start()]);
    },
    async failOver() {
      await sql(second, "SELECT pg_promote()");
      a.proxy.target = b.port;
      a.proxy.reset();
    },
    logsIn: logsInBy,
  };
}

async function mysqlServers(stack: AsyncDisposableStack, engine: Engine): Promise<Servers> {
  const [first, second] = [stack.use(await startMysql(engine)), stack.use(await startMysql(engine))];
  const [a, b] = [first, second].map((server): Server => {
    const proxy = stack.use(new FaultProxy(server.port, mysqlProtocol));
    const names =
      "SELECT schema_name AS n FROM information_schema.schemata WHERE schema_name LIKE 'db%' ORDER BY 1";
    return {
      port: server.port,
      proxy,
      process: server,
      url: server.url("sslmode=disable", `127.0.0.1:${proxy.port}`),
      databases: async () => (await server.sql(names)).map(({ n }) => n!),
    };
  }) as [Server, Server];
  const setIdentity = `UPDATE externaldatabase.server SET identity = '${"7".repeat(19)}'`;
  return {
    provider: "mysql",
    spec: { engine, version: first.version },
    a,
    b,
    upgradeA: async () => void await first.sql(setIdentity),
    replicateA: async () => void await second.sql(`${setIdentity}; SET GLOBAL read_only = 1`),
    async failOver(database, username) {
      await first.sql(`DROP DATABASE ${database}; ALTER USER ${username} IDENTIFIED BY 'earlier'`);
      await first.crash();
    },
    logsIn: ({ username: user = "", password = "" }) =>
      connect({ host: "127.0.0.1", port: a.port, user, password })
        .then((session) => (session[Symbol.dispose](), true), () => false),
  };
}

/**
 * A server counts as down once a probe takes a fifth of the call timeout. The tests' usual timeout leaves 1.6 seconds,
 * which a new process on a busy machine can miss. The operator then reports an outage in each status.
 */
const PATIENT = { callTimeout: "10m" };

const addressOf = ({ proxy }: Server) => `127.0.0.1:${proxy.port}`;

function stop({ proxy }: Server): void {
  proxy.target = 1;
  proxy.reset();
}

function start({ proxy, port }: Server): void {
  proxy.target = port;
}

async function scenario(t: Deno.TestContext, open: (stack: AsyncDisposableStack) => Promise<Servers>) {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const { provider, spec, a, b, upgradeA, replicateA, failOver, logsIn } = await open(stack);
  const cluster = stack.use(await TestCluster.open());
  // With this interval, no step can pass by waiting for the next poll.
  await cluster.addClass({ provider, defaults: { pollInterval: "1h" } }, { servers: a.url });
  await cluster.restart(PATIENT);
  const list = (...urls: string[]) => cluster.setCredentials({ servers: urls.join("\n") });
  const classOf = async () => (await cluster.request<ExternalDatabaseClass>("GET", `${CLASSES}/production`))!;
  const listed = async (server: Server) =>
    (await classOf()).status?.servers?.find(({ address }) => address === addressOf(server));
  const classIs = (status: string, mention = "") =>
    cluster.until(`the class is ${status} and mentions "${mention}"`, async () => {
      const ready = (await classOf()).status?.conditions?.find(({ type }) => type === "Ready");
      return ready?.status === status && ready.message.includes(mention);
    });
  const notReady = (name: string, mention: string) =>
    cluster.until(`${name} is not ready and mentions "${mention}"`, async () => {
      const ready = (await cluster.get(name))?.status?.conditions?.find(({ type }) => type === "Ready");
      return ready?.status !== "True" && ready?.message.includes(mention) === true;
    });
  const rotate = async (name: string) => {
    const value = crypto.randomUUID();
    await cluster.rotatePassword(name, value);
    return () => cluster.ready(name, ({ binding }) => binding?.rotation === value);
  };
  const rotates = async (name: string) => await (await rotate(name))();
  const createOn = async (server: Server, name: string, more = {}) => {
    await cluster.apply(name, { ...spec, ...more });
    assertEquals((await cluster.ready(name)).endpoint, addressOf(server));
  };
  const abandon = async (name: string) => {
    const { uid } = (await cluster.get(name))!.metadata;
    await cluster.request("PATCH", `${RESOURCES}/${name}`, {
      metadata: { annotations: { [ANNOTATION.abandon]: uid } },
    });
    await cluster.gone(name);
  };
  const metrics = async () => (await probe(cluster.operator!, "/metrics")).text;
  /** Asserts the alerts after five minutes and after an hour, if the operator's metrics stay as they are. */
  const assertAlerts = async (critical: string, ...warnings: string[]) => {
    const series = forAnHour(await metrics())
      .filter(({ series }) => !series.includes("orphans")); // Earlier steps abandon databases.
    const soon = [`severity="critical",${critical}`];
    const later = warnings.map((labels) => `severity="warning",${labels}`);
    await assertFired(series, "count by (severity, server, name)", { 5: soon, 60: [...soon, ...later] });
  };
  const identity = (await cluster.create("on-a", spec)).split("/")[0]!;

  await step("a resource whose server is unlisted says so and keeps its Secret", async () => {
    const secret = await cluster.secret("on-a");
    await list(b.url);
    await notReady("on-a", identity);
    await createOn(b, "on-b");
    assertEquals(await cluster.secret("on-a"), secret);
    await list(b.url, a.url);
    assert((await cluster.ready("on-a")).providerId!.startsWith(identity));
    await cluster.until(
      "the counts",
      async () => (await listed(a))?.databases === 1 && (await listed(b))?.databases === 1,
    );
    const { version, ...rest } = (await listed(a))!;
    assertStringIncludes(version!, spec.version);
    assertEquals(rest, { address: addressOf(a), identity, reachable: true, databases: 1 });
  });

  await step("swapping the lines and restarting change nothing", async () => {
    await classIs("True");
    const objects = async () => {
      // Only the Secret's version may change.
      const { observedSecret: _, ...status } = (await classOf()).status!;
      return [status, await cluster.get("on-a")];
    };
    const before = await objects();
    await list(a.url, b.url);
    await rotates("on-b");
    assertEquals(await objects(), before);
    await cluster.restart(PATIENT);
    await rotates("on-b");
    assertEquals((await objects())[1], before[1]);
  });

  // The remaining steps wait for calls to time out.
  await cluster.restart();
  // The restarted operator creates no database until it has read every server. Create one here, so that the
  // next step stops server `a` only after it has been read.
  await cluster.create("first", { ...spec, recoveryWindow: "0s" });
  await cluster.delete("first");

  await step(
    "a stopped server shows after a failed call, stops no other work, and is noticed when it returns",
    async () => {
      stop(a);
      const rotated = await rotate("on-a");
      await notReady("on-a", addressOf(a));
      await classIs("False", addressOf(a));
      assertEquals([(await listed(a))!.reachable, (await listed(b))!.reachable], [false, true]);
      await createOn(b, "meanwhile");
      const { providerId } = await cluster.ready("meanwhile");
      for (const again of [{}, { providerId, deletionPolicy: "Delete" }]) {
        await cluster.delete("meanwhile");
        await cluster.apply("meanwhile", { ...spec, ...again });
        assertEquals((await cluster.ready("meanwhile")).providerId, providerId);
      }
      await cluster.delete("meanwhile");
      start(a);
      await rotated();
      await classIs("True");
    },
  );

  await step(
    "a server that hangs since the start delays only creates that it may conflict with",
    async () => {
      a.proxy.stall = () => true;
      await cluster.restart();
      await notReady("on-a", addressOf(a));
      await rotates("on-b");
      await cluster.apply("careful", spec);
      await notReady("careful", `${addressOf(a)} may hold`);
      await cluster.delete("careful");
      await cluster.apply("bold", spec);
      await cluster.followSkipAdvice("bold");
      const { providerId, endpoint } = await cluster.ready("bold");
      assertEquals(endpoint, addressOf(b));
      await cluster.delete("bold");
      await createOn(b, "bold", { providerId, deletionPolicy: "Delete" });
      await cluster.delete("bold");
      assertEquals((await listed(a))!.identity, identity);
      a.proxy.stall = () => false;
      await cluster.ready("on-a");
      await classIs("True");
    },
  );

  await step("a cordoned server serves its databases and gets no new ones", async () => {
    await list(`${a.url}&cordoned=true`, `${b.url}&cordoned=true`);
    await rotates("on-a");
    await cluster.apply("placed", { ...spec, recoveryWindow: "0s" });
    await cluster.reports("placed", ["CreateFailed", "ProviderUnavailable", "Pending"], "is cordoned");
    await list(`${a.url}&cordoned=true`, b.url);
    assertEquals((await cluster.ready("placed")).providerId!.split("/")[0], (await listed(b))!.identity);
    await classIs("True");
    await cluster.delete("placed");
    await list(a.url, b.url);
  });

  await step("a wrong password for one server stops no work on the other", async () => {
    await list(a.url.replace("@127", "x@127"), b.url);
    await cluster.reports("on-a", "Unauthorized", addressOf(a));
    await classIs("False", addressOf(a));
    await rotates("on-b");
  });

  await step(
    "a create with an unknown outcome is resolved on its server, even after a crash and a new list",
    async () => {
      await list(a.url);
      await cluster.ready("on-a");
      await notReady("on-b", "not in the list");
      const before = await b.databases();
      await cluster.killAt(
        a.proxy,
        (text) => text.startsWith("CREATE DATABASE"),
        "after",
        () => cluster.apply("lost", spec),
      );
      await list(b.url);
      await cluster.restart();
      await notReady("lost", identity);
      await list(b.url, a.url);
      const { endpoint, internal: { server } = {} } = await cluster.ready("lost");
      assertEquals([endpoint, server, await b.databases()], [addressOf(a), undefined, before]);
      await cluster.delete("lost");
    },
  );

  await step(
    "a stopped server raises one alert, and a deletion does not suggest abandoning at once",
    async () => {
      await cluster.ready("on-b");
      await b.process.halt();
      await cluster.rotatePassword("on-b", "outage");
      await notReady("on-b", addressOf(b));
      // The resource reports its own failed call. The metric changes with the probe that follows.
      await cluster.until("the server is down", async () => (await listed(b))?.reachable === false);
      await assertAlerts(`server="${addressOf(b)}"`);
      await cluster.delete("on-b", { wait: false });
      await cluster.until(
        "the deletion",
        async () => (await cluster.get("on-b"))!.status!.state === "Deleting",
      );
      await notReady("on-b", addressOf(b));
      assert(!JSON.stringify(await cluster.get("on-b")).includes(ANNOTATION.abandon));
      await abandon("on-b");
      await b.process.start();
      await list(a.url);
      await classIs("True");
    },
  );

  await step("a new identity at a recorded address blocks creates until identity= is set", async () => {
    await cluster.operator!.end();
    await upgradeA();
    const before = await a.databases();
    await cluster.apply("new", spec);
    await cluster.restart();
    const link = "database-servers.md#when-a-server-has-a-new-identity";
    for (const cure of [`identity=${identity}`, link]) {
      await Promise.all([classIs("False", cure), notReady("new", cure)]);
    }
    await notReady("on-a", link);
    await cluster.until(
      "it has drifted",
      async () => (await cluster.get("on-a"))!.status!.state === "Drifted",
    );
    assertEquals(await a.databases(), before);
    await list(`${a.url}&identity=${identity}`);
    await rotates("on-a");
    assert((await cluster.ready("new")).providerId!.startsWith(identity));
    await cluster.delete("new");
  });

  await step("creates also resume once no resource records the old identity", async () => {
    await list(a.url);
    await classIs("False", `identity=${identity}`);
    await cluster.apply("fresh", spec);
    await notReady("fresh", "#when-a-server-has-a-new-identity");
    await cluster.delete("on-a", { wait: false });
    await notReady("on-a", `${ANNOTATION.abandon}=${(await cluster.get("on-a"))!.metadata.uid}`);
    await abandon("on-a");
    assert(!(await cluster.ready("fresh")).providerId!.startsWith(identity));
    await classIs("True");
  });

  await step(
    "a server that starts to hang leaves the only concurrency slot to the other",
    async () => {
      await using narrow = await TestCluster.open();
      await narrow.addClass({ provider, rateLimit: { concurrency: 1 } }, {});
      for (const [name, server] of [["first", a], ["second", b]] as const) {
        await narrow.setCredentials({ servers: server.url });
        await narrow.restart();
        await narrow.create(name, spec);
      }
      await narrow.reports(
        "first",
        provider === "postgres" ? "AwaitingRecovery" : "ProviderUnavailable",
        "not in the list",
      );
      await narrow.setCredentials({ servers: `${b.url}\n${a.url}` });
      await narrow.restart();
      await narrow.ready("first");
      a.proxy.stall = () => true;
      for (const name of ["first", "second"]) await narrow.rotatePassword(name, "1");
      await narrow.reports("first", "ProviderUnavailable", addressOf(a));
      await narrow.ready("second", ({ binding }) => binding?.rotation === "1");
      a.proxy.stall = () => false;
      await narrow.ready("first", ({ binding }) => binding?.rotation === "1");
    },
    { ignore: !LONG },
  );

  await step("the class names a standby, and its primary is used", async () => {
    await cluster.operator!.end();
    await replicateA();
    await list(b.url, a.url);
    await cluster.restart();
    await classIs("True", addressOf(b));
    await createOn(a, "beside");
    await rotates("fresh");
  });

  await step("a server that is newer than spec.version is noted, and a deletion can be undone", async () => {
    const older = { ...spec, version: "5.7" };
    await cluster.edit("beside", older);
    const { providerId, conditions, observed } = await cluster.ready("beside");
    assertStringIncludes(conditions!.find(({ type }) => type === "Synced")!.message, observed!.version!);
    await cluster.delete("beside");
    assertEquals(await cluster.create("beside", older), providerId);
  });

  await step(
    "a manifest for a version that no server has any more gets a newer one, but a copy does not",
    async () => {
      const older = { ...spec, version: "5.7" };
      await cluster.create("old", older);
      const { conditions, observed } = await cluster.ready("old");
      assertStringIncludes(conditions!.find(({ type }) => type === "Synced")!.message, observed!.version!);
      assert(await logsIn(await cluster.secret("old")));
      await cluster.until("a Warning names the version", async () => {
        const path = "/apis/events.k8s.io/v1/events";
        const events = await cluster.request<{ items: Record<string, string>[] }>("GET", path);
        return events!.items.some(({ type, reason }) => type === "Normal" && reason === "NewerVersion");
      });
      await cluster.apply("old-copy", { ...older, restoreFrom: { database: { name: "old" } } });
      await cluster.reports("old-copy", "InvalidSpec");
      await cluster.delete("old-copy");
      await cluster.delete("old");
    },
  );

  // While `b` is listed and unusable, the servers are probed every few seconds.
  await step("a stopped pooler makes the resources behind it not ready, until it returns", async () => {
    await using pooler = new FaultProxy(a.port);
    const endpoint = `127.0.0.1:${pooler.port}`;
    await list(b.url, `${a.url}&clientEndpoint=${endpoint}`);
    await cluster.ready("fresh", (status) => status.endpoint === endpoint);
    pooler.target = 1;
    await notReady("fresh", `clientEndpoint ${endpoint}`);
    await assertAlerts(`server="${addressOf(a)}"`);
    pooler.target = a.port;
    await cluster.ready("fresh");
    await list(b.url, a.url);
    await cluster.ready("fresh", (status) => status.endpoint === addressOf(a));
  });

  await step("the next probe notices a failover, and lost passwords are set again", async () => {
    stop(b);
    await classIs("False", addressOf(b));
    await rotates("fresh");
    await cluster.until("the poll and the login checks that the stop caused are over", async () => {
      const [, at] = /_last_list_timestamp_seconds\{.* (.*)/.exec(await metrics())!;
      return Date.now() / 1_000 - Number(at) > 15;
    });
    const secret = await cluster.secret("fresh");
    await failOver((await cluster.secret("beside")).database!, secret.username!);
    await cluster.reports("beside", "ExternalMissing");
    await cluster.until("the Secret works", () => logsIn(secret));
  });

  await step(
    "a lost database is critical, also after a restart, and a wrong manifest is a warning",
    async () => {
      await list(a.url);
      await cluster.apply("typo", { ...spec, version: "99" });
      await cluster.reports("typo", "InvalidSpec");
      await cluster.restart();
      await cluster.reconcile("beside");
      await rotates("fresh");
      await assertAlerts('name="beside"', 'name="typo"');
    },
  );
}

Deno.test("the operator on several servers", (t) =>
  concurrently(t, {
    postgres: (t) => scenario(t, postgresServers),
    ...LONG && {
      mariadb: (t) => scenario(t, (stack) => mysqlServers(stack, "mariadb")),
      mysql: (t) => scenario(t, (stack) => mysqlServers(stack, "mysql")),
    },
  }));
