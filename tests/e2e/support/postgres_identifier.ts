/** Gives a copied PostgreSQL data directory its own system identifier, by which the operator tells servers apart. */
import { assert } from "@std/assert";

/** Where the identifier is in the header of a WAL segment. In `pg_control`, it comes first. */
const WAL_OFFSET = 24;

/** Writes a random identifier to the data directory of a server that has never run. */
export async function renewSystemIdentifier(data: string): Promise<void> {
  // PostgreSQL prints the identifier as a signed number. Like initdb's, this one is positive and has 19 digits.
  const identifier = crypto.getRandomValues(new BigUint64Array(1)).map((n) => n >> 2n | 1n << 62n);
  const bytes = new Uint8Array(identifier.buffer);

  const control = await Deno.readFile(`${data}/global/pg_control`);
  const words = new Uint32Array(control.buffer, control.byteOffset, 128);
  // The checksum follows the fields that it covers, whose size depends on the version.
  const at = words.findIndex((word, i) => i > 0 && word === crc32c(control.subarray(0, 4 * i)));
  assert(at > 0, `Cannot find the checksum in ${data}/global/pg_control`);
  control.set(bytes);
  words[at] = crc32c(control.subarray(0, 4 * at));
  await Deno.writeFile(`${data}/global/pg_control`, control);

  using segment = await Deno.open(`${data}/pg_wal/000000010000000000000001`, { write: true });
  await segment.seek(WAL_OFFSET, Deno.SeekMode.Start);
  await segment.write(bytes);
}

function crc32c(bytes: Uint8Array): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc >>> 1 ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}
