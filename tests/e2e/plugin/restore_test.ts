/** Restores with the installed plugin, an operator process and real servers. Jobs run as local processes. */
import { dirname } from "node:path";
import {
  assert,
  assertEquals,
  assertNotEquals,
  assertObjectMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { delay } from "@std/async";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { shellEnv } from "../../docs/run.ts";
import { LONG } from "../../support/long.ts";
import { startOperator } from "../../support/operator_process.ts";
import { replacedDatabasesIn, replacedIn } from "../../support/points.ts";
import { leftovers, newServer, OPERATOR, sql } from "../postgres/support.ts";
import { borrowKube } from "../support/borrowed_kube.ts";
import { applyAll, succeeds } from "../support/helm.ts";
import { type Kube } from "../support/kube.ts";
import { GATE, operatorJobs } from "../support/local_jobs.ts";
import { CLASSES, classManifest, classReaches, Namespace, request, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { type Output, run } from "../support/process.ts";
import { concurrently } from "../support/steps.ts";

type Secret = Record<string, string>;

const RESTORE = "kubectl edb restore db --from=saved --yes";
const UNDO = "kubectl edb restore db --undo --yes";
const READER = { name: "reader", access: "ReadOnly" };

/** A namespace with the resource `db`. Its table `state` has one word, which tells the versions of its data apart. */
class App {
  constructor(readonly ns: Namespace, readonly server: PostgresServer, private readonly bin: string) {}

  provision(spec: object = {}, name = "db"): Promise<string> {
    return this.ns.provision(name, {
      className: classOf(this.server),
      version: `${this.server.major}`,
      ...spec,
    });
  }

  /** Runs a command line, in which kubectl uses this namespace. */
  shell(line: string): Promise<Output> {
    const { kubeconfig, kubectlBin } = this.ns.kube;
    return run("sh", ["-ec", `kubectl() { command kubectl "$@" -n ${this.ns.name}; }; ${line}`], {
      env: { ...shellEnv(this.bin, dirname(kubectlBin)), KUBECONFIG: kubeconfig },
      timeoutMs: 180_000,
    });
  }

  async secret(name = "db-connection"): Promise<Secret> {
    return (await this.ns.secret(name))!;
  }

  query({ username, password, database, port }: Secret, text: string) {
    return sql(this.server, text, { user: username!, password: password!, database, port: Number(port) });
  }

  async word(secret: Secret): Promise<unknown> {
    return (await this.query(secret, "TABLE state"))[0]!.word;
  }

  /** Makes the copy `saved` of the word "copied", and changes the word to "later". Returns the Secret. */
  async copyAndChange(flags = ""): Promise<Secret> {
    const secret = await this.secret();
    await this.query(
      secret,
      "CREATE TABLE state (word text PRIMARY KEY); INSERT INTO state VALUES ('copied')",
    );
    await succeeds(this.shell(`kubectl edb copy db saved ${flags}`));
    await this.query(
      secret,
      "UPDATE state SET word = 'later'; CREATE TABLE later (word text REFERENCES state)",
    );
    return secret;
  }

  /** Returns everything in the cluster that a restore must leave as it is. */
  async identity(): Promise<unknown> {
    const { metadata: { uid, generation, annotations }, status } = await this.ns.ready("db");
    const { providerId, policies, adopted } = status!;
    const { body } = await request(this.ns.kube, "GET", `/api/v1/namespaces/${this.ns.name}/secrets`);
    return { uid, generation, annotations, providerId, policies, adopted, secrets: body.items };
  }

  /** Runs a command while a client reconnects with each Secret, and returns the words that each has read in turn. */
  async wordsDuring(line: string, secrets: readonly Secret[]): Promise<unknown[][]> {
    let isRunning = true;
    const read = async (secret: Secret) => {
      const words = [await this.word(secret)];
      while (isRunning) {
        await delay(250);
        words.push(await this.word(secret).catch(() => this.word(secret))); // The swap ends one session.
      }
      words.push(await this.word(secret));
      return words.filter((word, n) => word !== words[n - 1]);
    };
    const command = succeeds(this.shell(line)).finally(() => isRunning = false);
    const [words] = await Promise.all([Promise.all(secrets.map(read)), command]);
    return words;
  }
}

interface Kind {
  /** Creates `db`. Returns the Secrets that must keep working besides its current connection Secret, if any. */
  create(app: App): Promise<Secret[] | void>;
  /** Whether the replaced data is purged some day. */
  readonly isPurged: boolean;
}

const KINDS: Record<string, Kind> = {
  "chosen names, under Retain": {
    isPurged: false,
    async create(app) {
      const users = [{ ...READER, username: "db_shop_reader" }];
      await app.provision({
        databaseName: "db_shop",
        username: "db_shop_owner",
        users,
        deletionPolicy: "Retain",
      });
      return [await app.secret("db-reader")];
    },
  },
  "a protected database during a rotation's overlap": {
    isPurged: false,
    async create(app) {
      await app.provision({ rotation: { overlap: "1d" }, users: [READER], deletionProtection: true });
      const old = [await app.secret(), await app.secret("db-reader")];
      await succeeds(app.shell("kubectl edb rotate db"));
      assertNotEquals(await app.secret(), old[0]);
      return [...old, await app.secret("db-reader")];
    },
  },
  "an import, under Delete": {
    isPurged: false,
    async create(app) {
      const { server, ns } = app;
      await sql(
        server,
        `CREATE ROLE legacy LOGIN PASSWORD 'own'; GRANT legacy TO "${OPERATOR.user}" WITH ADMIN OPTION`,
      );
      await sql(server, "CREATE DATABASE legacy OWNER legacy");
      await sql(
        server,
        `GRANT CONNECT ON DATABASE legacy TO "${OPERATOR.user}"; REVOKE CONNECT ON DATABASE legacy FROM PUBLIC`,
      );
      await editClass(app, { adoption: [{ namespace: ns.name, providerIds: ["legacy"] }] });
      await app.provision({ providerId: "legacy", deletionPolicy: "Delete" });
      return [{ ...await app.secret(), username: "legacy", password: "own" }];
    },
  },
  "a copy without a recovery window": {
    isPurged: true,
    async create(app) {
      await app.provision({}, "origin");
      await app.provision({ restoreFrom: { database: { name: "origin" } }, recoveryWindow: "0s" });
    },
  },
};

async function restoreAndUndo(app: App, { create, isPurged }: Kind): Promise<void> {
  const others = await create(app) ?? [];
  const owner = await app.copyAndChange();
  const secrets = [owner, ...others];
  const before = await app.identity();

  assertEquals(await app.wordsDuring(RESTORE, secrets), secrets.map(() => ["later", "copied"]));
  assertEquals(await app.identity(), before);
  assertEquals(await app.query(owner, "SELECT to_regclass('later') AS later"), [{ later: null }]);
  await app.query(owner, "UPDATE state SET word = 'restored'");
  const restored = await app.ns.ready("db");
  const [replaced] = replacedIn(restored.status)!;
  const [closed] = replacedDatabasesIn(restored.status);
  assertEquals(replaced!.expiresAt !== undefined, isPurged);
  assertStringIncludes(await succeeds(app.shell("kubectl edb status db")), replaced!.name);
  for (const secret of secrets) await assertRejects(() => app.word({ ...secret, database: closed! }));

  assertEquals(await app.wordsDuring(UNDO, secrets), secrets.map(() => ["restored", "later"]));
  assertEquals(await app.identity(), before);
  const [undone] = replacedDatabasesIn((await app.ns.ready("db")).status);
  assertEquals(await sql(app.server, "TABLE state", { database: undone! }), [{ word: "restored" }]);
}

/** Drops the database, and returns the command that the condition then names first. */
async function dropDatabase(app: App): Promise<string> {
  await sql(app.server, `DROP DATABASE "${(await app.secret()).database}" WITH (FORCE)`);
  await app.ns.annotate("db", ANNOTATION.reconcile, "dropped");
  const missing = await app.ns.reaches("db", "Ready", "False/ExternalMissing");
  return `${quotedCommand(messageOf(missing, "Ready"))} --yes`;
}

const STORIES: Record<string, (app: App) => Promise<void>> = {
  async "after DROP DATABASE, the condition's command brings the data back for the same Secrets"(app) {
    const id = await app.provision({ users: [READER] });
    const secrets = [await app.copyAndChange(), await app.secret("db-reader")];
    await succeeds(app.shell(await dropDatabase(app)));
    const { status } = await app.ns.ready("db");
    assertEquals([status!.providerId, replacedIn(status)], [id, undefined]);
    for (const secret of secrets) assertEquals(await app.word(secret), "copied");
  },

  async "that command also fills the empty database that onMissing: Recreate has made"(app) {
    const id = await app.provision({ onMissing: "Recreate" });
    await app.copyAndChange();
    const command = await dropDatabase(app);
    await app.ns.waitFor("db", ({ status }) => status?.lostProviderId === id);
    await app.ns.ready("db");
    const secret = await app.secret();
    await succeeds(app.shell(command));
    assertEquals(await app.word(secret), "copied");
  },

  async "a deletion after a restore can be undone, and then so can the restore"(app) {
    const id = await app.provision({ recoveryWindow: "0s" });
    const old = await app.copyAndChange();
    await succeeds(app.shell(`${RESTORE}; kubectl delete edb db`));
    await assertRejects(() => app.word(old));
    assertEquals(await app.provision({ recoveryWindow: "0s" }), id);
    assertEquals(await app.wordsDuring(UNDO, [await app.secret()]), [["copied", "later"]]);
  },
};

async function cancel(app: App): Promise<void> {
  const { server, ns } = app;
  await app.provision();
  await app.query(await app.secret(), GATE);
  const secret = await app.copyAndChange();
  await sql(server, "CREATE ROLE hold");
  const before = await leftovers(server);
  const restoring = app.shell(RESTORE);
  const held =
    "SELECT FROM pg_stat_activity WHERE application_name = 'pg_restore' AND wait_event = 'PgSleep'";
  await until("the Job is held up", async () => (await sql(server, held)).length > 0);

  await succeeds(app.shell("kubectl edb cancel db"));
  assertEquals((await restoring).code, 1);
  assertEquals((await ns.ready("db")).status!.transfer!.phase, "Canceled");
  assertEquals([await app.word(secret), await leftovers(server)], ["later", before]);
  await sql(server, "DROP ROLE hold");
  assertEquals(await app.wordsDuring(RESTORE, [secret]), [["later", "copied"]]);
}

async function loseServer(app: App, other: PostgresServer): Promise<void> {
  await app.provision();
  await app.copyAndChange(`--class=${classOf(other)}`);
  await app.provision({ className: classOf(other) }, "healthy");
  await app.server.halt("SIGQUIT");
  // The conditions do not show the loss yet. As a source, the database fails the check of a healthy one.
  const refused = await app.shell("kubectl edb restore healthy --from=db --yes");
  assertEquals(refused.code, 1);
  assertStringIncludes(refused.stderr, `Cannot read ${app.ns.name}/db`);
  assertEquals((await app.ns.ready("healthy")).status!.transfer?.phase, "Refused");

  // A timeout would give no advice.
  const { code, stderr } = await app.shell(`${RESTORE} --timeout=20s`);
  assertEquals(code, 1);
  assertStringIncludes(stderr, "remove it from the class");
  await request(app.ns.kube, "PATCH", `/api/v1/namespaces/default/secrets/${classOf(app.server)}`, {
    stringData: { servers: other.urlOf(OPERATOR) },
  });
  await app.ns.reaches("db", "Ready", "False/AwaitingRecovery");
  await succeeds(app.shell(RESTORE));
  assertEquals(await app.word(await app.secret()), "copied");
}

async function copyAtOnce(app: App): Promise<void> {
  await app.provision();
  await app.query(await app.secret(), "CREATE TABLE state AS SELECT 'copied' AS word");
  const names = ["a", "b", "c", "d", "e", "f"];
  await Promise.all(names.map((name) => app.provision({ restoreFrom: { database: { name: "db" } } }, name)));
  for (const name of names) {
    assertObjectMatch((await app.ns.ready(name)).status!.transfer!, { attempt: 1, failures: 0 });
    assertEquals(await app.word(await app.secret(`${name}-connection`)), "copied");
  }
}

Deno.test("kubectl edb restore", async (t) => {
  await using stack = new AsyncDisposableStack();
  const { kube, bin } = await borrowKube(stack);
  const start = async (major: 15 | 18) => stack.use(await newServer(major));
  const [older, newer, doomed] = await Promise.all([start(15), start(18), start(18)]);
  const jobs = operatorJobs(kube.dir);
  stack.use(startOperator(kube.kubeconfig, [jobs.flag, "--missing-grace-period=5s"], jobs.launch));
  await Promise.all([older, newer, doomed].map((server) => addClass(kube, server)));
  const appOn = async (server: PostgresServer) => new App(await Namespace.create(kube), server, bin);
  /** The stories alternate between the versions. The long run tells each on both. */
  const tell = (index: number, name: string, story: (app: App) => Promise<void>) => {
    const servers = [older, newer].filter((_, n) => LONG || n === index % 2);
    const steps = servers.map((server) => [`${name} (${server.major})`, () => appOn(server).then(story)]);
    return concurrently(t, Object.fromEntries(steps));
  };

  for (const [index, [name, kind]] of Object.entries(KINDS).entries()) {
    await tell(
      index,
      `clients keep their Secrets through a restore and its undo: ${name}`,
      (app) => restoreAndUndo(app, kind),
    );
  }
  await Promise.all(Object.entries(STORIES).map(([name, story], index) => tell(index, name, story)));
  await tell(0, "six copies of one source need one attempt each", copyAtOnce);
  await concurrently(t, {
    "a canceled restore fails its command, and leaves nothing on the server": () => appOn(older).then(cancel),
    "without its server, a restore is refused at once, with steps that work": async () =>
      await loseServer(await appOn(doomed), newer),
  });
  assertEquals(jobs.list(), []);
});

function quotedCommand(message: string): string {
  const [, command] = /"(kubectl .*?)"/.exec(message) ?? [];
  assert(command, `No command in: ${message}`);
  return command;
}

function classOf({ port }: PostgresServer): string {
  return `postgres-${port}`;
}

async function addClass(kube: Kube, server: PostgresServer): Promise<void> {
  const secret = { namespace: "default", name: classOf(server) };
  await applyAll(kube, [
    { apiVersion: "v1", kind: "Secret", metadata: secret, stringData: { servers: server.urlOf(OPERATOR) } },
    classManifest(classOf(server), { provider: "postgres", credentialsSecretRef: secret }),
  ]);
  await classReaches(kube, classOf(server), "Ready", "True/Available");
}

async function editClass({ ns, server }: App, spec: object): Promise<void> {
  assertEquals((await request(ns.kube, "PATCH", `${CLASSES}/${classOf(server)}`, { spec })).status, 200);
}
