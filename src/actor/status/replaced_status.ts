/**
 * Describes the data that restores have replaced.
 *
 * @module
 */
import type { ListedPoint } from "../../api/point_schema.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { TransferRecord } from "../../providers/provider.ts";
import { purgeAgeOf } from "../../resource/model/replaced.ts";
import { rfc3339 } from "../../util/clock.ts";

/** Returns the restore points on the database's own server. */
export function replacedStatus(
  object: ExternalDatabase,
  record: TransferRecord | undefined,
): ListedPoint[] {
  if (record === undefined) return [];
  return record.replaced.map((each) => {
    const replacedAt = Date.parse(each.replacedAt);
    const age = purgeAgeOf(object, record, each);
    return {
      name: each.point,
      kind: "Replaced",
      dataTime: rfc3339(replacedAt),
      ...(age !== undefined && { expiresAt: rfc3339(replacedAt + age * 1_000) }),
    };
  });
}
