/**
 * The benchmark's phases: create, idle, restart, drift and delete.
 *
 * @module
 */
import { pooledMap } from "@std/async";
import { manifest } from "../tests/e2e/support/operator.ts";
import { Api } from "./api.ts";
import type { Build } from "./operator.ts";
import { type Measurement, Rig, type Subject } from "./rig.ts";

/** The result of one controller's run. */
export interface Run {
  readonly subject: Subject;
  readonly phases: Readonly<Record<"create" | "idle" | "restart" | "drift" | "delete", Measurement>>;
  /** For each edit during the create phase, the milliseconds from its watch event to its cloud request. */
  readonly editLatencies: readonly number[];
}

/** Number of concurrent requests with which the benchmark creates and deletes resources. */
const CONCURRENCY = 64;
/** One in this many resources is edited as soon as it is Available, while others are still being created. */
const EDIT_EVERY = 50;
const PAGE_SIZE = 100;

/** Runs all phases with `count` resources. Throws if a phase stalls, or a database is duplicated or leaked. */
export async function runWorkload(subject: Subject, build: Build, count: number): Promise<Run> {
  // Keep the share of time that is spent polling the same for large counts.
  const pollMs = Math.max(10_000, 3 * count);
  await using stack = new AsyncDisposableStack();
  const rig = await Rig.start(stack, subject, build, pollMs);
  const { cloud, kube } = rig;
  const api = Api.asAdministrator(kube);
  const names = Array.from({ length: count }, (_, i) => `db-${i}`);
  const forEach = (action: (name: string) => Promise<void>) => () =>
    Array.fromAsync(pooledMap(CONCURRENCY, names, action));

  const available = new Set<string>();
  const editSeenAt = new Map<string, number>();
  let deleted = 0;
  const watching = stack.adopt(new AbortController(), (watching) => watching.abort());
  void api.watch((type, { metadata: { name, uid, generation }, status }) => {
    if (type === "DELETED") return void deleted++;
    if (generation > 1 && !editSeenAt.has(uid)) editSeenAt.set(uid, performance.now());
    if (status?.state !== "Available" || available.has(uid)) return;
    available.add(uid);
    if (available.size % EDIT_EVERY === 1) void api.send("PATCH", `/${name}`, { spec: { sizeGb: 30 } });
  }, watching.signal);

  /** Restarts the controller and waits until it has listed the cloud. */
  const start = async (pages: number) => {
    await rig.restart();
    const since = cloud.ledger.mark();
    return await rig.measure("pages listed", pages, () => cloud.ledger.calls({ verb: "list", since }).length);
  };

  await start(1);
  const create = await rig.measure(
    "created",
    count,
    () => available.size,
    forEach((name) => api.send("POST", "", manifest("default", name))),
  );
  const idleSince = performance.now();
  const idle = await rig.measure(
    "seconds idle",
    Math.round(pollMs / 1_000),
    () => Math.floor((performance.now() - idleSince) / 1_000),
  );
  const editLatencies = [...editSeenAt].map(([uid, seenAt]) =>
    Math.max(0, (cloud.ledger.calls({ verb: "modify", uid })[0]?.at ?? Infinity) - seenAt)
  );
  const restart = await start(Math.ceil(count / PAGE_SIZE));

  const databases = cloud.databases();
  if (databases.length !== count) throw new Error(`The ${subject} created ${databases.length} databases`);
  const drifted = databases.filter((_, i) => i % 10 === 0).map(({ id }) => cloud.edit(id, { sizeGb: 10 }).id);
  const drift = await rig.measure(
    "repaired",
    drifted.length,
    () => drifted.filter((id) => cloud.get(id)?.sizeGb !== 10).length,
  );

  const remove = forEach((name) => api.send("DELETE", `/${name}`));
  const deletion = await rig.measure("deleted", count, () => deleted, remove);
  if (cloud.databases().length > 0) throw new Error(`The ${subject} leaked databases`);
  return { subject, phases: { create, idle, restart, drift, delete: deletion }, editLatencies };
}
