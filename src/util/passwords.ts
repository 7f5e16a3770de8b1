/**
 * Generates passwords and password revision IDs from an injectable source of random bytes, and checks chosen
 * passwords.
 *
 * @module
 */

/** A source of unpredictable bytes. */
export interface Entropy {
  /** Returns `n` random bytes. */
  bytes(n: number): Uint8Array;
}

/** The platform's cryptographic source. */
export const systemEntropy: Entropy = { bytes: (n) => crypto.getRandomValues(new Uint8Array(n)) };

/** These characters need no escaping in URLs, shells or SQL. */
const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
/** A password of this length has 190 bits of entropy and fits the RDS limit of 41 characters. */
const PASSWORD_LENGTH = 32;
/** The longest password that Oracle accepts. */
const ORACLE_PASSWORD_LENGTH = 30;
/** Long enough that two revision IDs of one database will not collide. */
const REVISION_LENGTH = 12;

/** Returns a password of random letters and digits that the engine accepts. */
export function newPassword(entropy: Entropy, engine = ""): string {
  return text(entropy, /oracle/i.test(engine) ? ORACLE_PASSWORD_LENGTH : PASSWORD_LENGTH);
}

/**
 * Returns true if the password has only printable ASCII characters. Clients differ in how they normalize
 * other characters (SASLprep), so such a password might not work in every client.
 */
export function isUsablePassword(password: string): boolean {
  return /^[\x20-\x7e]{1,255}$/.test(password);
}

/** The error message for a password that {@linkcode isUsablePassword} rejects. */
export const UNUSABLE_PASSWORD = "the password must be 1 to 255 printable ASCII characters";

/** Returns a random ID that identifies a password without revealing it. */
export function newRevision(entropy: Entropy): string {
  return text(entropy, REVISION_LENGTH);
}

function text(entropy: Entropy, length: number): string {
  let result = "";
  while (result.length < length) {
    for (const byte of entropy.bytes(length)) {
      // Six bits give 64 values, but the alphabet has 62 characters. Skip the other two values, so that all
      // characters are equally likely.
      const char = ALPHABET[byte & 63];
      if (char !== undefined && result.length < length) result += char;
    }
  }
  return result;
}
