/**
 * Signs and encrypts documents. `age --decrypt` shows one as `{"path": …, "content": …, "hmac": …}`.
 *
 * Anybody who knows the recipient can encrypt a file for it, so only the HMAC proves who wrote a document.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { createHmac, timingSafeEqual } from "node:crypto";
import { BucketError } from "../bucket.ts";
import { HEAD_BYTES } from "../manifest.ts";
import { decrypterFor, encrypterFor, type Keys } from "./keys.ts";

const MAX_MIB = 4;
const MAX_BYTES = MAX_MIB * 2 ** 20;

/** Returns the object to store at `path`. Rejects if it would be too large to read. */
export async function sealDocument(path: string, content: unknown, keys: Keys): Promise<Uint8Array> {
  const hmac = sign(path, content, keys.identities[0]).toString("hex");
  const data = await encrypterFor(keys.recipient).encrypt(`${JSON.stringify({ path, content, hmac })}\n`);
  if (data.length <= MAX_BYTES) return data;
  const message =
    `The backup's description exceeds ${MAX_MIB} MiB. Reduce the database's settings and roles.`;
  throw new BucketError("unreadable", message);
}

/** Returns the content of the object at `path`, if one of the keys has signed it for that path. */
export async function openDocument(
  path: string,
  body: ReadableStream<Uint8Array>,
  keys: Keys,
): Promise<unknown> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > MAX_BYTES) throw unreadable(path);
    chunks.push(chunk);
  }
  const data = Buffer.concat(chunks);
  // Each recipient in a header costs a key exchange, so a long header could keep the operator busy.
  if (!data.subarray(0, HEAD_BYTES).includes("\n--- ")) throw unreadable(path);
  try {
    const { content, hmac } = JSON.parse(await decrypterFor(keys.identities).decrypt(data, "text"));
    const claimed = Buffer.from(String(hmac), "hex");
    if (keys.identities.some((each) => timingSafeEqual(claimed, sign(path, content, each)))) return content;
  } catch (cause) {
    throw unreadable(path, { cause });
  }
  throw unreadable(path);
}

function sign(path: string, content: unknown, identity: string): Buffer {
  const key = createHmac("sha256", identity).update("externaldatabase-operator backup document v1").digest();
  return createHmac("sha256", key).update(JSON.stringify({ path, content })).digest();
}

function unreadable(path: string, options?: ErrorOptions): BucketError {
  const message = `The object ${path} is damaged, or was not written there with a key in ageIdentity. ` +
    "If the key was replaced, an administrator must list the older key after the current one.";
  return new BucketError("unreadable", message, options);
}
