/**
 * Does drawn deeds to one implementation of the cluster's ports and writes down what came of each, without what differs
 * between any two clusters: UIDs, versions and times are told by their order and shape.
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
import type { Age, ClusterDeed } from "./deeds.ts";

/** What users do past the operator's ports. Each rejects with a {@linkcode KubeError}. */
export interface ClusterUsers {
  create(name: string, spec: ExternalDatabaseSpec, finalizers: readonly string[]): Promise<void>;
  edit(name: string, spec: Partial<ExternalDatabaseSpec>): Promise<void>;
  annotate(name: string, annotations: Readonly<Record<string, string>>): Promise<void>;
  finalizers(name: string, finalizers: readonly string[]): Promise<void>;
  wipeStatus(name: string): Promise<void>;
  delete(name: string): Promise<void>;
}

/** One cluster under test. */
export interface ClusterSubject {
  readonly cluster: Cluster;
  readonly secrets: Secrets;
  readonly namespace: string;
  readonly users: ClusterUsers;
  /** Whether lists are cut into pages. */
  readonly pages: boolean;
  /** Lets the subject's time pass until `work` is done. */
  run<T>(work: () => Promise<T>): Promise<T>;
}

const SPEC: ExternalDatabaseSpec = { engine: "postgres", version: "14.2", sizeGb: 20 };
/** How long a watch of the past is open, in seconds: what it has to tell comes at once. */
const WATCH_SECONDS = 1;

/** What came of the deeds, one line each, and then what watches since the beginning told. */
export async function transcribe(subject: ClusterSubject, deeds: readonly ClusterDeed[]): Promise<string[]> {
  return await subject.run(() => new Transcript(subject).of(deeds));
}

class Transcript {
  readonly #signal = new AbortController().signal;
  /** Copies of each object that were read or answered, newest first. */
  readonly #copies = new Map<string, ExternalDatabase[]>();
  readonly #secretCopies = new Map<string, StoredSecret[]>();
  readonly #uids = new Map<string, string>();
  readonly #newest = new Map<string, { readonly told: string; readonly version: bigint }>();

  constructor(private readonly s: ClusterSubject) {}

  async of(deeds: readonly ClusterDeed[]): Promise<string[]> {
    const { cluster, secrets } = this.s;
    const [resources, kept] = [await this.#versionOf(cluster), await this.#versionOf(secrets)];
    const lines: string[] = [];
    for (const deed of deeds) {
      lines.push(`${JSON.stringify(deed)} → ${await this.#outcome(deed)}`);
      // A user's write answers nothing here: a read afterwards tells what it did.
      if ("name" in deed && !deed.do.startsWith("secret") && deed.do !== "get") {
        lines.push(`  ${await this.#outcome({ do: "get", name: deed.name })}`);
      }
    }
    lines.push("what the watch of resources told:");
    for (const line of await this.#events(cluster, resources, (o) => this.#told(o))) lines.push(line);
    lines.push("what the watch of Secrets told:");
    for (const line of await this.#events(secrets, kept, (o) => this.#toldSecret(o))) lines.push(line);
    return lines;
  }

  async #outcome(deed: ClusterDeed): Promise<string> {
    try {
      return await this.#do(deed);
    } catch (error) {
      if (!(error instanceof KubeError)) throw error;
      return `${error.kind} ${error.status ?? "-"}`;
    }
  }

  async #do(deed: ClusterDeed): Promise<string> {
    const { cluster, secrets, users, namespace } = this.s;
    const options = { signal: this.#signal };
    switch (deed.do) {
      case "create":
        await users.create(deed.name, SPEC, deed.finalizers);
        return "done";
      case "edit":
        await users.edit(deed.name, deed.spec);
        return "done";
      case "annotate":
        await users.annotate(deed.name, { "example.com/note": deed.value });
        return "done";
      case "finalizers":
        await users.finalizers(deed.name, deed.finalizers);
        return "done";
      case "wipe status":
        await users.wipeStatus(deed.name);
        return "done";
      case "delete":
        await users.delete(deed.name);
        return "done";
      case "get":
        return this.#seen(await cluster.get({ namespace, name: deed.name }, options));
      case "list":
        return await this.#list(cluster, deed.limit, (o) => this.#told(o));
      case "add finalizer":
        return await this.#patch(deed.name, deed.age, (o) => addFinalizer(o));
      case "remove finalizer":
        return await this.#patch(deed.name, deed.age, (o) => removeFinalizer(o.metadata));
      case "annotate patch":
        return await this.#patch(deed.name, deed.age, ({ metadata }) => [
          ...[testUid(metadata.uid), testVersion(metadata.resourceVersion)],
          ...annotate(metadata, "example.com/note", deed.value),
        ]);
      case "meddle": // what goes to one of the two must leave the other as it is
        return await this.#meddle(deed.name, deed.through);
      case "status":
        return await this.#writeStatus(deed);
      case "secret create": {
        const labels = deed.labelled ? { [MANAGED_BY]: OPERATOR_NAME } : { other: "x" };
        const data = { host: btoa("h") };
        const metadata = { namespace, name: deed.name, labels };
        return this.#seenSecret(await secrets.create({ metadata, type: "Opaque", data }, options));
      }
      case "secret patch":
        return await this.#patchSecret(deed.name, deed.age, (s) => [
          { op: "add", path: `/data/${deed.key}`, value: btoa(`${Object.keys(s.data ?? {}).length}`) },
        ]);
      case "secret label":
        return await this.#patchSecret(deed.name, deed.age, () => [
          {
            op: "add",
            path: "/metadata/labels",
            value: deed.labelled ? { [MANAGED_BY]: OPERATOR_NAME } : {},
          },
        ]);
      case "secret delete": {
        const copy = this.#copy(this.#secretCopies, deed.name, deed.age);
        if (copy === undefined) return "no copy";
        await secrets.delete({ namespace, name: deed.name }, copy.metadata.uid, options);
        return "done";
      }
      case "secret get":
        return this.#seenSecret(await secrets.get({ namespace, name: deed.name }, options));
      case "secret list":
        return await this.#list(secrets, 10, (s) => this.#toldSecret(s));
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
    return this.#seen(await cluster.patch({ namespace, name }, operations, { signal: this.#signal }));
  }

  async #meddle(name: string, through: "status" | "object"): Promise<string> {
    const { cluster, namespace } = this.s;
    const options = { signal: this.#signal };
    const key = { namespace, name };
    return this.#seen(
      through === "status"
        ? await cluster.patchStatus(key, [
          { op: "add", path: "/metadata/annotations", value: { "example.com/note": "meddled" } },
          { op: "replace", path: "/spec/sizeGb", value: 99 },
          { op: "add", path: "/status/account", value: "mine" },
        ], options)
        : await cluster.patch(key, [
          { op: "add", path: "/status/account", value: "meddled" },
          { op: "add", path: "/metadata/labels", value: { own: "x" } },
        ], options),
    );
  }

  async #writeStatus(deed: ClusterDeed & { readonly do: "status" }): Promise<string> {
    const copy = this.#copy(this.#copies, deed.name, deed.age);
    if (copy === undefined) return "no copy";
    const observed = deed.id === undefined
      ? undefined
      : { engine: copy.spec.engine, sizeGb: copy.spec.sizeGb };
    const change = { state: "Available", providerId: deed.id, observed } as const;
    const operations = patchStatus(copy, change, { resourceVersion: deed.version });
    if (operations === undefined) return "nothing to send";
    const { cluster, namespace } = this.s;
    const key = { namespace, name: deed.name };
    return this.#seen(await cluster.patchStatus(key, operations, { signal: this.#signal }));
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
    return this.#seenSecret(await secrets.patch({ namespace, name }, operations, { signal: this.#signal }));
  }

  async #list<T extends Watched>(source: Source<T>, limit: number, told: (o: T) => string): Promise<string> {
    const items: T[] = [];
    let continueToken: string | undefined;
    let pages = 0;
    do {
      const { namespace } = this.s;
      const page = await source.list({ namespace, limit, continueToken, signal: this.#signal });
      if (this.s.pages && page.items.length > limit) throw new Error("A page is longer than was asked");
      items.push(...page.items);
      continueToken = page.continueToken;
    } while (continueToken !== undefined && ++pages < 10);
    return items.sort((a, b) => a.metadata.name < b.metadata.name ? -1 : 1).map(told).join(" | ") || "none";
  }

  async #versionOf<T extends Watched>(source: Source<T>): Promise<string> {
    return (await source.list({ namespace: this.s.namespace, signal: this.#signal })).resourceVersion;
  }

  async #events<T extends Watched>(
    source: Source<T>,
    resourceVersion: string,
    told: (o: T) => string,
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
      const text = told(event.object);
      const { uid } = event.object.metadata;
      // Only its managedFields have changed, which no model knows.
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

  #seen(object: ExternalDatabase): string {
    const { name, resourceVersion } = object.metadata;
    const known = this.#copies.get(name) ?? [];
    if (known[0]?.metadata.resourceVersion !== resourceVersion) this.#copies.set(name, [object, ...known]);
    const told = this.#told(object);
    return `${told}${this.#moved(object, told)}`;
  }

  #seenSecret(secret: StoredSecret): string {
    const { name, resourceVersion } = secret.metadata;
    const known = this.#secretCopies.get(name) ?? [];
    if (known[0]?.metadata.resourceVersion !== resourceVersion) {
      this.#secretCopies.set(name, [secret, ...known]);
    }
    return this.#toldSecret(secret);
  }

  /** Whether what is told anew has a newer version too; a real API server also moves it where only managedFields change. */
  #moved({ metadata: { uid, resourceVersion } }: ExternalDatabase, told: string): string {
    const known = this.#newest.get(uid);
    const version = BigInt(resourceVersion);
    if (known?.told === told) return "";
    this.#newest.set(uid, { told, version });
    return known === undefined || version > known.version ? " new" : " NOT NEWER";
  }

  #told({ metadata, spec, status }: ExternalDatabase): string {
    const { name, uid, generation, finalizers, annotations, labels, deletionTimestamp, creationTimestamp } =
      metadata;
    return JSON.stringify({
      ...{ name, uid: this.#uid(uid), generation, finalizers: finalizers ?? [], annotations, labels },
      ...{ created: shape(creationTimestamp), deleting: shape(deletionTimestamp) },
      ...{ spec: sorted(spec), status: sorted(status ?? {}) },
    });
  }

  #toldSecret({ metadata, data, type }: StoredSecret): string {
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

/** What a time looks like: API servers tell whole seconds. */
function shape(time: string | undefined): string | undefined {
  return time?.replace(/\d/g, "9");
}

function sorted(value: object): object {
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
}
