/**
 * Gives a command what it needs, and cleans up after it.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../api/class_schema.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { messageOf } from "../util/text.ts";
import { VERBS } from "./cli/verbs.ts";
import { Watch } from "./cluster/watch.ts";
import type { Command, Invocation } from "./invocation.ts";

/** Runs `handler`, and returns its result. No watch outlasts it. */
export async function invoke<T>(
  handler: (invocation: Invocation) => Promise<T>,
  command: Command,
  { kubectl, clock, screen }: Pick<Invocation, "kubectl" | "clock" | "screen">,
): Promise<T> {
  await using cleanup = new AsyncDisposableStack();
  const { signal } = cleanup.adopt(new AbortController(), (watches) => watches.abort());
  const options = { clock, signal, onError: (line: string) => screen.tellOnce(line) };
  const isForClass = VERBS[command.verb].role === "administrator";
  const result = await handler({
    ...command,
    ...screen.reporter(),
    kubectl,
    clock,
    screen,
    databases: new Watch<ExternalDatabase>({
      watch: ({ metadata }, listener) =>
        kubectl.watchDatabases(isForClass ? undefined : metadata.name, listener),
      find: ({ metadata }) => kubectl.inNamespace(metadata.namespace).find(metadata.name),
    }, options),
    classes: new Watch<ExternalDatabaseClass>({
      watch: (_, listener) => kubectl.watchClasses(listener),
      find: ({ metadata }) => kubectl.databaseClass(metadata.name),
    }, options),
    workloads: new Map(),
    // A failure here must not hide the command's own result.
    atEnd: (work) =>
      cleanup.defer(() => work().catch((error) => screen.tellOnce(`Cannot clean up: ${messageOf(error)}`))),
  });
  screen.repeatWarnings();
  return result;
}
