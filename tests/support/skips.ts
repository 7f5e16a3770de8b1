/**
 * Test helpers that set and remove the `skip-database` annotation, either in a manifest or by following the
 * advice in a condition's message.
 *
 * @module
 */
import { assertMatch, assertNotMatch } from "@std/assert";
import { ANNOTATION } from "../../src/api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseSpec } from "../../src/api/schema.ts";
import { SKIP_GUIDE, skipEntries } from "../../src/api/skip_request.ts";
import type { World } from "./world.ts";

/** Returns the metadata of a manifest that skips these databases. */
export function skipping(...ids: string[]) {
  return { annotations: { [ANNOTATION.skipDatabase]: ids.join() } };
}

/** Returns the IDs that a message says to skip, separated by commas. */
export function idsToSkip(message: string): string | undefined {
  return /skip the ID (\S+)/.exec(message)?.[1];
}

/** Returns the annotation that the command in "Skipping data" sets. Tests with kubectl run that command instead. */
export function advisedSkip(object: ExternalDatabase, message: string): Record<string, string> {
  return skipping(...skipEntries(object), idsToSkip(message) ?? object.metadata.uid).annotations;
}

/** Waits until the resource's `Synced` condition says how to set or remove the annotation, and does that. */
export async function followSkipAdvice(world: World, name = "orders"): Promise<void> {
  const says = (text: string) => world.message(name).includes(text);
  const removal = `${ANNOTATION.skipDatabase}-"`;
  await world.until(`${name} to advise an annotation`, () => says(removal) || says(SKIP_GUIDE));
  if (says(removal)) return removeSkip(world, name);
  const object = world.get(name)!;
  world.store.annotate(object.metadata, advisedSkip(object, world.message(name)));
}

/** Asserts that a message about an outage mentions an administrator, ends with the link to "Skipping data", and has no command. */
export function assertOffersNoSkipCommand(message: string): void {
  assertMatch(message, /administrator.*#skipping-data\.$/);
  assertNotMatch(message, /kubectl/);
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
