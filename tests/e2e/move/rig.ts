/** An operator process, a class with an old and a new server, and applications on the old one. @module */
import { dirname } from "node:path";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { shellEnv } from "../../docs/run.ts";
import { startOperator } from "../../support/operator_process.ts";
import { paste } from "../postgres/paste.ts";
import { leftovers, newServer, OPERATOR, sql, withStore } from "../postgres/support.ts";
import { borrowKube } from "../support/borrowed_kube.ts";
import { applyAll, type Manifest, succeeds } from "../support/helm.ts";
import { GATE, operatorJobs } from "../support/local_jobs.ts";
import { CLASSES, classManifest, Namespace, request, until } from "../support/namespace.ts";
import type { PostgresMajor, PostgresServer } from "../support/postgres.ts";
import { type Output, run } from "../support/process.ts";

export type Secret = Record<string, string>;
export type Rig = Awaited<ReturnType<typeof startRig>>;

export const MOVE = "kubectl edb move db --version=18 --yes";
export const READER = { name: "reader", access: "ReadOnly" };

/** Borrows a cluster, and starts the operator and two PostgreSQL servers: `from` runs `major`, and `to` runs 18. */
export async function startRig(
  stack: AsyncDisposableStack,
  major: PostgresMajor = 15,
  pollInterval = "10s",
  flags: readonly string[] = [],
) {
  const { kube, bin } = await borrowKube(stack);
  const start = async (major: PostgresMajor) => await withStore(stack.use(await newServer(major)));
  const [from, to] = await Promise.all([start(major), start(18)]);
  const jobs = operatorJobs(kube.dir);
  const launch = (more: readonly string[] = []) =>
    stack.use(
      startOperator(
        kube.kubeconfig,
        [jobs.flag, `--poll-interval=${pollInterval}`, "--leader-elect=false", ...flags, ...more],
        jobs.launch,
      ),
    );
  let operator = launch();
  const rig = {
    kube,
    from,
    to,
    jobs,
    /** Kills the operator. */
    stop: () => operator[Symbol.asyncDispose](),
    /** Kills the operator, and starts another after `meanwhile`, with `more` flags. */
    async restart(meanwhile?: () => Promise<unknown>, more?: readonly string[]): Promise<void> {
      await operator[Symbol.asyncDispose]();
      await meanwhile?.();
      operator = launch(more);
    },
    /** Applies the class `shared` with one server cordoned, or none, and waits until the operator has seen that. */
    async configure(cordoned?: PostgresServer, spec: object = {}, listed = [from, to]): Promise<void> {
      const secret = { namespace: "default", name: "servers" };
      const urls = listed.map((server) => {
        const url = new URL(server.urlOf(OPERATOR));
        if (server === cordoned) url.searchParams.set("cordoned", "true");
        return url.href;
      });
      await applyAll(kube, [
        { apiVersion: "v1", kind: "Secret", metadata: secret, stringData: { servers: urls.join("\n") } },
        classManifest("shared", { provider: "postgres", credentialsSecretRef: secret, ...spec }),
      ]);
      await until("the class is current", async () => {
        const { metadata, status } = (await request(kube, "GET", `${CLASSES}/shared`)).body;
        return status?.observedGeneration === metadata.generation &&
          status.servers?.length === listed.length && status.servers.every((server: Manifest) =>
            listed.some(({ port }) =>
              server.address.endsWith(`:${port}`)
            ) &&
            server.reachable && server.databases !== undefined &&
            server.address.endsWith(`:${cordoned?.port}`) === (server.cordoned === true)
          );
      });
    },
    shell(line: string): Promise<Output> {
      const env = { ...shellEnv(bin, dirname(kube.kubectlBin)), KUBECONFIG: kube.kubeconfig };
      return run("sh", ["-ec", line], { env, timeoutMs: 400_000 });
    },
  };
  await rig.configure();
  return rig;
}

/** A namespace with the resource `db`, whose table `orders` must have every row that was acknowledged. */
export class App {
  readonly acknowledged: number[] = [];

  constructor(readonly rig: Rig, readonly ns: Namespace, readonly spec: object) {}

  static async create(rig: Rig, spec: object = {}, ns?: Namespace): Promise<App> {
    const app = new App(rig, ns ?? await Namespace.create(rig.kube), {
      className: "shared",
      version: `${rig.from.major}`,
      ...spec,
    });
    await app.ns.provision("db", app.spec);
    await app.query(`CREATE TABLE orders (id serial PRIMARY KEY); ${GATE}`);
    await app.write();
    return app;
  }

  /** Runs a command line, in which kubectl uses this namespace. */
  shell(line: string): Promise<Output> {
    return this.rig.shell(`kubectl() { command kubectl "$@" -n ${this.ns.name}; }; ${line}`);
  }

  async secret(name = "db-connection"): Promise<Secret> {
    return (await this.ns.secret(name))!;
  }

  /** Runs SQL on whichever server the Secret names. */
  async query(text: string, secret?: Secret) {
    const { username, password, database, port } = secret ?? await this.secret();
    return await sql(this.rig.from, text, {
      user: username!,
      password: password!,
      database,
      port: Number(port),
    });
  }

  /** Runs SQL as the superuser, in this database on the old server. */
  async admin(text: string) {
    return await sql(this.rig.from, text, { database: (await this.secret()).database });
  }

  /** Pastes the SQL of a refusal in the database on the old server. */
  async follow(message: string): Promise<void> {
    await paste(this.rig.from, advisedSql(message), { database: (await this.secret()).database });
  }

  async write(secret?: Secret): Promise<void> {
    const [row] = await this.query("INSERT INTO orders DEFAULT VALUES RETURNING id", secret);
    this.acknowledged.push(row!.id as number);
  }

  /** Writes until disposed, with the current Secret and with one that is never read again. */
  async keepWriting(): Promise<AsyncDisposable> {
    const first = await this.secret();
    let isRunning = true;
    const writing = (async () => {
      while (isRunning) {
        await Promise.allSettled([this.write(), this.write(first)]);
        await delay(300);
      }
    })();
    return {
      [Symbol.asyncDispose]() {
        isRunning = false;
        return writing;
      },
    };
  }

  /** Checks that the database is ready and writable on this server, and has each acknowledged row once. */
  async assertOn(server: PostgresServer): Promise<void> {
    const { status } = await this.ns.ready("db");
    assertEquals([(await this.secret()).port, status!.observed!.related], [`${server.port}`, undefined]);
    await this.write();
    const rows = (await this.query("TABLE orders")).map(({ id }) => id);
    assertEquals(this.acknowledged.filter((id) => !rows.includes(id)), [], "lost rows");
    assertEquals(new Set(this.acknowledged).size, this.acknowledged.length, "both servers took writes");
  }

  /** Moves the database, and checks that only the new one works. */
  async move(line = MOVE, server = this.rig.to): Promise<string> {
    const old = await this.secret();
    const output = await succeeds(this.shell(line));
    await this.assertOn(server);
    await assertRejects(() => this.query("SELECT", old));
    return output;
  }

  /** Checks that a move fails and changes nothing, and returns its error. `meanwhile` runs during the copy. */
  async failedMove(line = MOVE, meanwhile?: () => Promise<unknown>): Promise<string> {
    const { from, to, jobs } = this.rig;
    const before = [await leftovers(to), await this.secret()];
    const { code, stderr } = await (meanwhile ? this.duringCopy(meanwhile, line) : this.shell(line));
    assertEquals(code, 1, stderr);
    await this.write();
    assertEquals([await leftovers(to), await this.secret()], before);
    assertEquals((await leftovers(from)).filter((name) => name.includes("db_copy_")), []);
    await until("no Job is left", () => jobs.list().length === 0);
    return stderr;
  }

  /** Runs a move, whose copy waits for `meanwhile`. */
  async duringCopy(meanwhile: () => Promise<unknown>, line = MOVE): Promise<Output> {
    const { to } = this.rig;
    await sql(to, "CREATE ROLE hold");
    const moving = this.shell(line);
    try {
      await until("the copy waits", () => isSleeping(to));
      await meanwhile();
    } finally {
      await sql(to, "DROP ROLE hold");
      await moving;
    }
    return await moving;
  }
}

/** Returns whether a copy waits at its gate on this server. */
export async function isSleeping(server: PostgresServer): Promise<boolean> {
  return (await sql(server, "SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query ^@ 'COPY'"))
    .length > 0;
}

const UNDO = " To undo that, ";

/** Returns the SQL that a message asks an administrator to run. */
export function advisedSql(message: string): string {
  const [, statement] = /to run \(.*?\): (.*;)/.exec(message.split(UNDO)[0]!) ?? [];
  assert(statement, `No statement in: ${message}`);
  return statement;
}

/** Returns the SQL that undoes {@linkcode advisedSql} on the old or the new server, which can be empty. */
export function undoingSql(message: string, server: "old" | "new"): string {
  const part = message.split(UNDO).find((each) => each.startsWith(`run (on the ${server} server`));
  return part?.replace(/.*?\): /, "") ?? "";
}

/** Pauses a server's checkpointer until the result is disposed. `DROP DATABASE` waits for a checkpoint. */
export async function pauseCheckpoints(server: PostgresServer): Promise<Disposable> {
  const [row] = await sql(server, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
  const checkpointer = Number(row!.pid);
  Deno.kill(checkpointer, "SIGSTOP");
  return { [Symbol.dispose]: () => Deno.kill(checkpointer, "SIGCONT") };
}
