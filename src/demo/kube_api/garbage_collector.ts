/**
 * Cascading deletion, in place of kube-controller-manager. It deletes objects whose owner, namespace or CRD is deleted.
 *
 * @module
 */
import { equal } from "../../util/equal.ts";
import { GC_FINALIZERS, type Registry } from "./registry.ts";
import { NAMESPACES } from "./resources/builtin.ts";
import { collectionOf, qualifiedName, type Resource } from "./resources/resource.ts";
import type { Metadata } from "./types.ts";

interface Entry {
  readonly resource: Resource;
  readonly metadata: Metadata;
}

/** Collects garbage after each relevant write, until the signal aborts. */
export function startGarbageCollector(registry: Registry, signal: AbortSignal): void {
  const { store, clock } = registry;
  let timer: ReturnType<typeof clock.setTimeout> | undefined;
  const unsubscribe = store.subscribe(({ before, after }) => {
    const deleting = after === undefined || after.metadata.deletionTimestamp !== undefined;
    if (!deleting && equal(before?.metadata.ownerReferences, after.metadata.ownerReferences)) return;
    timer ??= clock.setTimeout(() => {
      timer = undefined;
      collect(registry);
    }, 0);
  });
  signal.addEventListener("abort", () => {
    unsubscribe();
    if (timer !== undefined) clock.clearTimeout(timer);
  });
}

/**
 * Runs one pass of garbage collection. Any write triggers another pass, so deletions cascade step by step.
 */
function collect(registry: Registry): void {
  const resources = registry.resources.filter((resource) => resource.collection === undefined);
  const entries = resources.flatMap((resource) =>
    registry.store.list(collectionOf(resource)).map(({ metadata }): Entry => ({ resource, metadata }))
  );
  const byUid = new Map(entries.map((entry) => [entry.metadata.uid, entry]));
  const containers = entries.filter((entry) => isWaitingOn(entry, GC_FINALIZERS.contents));
  const isOwnerDeleted = ({ kind, uid }: { kind: string; uid: string }) =>
    byUid.has(uid)
      ? isWaitingOn(byUid.get(uid), GC_FINALIZERS.foreground)
      : resources.some((resource) => resource.kind === kind);

  for (const entry of entries) {
    const { resource, metadata } = entry;
    const { ownerReferences: owners = [], finalizers = [] } = metadata;
    const update = (changes: Partial<Metadata>) =>
      registry.update(resource, metadata, {
        ...registry.get(resource, metadata),
        metadata: { ...metadata, ...changes },
      });

    const keptOwners = owners.filter(({ uid }) => !isWaitingOn(byUid.get(uid), GC_FINALIZERS.orphan));
    if (keptOwners.length < owners.length) {
      update({ ownerReferences: keptOwners });
    } else if (metadata.deletionTimestamp !== undefined) {
      const needed = finalizers.filter((finalizer) => isFinalizerNeeded(finalizer, entry, entries));
      if (needed.length < finalizers.length) update({ finalizers: needed });
    } else if (resource !== NAMESPACES) {
      const unowned = owners.length > 0 && owners.every(isOwnerDeleted);
      if (unowned || containers.some((container) => contains(container, entry))) {
        registry.delete(resource, metadata);
      }
    }
  }
}

function isWaitingOn(entry: Entry | undefined, finalizer: string): boolean {
  return entry?.metadata.deletionTimestamp !== undefined &&
    entry.metadata.finalizers?.includes(finalizer) === true;
}

/** Returns whether an object is in the namespace `container`, or is an instance of the CRD `container`. */
function contains(container: Entry, { resource, metadata }: Entry): boolean {
  return container.metadata.name ===
    (container.resource === NAMESPACES ? metadata.namespace : qualifiedName(resource));
}

function isFinalizerNeeded(finalizer: string, entry: Entry, entries: readonly Entry[]): boolean {
  const references = () =>
    entries.flatMap(({ metadata }) => metadata.ownerReferences ?? []).filter(({ uid }) =>
      uid === entry.metadata.uid
    );
  switch (finalizer) {
    case GC_FINALIZERS.contents:
      return entries.some((other) => contains(entry, other));
    case GC_FINALIZERS.foreground:
      return references().some((reference) => reference.blockOwnerDeletion);
    case GC_FINALIZERS.orphan:
      return references().length > 0;
    default:
      return true;
  }
}
