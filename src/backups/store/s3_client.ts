/**
 * Creates an S3 client that uses only the settings in a class's Secret.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { S3Client } from "@aws-sdk/client-s3";
import { SDK_SETTINGS } from "../../providers/aws/sdk_settings.ts";
import type { Clock } from "../../util/clock.ts";
import { withDeadline } from "../../util/wait.ts";
import type { S3Location } from "./location.ts";
import { guardReads } from "./store.ts";
import type { Retry } from "./retry.ts";

/** How long the server can be silent. */
const STALL_MS = 60_000;
/** `fetch` does not report the progress of a request's body, so the deadline assumes this speed. */
const SLOWEST_BYTES_PER_MS = 100;

interface SdkRequest {
  readonly method: string;
  readonly protocol: string;
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
}

interface SdkError extends Error {
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean };
}

/** A request got no complete response. */
export class ConnectionError extends Error {}

const TRANSIENT_STATUSES = [408, 429, 500, 502, 503, 504];
/** S3 can send these with the status 400, or even 200. */
const TRANSIENT_CODES = ["RequestTimeout", "IncompleteBody", "InternalError", "SlowDown"];

/** Returns whether a request that failed with this error may succeed if it is repeated. */
export function isTransient(error: unknown): boolean {
  const { name, $metadata: { httpStatusCode = 0, clockSkewCorrected = false } = {} } = error as SdkError;
  return error instanceof ConnectionError || clockSkewCorrected ||
    TRANSIENT_STATUSES.includes(httpStatusCode) || TRANSIENT_CODES.includes(name);
}

/** Creates a client, without a request. */
export function createS3Client(location: S3Location, clock: Clock, retry: Retry): S3Client {
  const { endpoint, region, credentials, ca } = location;
  const client = new S3Client({
    ...SDK_SETTINGS,
    ...(endpoint !== undefined && { endpoint, forcePathStyle: true }),
    region,
    credentials: typeof credentials === "function"
      // The function decides when to renew. The SDK calls it for each request only if the last keys seem expired.
      ? async () => ({ ...await credentials(), expiration: new Date(0) })
      : { ...credentials },
    requestHandler: createHandler(ca, clock) as never,
    expectContinueHeader: false,
    // Many other servers lack the newer checksums of AWS.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    // The SDK would otherwise read these from the environment and config files.
    useArnRegion: false,
    disableS3ExpressSessionAuth: true,
    sigv4aSigningRegionSet: [region],
  });
  // A bucket with Object Lock refuses an upload without a checksum, and every server knows this one.
  client.middlewareStack.add((next) => (args) => {
    const { method, headers, body = "" } = args.request as SdkRequest;
    if (method === "PUT") {
      headers["content-md5"] = createHash("md5").update(body).digest("base64");
      // The signature covers that header, which saves hashing each dump a second time.
      headers["x-amz-content-sha256"] = "UNSIGNED-PAYLOAD";
    }
    return next(args);
  }, { step: "build" });
  // The SDK's retries are limited by their number, and not by time.
  client.middlewareStack.add((next) => (args) => retry(() => next(args), isTransient), {
    step: "initialize",
  });
  return client;
}

/** The timeout of the SDK's own handler would also end a download that only waits for a busy database. */
function createHandler(ca: string | undefined, clock: Clock) {
  const client = Deno.createHttpClient({ caCerts: ca === undefined ? [] : [ca], http2: false });
  return {
    async handle(request: SdkRequest, { abortSignal }: { abortSignal?: AbortSignal } = {}) {
      const { method, protocol, path, body, headers: { host, "content-length": _, ...headers } } = request;
      const query = Object.entries(request.query).map((pair) => pair.map(encodeURIComponent).join("="));
      const stop = new AbortController();
      const within = <T>(ms: number, work: () => Promise<T>) =>
        withDeadline({ clock, ms, action: "The request", signal: abortSignal }, work).catch((cause) => {
          stop.abort();
          throw new ConnectionError("The connection failed", { cause });
        });
      const init = {
        client,
        method,
        // A writer can give an object a Content-Encoding, and failing to decode it would look like an outage.
        headers: { ...headers, "accept-encoding": "identity" },
        body: body ?? null,
        redirect: "manual" as const, // Following a redirect would leak the signed request.
        signal: stop.signal,
      };
      const send = () => fetch(`${protocol}//${host}${path}?${query.join("&")}`, init);
      const response = await within(STALL_MS + (body?.length ?? 0) / SLOWEST_BYTES_PER_MS, send);
      return {
        response: {
          statusCode: response.status,
          headers: Object.fromEntries(response.headers),
          body: guardReads(response.body ?? new Blob().stream(), (read) => within(STALL_MS, read)),
        },
      };
    },
    updateHttpClientConfig() {},
    httpHandlerConfigs: () => ({}),
    destroy: () => client[Symbol.dispose](),
  };
}
