/**
 * Helpers that provision and inspect resources in a test world.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { ExternalDatabaseSpec } from "../../src/api/schema.ts";
import { type SimulatedCloudOptions } from "../../src/providers/simulated/cloud.ts";
import { type ConditionType, inWorld, type Process, type ProcessDeps, type World } from "./world.ts";

/** The operator's default poll interval, in milliseconds. */
export const POLL_INTERVAL = 300_000;
export const MINUTE = 60_000;

/** Creates a resource and waits until it is available. */
export async function provision(
  world: World,
  name = "orders",
  spec: Partial<ExternalDatabaseSpec> = {},
): Promise<void> {
  world.cluster.create("default", name, spec);
  await world.available(name);
}

/** The cloud's settings, and overrides for the operator and for the spec of `orders`. */
interface OrdersSetup extends Partial<SimulatedCloudOptions> {
  readonly operator?: ProcessDeps;
  readonly spec?: Partial<ExternalDatabaseSpec>;
}

/** Like `inWorld`, but first starts an operator and provisions the resource `orders`. */
export function withOrders(
  { spec, operator, ...cloud }: OrdersSetup,
  body: (world: World, process: Process) => Promise<void>,
): Promise<void> {
  return inWorld(cloud, async (world) => {
    const process = world.start(operator);
    await provision(world, "orders", spec);
    await body(world, process);
  });
}

/** Provisions `n` resources and returns their names. */
export async function fleet(
  world: World,
  n: number,
  spec: Partial<ExternalDatabaseSpec> = {},
): Promise<string[]> {
  const names = Array.from({ length: n }, (_, i) => `db-${String(i).padStart(3, "0")}`);
  for (const name of names) world.cluster.create("default", name, spec);
  await world.available(...names);
  return names;
}

/** Returns the cloud's record of a resource's database. */
export function databaseOf(world: World, name: string) {
  const id = world.get(name)?.status?.providerId;
  const found = id === undefined ? undefined : world.cloud.get(id);
  assert(found !== undefined, `${name} has no database`);
  return found;
}

/** The message of a condition. */
export function message(world: World, name: string, type: ConditionType = "Synced"): string {
  return world.get(name)?.status?.conditions?.find((c) => c.type === type)?.message ?? "";
}

/** Returns the updates that took effect, as JSON strings. */
export function updates(world: World, since = 0): string[] {
  return world.cloud.ledger.effects({ kind: "modify", by: "api", since }).map((e) => e.detail);
}

/** Asserts that `ms` pass without a mutating call, a change of any resource, or an Event. */
export async function assertQuiet(world: World, ms: number, label = "idle"): Promise<void> {
  const mark = world.cloud.ledger.mark();
  const versions = () => world.cluster.all().map((o) => [o.metadata.name, o.metadata.resourceVersion]);
  const before = versions();
  const events = world.events.length;
  await world.run(ms);
  assertEquals(world.cloud.ledger.mutatingCalls(mark), [], `${label}: mutating calls`);
  assertEquals(versions(), before, `${label}: writes`);
  assertEquals(world.events.length, events, `${label}: Events`);
}

/**
 * Moves all databases to another cloud account, so that neither reads nor lists find them. Returns a function
 * that moves them back.
 */
export function moveDatabasesAway(world: World): () => void {
  const databases = world.cloud.databases();
  const { account } = world.cloud.settings;
  for (const database of databases) Object.assign(database, { account: "elsewhere" });
  return () => {
    for (const database of databases) Object.assign(database, { account });
  };
}
