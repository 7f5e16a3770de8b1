/**
 * Loads a provider on first use, so that unused SDKs cost no memory or startup time.
 *
 * @module
 */
import type { Copier, DatabaseProvider } from "./provider.ts";

/**
 * Creates a provider that calls `load` on first use, and again after a failed load or `close`. `copies` says
 * whether the loaded provider has a `copier`.
 */
export function createLazyProvider(
  name: string,
  load: () => Promise<DatabaseProvider>,
  { copies = false } = {},
): DatabaseProvider {
  let loading: Promise<DatabaseProvider> | undefined;
  const loaded = () => {
    loading ??= load().catch((error: unknown) => {
      loading = undefined;
      throw error;
    });
    return loading;
  };
  const copier: Copier = {
    openSource: async (...args) => await (await loaded()).copier!.openSource(...args),
    openTarget: async (...args) => await (await loaded()).copier!.openTarget(...args),
    close: async (...args) => await (await loaded()).copier!.close(...args),
    complete: async (...args) => await (await loaded()).copier!.complete(...args),
  };
  return {
    name,
    ...(copies ? { copier } : {}),
    async close() {
      const previous = loading;
      loading = undefined;
      await (await previous?.catch(() => undefined))?.close?.();
    },
    info: async (options) => await (await loaded()).info(options),
    get: async (id, options) => await (await loaded()).get(id, options),
    list: async (options) => await (await loaded()).list(options),
    snapshot: async (name, options) => await (await loaded()).snapshot?.(name, options),
    events: async (id, seconds, options) => await (await loaded()).events?.(id, seconds, options),
    tryLogin: async (id, credentials, options) => await (await loaded()).tryLogin?.(id, credentials, options),
    checkCreate: async (request, options) => await (await loaded()).checkCreate?.(request, options),
    create: async (request, options) => await (await loaded()).create(request, options),
    modify: async (id, request, options) => await (await loaded()).modify(id, request, options),
    delete: async (id, options) => await (await loaded()).delete(id, options),
    lock: async (id, request, options) => await (await loaded()).lock!(id, request, options),
    purge: async (id, request, options) => await (await loaded()).purge!(id, request, options),
  };
}
