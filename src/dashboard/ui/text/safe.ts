/**
 * Makes invisible and bidirectional characters in untrusted text visible. Preact handles HTML escaping.
 *
 * @module
 */
import { escapeUnsafe } from "../../../util/text.ts";

/** Replaces line breaks with spaces, and other unsafe characters with Unicode escapes. */
export function displayText(text: string | undefined): string {
  return text === undefined ? "" : escapeUnsafe(text.replace(/[\r\n\t]+/g, " "));
}
