/**
 * Runs commands of the kubectl plugin in a test world, in the namespace `default`.
 *
 * @module
 */
import { assert, fail } from "@std/assert";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import type { JsonPatchOperation } from "../../src/kube/port.ts";
import { parseCommand } from "../../src/plugin/cli/parse.ts";
import type { Command, Invocation } from "../../src/plugin/invocation.ts";
import type { ClusterAccess } from "../../src/plugin/cluster/kubectl.ts";
import { patched } from "../../src/providers/provider.ts";
import { HOUR } from "./fleet.ts";
import type { FakeClasses } from "./kube/classes.ts";
import type { World } from "./world.ts";

/** Runs `command` with the arguments after its verb, while virtual time passes. Returns the `lines` that it printed. */
export async function runPlugin(
  world: World,
  command: (invocation: Invocation) => Promise<unknown>,
  args: string,
  lines: string[] = [],
  classes?: FakeClasses,
): Promise<string> {
  let hasEnded = false;
  const running = command({
    ...parseCommand([command.name, ...args.split(" ")]) as Command,
    kubectl: accessTo(world, classes),
    clock: world.clock,
    print: (line) => lines.push(line),
    ifStopped() {},
  });
  Promise.allSettled([running]).then(() => hasEnded = true);
  await world.until(`${command.name} ${args}`, () => hasEnded, HOUR, 1_000);
  await running;
  return lines.join("\n");
}

function accessTo(world: World, classes?: FakeClasses): ClusterAccess {
  const { cluster, secrets } = world;
  const database = (name: string) => {
    const found = world.get(name);
    assert(found, `${name} does not exist`);
    return Promise.resolve(found);
  };
  return {
    database,
    find: (name) => Promise.resolve(world.get(name)),
    list: () => Promise.resolve([...cluster.all()]),
    listAll: () => Promise.resolve([...cluster.all()]),
    inNamespace: () => accessTo(world, classes),
    databaseClass: (name) => Promise.resolve(classes?.get(name) ?? fail(`There is no class ${name}`)),
    classes: () => fail("The test world has no servers to manage"),
    async patchClass(name, operations) {
      await classes!.patch(name, operations as JsonPatchOperation[]);
    },
    namespace: () => fail("The test world has no servers to manage"),
    storedSecret: () => fail("The test world has no servers to manage"),
    patchSecret: () => fail("The test world has no servers to manage"),
    create(manifest) {
      const { metadata, spec }: ExternalDatabase = JSON.parse(JSON.stringify(manifest));
      return Promise.resolve(cluster.create("default", metadata.name, spec, metadata));
    },
    patch({ metadata: { name } }, { metadata }) {
      const before = world.get(name)!.metadata.annotations ?? {};
      cluster.meta("default", name, {
        annotations: patched(before, (metadata as Partial<ExternalDatabase["metadata"]>).annotations),
      });
      return database(name);
    },
    delete(name) {
      if (world.get(name)) world.store.delete({ namespace: "default", name });
      return Promise.resolve();
    },
    secret: (name) => Promise.resolve(secrets.read(name)!),
    events: () => Promise.resolve([]),
    mayList: () => Promise.resolve(true),
    workloads: () => Promise.resolve([]),
    restart: () => fail("The test world has no workloads"),
  };
}
