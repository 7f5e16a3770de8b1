/**
 * Validates the tags that resources and classes put on databases.
 *
 * @module
 */
import { matching, notMatching, stringMap, text } from "./rules.ts";

/**
 * Maximum number of tags that a resource or a class can set. Both sets and the operator's own tags must fit
 * in the RDS limit of 50.
 */
const MAX_TAGS = 16;

/** Case is ignored, as in IAM conditions. */
const RESERVED = /^(db\.my\.domain\/|kubernetes\.io\/|aws:|rds:|__proto__$)/i;

const KEY = matching(
  /^[\p{L}\p{N}_.:/=+@-]([\p{L}\p{Z}\p{N}_.:/=+@-]{0,126}[\p{L}\p{N}_.:/=+@-])?$/u,
  "a key must have 1 to 128 letters, digits, inner spaces and _.:/=+-@, such as cost-center",
);
const VALUE = matching(
  /^[\p{L}\p{Z}\p{N}_.:/=+@-]{0,256}$/u,
  "a value must have at most 256 letters, digits, spaces and _.:/=+-@, such as Team A",
);

/** Schema of `spec.tags`. */
export const tagsSchema = stringMap({
  maxEntries: MAX_TAGS,
  keys: [
    notMatching(RESERVED, "keys that start with db.my.domain/, kubernetes.io/, aws: or rds: are reserved"),
    KEY,
  ],
  values: text(256, VALUE),
});

/** Returns whether a tag key belongs to the operator or to AWS. */
export function isReservedTag(key: string): boolean {
  return RESERVED.test(key);
}

/** Returns why a tag is malformed, if it is. */
export function tagSyntaxProblem(key: string, value: string): string | undefined {
  if (!KEY.holds(key)) return KEY.message;
  return VALUE.holds(value) ? undefined : VALUE.message;
}
