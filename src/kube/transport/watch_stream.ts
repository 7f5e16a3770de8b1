/**
 * Splits a watch response into lines of JSON. A partial last line comes from a broken connection and is
 * dropped.
 *
 * @module
 */
import { KubeError } from "../port.ts";

/** Maximum line length in characters, well above etcd's object size limit. */
const MAX_LINE = 16 * 1024 * 1024;

/** Yields the complete, non-empty lines of a stream. */
export async function* lines(body: ReadableStream<Uint8Array>, action: string): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let partial = "";
  for await (const chunk of body.values({ preventCancel: true })) {
    const parts = decoder.decode(chunk, { stream: true }).split("\n");
    parts[0] = partial + parts[0];
    partial = parts.pop()!;
    yield* parts.filter((line) => line.trim() !== "");
    if (partial.length > MAX_LINE) {
      throw new KubeError("tooLarge", `${action}: a line is longer than ${MAX_LINE} characters`);
    }
  }
}
