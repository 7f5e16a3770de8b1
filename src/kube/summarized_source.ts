/**
 * Reduces objects on arrival, so that a reflector's cache holds no secret and stays small.
 *
 * @module
 */
import type { Source, Watched, WatchEvent } from "./port.ts";

/** Wraps a source so that it returns summaries. */
export function summarized<T extends Watched, S extends Watched>(
  source: Source<T>,
  summaryOf: (object: T) => S,
): Source<S> {
  const summarize = (event: WatchEvent<T>): WatchEvent<S> =>
    event.type === "BOOKMARK" ? event : { ...event, object: summaryOf(event.object) };
  return {
    get: async (key, options) => summaryOf(await source.get(key, options)),
    list: async (request) => {
      const { items, ...page } = await source.list(request);
      return { ...page, items: items.map(summaryOf) };
    },
    watch(request) {
      const events = source.watch(request);
      // An async generator would not work, because it cannot be closed while it awaits an event.
      return {
        [Symbol.asyncIterator]() {
          const inner = events[Symbol.asyncIterator]();
          return {
            next: () => inner.next().then((next) => next.done ? next : { value: summarize(next.value) }),
          };
        },
      };
    },
  };
}
