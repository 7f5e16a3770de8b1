/**
 * A minimal client for one collection of Kubernetes objects, built on plain `fetch`.
 *
 * @module
 */
import { delay } from "@std/async";
import { API_VERSION, PLURAL } from "../src/api/constants.ts";
import type { ExternalDatabase } from "../src/api/schema.ts";
import { lines } from "../src/kube/transport/watch_stream.ts";
import type { Kube } from "../tests/e2e/support/kube.ts";

const MAX_ATTEMPTS = 10;

const RESOURCES = `/apis/${API_VERSION}/namespaces/default/${PLURAL}`;

/** Reads and writes a collection, by default the resources in the `default` namespace. */
export class Api<T = ExternalDatabase> {
  readonly #client: Deno.HttpClient;

  /** `url` is that of the API server. Requests use HTTP/1.1, for the same reason as in the operator. */
  constructor(
    private readonly url: string,
    tls: Parameters<typeof Deno.createHttpClient>[0],
    private readonly headers: Record<string, string> = {},
    private readonly collection = RESOURCES,
  ) {
    this.#client = Deno.createHttpClient({ ...tls, http2: false });
  }

  /** Returns a client with the administrator's certificate. */
  static asAdministrator<T = ExternalDatabase>({ url, ca, admin }: Kube, collection?: string): Api<T> {
    return new Api(url, { caCerts: [ca], ...admin }, {}, collection);
  }

  /** Sends a request for a path below the collection. A PATCH is a merge patch. Throws if it fails. */
  async send(method: string, path: string, body?: unknown): Promise<void> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const init = { method, headers: { "content-type": type }, body: JSON.stringify(body) };
    await (await this.#request(path, init)).json();
  }

  /** Reports the existing resources and then every change, until the signal aborts. */
  async watch(onEvent: (type: string, object: T) => void, signal: AbortSignal): Promise<void> {
    try {
      const list = await (await this.#request("", { signal })).json();
      for (const object of list.items) onEvent("ADDED", object);
      let version = list.metadata.resourceVersion;
      // The API server closes a watch that falls behind.
      while (true) {
        const response = await this.#request(`?watch=true&resourceVersion=${version}`, { signal });
        for await (const line of lines(response.body!, "Watching")) {
          const { type, object } = JSON.parse(line);
          if (type === "ERROR") throw new Error(`The watch failed: ${object.message}`);
          version = object.metadata.resourceVersion;
          onEvent(type, object);
        }
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  async #request(path: string, init: RequestInit, attempt = 1): Promise<Response> {
    const options = { ...init, headers: { ...init.headers, ...this.headers }, client: this.#client };
    const response = await fetch(this.url + this.collection + path, options as RequestInit);
    // An API server that has just started refuses a watch until its cache is ready.
    if (response.status === 429 && path.includes("watch=true") && attempt < MAX_ATTEMPTS) {
      await response.body?.cancel();
      await delay(1_000);
      return await this.#request(path, init, attempt + 1);
    }
    if (!response.ok) throw new Error(`${init.method ?? "GET"} ${path} failed: ${await response.text()}`);
    return response;
  }
}
