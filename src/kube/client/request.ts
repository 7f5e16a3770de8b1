/**
 * Connects client-node's API classes to the operator's transport.
 *
 * @module
 */
import {
  type Configuration,
  createConfiguration,
  type RequestContext,
  ServerConfiguration,
  wrapHttpLibrary,
} from "@kubernetes/client-node";
import { fromThrown } from "../transport/errors.ts";
import type { Call, Transport } from "../transport/transport.ts";

/** Content type of a JSON patch. */
export const JSON_PATCH = "application/json-patch+json";

/**
 * Returns the configuration for a client-node API class. Every request must also pass {@linkcode perCall}
 * options.
 */
export function apiConfiguration(transport: Transport): Configuration {
  return createConfiguration({
    baseServer: new ServerConfiguration(transport.config.server, {}),
    httpApi: wrapHttpLibrary({
      send: () => Promise.reject(new TypeError("a Kubernetes request was made without a signal")),
    }),
  });
}

/** Returns the client-node options that send one call through the transport. */
export function perCall(transport: Transport, call: Call, contentType?: string) {
  const send = (context: RequestContext) => {
    if (contentType) context.setHeaderParam("Content-Type", contentType);
    return transport.send(context, call);
  };
  return { httpApi: wrapHttpLibrary({ send }) };
}

/** Runs a client-node call and converts any failure, except an abort, to a {@linkcode KubeError}. */
export async function withKubeErrors<T>(
  transport: Transport,
  call: Call,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (call.signal.aborted && error === call.signal.reason) throw error;
    throw fromThrown(call.action, error, transport.clock.now());
  }
}
