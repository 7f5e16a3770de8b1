/**
 * Runs operator processes against a fresh API server and PostgreSQL server, and acts as their user.
 *
 * @module
 */
import { EventEmitter, once } from "node:events";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import type { StoredSecret } from "../../src/kube/secrets_port.ts";
import type { LogCode } from "../../src/telemetry/log.ts";
import { newServer, OPERATOR } from "../../tests/e2e/postgres/support.ts";
import { installCrd } from "../../tests/e2e/support/crd.ts";
import { type Kube, startKube } from "../../tests/e2e/support/kube.ts";
import { CLIENTS_PATH } from "../../tests/e2e/support/local_jobs.ts";
import { conditionOf, manifest } from "../../tests/e2e/support/operator.ts";
import type { PostgresMajor, PostgresServer } from "../../tests/e2e/support/postgres.ts";
import { startBackground, stopBackground } from "../../tests/e2e/support/process.ts";
import { eventually } from "../../tests/support/eventually.ts";
import { Api } from "../api.ts";
import { type Build, startCommand } from "../operator.ts";
import { BareSql } from "./bare_sql.ts";
import { applyDefaultClass } from "./default_class.ts";
import { STOCK } from "../../tests/e2e/support/server_settings.ts";

/** How long any one wait may take, in milliseconds. */
const TIMEOUT_MS = 300_000;

/**
 * Starts a server with its data in /dev/shm. TMPDIR is reset afterward, because Deno would not let the
 * operator read a kubeconfig below /dev.
 */
export async function serverInRam(major: PostgresMajor): Promise<PostgresServer> {
  if (Deno.build.os !== "linux" || Deno.env.has("TMPDIR")) return await newServer(major, STOCK);
  Deno.env.set("TMPDIR", "/dev/shm");
  return await newServer(major, STOCK).finally(() => Deno.env.delete("TMPDIR"));
}

/** An operator process. Disposing it sends SIGTERM and waits for it to exit. */
export interface Replica extends AsyncDisposable {
  readonly pid: number;
  /** Returns the log so far. */
  log(): Record<string, unknown>[];
  /** Waits for the first log line with this code. */
  logged(code: LogCode): Promise<Record<string, unknown>>;
}

/** The components of one run. All resources are in the `default` namespace. */
export class PostgresRig {
  /** The resources by name, as the watch last reported them. */
  readonly resources = new Map<string, ExternalDatabase>();
  /** The `uri` of each Secret by name. */
  readonly #uris = new Map<string, string | undefined>();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  readonly #api: Api;
  #replicas = 0;

  private constructor(
    readonly kube: Kube,
    readonly server: PostgresServer,
    readonly bare: BareSql,
    private readonly command: Awaited<ReturnType<typeof startCommand>>,
    stopped: AbortSignal,
  ) {
    this.#api = Api.asAdministrator(kube);
    void this.#api.watch((type, object) => {
      if (type === "DELETED") this.resources.delete(object.metadata.name);
      else this.resources.set(object.metadata.name, object);
      this.#changes.emit(object.metadata.name);
    }, stopped);
    void Api.asAdministrator<StoredSecret>(kube, "/api/v1/namespaces/default/secrets").watch((_, secret) => {
      const uri = secret.data?.["uri"];
      this.#uris.set(secret.metadata.name, uri && atob(uri));
      this.#changes.emit(secret.metadata.name);
    }, stopped);
  }

  /** Starts both servers and builds the operator. Disposing `stack` stops the servers. */
  static async start(stack: AsyncDisposableStack, build: Build, major: PostgresMajor): Promise<PostgresRig> {
    const kube = stack.use(await startKube());
    await installCrd(kube, `${build.checkout}/crds`);
    const server = stack.use(await serverInRam(major));
    const command = await startCommand(build, kube.dir);
    const watching = stack.adopt(new AbortController(), (watching) => watching.abort());
    return new PostgresRig(kube, server, stack.use(new BareSql(server)), command, watching.signal);
  }

  /** Starts an operator that connects to PostgreSQL at `port`. */
  async startOperator({ flags = [] as string[], port = this.server.port } = {}): Promise<Replica> {
    const { dir, kubeconfig } = this.kube;
    const name = `operator-${this.#replicas++}`;
    await applyDefaultClass(this.kube, this.server.urlOf({ ...OPERATOR, port }));
    await Deno.writeTextFile(`${dir}/${name}.log`, "");
    // The image's permissions do not let the operator run programs.
    const command = flags.includes("--local-jobs")
      ? ["run", "--allow-all", ...this.command.args.slice(1).filter((arg) => !/^--(allow|ignore)-/.test(arg))]
      : this.command.args;
    const args = [...command, `--kubeconfig=${kubeconfig}`, ...flags];
    // Debian's wrapper comes first, as in PostgreSQL's image.
    const env = { ...this.command.env, PATH: `/usr/bin:${CLIENTS_PATH}` };
    const pid = await startBackground({ ...this.command, name, dir, args, env });
    const text = () => Deno.readTextFileSync(`${dir}/${name}.log`);
    const log = () => text().match(/^\{.*\}(?=\n)/gm)?.map((line) => JSON.parse(line)) ?? [];
    const logged = async (code?: LogCode) => {
      const find = () => log().find((line) => code === undefined || line.code === code);
      await eventually(code ?? "a log line", () => find() !== undefined, 60_000, 100).catch((cause) => {
        throw new Error(`The operator's log ends with:\n${text().slice(-2_000)}`, { cause });
      });
      return find();
    };
    await logged(); // Checkouts differ in their first line.
    return { pid, log, logged, [Symbol.asyncDispose]: () => stopBackground(dir, name, "SIGTERM") };
  }

  /** Applies a resource whose database is dropped at once when it is deleted. */
  apply(name: string, spec: Record<string, unknown> = {}): Promise<void> {
    const defaults = { version: `${this.server.major}`, recoveryWindow: "0s" };
    return this.#api.send("POST", "", manifest("default", name, { ...defaults, ...spec }));
  }

  /** Applies a resource and waits until it is Ready. */
  async provision(name: string, spec: Record<string, unknown> = {}): Promise<void> {
    await this.apply(name, spec);
    await this.ready(name);
  }

  /** Returns whether a resource is Ready. */
  isReady(name: string): boolean {
    return conditionOf(this.resources.get(name), "Ready").startsWith("True");
  }

  /** Waits until a resource is Ready. */
  ready(name: string): Promise<void> {
    return this.until(name, () => this.isReady(name));
  }

  /** Waits until a resource's connection Secret has a URI other than `old`, and returns it. */
  async uri(name: string, old?: string): Promise<string> {
    const secret = `${name}-connection`;
    await this.until(secret, () => Boolean(this.#uris.get(secret)) && this.#uris.get(secret) !== old);
    return this.#uris.get(secret)!;
  }

  /** Deletes a resource and waits until it is gone. */
  async delete(name: string): Promise<void> {
    await this.#api.send("DELETE", `/${name}`);
    await this.until(name, () => !this.resources.has(name));
  }

  /** Waits until `condition` holds. It is checked whenever the resource or Secret with this name changes. */
  async until(name: string, condition: () => boolean): Promise<void> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    while (!condition()) {
      await once(this.#changes, name, { signal }).catch((cause) => {
        const status = JSON.stringify(this.resources.get(name)?.status);
        throw new Error(`Timed out waiting for ${name}, whose status is ${status}`, { cause });
      });
    }
  }
}
