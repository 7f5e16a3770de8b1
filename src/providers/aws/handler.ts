/**
 * The HTTP handler for the AWS SDK. It sends each mutation at most once, immediately after the leadership
 * check (`beforeSend`).
 *
 * It also validates responses. The SDK would parse an empty body as an empty list, which would make every
 * database look deleted.
 *
 * @module
 */
import { InvalidResponseError, readText } from "../response_body.ts";
import { neverConnected, type Transport } from "../transport.ts";
import type { Call } from "./call.ts";

interface SdkRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Readonly<Record<string, unknown>>;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

/** Per-request options, which the SDK passes through to the handler. */
export interface SendOptions {
  readonly abortSignal: AbortSignal;
  readonly call: Call;
}

/** A test hook, called synchronously as each request is sent. */
export type OnRequest = (verb: Call["verb"], action: string, mutates: boolean) => void;

function isRead(action: string): boolean {
  return /^(Describe|List|Get|AssumeRole)/.test(action);
}

/**
 * Creates the HTTP handler for an SDK client. Normally each request carries its {@linkcode Call} in its
 * options. Requests that the SDK builds itself, such as AssumeRole, do not, so they use `boundCall`.
 */
export function createHandler(transport: Transport, onRequest?: OnRequest, boundCall?: Call) {
  return {
    metadata: { handlerProtocol: "http/1.1" },
    async handle(request: SdkRequest, options?: Partial<SendOptions>) {
      const call = options?.call ?? boundCall;
      if (call === undefined || typeof request.body !== "string") {
        throw new Error("Internal error: an AWS request was sent outside a provider call");
      }
      if (Object.keys(request.query ?? {}).length > 0) {
        throw new Error("Internal error: an AWS request has an unexpected query string");
      }
      const action = new URLSearchParams(request.body).get("Action") ?? "";
      const mutates = !isRead(action);
      const port = request.port === undefined ? "" : `:${request.port}`;
      const url = `${request.protocol}//${request.hostname}${port}${request.path}`;
      const headers = Object.fromEntries(
        Object.entries(request.headers).filter(([name]) => !/^(host|content-length)$/i.test(name)),
      );
      const init: RequestInit = {
        method: request.method,
        redirect: "manual", // Following a redirect would leak the signed request.
        headers,
        body: request.body,
        signal: call.signal,
      };
      call.send(mutates); // Checks leadership. An await before the fetch would make the check stale.
      onRequest?.(call.verb, action, mutates);
      const sent = (mutates ? transport.mutate : transport.read)(url, init);
      const response = await sent.catch((error: unknown) => {
        if (mutates && neverConnected(error)) call.markNotApplied();
        throw error;
      });
      const { status } = response;
      if (mutates && status >= 300 && status < 500 && status !== 408) call.markNotApplied();
      call.retryAfter = response.headers.get("retry-after") ?? undefined;
      const text = await readText(response);
      if (response.ok && !text.includes(`<${action}Response`)) {
        throw new InvalidResponseError(`the body is not a ${action} response`);
      }
      const date = response.headers.get("date");
      return {
        response: {
          statusCode: status,
          // The SDK uses the Date header to correct clock skew.
          headers: { "content-type": "text/xml", ...(date === null ? {} : { date }) },
          body: new TextEncoder().encode(text),
        },
      };
    },
    updateHttpClientConfig() {},
    httpHandlerConfigs: () => ({}),
    destroy() {},
  };
}
