/**
 * Reads the body of an HTTP message from an untrusted peer.
 *
 * @module
 */

/** Maximum size of a decompressed response. A page of 100 databases is about 100 kB. */
export const MAX_RESPONSE_BYTES = 10_000_000;

/** A response that does not have the expected format. */
export class InvalidResponseError extends Error {
  override readonly name = "InvalidResponseError";
}

/** Reads the body of a response or a request. Throws {@linkcode InvalidResponseError} if it exceeds `limit` bytes. */
export async function readText(message: Response | Request, limit = MAX_RESPONSE_BYTES): Promise<string> {
  const { body, headers } = message;
  if (body === null) return "";
  const tooLarge = () => new InvalidResponseError(`the response is larger than ${limit} bytes`);
  if (Number(headers.get("content-length") ?? 0) > limit) {
    await body.cancel();
    throw tooLarge();
  }
  const decoder = new TextDecoder();
  let text = "";
  let size = 0;
  for await (const chunk of body) { // Throwing inside the loop cancels the stream.
    size += chunk.byteLength;
    if (size > limit) throw tooLarge();
    text += decoder.decode(chunk, { stream: true });
  }
  return text + decoder.decode();
}
