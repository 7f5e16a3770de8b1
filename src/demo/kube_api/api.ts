/**
 * An in-memory Kubernetes API for the demo and tests. It supports the operator and everyday kubectl commands.
 * It has no workloads, RBAC or field managers. The tests in `tests/contract/kube/` run against both this API and a real one.
 *
 * @module
 */
import { Hono } from "hono";
import { type Logger, silentLogger } from "../../telemetry/log.ts";
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { API_ROOTS, discoveryRoutes } from "./discovery.ts";
import { ApiError } from "./errors.ts";
import { startGarbageCollector } from "./garbage_collector.ts";
import { handleRead, handleWrite } from "./handlers.ts";
import { Registry } from "./registry.ts";
import { NAMESPACES } from "./resources/builtin.ts";
import { Store } from "./store.ts";

/** Options of {@linkcode createEmbeddedApi}. */
export interface EmbeddedApiOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log?: Logger;
  /** Holds the objects. @default an empty store */
  readonly store?: Store;
}

/** An in-memory Kubernetes API. */
export interface EmbeddedApi {
  /** Handles a request. Rejects if the API is closed. */
  fetch(request: Request): Promise<Response>;
  /** Stops all watches and timers. */
  close(): void;
}

const RESOURCE_ROUTES = API_ROOTS
  .flatMap((root) => [`${root}/namespaces/:namespace/:plural`, `${root}/:plural`])
  .flatMap((collection) => [collection, `${collection}/:name`, `${collection}/:name/:subresource`]);

/** Creates an API that contains the namespaces `default` and `kube-system`. */
export function createEmbeddedApi(options: EmbeddedApiOptions): EmbeddedApi {
  const { clock, random, log = silentLogger, store = new Store() } = options;
  const closed = new AbortController();
  const registry = new Registry(store, clock, random);
  for (const name of ["default", "kube-system"]) {
    registry.create(NAMESPACES, undefined, { metadata: { name } });
  }
  startGarbageCollector(registry, closed.signal);

  const app = new Hono({ strict: false });
  app.on("GET", ["/healthz", "/livez", "/readyz"], (context) => context.text("ok"));
  app.route("/", discoveryRoutes(registry));
  app.on(["GET", "POST", "PUT", "PATCH", "DELETE"], RESOURCE_ROUTES, (context) => {
    const { group = "", version, namespace, plural, name, subresource } = context.req.param() as Record<
      string,
      string
    >;
    const resource = registry.resources.find((type) =>
      type.group === group && type.version === version && type.plural === plural
    );
    if (resource === undefined || (namespace !== undefined && !resource.namespaced)) {
      return context.notFound();
    }
    if (subresource !== undefined && !(subresource === "status" && resource.hasStatus)) {
      return context.notFound();
    }
    const request = {
      http: context.req.raw,
      query: context.req.query(),
      resource,
      namespace,
      name,
      subresource,
    };
    return context.req.method === "GET"
      ? handleRead(registry, request, closed.signal)
      : handleWrite(registry, request);
  });
  app.notFound((context) => context.text("404 page not found\n", 404));
  app.onError((error, context) => {
    if (error instanceof ApiError) return Response.json(error, { status: error.code });
    log.log("error", "The embedded Kubernetes API failed to handle a request", {
      code: "DemoApiRequestFailed",
      path: context.req.path,
      error: error.message,
    });
    return Response.json(new ApiError(500, "InternalError", error.message), { status: 500 });
  });

  return {
    async fetch(request) {
      closed.signal.throwIfAborted();
      return await app.fetch(request);
    },
    close: () => closed.abort(new TypeError("The embedded Kubernetes API is closed")),
  };
}
