/**
 * The labeled lines at the top of a status.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { nameOf } from "../cluster/resource.ts";
import { wrap } from "../terminal/wrap.ts";

/** A label and its text. Without a label, the text continues the field above. */
export type Field = readonly [label: string, text: string];

const LINE_WIDTH = 100;

/** Returns the lines of these fields, with their texts aligned and wrapped. */
export function fieldLines(fields: readonly Field[]): string[] {
  const indent = Math.max(...fields.map(([label]) => label.length)) + 3;
  return fields.flatMap(([label, text]) =>
    wrap(text, LINE_WIDTH - indent).map((line, index) => (index === 0 ? label : "").padEnd(indent) + line)
  );
}

/** Describes the resource: first what is wrong with it, and then what is not. */
export function healthFields(database: ExternalDatabase): Field[] {
  const { conditions = [], state = "Pending", observedGeneration } = database.status ?? {};
  const shown = ["Ready", "Synced", "WithinQuota", "BackedUp"].flatMap((type) =>
    conditions.filter((each) => each.type === type)
  );
  const { met = [], unmet = [] } = Object.groupBy(shown, ({ status }) => status === "True" ? "met" : "unmet");
  const fields: Field[] = [["Name:", nameOf(database)]];
  if (observedGeneration !== database.metadata.generation) {
    fields.push(["", "The operator has not seen the current spec yet. If this lasts, ask an administrator."]);
  }
  for (const { type, status, reason, message } of unmet) {
    // The database may never be created, so a pending backup would be an empty promise.
    if (reason === "BackupPending" && state === "Pending") continue;
    fields.push([`${type}:`, `${status} (${reason})`]);
    // Ready and Synced often have the same cause.
    if (!fields.some(([, text]) => text === message)) fields.push(["", message]);
  }
  const isStalled = state !== "Available" && conditions.some(({ type }) => type === "Stalled");
  fields.push(["State:", isStalled ? `${state} (stalled)` : state]);
  for (const { type } of met) if (type !== "WithinQuota") fields.push([`${type}:`, "True"]);
  return fields;
}

/** Describes the database as it was observed, or as the spec requests it until then. */
export function databaseFields({ spec, status = {} }: ExternalDatabase): Field[] {
  const { observed = {}, copiedFrom } = status;
  const size = `${observed.sizeGb ?? spec.sizeGb}Gi`;
  return [
    ...(copiedFrom?.time ? [["Copied at:", copiedFrom.time] as const] : []),
    ["Engine:", `${observed.engine ?? spec.engine} ${observed.version ?? spec.version}`],
    ["Class:", status.className ?? spec.className ?? "<default>"],
    ["Endpoint:", status.endpoint ?? "<none>"],
    observed.used === undefined ? ["Size:", size] : ["Usage:", `${observed.used} of ${size}`],
  ];
}

/** Describes the limits on connections, if there are any. */
export function connectionFields({ status: { observed } = {} }: ExternalDatabase): Field[] {
  if (observed?.connections === undefined) return [];
  const { main = "unlimited", users = {} } = observed.connections;
  const limits = Object.entries({ "<main>": main, ...users }).map(([user, limit]) => `${user} ${limit}`);
  return [["Limits:", `${limits.join(", ")} connections`]];
}
