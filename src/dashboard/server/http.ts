/**
 * The operator's read-only HTTP server: probes, metrics, the dashboard and its API.
 *
 * Without authentication, only local peers (including `kubectl port-forward`) can read the dashboard and its API.
 * They must use a loopback host name, which prevents DNS rebinding.
 *
 * @module
 */
import { Hono, type MiddlewareHandler } from "hono";
import type { ListenAddress } from "../../util/address.ts";
import type { Clock } from "../../util/clock.ts";
import type { AccessGate } from "./access.ts";
import { apiRoutes } from "./api/routes.ts";
import { FleetStream } from "./api/stream.ts";
import type { FleetView } from "./api/view.ts";
import { Assets } from "./assets.ts";
import type { KeyPair } from "./certificate.ts";
import { openListener } from "./listener.ts";
import { CpuThrottle } from "./cpu_throttle.ts";

/** How long active requests may continue after shutdown begins, in milliseconds. */
export const SHUTDOWN_GRACE_MS = 2_000;

/** Maximum number of dashboard and API responses in progress. Event streams have a separate limit. */
export const MAX_CONCURRENT_RESPONSES = 32;

/**
 * The source addresses that count as local, as used by `kubectl port-forward`. Other loopback addresses are
 * excluded, because service mesh proxies forward remote traffic from them.
 */
const LOCAL_PEERS: ReadonlySet<string> = new Set(["127.0.0.1", "::1", "::ffff:127.0.0.1"]);

const SECURITY_HEADERS = {
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
  "content-security-policy": "default-src 'none'; frame-ancestors 'none'",
} as const;

/** The result of the liveness probe. An API server or provider outage does not make the operator unhealthy. */
export interface HealthReport {
  readonly healthy: boolean;
  /** Details to include in the response, one per line. */
  readonly reasons: readonly string[];
}

/** The result of the readiness probe. A standby replica counts as ready. */
export interface ReadyReport {
  readonly ready: boolean;
  readonly reasons: readonly string[];
}

/** Options for {@linkcode serveOperator}. */
export interface ServeOperatorOptions {
  readonly listen: ListenAddress;
  readonly clock: Clock;
  readonly health: () => HealthReport;
  readonly ready: () => ReadyReport;
  readonly metrics: { render(): Promise<string>; readonly contentType: string };
  readonly view: FleetView;
  /** The folder that contains the built dashboard. */
  readonly dashboardDir?: string | undefined;
  /** Authenticates and authorizes requests. If unset, remote peers can read only probes and metrics. */
  readonly gate?: Pick<AccessGate, "guard"> | undefined;
  /** Enables TLS. */
  readonly keyPair?: KeyPair | undefined;
  /** Receives internal errors, which are not revealed to clients. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** A running server. */
export interface OperatorServer {
  readonly address: { readonly hostname: string; readonly port: number };
  /** Number of open event streams. */
  readonly streams: number;
  /** Number of open connections. */
  readonly connections: number;
  /** Sets the certificate for new connections. Throws and keeps the current one if it is invalid. */
  setCertificate(keyPair: KeyPair): void;
  /** Stops the server, waiting up to {@linkcode SHUTDOWN_GRACE_MS} for active requests. */
  close(): Promise<void>;
}

/** Starts the server. Rejects if the address is unavailable. */
export async function serveOperator(options: ServeOperatorOptions): Promise<OperatorServer> {
  const stream = new FleetStream(options);
  const router = createRouter(options, stream);

  async function respond(request: Request | undefined, peer: string): Promise<Response> {
    if (request === undefined) return text(400, "Bad request", { connection: "close" });
    if (!isHostAllowed(new URL(request.url).hostname, peer, options)) {
      return text(421, "Host not allowed. Use localhost or a loopback address.");
    }
    const route = async (request: Request) => await router.fetch(request, { local: LOCAL_PEERS.has(peer) });
    return await (options.gate?.guard(route) ?? route)(request);
  }

  const listener = await openListener({
    ...options,
    handle: async (request, peer) => withSecurityHeaders(await respond(request, peer)),
    handleError(error) {
      options.onError?.(error);
      return withSecurityHeaders(text(500, "Internal error"));
    },
  });
  return {
    address: listener.address,
    get streams() {
      return stream.clients;
    },
    get connections() {
      return listener.connections;
    },
    setCertificate: (keyPair) => listener.setCertificate(keyPair),
    async close() {
      stream.close();
      await listener.close(SHUTDOWN_GRACE_MS);
    },
  };
}

function createRouter(options: ServeOperatorOptions, stream: FleetStream) {
  const { clock, metrics, dashboardDir } = options;
  // Route on the undecoded path, because that is the path that was authorized. By default, Hono would decode
  // "/%6detrics" and serve "/metrics", which requires a different permission.
  const app = new Hono<{ Bindings: { local: boolean } }>({ getPath: ({ url }) => new URL(url).pathname });
  app.notFound(() => text(404, "Not found"));
  app.onError((error) => {
    throw error; // The listener reports the error and responds with 500.
  });
  app.use(async (c, next) => {
    if (c.req.method === "GET" || c.req.method === "HEAD") return await next();
    return text(405, "Method not allowed", { allow: "GET, HEAD" });
  });

  // Probes need no authentication, and their details can reveal internal addresses. Remote clients therefore
  // get only the result.
  app.get("/healthz", (c) => {
    const { healthy, reasons } = options.health();
    return probeResponse(healthy, c.env.local ? reasons : []);
  });
  app.get("/readyz", (c) => {
    const { ready, reasons } = options.ready();
    return probeResponse(ready, c.env.local ? reasons : []);
  });
  // Scrapes have their own queue, so that dashboard traffic cannot delay them.
  const scrapes = new CpuThrottle(clock);
  app.get("/metrics", async (c) => {
    return c.body(await scrapes.run(() => metrics.render()), 200, { "content-type": metrics.contentType });
  });

  // This middleware rejects remote clients only for the routes below. Probes and metrics, registered above,
  // stay reachable.
  app.use(async (c, next) => {
    if (c.env.local || options.gate !== undefined) return await next();
    return text(
      403,
      "The dashboard accepts only local connections. Use kubectl port-forward or --http-auth=kubernetes.",
    );
  });
  app.use(limitLoad(clock));
  app.route("/", apiRoutes(options.view, stream));
  if (dashboardDir !== undefined) {
    const assets = new Assets(dashboardDir);
    app.get("*", async (c, next) => await assets.serve(c.req.raw, new URL(c.req.url)) ?? await next());
  }
  app.get(
    "/",
    () => text(404, "The dashboard is not built. Start the operator with `deno task start` to build it."),
  );
  return app;
}

/** Limits the number of responses in progress and the CPU time spent on them. */
function limitLoad(clock: Clock): MiddlewareHandler {
  const throttle = new CpuThrottle(clock);
  let active = 0;
  return async (c, next) => {
    if (c.req.path !== "/api/stream") {
      if (active >= MAX_CONCURRENT_RESPONSES) {
        return text(503, "Too many requests in progress. Try again.", { "retry-after": "1" });
      }
      const { signal } = c.req.raw;
      if (!signal.aborted) {
        active++;
        signal.addEventListener("abort", () => active--, { once: true });
      }
    }
    // Return the promise inside an object so that the throttle does not await it. The throttle then measures
    // only the handler's synchronous CPU time.
    const { done } = await throttle.run(() => ({ done: next() }));
    return await done;
  };
}

/**
 * Checks the Host header to prevent DNS rebinding. In that attack, a malicious site resolves its own name to
 * 127.0.0.1, so the browser's request looks local except for its Host header.
 */
export function isHostAllowed(
  hostname: string,
  peer: string,
  { listen, gate, keyPair }: Pick<ServeOperatorOptions, "listen" | "gate" | "keyPair">,
): boolean {
  if (isLoopback(hostname)) return true;
  if (isLoopback(listen.hostname)) return false;
  return gate !== undefined || keyPair !== undefined || !LOCAL_PEERS.has(peer);
}

/** Whether a host name or IP address refers to the loopback interface. */
export function isLoopback(hostname: string): boolean {
  return hostname === "localhost" || hostname === "[::1]" || hostname === "::1" ||
    /^127(\.\d{1,3}){3}$/.test(hostname);
}

function probeResponse(ok: boolean, reasons: readonly string[]): Response {
  const lines = [ok ? "ok" : "not ok", ...reasons.map((reason) => `- ${reason.replace(/\s+/g, " ")}`)];
  return text(ok ? 200 : 503, lines.join("\n"));
}

function withSecurityHeaders(response: Response): Response {
  for (const [name, value] of Object.entries(SECURITY_HEADERS)) {
    if (!response.headers.has(name)) response.headers.set(name, value);
  }
  return response;
}

function text(status: number, message: string, headers: Record<string, string> = {}): Response {
  return new Response(`${message}\n`, {
    status,
    headers: { "content-type": "text/plain; charset=utf-8", ...headers },
  });
}
