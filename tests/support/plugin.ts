/**
 * Runs commands of the kubectl plugin in a test world, in the namespace `default`.
 *
 * @module
 */
import { assert, fail } from "@std/assert";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import type { JsonPatchOperation, Watched } from "../../src/kube/port.ts";
import { parseCommand } from "../../src/plugin/cli/parse.ts";
import type { Command, Invocation } from "../../src/plugin/invocation.ts";
import type { ClusterAccess, WatchListener } from "../../src/plugin/cluster/kubectl.ts";
import { patched } from "../../src/providers/provider.ts";
import { invoke } from "../../src/plugin/invoke.ts";
import { Screen } from "../../src/plugin/terminal/screen.ts";
import { aborted } from "../../src/util/wait.ts";
import type { ObjectStore } from "./kube/object_store.ts";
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
  kubectl = accessTo(world, classes),
): Promise<string> {
  let hasEnded = false;
  const { clock } = world;
  const write = (line: string) => lines.push(line);
  const screen = new Screen({ stdout: write, stderr: write }, clock, "stdout");
  const running = invoke(command, parseCommand([command.name, ...args.split(" ")]) as Command, {
    kubectl,
    clock,
    screen,
  });
  Promise.allSettled([running]).then(() => hasEnded = true);
  await world.until(`${command.name} ${args}`, () => hasEnded, HOUR, 1_000);
  await running;
  return lines.join("\n");
}

async function watch<T extends Watched>(
  store: Pick<ObjectStore<T>, "all" | "listen">,
  { signal, onEvent }: WatchListener<T>,
): Promise<void> {
  for (const object of store.all()) onEvent("ADDED", object);
  const unsubscribe = store.listen(({ type, object }) => onEvent(type, object));
  await aborted(signal);
  unsubscribe();
}

/** Returns the plugin's access to a world. Each method but `inNamespace` stands for one run of kubectl. */
export function accessTo(world: World, classes?: FakeClasses): ClusterAccess {
  const { cluster, secrets } = world;
  const database = (name: string) => {
    const found = world.get(name);
    assert(found, `${name} does not exist`);
    return Promise.resolve(found);
  };
  const annotate = (name: string, changes: Record<string, string | null> | undefined) => {
    const before = world.get(name)!.metadata.annotations ?? {};
    cluster.meta("default", name, { annotations: patched(before, changes) });
    return database(name);
  };
  return {
    database,
    find: (name) => Promise.resolve(world.get(name)),
    list: () => Promise.resolve([...cluster.all()]),
    listAll: () => Promise.resolve([...cluster.all()]),
    inNamespace() {
      return this;
    },
    watchDatabases: (_, listener) => watch(world.store, listener),
    watchClasses: (listener) => watch(classes!, listener),
    databaseClass: (name) => Promise.resolve(classes?.get(name) ?? fail(`There is no class ${name}`)),
    classes: () => Promise.resolve(classes!.all()),
    patchClass: (name, operations) => classes!.patch(name, operations as JsonPatchOperation[]),
    namespace: () => fail("The test world has no servers to manage"),
    storedSecret: () => fail("The test world has no servers to manage"),
    visibleSecret: () => fail("The test world has no servers to manage"),
    patchSecret: () => fail("The test world has no servers to manage"),
    create(manifest) {
      const { metadata, spec }: ExternalDatabase = JSON.parse(JSON.stringify(manifest));
      return Promise.resolve(cluster.create("default", metadata.name, spec, metadata));
    },
    patch: ({ metadata: { name } }, { metadata }) =>
      annotate(name, (metadata as Partial<ExternalDatabase["metadata"]>).annotations),
    replaceAnnotation({ metadata: { name, annotations } }, key, value) {
      const isUnchanged = world.get(name)?.metadata.annotations?.[key] === annotations?.[key];
      return isUnchanged ? annotate(name, { [key]: value }) : Promise.resolve(undefined);
    },
    delete(name) {
      if (world.get(name)) world.store.delete({ namespace: "default", name });
      return Promise.resolve();
    },
    secret: (name) => Promise.resolve(secrets.read(name)!),
    events: () => Promise.resolve([]),
    visibleWorkloads: () => Promise.resolve({ workloads: [], hidden: [] }),
    workloads: () => Promise.resolve([]),
    restart: () => fail("The test world has no workloads"),
  };
}
