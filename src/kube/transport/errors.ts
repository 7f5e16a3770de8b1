/**
 * Converts error responses, network failures and timeouts to {@linkcode KubeError}. Each message is one line
 * that names the action and includes no headers or tokens.
 *
 * @module
 */
import { STATUS_CODES } from "node:http";
import { ApiException } from "@kubernetes/client-node";
import { isObject, tryParseJson } from "../../util/json.ts";
import { DeadlineError } from "../../util/wait.ts";
import { KubeError, type KubeErrorKind } from "../port.ts";

/** Maximum `Retry-After` in milliseconds, so that a bad header cannot stall reconciliation. */
export const MAX_RETRY_AFTER_MS = 300_000;
/** Maximum length of a message from a response, in characters. */
const MAX_MESSAGE = 1_024;

/** An HTTP error response. */
export interface FailedResponse {
  readonly status: number;
  readonly body: string;
  readonly contentType?: string | undefined;
  /** The `Retry-After` header: seconds or an HTTP date. */
  readonly retryAfter?: string | undefined;
  /** URL of the request. Omitted for lists and watches, which address no single object. */
  readonly objectUrl?: string | undefined;
}

/** The part of a `metav1.Status` that is read. */
interface Status {
  readonly kind?: unknown;
  readonly message?: unknown;
  readonly reason?: unknown;
  readonly code?: unknown;
  readonly details?: {
    readonly kind?: unknown;
    readonly name?: unknown;
    readonly causes?: readonly { readonly field?: unknown; readonly message?: unknown }[];
    readonly retryAfterSeconds?: unknown;
  };
}

/** Converts a non-2xx response. `now` is the wall time in milliseconds, used for `Retry-After` dates. */
export function fromResponse(action: string, response: FailedResponse, now: number): KubeError {
  const status = parseStatus(response.body);
  const reason = text(status?.reason);
  const kind = response.status === 404 && !provesAbsence(response, status)
    ? "unavailable"
    : kindOf(response.status, reason);
  const retryAfterMs = retryAfter(response.retryAfter, status, now);
  return new KubeError(kind, `${action}: ${describe(response, status)}`, {
    status: response.status,
    ...(reason === undefined ? {} : { reason }),
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
  });
}

/** Converts the Status object of a watch's `ERROR` event. */
export function fromWatchError(action: string, object: unknown, now: number): KubeError {
  const status = isObject(object) ? object as Status : undefined;
  const code = typeof status?.code === "number" ? status.code : 500;
  return fromResponse(action, { status: code, body: JSON.stringify(object ?? {}) }, now);
}

/** Converts any thrown value. A {@linkcode KubeError} is returned unchanged. */
export function fromThrown(action: string, error: unknown, now: number): KubeError {
  if (error instanceof KubeError) return error;
  if (error instanceof DeadlineError) {
    return new KubeError("timeout", `${action}: timed out after ${Math.round(error.ms)} ms`, {
      cause: error,
    });
  }
  if (error instanceof ApiException) { // client-node rejected a response that the transport accepted
    const body = typeof error.body === "string" ? error.body : JSON.stringify(error.body ?? "");
    return fromResponse(action, { status: error.code, body }, now);
  }
  const message = networkMessage(error);
  if (isTransportFault(error)) {
    return new KubeError("network", `${action}: ${message}`, { cause: error });
  }
  return new KubeError("server", `${action}: cannot parse the response: ${message}`, { cause: error });
}

/** Returns whether the error is a TLS failure, which can mean that the CA was rotated. */
export function isTlsFault(error: unknown): boolean {
  return /certificate|UnknownIssuer|BadSignature|tls/i.test(networkMessage(error));
}

/**
 * Returns whether a 404 response proves that the requested object or type does not exist. A 404 from a proxy
 * in front of the API server proves nothing.
 */
function provesAbsence({ objectUrl, body }: FailedResponse, status: Status | undefined): boolean {
  const notFound = status?.kind === "Status" && status.reason === "NotFound";
  // The API server responds in plain text if the CRD is not installed.
  if (objectUrl === undefined) return notFound || body.trim() === "404 page not found";
  // The API server's 404 names the missing object or namespace in `details`, so require that it matches the
  // URL. Despite its name, `details.kind` holds the plural from the URL, such as `secrets`.
  const path = `${decodeURIComponent(new URL(objectUrl).pathname)}/`;
  return notFound && path.includes(`/${status.details?.kind}/${status.details?.name}/`);
}

const KINDS: Readonly<Record<number, KubeErrorKind>> = {
  401: "unauthorized",
  403: "forbidden",
  404: "notFound",
  408: "timeout",
  409: "conflict",
  413: "tooLarge",
  422: "invalid",
  429: "throttled",
  502: "unavailable",
  503: "unavailable",
  504: "timeout",
};

function kindOf(status: number, reason: string | undefined): KubeErrorKind {
  if (reason === "Expired" || reason === "Gone" || status === 410) return "expired";
  return KINDS[status] ?? (status >= 500 ? "server" : "badRequest");
}

function describe(response: FailedResponse, status: Status | undefined): string {
  const code = `${response.status} ${STATUS_CODES[response.status] ?? ""}`.trimEnd();
  const message = text(status?.message);
  if (message !== undefined) return oneLine(withCauses(message, status));
  const body = response.body.trim();
  if (body === "" || body === "{}") return `the API server returned ${code} without a reason`;
  const html = /html/i.test(response.contentType ?? "") || /^<(!doctype|html|head|body)/i.test(body);
  if (html) {
    const title = /<title[^>]*>([^<]{1,200})<\/title>/i.exec(body)?.[1];
    return oneLine(`the API server returned ${code} with an HTML page${title ? `: ${title}` : ""}`);
  }
  return oneLine(`the API server returned ${code}: ${body}`);
}

/** Appends the Status causes that the message does not already include. */
function withCauses(message: string, status: Status | undefined): string {
  const causes = Array.isArray(status?.details?.causes) ? status.details.causes : [];
  const missing = causes.map((c) => [text(c?.field), text(c?.message)])
    .filter(([, m]) => m !== undefined && !message.includes(m))
    .map(([field, m]) => field ? `${field}: ${m}` : m);
  return missing.length === 0 ? message : `${message} (${missing.join("; ")})`;
}

function retryAfter(header: string | undefined, status: Status | undefined, now: number): number | undefined {
  let ms: number | undefined;
  if (header !== undefined && header.trim() !== "") {
    const seconds = Number(header);
    ms = Number.isFinite(seconds) ? seconds * 1_000 : Date.parse(header) - now;
  } else if (typeof status?.details?.retryAfterSeconds === "number") {
    ms = status.details.retryAfterSeconds * 1_000;
  }
  if (ms === undefined || Number.isNaN(ms)) return undefined;
  return Math.min(Math.max(0, ms), MAX_RETRY_AFTER_MS);
}

function parseStatus(body: string): Status | undefined {
  const value = tryParseJson(body);
  return isObject(value) ? value as Status : undefined;
}

/** Returns the most specific message. Deno's `fetch` puts the details in `cause`. */
function networkMessage(error: unknown): string {
  if (!(error instanceof Error)) return oneLine(String(error));
  const inner = error.cause instanceof Error ? error.cause.message : "";
  return oneLine(inner || error.message || error.name);
}

function isTransportFault(error: unknown): boolean {
  if (!(error instanceof Error) || error instanceof SyntaxError) return false;
  return error instanceof TypeError || error.name === "AbortError" || error.name === "Interrupted" ||
    error.name === "Http" || error.name === "BadResource" || error.name.startsWith("Connection") ||
    error.name === "UnexpectedEof" || error.name === "TimedOut" || error.name === "BrokenPipe";
}

/** Reduces a message to one line of limited length, without control characters or tokens. */
function oneLine(message: string): string {
  const line = message
    .replaceAll(/\b(bearer|basic)\s+[\w.~+/=-]{8,}/gi, "$1 …")
    .replaceAll(/\beyJ[\w-]{8,}\.[\w-]+\.[\w-]*/g, "…")
    // deno-lint-ignore no-control-regex
    .replaceAll(/[\u0000-\u001f\u007f]+/g, " ")
    .replaceAll(/ {2,}/g, " ")
    .trim()
    .replace(/\.$/, "");
  return line.length <= MAX_MESSAGE ? line : `${line.slice(0, MAX_MESSAGE - 1)}…`;
}

function text(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}
