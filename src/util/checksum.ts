/**
 * Computes checksums that detect changes.
 *
 * @module
 */
import { createHash } from "node:crypto";

/**
 * Returns the SHA-256 hash in hex. The hash is unsalted, so it is safe for long random passwords, but could
 * reveal a password that a person chose.
 */
export function checksum(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}
