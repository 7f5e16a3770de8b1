/**
 * The age keys of a bucket.
 *
 * @module
 */
import { Decrypter, Encrypter, identityToRecipient } from "age-encryption";
import { invalidKey } from "../store/location.ts";

/** The contents of `ageIdentity`. */
export interface Keys {
  /** The current identity, followed by older ones. */
  readonly identities: readonly [string, ...string[]];
  /** The public key of the current identity. */
  readonly recipient: string;
}

/** Other kinds of key have headers that are longer than a digest covers. */
const X25519_IDENTITY = /^AGE-SECRET-KEY-1[0-9A-Z]{58}$/;

/** Parses the file format of `age-keygen`. */
export async function parseKeys(text = ""): Promise<Keys> {
  const invalid = invalidKey(
    "ageIdentity",
    "the output of age-keygen (without -pq), followed by any older keys",
  );
  const lines = text.split("\n").map((line) => line.trim()).filter((line) => /^[^#]/.test(line));
  const [current, ...older] = lines;
  if (current === undefined || !lines.every((line) => X25519_IDENTITY.test(line))) throw invalid;
  try {
    // This call only verifies the checksum of each key, including the older keys.
    decrypterFor(lines);
    return { identities: [current, ...older], recipient: await identityToRecipient(current) };
  } catch {
    throw invalid; // The library's error quotes the key.
  }
}

/** Returns an encrypter for one public key. */
export function encrypterFor(recipient: string): Encrypter {
  const encrypter = new Encrypter();
  encrypter.addRecipient(recipient);
  return encrypter;
}

/** Returns a decrypter that tries each identity. Throws if one has a wrong checksum. */
export function decrypterFor(identities: readonly string[]): Decrypter {
  const decrypter = new Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  return decrypter;
}
