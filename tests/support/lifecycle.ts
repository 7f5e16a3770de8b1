/**
 * Cloud configurations and assertions shared by the create and delete scenarios.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../src/api/constants.ts";
import type { CloudSettings } from "../../src/providers/simulated/settings.ts";
import { LONG } from "./long.ts";
import { sample } from "./sample.ts";
import type { World } from "./world.ts";

/** The tags by which the operator finds all of its databases when it polls the cloud. */
export const OPERATOR_TAGS = { [TAG.cluster]: "cluster-1", [TAG.managedBy]: "externaldatabase-operator" };

/** A named cloud configuration. */
export interface CloudVariant {
  readonly label: string;
  readonly settings: Partial<CloudSettings>;
}

/** Clouds with and without idempotent creates, in which a new database is listed after 0, 5 or 20 seconds. */
const ALL_CLOUDS: readonly CloudVariant[] = [true, false].flatMap((clientTokens) =>
  [0, 5, 20].map((lag) => ({
    label: `${clientTokens ? "with" : "without"} client tokens, read lag ${lag} s`,
    settings: { clientTokens, readLagMs: lag * 1_000 },
  }))
);

/** The configurations to test. Short runs use only the hardest and the easiest. */
export const CLOUDS = LONG ? ALL_CLOUDS : sample([ALL_CLOUDS.at(-1)!, ALL_CLOUDS[0]!]);

/** A cloud that expires client tokens as early as the protocol allows. */
export const EXPIRING_TOKENS: CloudVariant = {
  label: "with expiring client tokens, read lag 9 s",
  settings: { clientTokens: true, tokenMemoryMs: 1, readLagMs: 9_000 },
};

/** Asserts that `orders` gets exactly one database, and that deleting the resource deletes it. */
export async function assertCleanLifecycle(world: World, what: string): Promise<void> {
  await world.available("orders");
  world.assertSafe();
  assertEquals(world.cloud.ledger.createEffects().length, 1, what);
  assertEquals(world.get("orders")?.status?.providerId, world.cloud.databases()[0]?.id, what);
  world.cluster.delete("default", "orders");
  await world.until(`${what}: orders is gone`, () => world.get("orders") === undefined);
  assertEquals(world.cloud.databases(), [], what);
}

/** Asserts that no database exists after all delayed requests have taken effect. */
export async function assertNothingLeft(world: World, what = ""): Promise<void> {
  await world.run(world.cloud.settings.effectBoundMs + world.cloud.settings.readLagMs + 1_000);
  assertEquals(world.cloud.databases().map((d) => `${d.id} ${d.state}`), [], what);
}
