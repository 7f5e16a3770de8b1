/**
 * Serves the embedded Kubernetes API over HTTP.
 *
 * @module
 */
import { systemClock } from "../../util/clock.ts";
import { systemRandom } from "../../util/random.ts";
import { createEmbeddedApi, type EmbeddedApi, type EmbeddedApiOptions } from "./api.ts";

/** Options of {@linkcode serveEmbeddedApi}. */
export interface ServeOptions extends Partial<EmbeddedApiOptions> {
  /**
   * The address to listen on.
   * @default "127.0.0.1"
   */
  readonly hostname?: string;
  /** The port to listen on. The default, 0, selects a free port. */
  readonly port?: number;
  /**
   * A secret prefix that the path of each request must start with. It takes the place of a bearer token,
   * which kubectl does not send over plain HTTP.
   */
  readonly secretPath?: string | undefined;
}

/** A running server. */
export interface ServedApi {
  /** The base URL, including the secret path. */
  readonly url: string;
  readonly api: EmbeddedApi;
  /** Returns a kubeconfig for this server, as YAML. */
  kubeconfig(): string;
  /** Ends all watches and stops the server. */
  close(): Promise<void>;
}

/** Starts a server. Rejects if the port is in use. */
// deno-lint-ignore require-await -- Callers expect a rejection, not a synchronous exception.
export async function serveEmbeddedApi(options: ServeOptions = {}): Promise<ServedApi> {
  const { hostname = "127.0.0.1", port = 0, clock = systemClock, random = systemRandom } = options;
  const api = createEmbeddedApi({ ...options, clock, random });
  const prefix = options.secretPath === undefined ? "" : `/${options.secretPath}`;
  const onError = () => new Response(null, { status: 502 });
  const server = Deno.serve({ hostname, port, onListen() {}, onError }, ({ url, method, headers, body }) => {
    const target = new URL(url);
    // kubectl requests the OpenAPI documents without the path prefix.
    if (!target.pathname.startsWith("/openapi/")) {
      if (!target.pathname.startsWith(`${prefix}/`)) {
        return new Response("404 page not found\n", { status: 404 });
      }
      target.pathname = target.pathname.slice(prefix.length);
    }
    return api.fetch(new Request(target, { method, headers, body }));
  });
  const url = `http://${hostname.includes(":") ? `[${hostname}]` : hostname}:${server.addr.port}${prefix}`;
  return {
    url,
    api,
    kubeconfig: () => kubeconfig(url),
    async close() {
      api.close();
      await server.shutdown();
    },
  };
}

/** Builds a kubeconfig. The JavaScript client accepts an `http:` server only with `insecure-skip-tls-verify`. */
function kubeconfig(url: string): string {
  return `apiVersion: v1
kind: Config
clusters:
  - {name: embedded, cluster: {server: ${JSON.stringify(url)}, insecure-skip-tls-verify: true}}
users:
  - {name: embedded, user: {}}
contexts:
  - {name: embedded, context: {cluster: embedded, user: embedded}}
current-context: embedded
`;
}
