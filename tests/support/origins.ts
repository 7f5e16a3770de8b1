/**
 * Runs a scenario with a database that the operator created, and again with an imported one.
 * An import's name does not identify it, so the operator follows it through a move in another way.
 *
 * @module
 */
import type { ExternalDatabaseSpec } from "../../src/api/schema.ts";
import type { SimulatedCloud } from "../../src/providers/simulated/cloud.ts";
import type { FakeClasses } from "./kube/classes.ts";

export const ORIGINS = ["created", "imported"] as const;
export type Origin = (typeof ORIGINS)[number];

/** Defines a test for each origin. */
export function originTests(
  name: string,
  origins: readonly Origin[],
  body: (origin: Origin) => Promise<void>,
): void {
  for (const origin of origins) {
    Deno.test(origin === "imported" ? `${name}, with an import` : name, () => body(origin));
  }
}

/** Makes a database by hand, and grants it in the class "gold". Returns the spec that imports it. */
export function prepareImport(
  cloud: SimulatedCloud,
  classes: FakeClasses,
  providerId = "a/orders",
): Partial<ExternalDatabaseSpec> {
  cloud.insert({ id: providerId, name: "orders" });
  const adoption = [{ namespace: "default", providerIds: [providerId] }];
  classes.apply("gold", { ...classes.get("gold")!.spec, adoption }, { isDefault: true });
  return { providerId, deletionPolicy: "Delete" };
}
