/**
 * Runs random actions on a cluster and records the results. UIDs, versions and timestamps are normalized so
 * that transcripts can be compared.
 *
 * @module
 */
import { KubeError, type Source, type Watched } from "../../../src/kube/port.ts";
import { Rng } from "../../simulation/harness/random.ts";
import { CALL } from "../../support/provider_calls.ts";
import { ACTIONS } from "./actions.ts";
import type { ClusterSubject } from "./subjects.ts";

/** Number of actions per seed. */
const STEPS = 60;
const WEIGHTS = Object.fromEntries(Object.entries(ACTIONS).map(([name, [weight]]) => [name, weight]));
/** Timeout of each watch. It can be short, because the test reads only events that have already happened. */
const WATCH_SECONDS = 1;

/** Returns the result of each action of a seed, followed by all watch events. */
export async function transcribe(subject: ClusterSubject, seed: number): Promise<string[]> {
  const { cluster, namespace } = subject;
  const lines: string[] = [];
  const resources = new Recorder(cluster, namespace, lines, ({ metadata, spec, status }) => {
    const { generation, finalizers = [], annotations, labels } = metadata;
    const times = [metadata.creationTimestamp, metadata.deletionTimestamp].map(shape);
    return { generation, finalizers, annotations, labels, times, spec: sorted(spec), status: sorted(status) };
  });
  const secrets = new Recorder(subject.secrets, namespace, lines, ({ metadata, type, data }) => {
    return { labels: metadata.labels ?? {}, type, data: sorted(data) };
  });
  async function attempt(action: () => unknown): Promise<void> {
    try {
      await action();
    } catch (error) {
      if (!(error instanceof KubeError)) throw error;
      lines.push(`  ${error.kind} ${error.status ?? "-"}`);
    }
  }

  const versions = [await resources.version(), await secrets.version()] as const;
  const rng = new Rng(seed, "cluster contract");
  for (let n = 0; n < STEPS; n++) {
    const action = rng.weighted(WEIGHTS);
    const key = { namespace, name: rng.pick(["a", "b"]) };
    // How stale a write is: 0 bases it on the latest read of the object, and 1 on the read before that.
    const age = rng.chance(0.25) ? 1 : 0;
    lines.push(`${action} ${key.name}, age ${age}`);
    await attempt(() =>
      ACTIONS[action]![1]({
        ...subject,
        rng,
        key,
        resource: resources.copies.get(key.name)?.[age],
        secret: secrets.copies.get(key.name)?.[age],
        record: (response) => resources.record(response),
        recordSecret: (response) => secrets.record(response),
        list: (kind, limit) => ({ resources, secrets })[kind].list(limit),
      })
    );
    // User actions return nothing, so read the resource to see their result.
    await attempt(() => resources.record(cluster.get(key, CALL)));
  }
  await resources.events(versions[0]);
  await secrets.events(versions[1]);
  return lines;
}

/** Adds the objects of one kind to the transcript `lines`. `fieldsOf` selects what is compared. */
class Recorder<T extends Watched> {
  /** The versions of each object received so far, newest first. */
  readonly copies = new Map<string, T[]>();
  readonly #uids = new Map<string, number>();
  readonly #newest = new Map<string, { readonly text: string; readonly version: bigint }>();

  constructor(
    private readonly source: Source<T>,
    private readonly namespace: string,
    private readonly lines: string[],
    private readonly fieldsOf: (object: T) => object,
  ) {}

  async version(): Promise<string> {
    return (await this.source.list({ ...CALL, namespace: this.namespace })).resourceVersion;
  }

  async record(response: Promise<T>): Promise<void> {
    const object = await response;
    const { name, resourceVersion } = object.metadata;
    const known = this.copies.get(name) ?? [];
    if (known[0]?.metadata.resourceVersion !== resourceVersion) this.copies.set(name, [object, ...known]);
    const text = this.#describe(object);
    this.lines.push(`  ${text}${this.#versionChange(object, text)}`);
  }

  async list(limit: number): Promise<void> {
    const items: T[] = [];
    let continueToken: string | undefined;
    let pages = 0;
    do {
      const page = await this.source.list({ ...CALL, namespace: this.namespace, limit, continueToken });
      if (page.items.length > limit) throw new Error("A page exceeds the requested limit");
      items.push(...page.items);
      continueToken = page.continueToken;
    } while (continueToken !== undefined && ++pages < 10);
    this.lines.push(...items.map((item) => `  ${this.#describe(item)}`).sort());
  }

  async events(resourceVersion: string): Promise<void> {
    const known = new Map<string, string>();
    let last = BigInt(resourceVersion);
    const request = { ...CALL, namespace: this.namespace, resourceVersion, timeoutSeconds: WATCH_SECONDS };
    for await (const event of this.source.watch(request)) {
      if (event.type === "BOOKMARK") continue;
      const version = BigInt(event.object.metadata.resourceVersion);
      const text = this.#describe(event.object);
      const { uid } = event.object.metadata;
      // Skip events that only change managedFields, which the fake does not implement.
      if (event.type !== "MODIFIED" || known.get(uid) !== text) {
        this.lines.push(`${event.type} ${text}${version > last ? "" : " OUT OF ORDER"}`);
      }
      known.set(uid, text);
      last = version;
    }
  }

  /**
   * Returns a transcript note: empty if the object's content is unchanged, otherwise whether its
   * resourceVersion increased as it should.
   */
  #versionChange({ metadata: { uid, resourceVersion } }: T, text: string): string {
    const known = this.#newest.get(uid);
    const version = BigInt(resourceVersion);
    if (known?.text === text) return "";
    this.#newest.set(uid, { text, version });
    return known === undefined || version > known.version ? " new" : " NOT NEWER";
  }

  #describe(object: T): string {
    const { name, uid } = object.metadata;
    if (!this.#uids.has(uid)) this.#uids.set(uid, this.#uids.size + 1);
    return JSON.stringify({ name, uid: this.#uids.get(uid), ...this.fieldsOf(object) });
  }
}

/** Replaces every digit of a timestamp with 9, so that only its format is compared. */
function shape(time: string | undefined): string | undefined {
  return time?.replace(/\d/g, "9");
}

function sorted(value: object = {}): object {
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
}
