/**
 * Replays actions on a cluster and records the results. UIDs, versions and timestamps are normalized so that
 * transcripts can be compared.
 *
 * @module
 */
import { MANAGED_BY, OPERATOR_NAME } from "../../../src/api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import {
  addFinalizer,
  annotate,
  patchStatus,
  removeFinalizer,
  testUid,
  testVersion,
} from "../../../src/kube/patches.ts";
import { type Cluster, KubeError, type Source, type Watched } from "../../../src/kube/port.ts";
import type { Secrets, StoredSecret } from "../../../src/kube/secrets_port.ts";
import type { Age, ClusterAction } from "./actions.ts";

/** User actions that the operator's client does not offer. Failures are {@linkcode KubeError}s. */
export interface ClusterUsers {
  create(name: string, spec: ExternalDatabaseSpec, finalizers: readonly string[]): unknown;
  edit(name: string, spec: Partial<ExternalDatabaseSpec>): unknown;
  annotate(name: string, annotations: Readonly<Record<string, string>>): unknown;
  finalizers(name: string, finalizers: readonly string[]): unknown;
  wipeStatus(name: string): unknown;
  delete(name: string): unknown;
}

/** One cluster under test. */
export interface ClusterSubject {
  readonly cluster: Cluster;
  readonly secrets: Secrets;
  readonly namespace: string;
  readonly users: ClusterUsers;

  /** Advances the cluster's clock until `work` finishes. */
  run<T>(work: () => Promise<T>): Promise<T>;
}

const SPEC: ExternalDatabaseSpec = { engine: "postgres", version: "14.2", sizeGb: 20 };
/** Timeout of each watch. It can be short, because the test reads only events that have already happened. */
const WATCH_SECONDS = 1;

/** Returns the result of each action, followed by all watch events. */
export async function transcribe(
  subject: ClusterSubject,
  actions: readonly ClusterAction[],
): Promise<string[]> {
  return await subject.run(() => new Transcript(subject).of(actions));
}

class Transcript {
  readonly #signal = new AbortController().signal;
  /** The versions of each object received so far, newest first. */
  readonly #copies = new Map<string, ExternalDatabase[]>();
  readonly #secretCopies = new Map<string, StoredSecret[]>();
  readonly #uids = new Map<string, string>();
  readonly #newest = new Map<string, { readonly text: string; readonly version: bigint }>();

  constructor(private readonly s: ClusterSubject) {}

  async of(actions: readonly ClusterAction[]): Promise<string[]> {
    const { cluster, secrets } = this.s;
    const [resources, secretsVersion] = [await this.#versionOf(cluster), await this.#versionOf(secrets)];
    const lines: string[] = [];
    for (const action of actions) {
      lines.push(`${JSON.stringify(action)} → ${await this.#outcome(action)}`);
      // User actions return nothing, so read the object to see their result.
      if ("name" in action && !action.do.startsWith("secret") && action.do !== "get") {
        lines.push(`  ${await this.#outcome({ do: "get", name: action.name })}`);
      }
    }
    lines.push("resource events:");
    for (const line of await this.#events(cluster, resources, (o) => this.#describe(o))) lines.push(line);
    lines.push("Secret events:");
    for (const line of await this.#events(secrets, secretsVersion, (o) => this.#describeSecret(o))) {
      lines.push(line);
    }
    return lines;
  }

  async #outcome(action: ClusterAction): Promise<string> {
    try {
      return await this.#do(action);
    } catch (error) {
      if (!(error instanceof KubeError)) throw error;
      return `${error.kind} ${error.status ?? "-"}`;
    }
  }

  async #do(action: ClusterAction): Promise<string> {
    const { cluster, secrets, users, namespace } = this.s;
    const options = { signal: this.#signal };
    switch (action.do) {
      case "create":
        await users.create(action.name, SPEC, action.finalizers);
        return "done";
      case "edit":
        await users.edit(action.name, action.spec);
        return "done";
      case "annotate":
        await users.annotate(action.name, { "example.com/note": action.value });
        return "done";
      case "finalizers":
        await users.finalizers(action.name, action.finalizers);
        return "done";
      case "wipe status":
        await users.wipeStatus(action.name);
        return "done";
      case "delete":
        await users.delete(action.name);
        return "done";
      case "get":
        return this.#record(await cluster.get({ namespace, name: action.name }, options));
      case "list":
        return await this.#list(cluster, action.limit, (o) => this.#describe(o));
      case "add finalizer":
        return await this.#patch(action.name, action.age, (o) => addFinalizer(o));
      case "remove finalizer":
        return await this.#patch(action.name, action.age, (o) => removeFinalizer(o.metadata));
      case "annotate patch":
        return await this.#patch(action.name, action.age, ({ metadata }) => [
          ...[testUid(metadata.uid), testVersion(metadata.resourceVersion)],
          ...annotate(metadata, "example.com/note", action.value)!,
        ]);
      case "patch both": // A status patch must not change the main resource, and vice versa.
        return await this.#patchBoth(action.name, action.through);
      case "status":
        return await this.#writeStatus(action);
      case "secret create": {
        const labels = action.labeled ? { [MANAGED_BY]: OPERATOR_NAME } : { other: "x" };
        const data = { host: btoa("h") };
        const metadata = { namespace, name: action.name, labels };
        return this.#recordSecret(await secrets.create({ metadata, type: "Opaque", data }, options));
      }
      case "secret patch":
        return await this.#patchSecret(action.name, action.age, (s) => [
          { op: "add", path: `/data/${action.key}`, value: btoa(`${Object.keys(s.data ?? {}).length}`) },
        ]);
      case "secret label":
        return await this.#patchSecret(action.name, action.age, () => [
          {
            op: "add",
            path: "/metadata/labels",
            value: action.labeled ? { [MANAGED_BY]: OPERATOR_NAME } : {},
          },
        ]);
      case "secret delete": {
        const copy = this.#copy(this.#secretCopies, action.name, action.age);
        if (copy === undefined) return "no copy";
        await secrets.delete({ namespace, name: action.name }, copy.metadata.uid, options);
        return "done";
      }
      case "secret get":
        return this.#recordSecret(await secrets.get({ namespace, name: action.name }, options));
      case "secret list":
        return await this.#list(secrets, 10, (s) => this.#describeSecret(s));
    }
  }

  async #patch(
    name: string,
    age: Age,
    make: (copy: ExternalDatabase) => ReturnType<typeof addFinalizer>,
  ): Promise<string> {
    const copy = this.#copy(this.#copies, name, age);
    const operations = copy && make(copy);
    if (operations === undefined) return "nothing to send";
    const { cluster, namespace } = this.s;
    return this.#record(await cluster.patch({ namespace, name }, operations, { signal: this.#signal }));
  }

  async #patchBoth(name: string, through: "status" | "object"): Promise<string> {
    const { cluster, namespace } = this.s;
    const options = { signal: this.#signal };
    const key = { namespace, name };
    return this.#record(
      through === "status"
        ? await cluster.patchStatus(key, [
          { op: "add", path: "/metadata/annotations", value: { "example.com/note": "ignored" } },
          { op: "replace", path: "/spec/sizeGb", value: 99 },
          { op: "add", path: "/status/account", value: "mine" },
        ], options)
        : await cluster.patch(key, [
          { op: "add", path: "/status/account", value: "ignored" },
          { op: "add", path: "/metadata/labels", value: { own: "x" } },
        ], options),
    );
  }

  async #writeStatus(action: ClusterAction & { readonly do: "status" }): Promise<string> {
    const copy = this.#copy(this.#copies, action.name, action.age);
    if (copy === undefined) return "no copy";
    const observed = action.id === undefined
      ? undefined
      : { engine: copy.spec.engine, sizeGb: copy.spec.sizeGb };
    const change = { state: "Available", providerId: action.id, observed } as const;
    const operations = patchStatus(copy, change, { resourceVersion: action.version });
    if (operations === undefined) return "nothing to send";
    const { cluster, namespace } = this.s;
    const key = { namespace, name: action.name };
    return this.#record(await cluster.patchStatus(key, operations, { signal: this.#signal }));
  }

  async #patchSecret(
    name: string,
    age: Age,
    make: (copy: StoredSecret) => Parameters<Secrets["patch"]>[1],
  ): Promise<string> {
    const copy = this.#copy(this.#secretCopies, name, age);
    if (copy === undefined) return "no copy";
    const { secrets, namespace } = this.s;
    const tests = [testUid(copy.metadata.uid), testVersion(copy.metadata.resourceVersion)];
    const operations = [...tests, ...make(copy)];
    return this.#recordSecret(await secrets.patch({ namespace, name }, operations, { signal: this.#signal }));
  }

  async #list<T extends Watched>(
    source: Source<T>,
    limit: number,
    describe: (o: T) => string,
  ): Promise<string> {
    const items: T[] = [];
    let continueToken: string | undefined;
    let pages = 0;
    do {
      const { namespace } = this.s;
      const page = await source.list({ namespace, limit, continueToken, signal: this.#signal });
      if (page.items.length > limit) throw new Error("A page exceeds the requested limit");
      items.push(...page.items);
      continueToken = page.continueToken;
    } while (continueToken !== undefined && ++pages < 10);
    return items.sort((a, b) => a.metadata.name < b.metadata.name ? -1 : 1).map(describe).join(" | ") ||
      "none";
  }

  async #versionOf<T extends Watched>(source: Source<T>): Promise<string> {
    return (await source.list({ namespace: this.s.namespace, signal: this.#signal })).resourceVersion;
  }

  async #events<T extends Watched>(
    source: Source<T>,
    resourceVersion: string,
    describe: (o: T) => string,
  ): Promise<string[]> {
    const { namespace } = this.s;
    const lines: string[] = [];
    const known = new Map<string, string>();
    let last = BigInt(resourceVersion);
    const watch = source.watch({
      namespace,
      resourceVersion,
      timeoutSeconds: WATCH_SECONDS,
      signal: this.#signal,
    });
    for await (const event of watch) {
      if (event.type === "BOOKMARK") continue;
      const version = BigInt(event.object.metadata.resourceVersion);
      const text = describe(event.object);
      const { uid } = event.object.metadata;
      // Skip events that only change managedFields, which the fake does not implement.
      if (event.type !== "MODIFIED" || known.get(uid) !== text) {
        lines.push(`  ${event.type} ${text}${version > last ? "" : " OUT OF ORDER"}`);
      }
      known.set(uid, text);
      last = version;
    }
    return lines;
  }

  #copy<T>(copies: ReadonlyMap<string, readonly T[]>, name: string, age: Age): T | undefined {
    return copies.get(name)?.[age];
  }

  #record(object: ExternalDatabase): string {
    const { name, resourceVersion } = object.metadata;
    const known = this.#copies.get(name) ?? [];
    if (known[0]?.metadata.resourceVersion !== resourceVersion) this.#copies.set(name, [object, ...known]);
    const text = this.#describe(object);
    return text + this.#versionChange(object, text);
  }

  #recordSecret(secret: StoredSecret): string {
    const { name, resourceVersion } = secret.metadata;
    const known = this.#secretCopies.get(name) ?? [];
    if (known[0]?.metadata.resourceVersion !== resourceVersion) {
      this.#secretCopies.set(name, [secret, ...known]);
    }
    return this.#describeSecret(secret);
  }

  /**
   * Returns a transcript note: empty if the object's content is unchanged, otherwise whether its
   * resourceVersion increased as it should.
   */
  #versionChange({ metadata: { uid, resourceVersion } }: ExternalDatabase, text: string): string {
    const known = this.#newest.get(uid);
    const version = BigInt(resourceVersion);
    if (known?.text === text) return "";
    this.#newest.set(uid, { text, version });
    return known === undefined || version > known.version ? " new" : " NOT NEWER";
  }

  #describe({ metadata, spec, status }: ExternalDatabase): string {
    const { name, uid, generation, finalizers, annotations, labels, deletionTimestamp, creationTimestamp } =
      metadata;
    return JSON.stringify({
      ...{ name, uid: this.#uid(uid), generation, finalizers: finalizers ?? [], annotations, labels },
      ...{ created: shape(creationTimestamp), deleting: shape(deletionTimestamp) },
      ...{ spec: sorted(spec), status: sorted(status ?? {}) },
    });
  }

  #describeSecret({ metadata, data, type }: StoredSecret): string {
    const { name, uid, labels } = metadata;
    return JSON.stringify({
      name,
      uid: this.#uid(uid),
      labels: labels ?? {},
      type,
      data: sorted(data ?? {}),
    });
  }

  #uid(uid: string): string {
    const known = this.#uids.get(uid) ?? `uid ${this.#uids.size + 1}`;
    this.#uids.set(uid, known);
    return known;
  }
}

/** Replaces every digit of a timestamp with 9, so that only its format is compared. */
function shape(time: string | undefined): string | undefined {
  return time?.replace(/\d/g, "9");
}

function sorted(value: object): object {
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
}
