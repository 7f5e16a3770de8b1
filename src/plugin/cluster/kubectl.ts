/**
 * Reaches the cluster by running kubectl. Contexts, namespaces, credential helpers and proxies therefore work
 * exactly as they do there, and the plugin needs no access to the network or the kubeconfig.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../../api/class_schema.ts";
import { CLASS_PLURAL, GROUP, PLURAL, VERSION } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { secretTexts, type StoredSecret } from "../../kube/secrets_port.ts";
import type { Clock } from "../../util/clock.ts";
import { withDeadline } from "../../util/wait.ts";
import { spawn } from "../terminal/programs.ts";
import type { Workload } from "./workloads.ts";

// Without the version, kubectl first reads the start of the group as one, and repeats its API discovery in each run.
const DATABASES = `${PLURAL}.${VERSION}.${GROUP}`;
const CLASSES = `${CLASS_PLURAL}.${VERSION}.${GROUP}`;

/** Flux reverts the changes of any field manager whose name starts with "kubectl". */
const FIELD_MANAGER = "--field-manager=edb-plugin";

/** kubectl has failed, and has printed the reason. */
export class KubectlFailed extends Error {
  constructor(readonly code: number) {
    super(`kubectl exited with code ${code}`);
  }
}

/** Runs one kubectl command, which prints its own errors. Returns its exit code and its output. */
export type RunKubectl = (
  args: readonly string[],
  input: string | undefined,
  signal: AbortSignal,
) => Promise<{ code: number; text: string }>;

/** Runs kubectl with the user's flags. `timeoutMs` limits each run. */
export class Kubectl {
  constructor(
    readonly flags: readonly string[],
    readonly timeoutMs: number,
    readonly clock: Clock,
    private readonly runKubectl: RunKubectl = runInstalled,
  ) {}

  /** Reads a resource that must exist. */
  async database(name: string): Promise<ExternalDatabase> {
    return JSON.parse(await this.#run("get", ["--", DATABASES, name]));
  }

  /** Reads a resource, or returns `undefined` if it is gone. */
  async find(name: string): Promise<ExternalDatabase | undefined> {
    const text = await this.#run("get", ["--ignore-not-found", "--", DATABASES, name]);
    return text === "" ? undefined : JSON.parse(text);
  }

  /** Lists the resources of the namespace. */
  async list(): Promise<ExternalDatabase[]> {
    return JSON.parse(await this.#run("get", [DATABASES])).items;
  }

  /** Lists the resources of all namespaces. */
  async listAll(): Promise<ExternalDatabase[]> {
    return JSON.parse(await this.#run("get", ["--all-namespaces", DATABASES])).items;
  }

  /** Reads a class that must exist. */
  async databaseClass(name: string): Promise<ExternalDatabaseClass> {
    return JSON.parse(await this.#run("get", ["--", CLASSES, name]));
  }

  /** Lists the classes. */
  async classes(): Promise<ExternalDatabaseClass[]> {
    return JSON.parse(await this.#run("get", [CLASSES])).items;
  }

  /** Applies a JSON patch to a class. */
  async patchClass(name: string, operations: readonly object[]): Promise<void> {
    const patch = `--patch=${JSON.stringify(operations)}`;
    await this.#run("patch", [FIELD_MANAGER, "--type=json", patch, "--", CLASSES, name]);
  }

  /** Returns the namespace that the flags or the context select. */
  async namespace(): Promise<string> {
    const manifest = JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "unused" } });
    const flags = ["--dry-run=client", "--validate=false", "--filename=-"];
    return JSON.parse(await this.#run("create", flags, manifest)).metadata.namespace;
  }

  /** Returns the same access to another namespace. */
  inNamespace(namespace: string): ClusterAccess {
    return new Kubectl(
      [...this.flags, `--namespace=${namespace}`],
      this.timeoutMs,
      this.clock,
      this.runKubectl,
    );
  }

  /** Creates a resource whose name must be free. */
  async create(manifest: object): Promise<ExternalDatabase> {
    return JSON.parse(await this.#run("create", [FIELD_MANAGER, "--filename=-"], JSON.stringify(manifest)));
  }

  /** Applies a merge patch, and returns the changed resource. Fails if another resource has taken its name. */
  async patch(
    { metadata: { name, uid } }: ExternalDatabase,
    { metadata }: { metadata: object },
  ): Promise<ExternalDatabase> {
    const patch = `--patch=${JSON.stringify({ metadata: { ...metadata, uid } })}`;
    return JSON.parse(
      await this.#run("patch", [FIELD_MANAGER, "--type=merge", patch, "--", DATABASES, name]),
    );
  }

  /** Requests the deletion of a resource, if it exists. */
  async delete(name: string): Promise<void> {
    await this.#run("delete", ["--ignore-not-found", "--wait=false", "--", DATABASES, name]);
  }

  /** Returns the decoded data of a Secret. */
  async secret(name: string): Promise<Record<string, string>> {
    return secretTexts((await this.storedSecret(name)).data);
  }

  /** Reads a Secret that must exist. */
  async storedSecret(name: string): Promise<StoredSecret> {
    return JSON.parse(await this.#run("get", ["--", "secrets", name]));
  }

  /** Sets or removes keys of a Secret, unless it has changed since it was read. The data is in no argument. */
  async patchSecret(
    { metadata: { name, resourceVersion } }: StoredSecret,
    data: Record<string, string | null>,
  ): Promise<StoredSecret> {
    const args = [FIELD_MANAGER, "--type=merge", "--patch-file=/dev/stdin", "--", "secrets", name];
    return JSON.parse(
      await this.#run("patch", args, JSON.stringify({ metadata: { resourceVersion }, data })),
    );
  }

  /** Lists Events by field selectors on `involvedObject`, such as `uid=…`. */
  async events(...fields: string[]): Promise<CoreEvent[]> {
    const selector = fields.map((field) => `involvedObject.${field}`).join();
    return JSON.parse(await this.#run("get", ["events", `--field-selector=${selector}`])).items;
  }

  /**
   * Returns whether the user is known to be allowed to list a kind of resource in the namespace. If the API server
   * cannot tell, as in the demo, kubectl prints why.
   */
  async mayList(resource: string): Promise<boolean> {
    const { code } = await this.#exec("auth", ["can-i", ...this.flags, "list", resource]);
    return code === 0;
  }

  /** Lists the namespace's workloads of these kinds. */
  async workloads(resources: readonly string[]): Promise<Workload[]> {
    return JSON.parse(await this.#run("get", [resources.join()])).items;
  }

  /** Makes the same change as `kubectl rollout restart`, which has no dry run. */
  async restart(workload: string, time: string, { dryRun }: { dryRun: boolean }): Promise<void> {
    const metadata = { annotations: { "kubectl.kubernetes.io/restartedAt": time } };
    const patch = `--patch=${JSON.stringify({ spec: { template: { metadata } } })}`;
    const mode = `--dry-run=${dryRun ? "server" : "none"}`;
    await this.#run("patch", [FIELD_MANAGER, "--type=merge", mode, patch, "--", workload]);
  }

  async #run(verb: string, args: readonly string[], input?: string): Promise<string> {
    const output = `--output=${verb === "delete" ? "name" : "json"}`;
    const { code, text } = await this.#exec(verb, [...this.flags, output, ...args], input);
    if (code !== 0) throw new KubectlFailed(code);
    return text;
  }

  #exec(verb: string, args: readonly string[], input?: string): Promise<{ code: number; text: string }> {
    const deadline = { clock: this.clock, ms: this.timeoutMs, action: `kubectl ${verb}` };
    return withDeadline(deadline, (signal) => this.runKubectl([verb, ...args], input, signal));
  }
}

const runInstalled: RunKubectl = async (args, input, signal) => {
  const child = spawn("kubectl", {
    args: [...args],
    // A credential helper can prompt on the terminal. Piped input is for the database client.
    stdin: input !== undefined ? "piped" : terminalInput(),
    stdout: "piped",
    signal,
  });
  if (child === undefined) throw new Error("kubectl is not on the PATH. Install it, and try again.");
  if (input !== undefined) await new Blob([input]).stream().pipeTo(child.stdin);
  const { code, stdout } = await child.output();
  return { code, text: new TextDecoder().decode(stdout) };
};

/** The requests that commands can make. */
export type ClusterAccess = Omit<Kubectl, "flags" | "timeoutMs" | "clock">;

/** The fields of a `v1.Event` that the plugin shows. */
export interface CoreEvent {
  readonly metadata: { readonly creationTimestamp: string };
  readonly type?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly eventTime?: string | null;
  readonly series?: { readonly count: number; readonly lastObservedTime: string };
}

function terminalInput(): "inherit" | "null" {
  return Deno.stdin.isTerminal() ? "inherit" : "null";
}
