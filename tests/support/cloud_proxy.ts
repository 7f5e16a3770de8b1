/**
 * Sits between the http provider and the simulated cloud, and rewrites responses to imitate other clouds that
 * docs/cloud-api.md allows.
 *
 * @module
 */
import type { SimulatedCloud } from "../../src/providers/simulated/cloud.ts";
import { createCloudHandler } from "../../src/providers/simulated/server.ts";
import type { CloudSettings } from "../../src/providers/simulated/settings.ts";
import type { Clock } from "../../src/util/clock.ts";
import { createCloudFetch } from "./cloud_fetch.ts";

/** A JSON object. */
export type Json = Record<string, unknown>;

/**
 * The ways in which the proxy makes the simulated cloud behave differently. A test can change every field
 * except `settings` while the proxy runs.
 */
export interface Quirks {
  settings?: Partial<CloudSettings>;
  /** Overrides fields of the response to `GET /v1`. */
  info?: Json;
  /** Returns fields to override in each database. */
  override?: ((database: Json) => Json) | undefined;
  /** Returns a response to send instead of forwarding the request. */
  intercept?: ((request: Request) => Response | undefined | Promise<Response | undefined>) | undefined;
  /** Updates of this field are accepted and stay pending, as if waiting for a maintenance window. */
  deferred?: "sizeGb" | "version";
  idPrefix?: string;
  /** Optional fields are null instead of absent. */
  nulls?: boolean;
  /** Errors other than 404 and 409 have no body. */
  bareErrors?: boolean;
  createStatus?: number;
  /** Deletes return this status and no body. */
  deleteStatus?: number;
  /** Lists ignore the tag filter. */
  unfiltered?: boolean;
  pageSize?: number;
  /** An empty page precedes each page. */
  emptyPages?: boolean;
  /** Each page repeats the last item of the previous page. */
  repeats?: boolean;
  numericPageTokens?: boolean;
}

/** Serves a simulated cloud with quirks and records all requests. */
export class CloudProxy {
  readonly calls: { method: string; path: string; body: Json | undefined; at: number }[] = [];
  readonly quirks: Quirks;
  readonly fetch = createCloudFetch((request) => this.#handle(request));
  /** The remaining pages of each list, by page token. */
  readonly #pages = new Map<string, Json[][]>();
  readonly #upstream;

  constructor(private readonly cloud: SimulatedCloud, private readonly clock: Clock, quirks: Quirks) {
    this.quirks = { ...quirks };
    this.#upstream = createCloudFetch(createCloudHandler(cloud));
    cloud.configure({ showPending: true, ...quirks.settings });
  }

  /** Returns the number of mutating requests. */
  mutations(): number {
    return this.calls.filter((c) => c.method !== "GET").length;
  }

  /** Returns the bodies of all PATCH requests. */
  patches(): Json[] {
    return this.calls.filter((c) => c.method === "PATCH").map((c) => c.body ?? {});
  }

  async #handle(request: Request): Promise<Response> {
    const { quirks } = this;
    const { method, headers, signal } = request;
    const url = new URL(request.url);
    const text = request.body && await request.clone().text();
    const body = text ? JSON.parse(text) : undefined;
    this.calls.push({ method, path: url.pathname + url.search, body, at: this.clock.monotonic() });
    const intercepted = await quirks.intercept?.(request);
    if (intercepted !== undefined) return intercepted;
    if (method === "GET" && url.pathname === "/v1/databases") return await this.#list(url, signal);

    url.pathname = url.pathname.replace(encodeURIComponent(quirks.idPrefix ?? ""), "");
    if (method === "PATCH" && quirks.deferred) {
      const record = this.cloud.get(url.pathname.split("/").at(-1)!)!;
      const { [quirks.deferred]: value, ...immediate } = body;
      Object.assign(record, immediate, value && { pending: { [quirks.deferred]: value } });
      return json(this.#database(await (await this.#upstream(url.href, { signal })).json()));
    }
    const response = await this.#upstream(url.href, { method, headers, signal, body: text });
    const { status } = response;
    if (!response.ok) {
      return quirks.bareErrors && status !== 404 && status !== 409
        ? new Response(null, { status })
        : response;
    }
    if (method === "DELETE" && quirks.deleteStatus) {
      return new Response(null, { status: quirks.deleteStatus });
    }
    const result = await response.json();
    if (url.pathname === "/v1") return json({ ...result, ...quirks.info });
    return json(this.#database(result), status === 201 ? quirks.createStatus ?? status : status);
  }

  async #list(url: URL, signal: AbortSignal): Promise<Response> {
    const { nulls, numericPageTokens } = this.quirks;
    const token = url.searchParams.get("pageToken");
    const pages = token === null ? await this.#paginate(url, signal) : this.#pages.get(token);
    if (pages === undefined) return json({ error: { code: "InvalidParameter" } }, 400);
    const [items = [], ...rest] = pages;
    const next = numericPageTokens ? this.#pages.size : `tok/${this.#pages.size}+ =&?%ü`;
    if (rest.length > 0) this.#pages.set(String(next), rest);
    return json({
      items: nulls && items.length === 0 && rest.length > 0 ? null : items,
      nextPageToken: rest.length > 0 ? next : nulls ? null : undefined,
    });
  }

  /** Lists the databases, newest first, and splits them into pages. */
  async #paginate(url: URL, signal: AbortSignal): Promise<Json[][]> {
    const { unfiltered, pageSize = 100, emptyPages, repeats } = this.quirks;
    const size = Math.min(pageSize, Number(url.searchParams.get("limit") ?? 100));
    url.searchParams.delete("limit");
    if (unfiltered) url.searchParams.delete("tag");
    const items: Json[] = [];
    do {
      const page = await (await this.#upstream(url.href, { signal })).json();
      items.unshift(...page.items.map((item: Json) => this.#database(item)).reverse());
      url.searchParams.set("pageToken", page.nextPageToken ?? "");
    } while (url.searchParams.get("pageToken"));
    const pages: Json[][] = [];
    for (let start = 0;; start += repeats && size > 1 ? size - 1 : size) {
      if (emptyPages) pages.push([]);
      pages.push(items.slice(start, start + size));
      if (start + size >= items.length) return pages;
    }
  }

  /** Rewrites a database in a response: drops optional fields and applies the configured `quirks`. */
  #database({ clientToken: _token, updatedAt: _updatedAt, ...database }: Json): Json {
    const { nulls, idPrefix = "", override } = this.quirks;
    return {
      ...(nulls && { usedGb: null, endpoint: null, updatedAt: null, access: null }),
      ...database,
      ...(nulls &&
        { pending: database.pending ? { version: null, sizeGb: null, ...database.pending } : null }),
      id: idPrefix + database.id,
      createdAt: String(database.createdAt).replace("Z", "+00:00"),
      unknownField: [],
      ...override?.(database),
    };
  }
}

/** Responds with a vendor media type and an extra field, both of which clients must accept. */
function json(body: Json, status = 200): Response {
  const headers = { "content-type": "application/vnd.example+json; charset=UTF-8" };
  return Response.json({ ...body, unknownField: [] }, { status, headers });
}
