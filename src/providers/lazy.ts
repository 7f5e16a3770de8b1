/**
 * Loads a provider on first use, so that unused SDKs cost no memory or startup time.
 *
 * @module
 */
import type { DatabaseProvider, TransferRef } from "./provider.ts";

type Method = (...args: never[]) => unknown;

/** The members of a provider that group the methods of a capability, such as `undelete`. */
type Capability = {
  [K in keyof DatabaseProvider]-?: NonNullable<DatabaseProvider[K]> extends Method | string ? never : K;
}[keyof DatabaseProvider];

/** Selects an object whose methods are forwarded. */
type Part = (provider: DatabaseProvider) => object;

/** Creates a provider that has these `capabilities`. It calls `load` on first use, and after a failed load or `close`. */
export function createLazyProvider(
  name: string,
  load: () => Promise<DatabaseProvider>,
  capabilities: readonly Capability[] = [],
): DatabaseProvider {
  let loading: Promise<DatabaseProvider> | undefined;
  const loaded = () => {
    loading ??= load().catch((error: unknown) => {
      loading = undefined;
      throw error;
    });
    return loading;
  };
  // An optional method that the loaded provider lacks returns `undefined`.
  const forward =
    (method: PropertyKey, partOf: Part = (provider) => provider) => async (...args: unknown[]) => {
      const part = partOf(await loaded());
      return await Reflect.get(part, method)?.apply(part, args);
    };
  // Only an interface lists its methods. With a `then`, the result would pass for a promise.
  const standIn = (partOf: Part, own: object = {}): object =>
    new Proxy(own, {
      get: (_, method) =>
        Reflect.get(own, method) ?? (method === "then" ? undefined : forward(method, partOf)),
    });
  // These methods return at once, and only the methods of their results do I/O.
  const ends = {
    source: (transfer: TransferRef) => standIn(({ transfers }) => transfers!.source(transfer)),
    backupSource: (description: unknown, load: TransferRef) =>
      standIn(({ transfers }) => transfers!.backupSource(description, load)),
    target: (transfer: TransferRef) => standIn(({ transfers }) => transfers!.target(transfer)),
  };
  const capability = (name: Capability) =>
    standIn((provider) => provider[name]!, name === "transfers" ? ends : {});
  return {
    name,
    info: forward("info"),
    get: forward("get"),
    list: forward("list"),
    events: forward("events"),
    create: forward("create"),
    update: forward("update"),
    tag: forward("tag"),
    finishCreate: forward("finishCreate"),
    restrictAccess: forward("restrictAccess"),
    grant: forward("grant"),
    delete: forward("delete"),
    ...Object.fromEntries(capabilities.map((name) => [name, capability(name)])),
    async close() {
      const previous = loading;
      loading = undefined;
      await (await previous?.catch(() => undefined))?.close?.();
    },
  } satisfies Required<Omit<DatabaseProvider, Capability>>;
}
