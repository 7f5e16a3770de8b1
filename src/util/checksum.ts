/**
 * Computes checksums that detect changes.
 *
 * @module
 */
import { createHash } from "node:crypto";

/** Returns the SHA-256 in hex. It is unsalted, which is safe for generated passwords but not for chosen ones. */
export function checksum(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}
