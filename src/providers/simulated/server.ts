/**
 * Serves the simulated cloud over HTTP: the API in docs/cloud-api.md, plus the admin API.
 *
 * @module
 */
import {
  type ApiHandlerOptions,
  type CloudHandler,
  type CloudServer,
  createApiHandler,
  serveHandler,
  type ServeHandlerOptions,
} from "../http/server.ts";
import { handleAdmin } from "./admin.ts";
import type { SimulatedCloud } from "./cloud.ts";

export { type CloudHandler, type CloudServer, createCloudFetch } from "../http/server.ts";

/** Options for {@linkcode createCloudHandler}. */
export interface CloudHandlerOptions extends Omit<ApiHandlerOptions, "beside"> {
  /**
   * Whether to serve the `/admin/` API, which injects faults and edits databases directly.
   * @default true
   */
  readonly admin?: boolean;
}

/** Creates the cloud's request handler. */
export function createCloudHandler(cloud: SimulatedCloud, options: CloudHandlerOptions = {}): CloudHandler {
  const { admin = true, ...rest } = options;
  return createApiHandler((call, about) => cloud.call(call, about), {
    ...rest,
    intercept: (request, url) =>
      admin && url.pathname.startsWith("/admin/") ? handleAdmin(cloud, request) : undefined,
  });
}

/** Options for {@linkcode serveCloud}. */
export interface ServeCloudOptions extends CloudHandlerOptions, ServeHandlerOptions {}

/** Serves `cloud` over HTTP. Throws when the port is taken. */
export function serveCloud(cloud: SimulatedCloud, options: ServeCloudOptions = {}): CloudServer {
  return serveHandler(createCloudHandler(cloud, options), options);
}
