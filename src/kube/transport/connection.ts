/**
 * Manages the HTTP client for one cluster, and replaces it when the TLS files change or a request times out.
 *
 * A timeout can mean that the network has silently dropped the pooled connections. Each of them would then make
 * another request time out.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import type { ClusterConfig } from "../config/load.ts";
import type { TlsMaterial } from "../config/files.ts";
import type { Identity } from "../config/credentials.ts";

/** How often to reread the TLS files, in milliseconds. */
const RELOAD_MS = 60_000;

/** The part of `Deno.HttpClient` that is used. */
export type HttpClient = Pick<Deno.HttpClient, "close">;

/** Creates an HTTP client. */
export type CreateHttpClient = (options: TlsMaterial & { readonly proxyUrl?: string }) => HttpClient;

/**
 * Creates a Deno HTTP client. It uses HTTP/1.1, because Deno does not set TCP_NODELAY: with HTTP/2, the body of
 * a write often waits 40 ms for a delayed ACK. Idle connections close before the API server's limit of 90 s.
 */
export const denoHttpClient: CreateHttpClient = ({ caCerts, cert, key, proxyUrl }) => {
  const common = {
    http2: false,
    poolIdleTimeout: 30_000,
    ...(caCerts ? { caCerts: [...caCerts] } : {}),
    ...(proxyUrl ? { proxy: { url: proxyUrl } } : {}),
  };
  return Deno.createHttpClient(cert && key ? { ...common, cert, key } : common);
};

/** A reference to the shared HTTP client, held for the duration of one request. */
export interface ClientHandle {
  readonly client: HttpClient;
  /** Releases the client when the request ends. */
  done(): void;
  /** Records a timeout, which replaces the client. */
  timedOut(): void;
}

interface Entry {
  readonly client: HttpClient;
  readonly fingerprint: string;
  inUse: number;
  retired: boolean;
}

/**
 * Provides the HTTP client for each request. After the client is replaced, the old one stays open until its
 * requests finish, because closing it would cut off their responses without an error.
 */
export class Connection {
  #entry: Entry | undefined;
  #tlsReadAt = 0;
  #tls: TlsMaterial | undefined;

  constructor(
    readonly config: ClusterConfig,
    readonly clock: Clock,
    readonly create: CreateHttpClient = denoHttpClient,
  ) {}

  /**
   * Returns the client for one request.
   * @throws {ConfigError} If the TLS files cannot be read.
   */
  async acquire(identity: Identity): Promise<ClientHandle> {
    const now = this.clock.monotonic();
    if (!this.#tls || now - this.#tlsReadAt >= RELOAD_MS) await this.#readTls();
    const entry = this.#current(identity);
    entry.inUse++;
    let open = true;
    return {
      client: entry.client,
      done: () => {
        if (!open) return;
        open = false;
        entry.inUse--;
        if (entry.retired && entry.inUse === 0) entry.client.close();
      },
      timedOut: () => {
        if (entry === this.#entry) this.close();
      },
    };
  }

  /** Rereads the TLS files and returns whether they changed. */
  async reload(): Promise<boolean> {
    const before = JSON.stringify(this.#tls);
    await this.#readTls();
    return JSON.stringify(this.#tls) !== before;
  }

  /** Closes the client once it is idle. A later request creates a new one. */
  close(): void {
    const entry = this.#entry;
    this.#entry = undefined;
    if (!entry) return;
    entry.retired = true;
    if (entry.inUse === 0) entry.client.close();
  }

  async #readTls(): Promise<void> {
    try {
      this.#tls = await this.config.readTls();
    } catch (error) {
      // The TLS files may be in the middle of being replaced, so keep their previous contents if there are
      // any.
      if (!this.#tls) throw error;
    }
    this.#tlsReadAt = this.clock.monotonic();
  }

  #current(identity: Identity): Entry {
    const { cert, key } = identity;
    const material = { ...this.#tls, ...(cert && key ? { cert, key } : {}) };
    const fingerprint = JSON.stringify(material);
    if (this.#entry?.fingerprint !== fingerprint) this.close();
    const { proxyUrl } = this.config;
    const options = proxyUrl ? { ...material, proxyUrl } : material;
    return this.#entry ??= { client: this.create(options), fingerprint, inUse: 0, retired: false };
  }
}
