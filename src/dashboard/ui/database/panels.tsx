/** The side panels of the database view. @module */
import type { JSX } from "preact";
import type { DatabaseDetail, Excerpt } from "../../model/responses.ts";
import type { FleetRow } from "../../model/fleet.ts";
import { Link } from "../link.tsx";
import { now } from "../live/model.ts";
import type { ResourceName } from "../reasons/help.tsx";
import { databasePath } from "../route.ts";
import { displayText } from "../text/safe.ts";
import { plural, relative } from "../text/format.ts";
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
export function Replacement(
  { row: { replaced }, restorePoints }: Pick<DatabaseDetail, "row" | "restorePoints">,
): JSX.Element | null {
  if (replaced === undefined) return null;
  return (
    <section class="panel failures" aria-labelledby="replacement-heading">
      <h2 id="replacement-heading">Database replaced</h2>
      <p>
        <code>{displayText(replaced.providerId)}</code> went missing and was replaced by a new database{" "}
        <RelativeTime at={replaced.at} />. Its data can be recovered only from{" "}
        {restorePoints?.total ? "a restore point or a backup" : "a backup"}.
      </p>
    </section>
  );
}

/** Lists the connection Secrets, if there are any. */
export function Secrets({ secrets }: Pick<DatabaseDetail, "secrets">): JSX.Element | null {
  if (secrets.length === 0) return null;
  return (
    <section class="panel secrets" aria-labelledby="secrets-heading">
      <h2 id="secrets-heading">Connection Secrets</h2>
      <ul class="long-list">
        {secrets.map(({ name, user, access }) => (
          <li key={name}>
            <code>{displayText(name)}</code>
            <span class="muted">{displayText(`${user ?? "Main user"} (${access})`)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Links to the page of a database. */
export function DatabaseLink({ namespace, name }: ResourceName): JSX.Element {
  return <Link href={databasePath(namespace, name)}>{displayText(`${namespace}/${name}`)}</Link>;
}

/** Lists the database's copies in other namespaces, if there are any. */
export function Copies({ total, items }: Excerpt<FleetRow>): JSX.Element | null {
  if (total === 0) return null;
  return (
    <section class="panel copies" aria-labelledby="copies-heading">
      <h2 id="copies-heading">Copies in other namespaces</h2>
      <ul class="long-list">
        {items.map((row) => (
          <li key={row.uid}>
            <DatabaseLink {...row} />
            <span class="muted">
              created <RelativeTime at={row.createdAt} />
            </span>
          </li>
        ))}
        {total > items.length && <li class="muted">and {total - items.length} more</li>}
      </ul>
    </section>
  );
}

/** Lists the resource's identifiers and policies. */
export function Properties({ detail }: { readonly detail: DatabaseDetail }): JSX.Element {
  const { row, policies } = detail;
  const properties: readonly (readonly [string, string | undefined])[] = [
    ["Created", row.createdAt && relative(row.createdAt, now.value)],
    ["Provider ID", row.providerId],
    ["Unmanaged copies", detail.copies?.join(", ") || undefined],
    ["UID", row.uid],
    ...Object.entries(policies),
  ];
  return (
    <section class="panel properties" aria-labelledby="facts-heading">
      <h2 id="facts-heading">Details</h2>
      <p>{displayText(detail.deletion)}</p>
      <dl>
        {properties.map(([name, value]) =>
          value !== undefined && (
            <div key={name}>
              <dt>{displayText(name)}</dt>
              <dd>{displayText(value)}</dd>
            </div>
          )
        )}
      </dl>
      <p class="muted kubectl">
        <code>{`kubectl -n ${displayText(row.namespace)} describe edb ${displayText(row.name)}`}</code>
      </p>
    </section>
  );
}
