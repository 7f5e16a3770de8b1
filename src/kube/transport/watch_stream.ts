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
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let parts: string[] = [];
  let length = 0;
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      let rest = decoder.decode(value, { stream: true });
      for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
        parts.push(rest.slice(0, end));
        rest = rest.slice(end + 1);
        const line = parts.join("");
        parts = [];
        length = 0;
        if (line.trim() !== "") yield line;
      }
      if (rest !== "") {
        parts.push(rest);
        length += rest.length;
        if (length > MAX_LINE) {
          throw new KubeError("tooLarge", `${action}: a line is longer than ${MAX_LINE} characters`);
        }
      }
    }
  } finally {
    reader.releaseLock();
  }
}
