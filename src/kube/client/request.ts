/**
 * Connects client-node's API classes to the operator's transport.
 *
 * @module
 */
import {
  type Configuration,
  createConfiguration,
  ServerConfiguration,
  wrapHttpLibrary,
} from "@kubernetes/client-node";
import { fromThrown } from "../transport/errors.ts";
import type { Call, Transport } from "../transport/transport.ts";

/** Content type of a JSON patch. */
export const JSON_PATCH = "application/json-patch+json";

/** Returns the configuration for a client-node API class. Every request must go through {@linkcode send}. */
export function apiConfiguration(transport: Transport): Configuration {
  return createConfiguration({
    baseServer: new ServerConfiguration(transport.config.server, {}),
    httpApi: wrapHttpLibrary({
      send: () => Promise.reject(new TypeError("a Kubernetes request was made without a signal")),
    }),
  });
}

/** The client-node options that route one call through the transport. */
export type Via = Pick<Configuration, "httpApi">;

/**
 * Runs a client-node call, to which `work` must pass `via`. Converts any failure, except an abort, to a
 * {@linkcode KubeError}.
 */
export async function send<T>(
  transport: Transport,
  call: Call,
  work: (via: Via) => Promise<T>,
  contentType?: string,
): Promise<T> {
  const httpApi = wrapHttpLibrary({
    send(context) {
      if (contentType) context.setHeaderParam("Content-Type", contentType);
      return transport.send(context, call);
    },
  });
  try {
    return await work({ httpApi });
  } catch (error) {
    if (call.signal.aborted && error === call.signal.reason) throw error;
    throw fromThrown(call.action, error, transport.clock.now());
  }
}
