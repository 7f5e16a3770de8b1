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
import type { RunKubectl, RunOptions } from "./run_kubectl.ts";
import { type VisibleWorkloads, type Workload, WORKLOAD_RESOURCES } from "./workloads.ts";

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

/** Receives the events of a watch, such as `MODIFIED`, and kubectl's errors. */
export interface WatchListener<T> {
  readonly signal: AbortSignal;
  readonly onEvent: (type: string, object: T) => void;
  readonly onError: (line: string) => void;
}

/** Runs kubectl with the user's flags. `timeoutMs` limits each run but a watch. */
export class Kubectl {
  constructor(
    readonly flags: readonly string[],
    readonly timeoutMs: number,
    readonly clock: Clock,
    private readonly runKubectl: RunKubectl,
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

  /** Lists and then watches one resource or, without a name, those of all namespaces. Returns when kubectl ends. */
  watchDatabases(name: string | undefined, listener: WatchListener<ExternalDatabase>): Promise<void> {
    // With a name as its operand, kubectl drops the watch's first event, which can be a change.
    const scope = name === undefined ? "--all-namespaces" : `--field-selector=metadata.name=${name}`;
    return this.#watch([scope, DATABASES], listener);
  }

  /** Lists and then watches the classes. Returns when kubectl ends. */
  watchClasses(listener: WatchListener<ExternalDatabaseClass>): Promise<void> {
    return this.#watch([CLASSES], listener);
  }

  /** Reads a class that must exist. */
  async databaseClass(name: string): Promise<ExternalDatabaseClass> {
    const text = await this.#run("get", ["--ignore-not-found", "--", CLASSES, name]);
    if (text !== "") return JSON.parse(text);
    throw new Error(
      `There is no class "${name}". This command takes the name of a class, not of a database.`,
    );
  }

  /** Lists the classes. */
  async classes(): Promise<ExternalDatabaseClass[]> {
    return JSON.parse(await this.#run("get", [CLASSES])).items;
  }

  /** Applies a JSON patch, and returns the changed class. */
  async patchClass(name: string, operations: readonly object[]): Promise<ExternalDatabaseClass> {
    const patch = `--patch=${JSON.stringify(operations)}`;
    return JSON.parse(await this.#run("patch", [FIELD_MANAGER, "--type=json", patch, "--", CLASSES, name]));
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

  /**
   * Replaces or, with `null`, removes an annotation that the resource has. Returns the changed resource, or
   * `undefined` if someone else has changed the annotation since.
   */
  async replaceAnnotation(
    { metadata: { name, uid, annotations = {} } }: ExternalDatabase,
    key: string,
    value: string | null,
  ): Promise<ExternalDatabase | undefined> {
    const path = `/metadata/annotations/${key.replace("/", "~1")}`;
    const patch = JSON.stringify([
      { op: "test", path: "/metadata/uid", value: uid },
      { op: "test", path, value: annotations[key] },
      value === null ? { op: "remove", path } : { op: "replace", path, value },
    ]);
    const args = [FIELD_MANAGER, "--type=json", `--patch=${patch}`, "--", DATABASES, name];
    const text = await this.#attempt("patch", args);
    if (text !== undefined) return JSON.parse(text);
    // The error does not show whether a `test` operation of the JSON patch failed. The patch may even have
    // been applied, and only its response lost. Read the resource to find out, and retry if the annotation is
    // unchanged.
    const current = await this.find(name);
    if (current?.metadata.uid !== uid) return undefined;
    const found = current.metadata.annotations?.[key] ?? null;
    if (found === value) return current;
    return found === annotations[key] ? JSON.parse(await this.#run("patch", args)) : undefined;
  }

  /** Requests the deletion of a resource, if it exists. */
  async delete(name: string): Promise<void> {
    await this.#run("delete", ["--ignore-not-found", "--wait=false", "--", DATABASES, name]);
  }

  /** Returns the decoded data of a Secret. */
  async secret(name: string): Promise<Record<string, string>> {
    return secretTexts((await this.storedSecret(name)).data);
  }

  /** Returns the decoded data of a Secret, or `undefined` if it cannot be read. */
  async visibleSecret(name: string): Promise<Record<string, string> | undefined> {
    const text = await this.#attempt("get", ["--", "secrets", name]);
    return text === undefined ? undefined : secretTexts(JSON.parse(text).data);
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

  /** Lists the namespace's workloads of the kinds that the user may list. */
  async visibleWorkloads(): Promise<VisibleWorkloads> {
    const all = await this.#attempt("get", [WORKLOAD_RESOURCES.join()]);
    if (all !== undefined) return { workloads: JSON.parse(all).items, hidden: [] };
    const hidden: string[] = [];
    for (const resource of WORKLOAD_RESOURCES) {
      const { code } = await this.#exec("auth", ["can-i", ...this.flags, "list", resource]);
      if (code !== 0) hidden.push(resource);
    }
    const visible = WORKLOAD_RESOURCES.filter((resource) => !hidden.includes(resource));
    return { workloads: visible.length === 0 ? [] : await this.workloads(visible), hidden };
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
    const { code, text } = await this.#exec(verb, [...this.flags, output, ...args], { input });
    if (code !== 0) throw new KubectlFailed(code);
    return text;
  }

  /** Returns `undefined` after a failure, and prints nothing. */
  async #attempt(verb: string, args: readonly string[]): Promise<string | undefined> {
    const { code, text } = await this.#exec(verb, [...this.flags, "--output=json", ...args], {
      onError() {},
    });
    return code === 0 ? text : undefined;
  }

  async #exec(verb: string, args: readonly string[], options: Pick<RunOptions, "input" | "onError"> = {}) {
    const deadline = { clock: this.clock, ms: this.timeoutMs, action: `kubectl ${verb}` };
    let text = "";
    const onOutput = (line: string) => text += line;
    const code = await withDeadline(
      deadline,
      (signal) => this.runKubectl([verb, ...args], { ...options, signal, onOutput }),
    );
    return { code, text };
  }

  async #watch<T>(args: readonly string[], { signal, onEvent, onError }: WatchListener<T>): Promise<void> {
    const flags = this.flags.filter((flag) => !flag.startsWith("--request-timeout="));
    await this.runKubectl(["get", ...flags, "--output=json", "--watch", "--output-watch-events", ...args], {
      signal,
      onError,
      onOutput(line) {
        const { type, object } = JSON.parse(line);
        // After an ERROR, such as an expired version, the server ends the watch.
        if (["ADDED", "MODIFIED", "DELETED"].includes(type)) onEvent(type, object);
      },
    });
  }
}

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
