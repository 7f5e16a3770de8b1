/**
 * Streams large response bodies, with gzip if the client accepts it.
 *
 * @module
 */

/** The minimum body length for gzip. A shorter body fits in one packet anyway. */
const MIN_GZIP = 1_400;

/** A response body and its encoding headers. */
export interface Body {
  readonly body: BodyInit;
  readonly headers: Readonly<Record<string, string>>;
}

/** Builds a response body from a string or from string fragments. */
export function textBody(request: Request, text: string | readonly string[]): Body {
  const vary = { vary: "accept-encoding" };
  const fragments = typeof text === "string" ? [text] : text;
  const length = fragments.reduce((sum, fragment) => sum + fragment.length, 0);
  if (length < MIN_GZIP) return { body: fragments.join(""), headers: vary };
  // Encode lazily, so that a slow client does not keep a full copy of the body in memory.
  const body = ReadableStream.from(chunks(fragments)).pipeThrough(new TextEncoderStream());
  if (!acceptsGzip(request)) return { body, headers: vary };
  return {
    body: body.pipeThrough(new CompressionStream("gzip")),
    headers: { ...vary, "content-encoding": "gzip" },
  };
}

/** Whether the request's Accept-Encoding header allows gzip. */
export function acceptsGzip(request: Request): boolean {
  const accepted = request.headers.get("accept-encoding") ?? "";
  return accepted.split(",").some((part) => {
    const [name, ...parameters] = part.trim().toLowerCase().split(";").map((p) => p.trim());
    return name === "gzip" && !parameters.some((p) => /^q=0(\.0{0,3})?$/.test(p));
  });
}

/** Number of characters encoded at a time, to avoid blocking the event loop. */
const CHUNK = 65_536;

function* chunks(fragments: readonly string[]): Iterable<string> {
  let buffer: string[] = [];
  let length = 0;
  for (const fragment of fragments) {
    buffer.push(fragment);
    length += fragment.length;
    if (length < CHUNK) continue;
    yield buffer.join("");
    buffer = [];
    length = 0;
  }
  if (length > 0) yield buffer.join("");
}
