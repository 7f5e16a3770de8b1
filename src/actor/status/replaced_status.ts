/**
 * Describes the data that restores have replaced.
 *
 * @module
 */
import type { ListedPoint } from "../../api/point_schema.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { TransferRecord } from "../../providers/provider.ts";
import { factsWhenReady, replacedExpiry } from "../../resource/model/replaced.ts";
import { rfc3339 } from "../../util/clock.ts";

/** Returns the restore points on the database's own server. */
export function replacedStatus(
  object: ExternalDatabase,
  record: TransferRecord | undefined,
): ListedPoint[] {
  if (record === undefined) return [];
  return record.replaced.map((each) => {
    const { expiresAt } = replacedExpiry(record, each, factsWhenReady(object));
    return {
      name: each.point,
      kind: "Replaced",
      dataTime: rfc3339(Date.parse(each.replacedAt)),
      ...(expiresAt !== undefined && { expiresAt: rfc3339(expiresAt) }),
    };
  });
}
