/**
 * Encrypts and decrypts the files that are too large for memory.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { BucketError } from "../bucket.ts";
import { type DumpDigests, HEAD_BYTES } from "../manifest.ts";
import { guardReads, type StoredObject } from "../store/store.ts";
import { decrypterFor, encrypterFor } from "./keys.ts";

type Digest = DumpDigests["dump"];
type Bytes = ReadableStream<Uint8Array>;

/** Computes a file's digest. */
class Digester {
  readonly #hash = createHash("sha256");
  bytes = 0;

  add(chunk: Uint8Array): void {
    if (this.bytes < HEAD_BYTES) this.#hash.update(chunk.subarray(0, HEAD_BYTES - this.bytes));
    this.bytes += chunk.length;
  }

  finish(): Digest {
    return { bytes: this.bytes, head: this.#hash.digest("hex") };
  }
}

/** Passes the encrypted stream to `store`, and returns its digest. */
export async function encryptStream(
  plain: Bytes,
  recipient: string,
  store: (body: Bytes) => Promise<void>,
): Promise<Digest> {
  const digester = new Digester();
  const measure = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      digester.add(chunk);
      controller.enqueue(chunk);
    },
  });
  await store((await encrypterFor(recipient).encrypt(plain)).pipeThrough(measure));
  return digester.finish();
}

/**
 * Returns the plaintext of the object that has this digest. Each block is authenticated before it is released, and so
 * is the end. A {@linkcode BucketError} is `unreadable` only if the object has changed, never for a wrong key.
 */
export async function decryptStream(
  key: string,
  { bytes, body }: StoredObject,
  digest: Digest,
  identities: readonly string[],
): Promise<Bytes> {
  const changed = new BucketError(
    "unreadable",
    `The object ${key} was cut, changed or replaced. Use another backup.`,
  );
  // A proxy can omit the size.
  if (bytes !== undefined && bytes !== digest.bytes) throw changed;

  // Anybody with the public key can encrypt a dump. So compare the start of the file with the signed manifest before
  // any SQL is released. `../manifest.ts` explains why the start is enough.
  const digester = new Digester();
  const head: Uint8Array[] = [];
  for await (const chunk of body.values({ preventCancel: true })) {
    head.push(chunk);
    digester.add(chunk);
    if (digester.bytes >= HEAD_BYTES) break;
  }
  if (digester.finish().head !== digest.head) throw changed;

  const prepend = new TransformStream({ start: (output) => head.forEach((chunk) => output.enqueue(chunk)) });
  const wrongKey = new Error(
    `No key in ageIdentity opens ${key}. An administrator must list the older key after the current one.`,
  );
  const plain = await decrypterFor(identities).decrypt(body.pipeThrough(prepend)).catch(
    unlessOutage(wrongKey),
  );
  return guardReads(plain, (read) => read().catch(unlessOutage(changed)));
}

/** Returns a handler that replaces the errors of age, but not those of the object store. */
function unlessOutage(replacement: Error): (error: unknown) => never {
  return (error) => {
    throw error instanceof BucketError ? error : replacement;
  };
}
