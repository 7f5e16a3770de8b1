/**
 * Streams watch events as newline-delimited JSON.
 *
 * @module
 */
import type { Registry } from "./registry.ts";
import { CRDS } from "./resources/custom.ts";
import { apiVersionOf, collectionOf, qualifiedName, type Resource } from "./resources/resource.ts";
import type { Selector } from "./selectors.ts";
import type { Change } from "./store.ts";
import type { JsonObject, KubeObject, Query } from "./types.ts";

const BOOKMARK_INTERVAL_MS = 60_000;
const DEFAULT_TIMEOUT_SECONDS = 1_800;

/** A parsed watch request. */
export interface WatchRequest {
  readonly resource: Resource;
  readonly query: Query;
  readonly selector: Selector;
  /** Converts a stored object to the format that the client requested. */
  readonly format: (object: KubeObject) => JsonObject;
  /** The watch ends when any of these signals aborts. */
  readonly signals: readonly AbortSignal[];
}

/** Starts a watch. It ends on timeout, on abort, or when the CRD of the watched type is removed. */
export function watch({ store, clock }: Registry, request: WatchRequest): Response {
  const { resource, query, selector, format, signals } = request;
  let output: ReadableStreamDefaultController<Uint8Array>;
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => output = controller,
    cancel: cleanUp,
  });

  function send(type: string, object: unknown): void {
    output.enqueue(new TextEncoder().encode(`${JSON.stringify({ type, object })}\n`));
  }

  // An object that starts or stops matching the selector is reported as added or deleted.
  function sendChange({ collection, version, before, after }: Change): void {
    if (collection !== collectionOf(resource)) return;
    const matched = before !== undefined && selector(before);
    if (after !== undefined && selector(after)) {
      send(matched ? "MODIFIED" : "ADDED", format(after));
    } else if (matched) {
      send("DELETED", format({ ...before, metadata: { ...before.metadata, resourceVersion: `${version}` } }));
    }
  }

  function sendBookmark(annotations?: JsonObject): void {
    if (query.allowWatchBookmarks !== "true") return;
    const metadata = { resourceVersion: `${store.version}`, annotations };
    send("BOOKMARK", { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata });
  }

  function onBookmarkDue(): void {
    sendBookmark();
    bookmarkTimer = clock.setTimeout(onBookmarkDue, BOOKMARK_INTERVAL_MS);
  }

  function cleanUp(): void {
    unsubscribe();
    clock.clearTimeout(bookmarkTimer);
    clock.clearTimeout(timeout);
    for (const signal of signals) signal.removeEventListener("abort", end);
  }

  function end(): void {
    cleanUp();
    output.close();
  }

  let bookmarkTimer = clock.setTimeout(onBookmarkDue, BOOKMARK_INTERVAL_MS);
  const timeout = clock.setTimeout(end, (Number(query.timeoutSeconds) || DEFAULT_TIMEOUT_SECONDS) * 1_000);
  for (const signal of signals) signal.addEventListener("abort", end);
  const unsubscribe = store.subscribe((change) => {
    sendChange(change);
    if (resource.custom && !store.get(collectionOf(CRDS), { name: qualifiedName(resource) })) end();
  });

  const since = Number(query.resourceVersion);
  if (!since || query.sendInitialEvents === "true") {
    for (const object of store.list(collectionOf(resource)).filter(selector)) send("ADDED", format(object));
    if (query.sendInitialEvents === "true") sendBookmark({ "k8s.io/initial-events-end": "true" });
  } else {
    try {
      store.changesSince(since).forEach(sendChange);
    } catch (expired) {
      send("ERROR", expired);
      end();
    }
  }
  return new Response(body, { headers: { "content-type": "application/json" } });
}
