/**
 * Reads and writes the tags of RDS instances.
 *
 * "User tags" are the tags specified in an ExternalDatabase or its class. RDS does not record who set a tag,
 * so the operator lists the keys of the user tags in one extra tag. It can then remove a user tag that is no
 * longer specified without touching tags that other tools set.
 *
 * @module
 */
import { AddTagsToResourceCommand, RemoveTagsFromResourceCommand, type Tag } from "@aws-sdk/client-rds";
import { TAG } from "../../api/constants.ts";
import { isReservedTag, tagSyntaxProblem } from "../../api/tags.ts";
import { checksum } from "../../util/checksum.ts";
import { printable } from "../classify.ts";
import { InvalidResponseError } from "../response_body.ts";
import { patched, ProviderError, type TagPatch } from "../provider.ts";
import type { Call } from "../aws/call.ts";
import type { AwsClients } from "./clients.ts";

type Tags = Readonly<Record<string, string>>;

/** RDS refuses tag keys and values with these prefixes. See `Tag` in the API reference. */
const RESERVED = /^(aws|rds):/i;

/** Encodes the name of an automated snapshot, which starts with `rds:`. No snapshot name contains a slash. */
const SNAPSHOT_PREFIX = "snapshot/";
/** The origin of a copy has the same prefix if its source is in the namespace `snapshot`. */
const ENCODED = /^snapshot\/(?=(aws|rds):)/i;

function encoded(key: string, value: string): string {
  return key === TAG.restoredFrom && RESERVED.test(value) ? SNAPSHOT_PREFIX + value : value;
}

/**
 * Returns the tags of an instance. Throws if `TagList` is missing. RDS returns an empty list for an untagged
 * instance, so a missing list means that the response is incomplete.
 */
export function tagsOf({ TagList }: { readonly TagList?: readonly Tag[] | undefined }): Tags {
  if (TagList === undefined) throw new InvalidResponseError("TagList is missing");
  return Object.fromEntries(
    TagList.flatMap(({ Key, Value = "" }) =>
      Key === undefined ? [] : [[Key, Key === TAG.restoredFrom ? Value.replace(ENCODED, "") : Value]]
    ),
  );
}

/** Converts tags to the format of RDS requests. */
export function tagListOf(tags: Tags): Tag[] {
  return Object.entries(tags).map(([Key, Value]) => ({ Key, Value: encoded(Key, Value) }));
}

/** Throws a `rejected` error if RDS would refuse one of the tags. */
export function requireValidTags(tags: TagPatch): void {
  for (const [key, value] of Object.entries(tags)) {
    if (value === null) continue;
    const problem = RESERVED.test(key) || RESERVED.test(encoded(key, value))
      ? 'a key or value cannot start with "aws:" or "rds:"'
      : tagSyntaxProblem(key, value);
    if (problem === undefined) continue;
    throw new ProviderError("rejected", printable(`the tag "${key}" is invalid: ${problem}`), {
      code: "InvalidTag",
    });
  }
}

const OPERATOR_KEYS: readonly string[] = Object.values(TAG);

/**
 * Returns the extra tags for a request that restores a snapshot or an instance, including one that marks the restore as
 * unfinished.
 *
 * The new instance can inherit operator tags from its origin, such as `retained`, that describe the old
 * database. A restore request cannot remove tags, so these are overwritten with empty values.
 */
export function restoreTags(inherited: Tags): Tags {
  const blanks = OPERATOR_KEYS.filter((key) => key in inherited).map((key) => [key, ""]);
  return { ...Object.fromEntries(blanks), [TAG.restoring]: "true" };
}

/** Drops the operator's tags that {@linkcode restoreTags} made blank. */
export function withoutBlanks(tags: Tags): Tags {
  return Object.fromEntries(
    Object.entries(tags).filter(([key, value]) => value !== "" || !OPERATOR_KEYS.includes(key)),
  );
}

/**
 * The value of the `restoring` tag once the instance has its own password. The settings that a restore cannot
 * set come next.
 */
export const RESTORING_SETTINGS = "settings";

/** Returns the patch that removes the tags that {@linkcode restoreTags} added, once the password is set. */
export function restoredPatch(current: Tags, settingsRemain: boolean): TagPatch {
  const blanks = OPERATOR_KEYS.filter((key) => current[key] === "").map((key) => [key, null]);
  return { ...Object.fromEntries(blanks), [TAG.restoring]: settingsRemain ? RESTORING_SETTINGS : null };
}

/** Hashes a text to 7 characters, so that a list of 32 fits in the 256 characters of a tag value. */
export function digest(key: string): string {
  return checksum(key).slice(0, 7);
}

/** Returns the tags of an instance that were set from the resource or its class (user tags). */
export function userTagsOf(tags: Tags): Tags {
  const listed = tags[TAG.userTags]?.split(" ");
  if (listed === undefined) return {};
  return Object.fromEntries(
    Object.entries(tags).filter(([key]) => !isReservedTag(key) && listed.includes(digest(key))),
  );
}

/** Returns user tags together with the tag that lists their keys. */
export function withKeyList(userTags: Tags = {}): Tags {
  const keys = Object.keys(userTags);
  return keys.length === 0 ? {} : { ...userTags, [TAG.userTags]: keys.map(digest).sort().join(" ") };
}

/**
 * Returns two patches that, applied in order, replace an instance's user tags. The first removes obsolete
 * tags. The second sets the desired tags and updates the tag that lists their keys. If the list were updated
 * first, a crash in between would leave obsolete tags that the operator no longer recognizes as its own.
 */
export function userTagPatches(current: Tags, desired: Tags): readonly TagPatch[] {
  const obsolete = Object.keys(userTagsOf(current)).filter((key) => !Object.hasOwn(desired, key));
  return [
    Object.fromEntries(obsolete.map((key) => [key, null])),
    { [TAG.userTags]: null, ...withKeyList(desired) },
  ];
}

/** Adds and then removes tags, skipping those that need no change. Returns the resulting tags. */
export async function patchTags(
  clients: AwsClients,
  call: Call,
  arn: string,
  current: Tags,
  patch: TagPatch,
): Promise<Tags> {
  const next = patched(current, patch);
  const added = Object.entries(next).filter(([key, value]) => current[key] !== value);
  if (added.length > 0) {
    const Tags = tagListOf(Object.fromEntries(added));
    const command = new AddTagsToResourceCommand({ ResourceName: arn, Tags });
    await clients.rds(call, (client, options) => client.send(command, options));
  }
  const TagKeys = Object.keys(current).filter((key) => patch[key] === null);
  if (TagKeys.length > 0) {
    const command = new RemoveTagsFromResourceCommand({ ResourceName: arn, TagKeys });
    await clients.rds(call, (client, options) => client.send(command, options));
  }
  return next;
}
