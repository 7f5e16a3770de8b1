/**
 * API server credentials: static headers, a rotating token file or a credential plugin.
 *
 * @module
 */
import { type Cluster, KubeConfig, type User } from "@kubernetes/client-node";
import type { Clock } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import { withDeadline } from "../../util/wait.ts";
import { ConfigError, readText } from "./files.ts";

/** How long a token is cached, in milliseconds. This matches client-go. */
const REUSE_MS = 60_000;
/** Timeout for a credential plugin, in milliseconds. Plugins may call a remote identity provider. */
const PLUGIN_MS = 60_000;

/** The credentials for one request. */
export interface Identity {
  readonly headers: Readonly<Record<string, string>>;
  /** A client certificate returned by a plugin. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** Provides credentials for requests. */
export interface Credentials {
  /** Returns the credentials for the next request. Throws {@linkcode ConfigError}. */
  current(): Promise<Identity>;
  /** Reloads the credentials after a 401 response. Returns whether they now differ from `used`. */
  refresh(used: Identity): Promise<boolean>;
}

/** Returns credentials that never change. */
export function staticCredentials(headers: Readonly<Record<string, string>>): Credentials {
  const identity: Identity = { headers };
  return { current: () => Promise.resolve(identity), refresh: () => Promise.resolve(false) };
}

/** Returns credentials that read a bearer token from a file, ignoring surrounding whitespace. */
export function fileToken(
  file: string,
  clock: Clock,
  headers: Readonly<Record<string, string>> = {},
): Credentials {
  return rereading(clock, async () => {
    const token = (await readText("Cannot read the Kubernetes API token", file)).trim();
    if (token === "") throw new ConfigError(`Cannot read the Kubernetes API token: "${file}" is empty`);
    return { headers: { ...headers, Authorization: `Bearer ${token}` } };
  });
}

/** Returns credentials from a kubeconfig's `exec` or `auth-provider` entry. */
export function pluginCredentials(
  config: KubeConfig,
  cluster: Cluster,
  user: User,
  clock: Clock,
  headers: Readonly<Record<string, string>> = {},
): Credentials {
  const command = user.exec?.command ?? user.authProvider?.name ?? "?";
  const action = `Running credential plugin "${command}" for kubeconfig user "${user.name}"`;
  // A KubeConfig caches the plugin's token. Getting a new token after a 401 response requires a new instance.
  const fresh = () => {
    const own = new KubeConfig();
    own.loadFromOptions({
      // client-node rejects an http: URL unless skipTLSVerify is set. Setting it is safe, because this
      // KubeConfig only runs the credential plugin and never connects to the cluster.
      clusters: [cluster.server.startsWith("http:") ? { ...cluster, skipTLSVerify: true } : cluster],
      users: config.getUsers(),
      contexts: config.getContexts(),
      currentContext: config.getCurrentContext(),
    });
    return own;
  };
  let source = fresh();
  return rereading(
    clock,
    async () => {
      const options: { headers?: Record<string, string>; cert?: unknown; key?: unknown } = { headers: {} };
      try {
        const deadline = { clock, ms: PLUGIN_MS, action };
        await withDeadline(deadline, () => source.applyToHTTPSOptions(options as never));
      } catch (cause) {
        const why = messageOf(cause).trim().split("\n")[0]?.slice(0, 300);
        const plugin = `Credential plugin "${command}" of kubeconfig user "${user.name}"`;
        throw new ConfigError(`${plugin} failed: ${why || "no error message"}`, { cause });
      }
      // Use the client certificate only if the plugin returned it, in which case it is a string. A
      // certificate from the kubeconfig itself is loaded by `readTls`.
      const pem = typeof options.cert === "string" && typeof options.key === "string"
        ? { cert: options.cert, key: options.key }
        : {};
      return { headers: { ...options.headers, ...headers }, ...pem };
    },
    () => source = fresh(),
  );
}

/** Caches credentials for a minute or until they are rejected. Concurrent callers share one read. */
function rereading(clock: Clock, read: () => Promise<Identity>, drop: () => void = () => {}): Credentials {
  let known: Identity | undefined;
  let readAt = 0;
  let reading: Promise<Identity> | undefined;
  const readNow = () =>
    reading ??= (async () => {
      try {
        const next = await read();
        readAt = clock.monotonic();
        if (!known || !same(known, next)) known = next;
        return known;
      } finally {
        reading = undefined;
      }
    })();
  return {
    async current() {
      if (known && clock.monotonic() - readAt < REUSE_MS) return known;
      try {
        return await readNow();
      } catch (error) {
        // The token file may be in the middle of being replaced, so keep using the previous credentials.
        if (known) return known;
        throw error;
      }
    },
    async refresh(used) {
      if (known && !same(known, used)) return true;
      drop();
      return !same(await readNow(), used);
    },
  };
}

function same(a: Identity, b: Identity): boolean {
  return a.cert === b.cert && a.key === b.key && JSON.stringify(a.headers) === JSON.stringify(b.headers);
}
