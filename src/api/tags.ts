/**
 * Validates the tags that resources and classes put on databases.
 *
 * @module
 */
import { escapeUnsafe } from "../util/text.ts";

/**
 * Maximum number of tags that a resource or a class can set. Both sets and the operator's own tags must fit
 * in the RDS limit of 50.
 */
const MAX_TAGS = 16;

const CHARACTERS = /^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$/u;

/** Returns whether a tag key belongs to the operator or to AWS. Case is ignored, as in IAM conditions. */
export function isReservedTag(key: string): boolean {
  return /^(db\.my\.domain\/|kubernetes\.io\/|aws:|rds:|__proto__$)/i.test(key);
}

/** Returns why a tag is malformed, if it is. */
export function tagSyntaxProblem(key: string, value: string): string | undefined {
  if (key === "" || key.length > 128 || key !== key.trim()) {
    return "must have a key of 1 to 128 characters, without spaces at either end";
  }
  if (value.length > 256) return "must have a value of at most 256 characters";
  return CHARACTERS.test(key + value) ? undefined : "can contain only letters, digits, spaces and _.:/=+-@";
}

/** Returns a message that names the first invalid entry of `spec.tags`, if there is one. */
export function tagsProblem(tags: Readonly<Record<string, string>> = {}): string | undefined {
  const entries = Object.entries(tags);
  if (entries.length > MAX_TAGS) return `spec.tags has more than ${MAX_TAGS} entries`;
  for (const [key, value] of entries) {
    const problem = isReservedTag(key) ? "has a reserved key" : tagSyntaxProblem(key, value);
    if (problem !== undefined) {
      return `spec.tags[${escapeUnsafe(JSON.stringify(key.slice(0, 80)))}] ${problem}`;
    }
  }
  return undefined;
}
