/**
 * Sends the requests of client-node (`@kubernetes/client-node`) with Deno's `fetch`. The library's own
 * transport does not detect a connection that breaks after the response headers, and uses nine times as much
 * CPU.
 *
 * Every request has a deadline. A 401 response or a failed TLS handshake is retried once if the credentials
 * or CA have changed. Requests reject with a {@linkcode KubeError} or the signal's reason.
 *
 * @module
 */
import { type RequestContext, ResponseContext } from "@kubernetes/client-node";
import { OPERATOR_NAME } from "../../api/constants.ts";
import type { Clock } from "../../util/clock.ts";
import { type Metrics, noMetrics } from "../../telemetry/metrics.ts";
import { noTracing, type Tracing } from "../../telemetry/tracing.ts";
import { DeadlineError, withDeadline } from "../../util/wait.ts";
import { type ClusterConfig, ConfigError } from "../config/load.ts";
import { type ClientHandle, Connection, type CreateHttpClient, type HttpClient } from "./connection.ts";
import { fromResponse, fromThrown, isTlsFault } from "./errors.ts";
import { KubeError } from "../port.ts";
import { Semaphore } from "../../util/semaphore.ts";

/** The signature of `fetch`, which tests can replace. */
export type Fetch = (url: string, init: RequestInit & { client?: Deno.HttpClient }) => Promise<Response>;

/** Options for a {@linkcode Transport}. */
export interface TransportOptions {
  readonly config: ClusterConfig;
  readonly clock: Clock;
  readonly metrics?: Metrics;
  readonly tracing?: Tracing | undefined;
  /** Sends HTTP requests. @default globalThis.fetch */
  readonly fetch?: Fetch;
  /** Creates the HTTP client. @default Deno.createHttpClient */
  readonly createClient?: CreateHttpClient;
  /**
   * Request timeout in milliseconds. For a watch, it applies only to the response headers. @default 30_000
   */
  readonly deadlineMs?: number;
  /** Maximum number of concurrent requests, excluding lists and watches. @default 64 */
  readonly concurrency?: number;
}

/** The context of one request. */
export interface Call {
  readonly signal: AbortSignal;
  /** Describes the request in errors, for example `Reading ExternalDatabase default/orders`. */
  readonly action: string;
  /** For metrics: `get`, `list`, `watch`, `patch`, `create`, `update`. */
  readonly verb: string;
  /** Set for a response that can be large. It fails with `tooLarge` beyond this size, and few run at a time. */
  readonly maxBytes?: number;
}

/** An open stream. */
export interface Stream {
  readonly body: ReadableStream<Uint8Array>;
  /** Closes the stream. Must be called even if the stream has ended. */
  close(): void;
}

interface Request {
  readonly url: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

const LARGE_CONCURRENCY = 3;

/** Sends requests to one cluster. */
export class Transport {
  readonly config: ClusterConfig;
  readonly clock: Clock;
  readonly #options: TransportOptions;
  readonly #metrics: Metrics;
  readonly #fetch: Fetch;
  readonly #slots: Semaphore;
  readonly #largeSlots = new Semaphore(LARGE_CONCURRENCY);
  readonly #connection: Connection;

  constructor(options: TransportOptions) {
    this.#options = options;
    this.config = options.config;
    this.clock = options.clock;
    this.#metrics = options.metrics ?? noMetrics;
    this.#fetch = options.fetch ?? ((url, init) => fetch(url, init));
    this.#slots = new Semaphore(options.concurrency ?? 64);
    this.#connection = new Connection(options.config, options.clock, options.createClient);
  }

  /** Returns a transport with its own connection and concurrency limit. */
  separate(changes: Partial<Pick<TransportOptions, "deadlineMs" | "concurrency">>): Transport {
    return new Transport({ ...this.#options, ...changes });
  }

  /** Sends a client-node request and reads the whole response. */
  async send(context: RequestContext, call: Call): Promise<ResponseContext> {
    const body = context.getBody();
    const request: Request = {
      url: context.getUrl(),
      method: context.getHttpMethod(),
      headers: context.getHeaders(),
      ...(typeof body === "string" ? { body } : {}),
    };
    const slots = call.maxBytes === undefined ? this.#slots : this.#largeSlots;
    const read = async (response: Response) => {
      const { status, headers } = response;
      const text = await textOf(response, call);
      const type = headers.get("content-type")?.split(";")[0]?.trim() ?? "";
      if (response.ok && text !== "" && !type.endsWith("json")) {
        throw new KubeError("server", `${call.action}: expected JSON but received "${type}"`, { status });
      }
      const binary = () => Promise.reject(new TypeError("binary responses are not supported"));
      const content = { text: () => Promise.resolve(text), binary, stream: () => null };
      return { value: new ResponseContext(status, { "content-type": "application/json" }, content), status };
    };
    const exchange = () => this.#withDeadline(call, (signal) => this.#exchange(request, signal, call, read));
    return await this.#measured(call, () => slots.run(exchange, call.signal));
  }

  /** Opens a watch at an absolute path. The timeout applies only to the response headers. */
  async open(path: string, call: Call): Promise<Stream> {
    const stream = new AbortController();
    const onAbort = () => stream.abort(call.signal.reason);
    if (call.signal.aborted) throw call.signal.reason;
    call.signal.addEventListener("abort", onAbort, { once: true });
    const request = {
      url: this.config.server + path,
      method: "GET",
      headers: { Accept: "application/json" },
    };
    let handle: ClientHandle | undefined;
    const close = () => {
      call.signal.removeEventListener("abort", onAbort);
      stream.abort();
      handle?.done();
    };
    const exchange = (signal: AbortSignal) => {
      signal.addEventListener("abort", () => stream.abort(signal.reason), { once: true });
      return this.#exchange(request, stream.signal, call, (response, acquired) => {
        handle = acquired;
        const body = response.body ?? new ReadableStream({ start: (c) => c.close() });
        return Promise.resolve({ value: { body, close }, status: response.status, keep: true });
      });
    };
    try {
      return await this.#measured(call, () => this.#withDeadline(call, exchange));
    } catch (error) {
      close();
      throw error;
    }
  }

  /** Closes the connection once it is idle. */
  close(): void {
    this.#connection.close();
  }

  #withDeadline<T>({ action, signal }: Call, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return withDeadline({ clock: this.clock, ms: this.#options.deadlineMs ?? 30_000, action, signal }, work);
  }

  async #exchange<T>(
    request: Request,
    signal: AbortSignal,
    call: Call,
    read: (response: Response, handle: ClientHandle) => Promise<{ value: T; status: number; keep?: boolean }>,
  ): Promise<{ value: T; status: number }> {
    for (let attempt = 0;; attempt++) {
      const identity = await this.config.credentials.current();
      const handle = await this.#connection.acquire(identity);
      const onAbort = () => {
        if (signal.reason instanceof DeadlineError) handle.timedOut();
      };
      signal.addEventListener("abort", onAbort, { once: true });
      let keep = false;
      try {
        const response = await this.#fetch(request.url, {
          method: request.method,
          headers: { ...request.headers, "User-Agent": OPERATOR_NAME, ...identity.headers },
          ...(request.body === undefined ? {} : { body: request.body }),
          redirect: "error", // never send the token to another host
          client: handle.client as HttpClient as Deno.HttpClient,
          signal,
        });
        if (response.ok) {
          const result = await read(response, handle);
          keep = result.keep === true;
          return result;
        }
        const body = await response.text();
        if (response.status === 401 && attempt === 0 && await this.config.credentials.refresh(identity)) {
          continue;
        }
        throw fromResponse(call.action, {
          status: response.status,
          body,
          contentType: response.headers.get("content-type") ?? undefined,
          retryAfter: response.headers.get("retry-after") ?? undefined,
          objectUrl: call.verb === "list" || call.verb === "watch" ? undefined : request.url,
        }, this.clock.now());
      } catch (error) {
        if (signal.aborted || error instanceof KubeError) throw error;
        // A failed handshake sends no request, so even a write is safe to retry.
        if (attempt === 0 && isTlsFault(error) && await this.#connection.reload()) continue;
        throw error;
      } finally {
        signal.removeEventListener("abort", onAbort);
        if (!keep) handle.done();
      }
    }
  }

  #measured<T>(call: Call, work: () => Promise<{ value: T; status: number }>): Promise<T> {
    const { tracing = noTracing } = this.#options;
    const attributes = () => ({ "externaldatabase.action": call.action });
    // Trace only requests within a reconcile, not lease renewals or watches.
    const options = { attributes, client: true, requireParent: true };
    return tracing.span(`kubernetes ${call.verb}`, options, () => this.#counted(call, work));
  }

  async #counted<T>(call: Call, work: () => Promise<{ value: T; status: number }>): Promise<T> {
    const start = this.clock.monotonic();
    const count = (code: string) =>
      this.#metrics.kubeRequest(call.verb, code, (this.clock.monotonic() - start) / 1_000);
    try {
      const { value, status } = await work();
      count(String(status));
      return value;
    } catch (error) {
      if (call.signal.aborted && error === call.signal.reason) throw error;
      const failed = error instanceof ConfigError
        ? new KubeError("unauthorized", `${call.action}: ${error.message}`, { cause: error })
        : this.#hint(fromThrown(call.action, error, this.clock.now()), error);
      count(failed.status === undefined ? failed.kind : String(failed.status));
      throw failed;
    }
  }

  #hint(failed: KubeError, error: unknown): KubeError {
    if (!this.config.skipTlsVerify || !isTlsFault(error)) return failed;
    const host = new URL(this.config.server).hostname;
    const hint = `insecure-skip-tls-verify needs deno's flag --unsafely-ignore-certificate-errors=${host}`;
    return new KubeError(failed.kind, `${failed.message} (${hint})`, { cause: error });
  }
}

async function textOf(response: Response, { action, maxBytes }: Call): Promise<string> {
  if (maxBytes === undefined || response.body === null) return await response.text();
  const reader = readerOf(response.body);
  const decoder = new TextDecoder();
  let text = "";
  for (let buffer = new ArrayBuffer(65_536), size = 0; size <= maxBytes;) {
    const { done, value } = await reader.read(new Uint8Array(buffer));
    if (done) return text + decoder.decode();
    text += decoder.decode(value, { stream: true });
    size += value.byteLength;
    buffer = value.buffer;
  }
  await reader.cancel();
  throw new KubeError("tooLarge", `${action}: the response exceeds ${maxBytes} bytes`);
}

/** Prefers a reader that reuses a buffer. The garbage collector lets discarded buffers pile up to 100 MiB. */
function readerOf(body: NonNullable<Response["body"]>) {
  try {
    return body.getReader({ mode: "byob" });
  } catch {
    return body.getReader(); // Only a body from the network is a byte stream.
  }
}
