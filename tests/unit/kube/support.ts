/** Helpers for testing the Kubernetes client. @module */
import { abortable } from "@std/async";
import type { LogFields, Logger } from "../../../src/telemetry/log.ts";
import { type Metrics, noMetrics } from "../../../src/telemetry/metrics.ts";
import { createCluster } from "../../../src/kube/client/cluster.ts";
import type { ClusterConfig } from "../../../src/kube/config/load.ts";
import { type Credentials, staticCredentials } from "../../../src/kube/config/credentials.ts";
import type { Cluster } from "../../../src/kube/port.ts";
import { Transport, type TransportOptions } from "../../../src/kube/transport/transport.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { buildResource } from "../../support/builders.ts";

/** A configuration for a server on loopback. */
export function loopbackConfig(
  server: string,
  credentials: Credentials = staticCredentials({}),
): ClusterConfig {
  return {
    source: "test",
    server,
    namespace: undefined,
    inCluster: false,
    proxyUrl: undefined,
    skipTlsVerify: false,
    readTls: () => Promise.resolve({}),
    credentials,
  };
}

/** Returns a logger that records its lines. */
export function recordingLogger() {
  const lines: { level: string; message: string; fields: LogFields }[] = [];
  const log: Logger["log"] = (level, message, fields = {}) => lines.push({ level, message, fields });
  return { lines, log };
}

/** Returns metrics that record request codes and watch restarts. */
function recordingMetrics(): Metrics & { readonly codes: string[]; readonly restarts: string[] } {
  const codes: string[] = [], restarts: string[] = [];
  return {
    ...noMetrics,
    codes,
    restarts,
    kubeRequest: (verb, code) => codes.push(`${verb} ${code}`),
    watchRestart: (cause) => restarts.push(cause),
  };
}

/** Returns a resource at the given resourceVersion. */
export function resource(name: string, version: number, uid = `uid-${name}`, namespace = "default") {
  return buildResource({ meta: { name, namespace, uid, resourceVersion: String(version), finalizers: [] } });
}

/** Returns an error response with a Kubernetes Status body. */
export function status(code: number, reason = "", message = reason, details = {}): Response {
  return Response.json({ kind: "Status", code, reason, message, details }, { status: code });
}

/** Never responds, and rejects when the request is aborted. */
export function stall({ signal }: Request): Promise<never> {
  return abortable(new Promise<never>(() => {}), signal);
}

/** A watch response whose body the test writes. */
export class WatchStream {
  body!: ReadableStreamDefaultController<Uint8Array>;
  readonly response = new Response(new ReadableStream({ start: (body) => void (this.body = body) }));

  constructor(readonly request: Request) {
    request.signal.addEventListener("abort", () => this.body.error(request.signal.reason));
  }

  write(text: string): void {
    this.body.enqueue(new TextEncoder().encode(text));
  }

  send(type: string, object: unknown): void {
    this.write(`${JSON.stringify({ type, object })}\n`);
  }

  reset(): void {
    this.body.error(new TypeError("connection reset"));
  }
}

export type Handler = (request: Request) => Response | Promise<Response>;

/** The real client in virtual time, with responses that come from replaceable handlers. */
export class ScriptedClient {
  readonly clock = new ManualClock();
  readonly metrics = recordingMetrics();
  readonly requests: { kind: "object" | "list" | "watch"; at: number; url: URL; request: Request }[] = [];
  readonly streams: WatchStream[] = [];
  /** Whether each HTTP client created so far has been closed. */
  readonly closed: boolean[] = [];
  readonly transport: Transport;
  readonly cluster: Cluster;

  object: Handler = () => Response.json(resource("a", 1));
  list: Handler = stall;
  watch: Handler = (request) => this.openStream(request).response;

  constructor(options: Partial<TransportOptions> = {}) {
    this.transport = new Transport({
      config: loopbackConfig("http://kubernetes.test"),
      clock: this.clock,
      metrics: this.metrics,
      createClient: () => {
        const index = this.closed.push(false) - 1;
        return { close: () => this.closed[index] = true };
      },
      fetch: async (target, { client: _, ...init }) => {
        const url = new URL(target);
        const request = new Request(url, init);
        const isCollection = url.pathname.endsWith("/externaldatabases");
        const kind = url.searchParams.has("watch") ? "watch" : isCollection ? "list" : "object";
        this.requests.push({ kind, at: this.clock.monotonic(), url, request });
        return await this[kind](request);
      },
      ...options,
    });
    this.cluster = createCluster(this.transport);
  }

  /** The most recently opened watch. */
  get stream(): WatchStream {
    return this.streams.at(-1)!;
  }

  openStream(request: Request): WatchStream {
    this.streams.push(new WatchStream(request));
    return this.stream;
  }

  sent(kind: "object" | "list" | "watch") {
    return this.requests.filter((request) => request.kind === kind);
  }
}
