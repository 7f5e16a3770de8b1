/**
 * Serves the simulated cloud over HTTP: the API in docs/cloud-api.md, plus the admin API.
 *
 * @module
 */
import { type Context, Hono } from "hono";
import {
  CloudApiError,
  type CloudCall,
  type CloudResponse,
  ConnectionLostError,
  invalid,
} from "../http/protocol.ts";
import { noRoute, readBody } from "./request.ts";
import { handleAdmin } from "./admin.ts";
import type { SimulatedCloud } from "./cloud.ts";
import { hostOf } from "../../util/address.ts";

/** Options for {@linkcode createCloudHandler}. */
export interface CloudHandlerOptions {
  /** Returns the accepted bearer tokens for each request, or `undefined` to disable authentication. */
  readonly tokens?: (() => readonly string[] | undefined) | undefined;
  /** Whether to serve the `/admin/` API, which injects faults and edits databases directly. @default true */
  readonly admin?: boolean;
  /** The bearer token that the admin API requires. Without it, that API is open. */
  readonly adminToken?: string;
  /**
   * Saves state before each response, so that acknowledged changes survive a crash. A failure returns 500.
   */
  readonly durable?: (() => Promise<void>) | undefined;
}

/** Handles a request. `signal` aborts when the response is no longer needed. */
export type CloudHandler = (request: Request, signal?: AbortSignal) => Promise<Response>;

/**
 * Creates the request handler. The handler rejects if the cloud simulates a lost connection or if its
 * `signal` argument aborts.
 *
 * The handler does not use `request.signal`, because `Deno.serve` aborts that signal even after a successful
 * response.
 */
export function createCloudHandler(cloud: SimulatedCloud, options: CloudHandlerOptions = {}): CloudHandler {
  const { tokens, admin = true, adminToken, durable } = options;
  const app = new Hono<Env>({ strict: false });

  async function respond(c: Context<Env>, call: CloudCall): Promise<Response> {
    const result = await cloud.call(call, { signal: c.env.signal, caller: c.req.header("x-caller") });
    await durable?.();
    return toResponse(result);
  }

  app.use(async (c, next) => {
    if (admin && new URL(c.req.url).pathname.startsWith("/admin/")) {
      if (adminToken !== undefined && c.req.header("authorization") !== `Bearer ${adminToken}`) {
        return c.body(null, 401);
      }
      const response = await handleAdmin(cloud, c.req.raw);
      await durable?.();
      return response;
    }
    const token = /^Bearer (.+)$/i.exec(c.req.header("authorization") ?? "")?.[1] ?? "";
    if (tokens?.()?.includes(token) === false) {
      const message = "The bearer token is missing or not valid";
      throw new CloudApiError({ status: 401, code: "Unauthenticated", message });
    }
    return await next();
  });
  app.get("/v1", (c) => respond(c, { verb: "info" }));
  app.get("/v1/databases", (c) => respond(c, readList(new URL(c.req.url).searchParams)))
    .post(async (c) => respond(c, { verb: "create", body: await readBody(c.req.raw) }));
  app.get("/v1/databases/:id", (c) => respond(c, { verb: "get", id: c.req.param("id") }))
    .patch(async (c) =>
      respond(c, { verb: "modify", id: c.req.param("id"), body: await readBody(c.req.raw) })
    )
    .delete((c) =>
      respond(c, { verb: "delete", id: c.req.param("id"), finalSnapshot: c.req.query("finalSnapshot") })
    );
  app.notFound(noRoute);
  app.onError((error) => {
    if (!(error instanceof CloudApiError)) throw error;
    return toResponse({ status: error.details.status, error: error.details });
  });
  return async (request, signal) => await app.fetch(request, { signal });
}

type Env = { Bindings: { signal: AbortSignal | undefined } };

function readList(query: URLSearchParams): CloudCall {
  const tags = query.getAll("tag").map((tag): [string, string] => {
    const at = tag.indexOf("=");
    if (at < 1) throw invalid(`tag must be key=value, not ${JSON.stringify(tag)}`);
    return [tag.slice(0, at), tag.slice(at + 1)];
  });
  const limit = query.get("limit");
  return {
    verb: "list",
    tags,
    limit: limit === null ? undefined : Number(limit),
    pageToken: query.get("pageToken") ?? undefined,
  };
}

function toResponse(response: CloudResponse): Response {
  const { status, error: details } = response;
  if (details === undefined) return Response.json(response.body, { status });
  const { code, message, retryAfterSeconds } = details;
  const headers: HeadersInit = retryAfterSeconds === undefined
    ? {}
    : { "retry-after": String(retryAfterSeconds) };
  return Response.json({ error: { code, message } }, { status, headers });
}

/** Options for {@linkcode serveCloud}. */
export interface ServeCloudOptions extends CloudHandlerOptions {
  /**
   * The address to listen on.
   * @default "127.0.0.1"
   */
  readonly hostname?: string;
  /** The port to listen on. The default, 0, selects a free port. */
  readonly port?: number;
  /** Receives unexpected errors, but not injected faults. */
  readonly onError?: (error: unknown) => void;
}

/** A running cloud API server. */
export interface CloudServer {
  /** Base URL without a trailing slash, such as `http://127.0.0.1:8081`. */
  readonly url: string;
  /** Stops the server and aborts calls in flight. */
  close(): Promise<void>;
}

/** Serves `cloud` over HTTP. Throws when the port is taken. */
export function serveCloud(cloud: SimulatedCloud, options: ServeCloudOptions = {}): CloudServer {
  const handler = createCloudHandler(cloud, options);
  const { hostname = "127.0.0.1", port = 0, onError } = options;
  const closed = new AbortController();
  const server = Deno.serve({ hostname, port, onListen: () => {} }, async (request) => {
    try {
      return await handler(request, closed.signal);
    } catch (error) {
      const lost = error instanceof ConnectionLostError || closed.signal.aborted;
      if (!lost) onError?.(error);
      return lost ? truncatedResponse() : Response.json(INTERNAL_ERROR, { status: 500 });
    }
  });
  return {
    url: `http://${hostOf({ hostname, port: server.addr.port })}`,
    async close() {
      closed.abort();
      await server.shutdown();
    },
  };
}

const INTERNAL_ERROR = { error: { code: "InternalError", message: "Internal error" } };

/**
 * Returns a response whose body is shorter than its `Content-Length`, which the client sees as a lost
 * connection. `Deno.serve` has no way to close a connection, and a body stream that fails would log an error.
 */
function truncatedResponse(): Response {
  const body = new ReadableStream({ start: (controller) => controller.close() });
  return new Response(body, {
    status: 200,
    headers: { "content-type": "application/json", "content-length": "1" },
  });
}
