/**
 * Test helpers that set and remove the `skip-database` annotation, either in a manifest or by following the
 * advice in a condition's message.
 *
 * @module
 */
import { assert } from "@std/assert";
import { ANNOTATION } from "../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../src/api/schema.ts";
import type { World } from "./world.ts";

/** Returns the metadata of a manifest that skips these databases. */
export function skipping(...ids: string[]) {
  return { annotations: { [ANNOTATION.skipDatabase]: ids.join() } };
}

/** Returns the arguments of the `kubectl annotate` command in a message, if it has one. */
export function annotateArguments(message: string): string[] | undefined {
  return /"kubectl (annotate [^"]+)"/.exec(message)?.[1]?.split(" ");
}

/**
 * Waits until the message of the resource's `Synced` condition recommends a `kubectl annotate` command. Then
 * sets or removes the `skip-database` annotation, as that command would.
 */
export async function followSkipAdvice(world: World, name = "orders"): Promise<void> {
  await world.until(`${name} to advise an annotation`, () => !!annotateArguments(world.message(name)));
  const [key, value] = annotateArguments(world.message(name))!.at(-1)!.split("=");
  assert(key === ANNOTATION.skipDatabase + (value === undefined ? "-" : ""), key);
  if (value === undefined) removeSkip(world, name);
  else world.store.annotate(world.get(name)!.metadata, { [key]: value });
}

/** Removes the `skip-database` annotation from a resource. */
export function removeSkip(world: World, name = "orders"): void {
  const { metadata } = world.get(name)!;
  const { [ANNOTATION.skipDatabase]: _, ...annotations } = metadata.annotations ?? {};
  world.store.meta(metadata, { annotations });
}

/**
 * Creates a resource that skips the database `id`, waits until it is available, and returns its database's
 * ID.
 */
export async function provisionSkipping(
  world: World,
  id: string,
  spec: Partial<ExternalDatabaseSpec> = {},
  name = "orders",
): Promise<string> {
  world.cluster.create("default", name, spec, skipping(id));
  await world.available(name);
  return world.get(name)!.status!.providerId!;
}
