/**
 * Describes the data that restores have replaced.
 *
 * @module
 */
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../api/schema.ts";
import type { TransferRecord } from "../../providers/provider.ts";
import { purgeAgeOf } from "../../resource/model/replaced.ts";
import { rfc3339 } from "../../util/clock.ts";

/** Returns `status.replaced`. */
export function replacedStatus(
  object: ExternalDatabase,
  record: TransferRecord | undefined,
): ExternalDatabaseStatus["replaced"] {
  if (!record?.replaced.length) return undefined;
  return record.replaced.map((each) => {
    const replacedAt = Date.parse(each.replacedAt);
    const age = purgeAgeOf(object, record, each);
    return {
      name: each.name,
      replacedAt: rfc3339(replacedAt),
      ...(age !== undefined && { purgeAt: rfc3339(replacedAt + age * 1_000) }),
    };
  });
}
