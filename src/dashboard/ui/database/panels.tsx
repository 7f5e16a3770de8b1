/** The side panels of the database view. @module */
import type { JSX } from "preact";
import type { DatabaseDetail } from "../../server/api/types.ts";
import { now } from "../live/model.ts";
import { displayText } from "../text/safe.ts";
import { plural, roundedDuration } from "../text/format.ts";
import { Countdown, RelativeTime } from "../timestamps.tsx";

/** Lists failed operations, if there are any. */
export function Failures({ failures }: Pick<DatabaseDetail, "failures">): JSX.Element | null {
  if (failures.length === 0) return null;
  return (
    <section class="panel failures" aria-labelledby="failures-heading">
      <h2 id="failures-heading">Failed operations</h2>
      <ul>
        {failures.map(({ operation, errorClass, message, attempts, retryAt }) => (
          <li key={operation}>
            <p>
              <code>{displayText(operation)}</code> <b>{displayText(errorClass)}</b>{" "}
              <span class="muted">
                {plural(attempts, "attempt")}, next retry <Countdown at={retryAt} />
              </span>
            </p>
            <p>{displayText(message)}</p>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Warns that the database was replaced by a new one. */
export function Replacement({ row: { replaced } }: Pick<DatabaseDetail, "row">): JSX.Element | null {
  if (replaced === undefined) return null;
  return (
    <section class="panel failures" aria-labelledby="replacement-heading">
      <h2 id="replacement-heading">Database replaced</h2>
      <p>
        <code>{displayText(replaced.providerId)}</code> went missing and was replaced by a new database{" "}
        <RelativeTime at={replaced.at} />. Its data can be recovered only from a backup.
      </p>
    </section>
  );
}

/** Shows the age and result of the last read from the provider. */
export function Cache({ cache }: Pick<DatabaseDetail, "cache">): JSX.Element {
  const age = cache.readAt === undefined ? cache.ageMs : now.value - Date.parse(cache.readAt);
  const labels = {
    present: "Database found",
    absent: "Database not found",
    none: "No cached observation",
  };
  return (
    <section class="panel cache" aria-labelledby="cache-heading">
      <h2 id="cache-heading">Last observation</h2>
      <p>
        {age === undefined ? "" : <b>{roundedDuration(age)} old</b>}{" "}
        <span class="muted">{labels[cache.kind]}</span>
      </p>
    </section>
  );
}

/** Lists the resource's identifiers and policies. */
export function Properties({ detail }: { readonly detail: DatabaseDetail }): JSX.Element {
  const { row, policies } = detail;
  const properties: readonly (readonly [string, string | undefined])[] = [
    ["Endpoint", row.endpoint],
    ["Provider ID", row.providerId],
    ["Unmanaged copies", detail.copies?.join(", ") || undefined],
    ["Class", row.className],
    ["UID", row.uid],
    ...Object.entries(policies),
  ];
  return (
    <section class="panel properties" aria-labelledby="facts-heading">
      <h2 id="facts-heading">Details</h2>
      <dl>
        {properties.map(([name, value]) =>
          value !== undefined && (
            <div key={name}>
              <dt>{displayText(name)}</dt>
              <dd>{displayText(value)}</dd>
            </div>
          )
        )}
        {row.createdAt && (
          <div>
            <dt>Created</dt>
            <dd>
              <RelativeTime at={row.createdAt} />
            </dd>
          </div>
        )}
      </dl>
      <p class="muted kubectl">
        <code>{`kubectl -n ${displayText(row.namespace)} describe edb ${displayText(row.name)}`}</code>
      </p>
    </section>
  );
}
