/**
 * Just enough of S3 for small backups, on loopback. Filling MinIO with 116,000 objects would take far longer than the
 * measurement, so an object here can be made when it is read.
 *
 * @module
 */

/** An object, whose key needs no escaping. */
export interface LazyObject {
  readonly bytes: number;
  read(): Uint8Array | Promise<Uint8Array>;
}

const PAGE = 1_000;
/** One of this many requests gets the status 503. The first is the 50th, so that it hits the first list. */
const ERROR_EVERY = 1_000;

/** A server with the one bucket `s3://bucket`. */
export class MemoryS3 implements AsyncDisposable {
  readonly objects = new Map<string, LazyObject>();
  requests = 0;
  #sorted: string[] | undefined;
  readonly #server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request) => this.#respond(request),
  );
  readonly endpoint = `http://127.0.0.1:${this.#server.addr.port}`;

  /** Without `object`, it deletes the key. */
  set(key: string, object?: LazyObject): void {
    if (object === undefined) this.objects.delete(key);
    else this.objects.set(key, object);
    this.#sorted = undefined;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#server.shutdown();
  }

  async #respond(request: Request): Promise<Response> {
    const [{ pathname, searchParams }, body] = [new URL(request.url), await request.bytes()];
    const key = pathname.slice("/bucket/".length);
    if (++this.requests % ERROR_EVERY === 50) return new Response("", { status: 503 });
    if (key === "") return new Response(`<Result>${this.#list(Object.fromEntries(searchParams))}</Result>`);
    if (request.method !== "GET") {
      this.set(key, request.method === "PUT" ? { bytes: body.length, read: () => body } : undefined);
      return new Response();
    }
    const data = await this.objects.get(key)?.read();
    return data
      ? new Response(data.slice())
      : new Response("<Error><Code>NoSuchKey</Code></Error>", { status: 404 });
  }

  #list({ prefix = "", delimiter, "continuation-token": from = prefix }: Record<string, string>): string {
    this.#sorted ??= [...this.objects.keys()].sort();
    const end = "<IsTruncated>false</IsTruncated>";
    if (delimiter !== undefined) {
      const folders = new Set(this.#sorted.map((key) => key.slice(0, key.indexOf("/") + 1)));
      return [...folders].map((each) => `<CommonPrefixes><Prefix>${each}</Prefix></CommonPrefixes>`).join(
        "",
      ) + end;
    }
    const start = this.#sorted.findIndex((key) => key >= from);
    const keys = this.#sorted.slice(start, start + PAGE + 1).filter((key) => key.startsWith(prefix));
    const contents = keys.slice(0, PAGE).map((key, n) =>
      `<Contents><Key>${key}</Key><Size>${this.objects.get(key)!.bytes}</Size>` +
      `<LastModified>${new Date(n).toISOString()}</LastModified><ETag>"${key.slice(-32)}"</ETag></Contents>`
    );
    return contents.join("") +
      (keys.length > PAGE ? `<NextContinuationToken>${keys[PAGE]}</NextContinuationToken>` : end);
  }
}
