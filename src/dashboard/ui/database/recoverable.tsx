/** Shows deleted databases that can still be undeleted. @module */
import type { JSX } from "preact";
import { API_VERSION, KIND } from "../../../api/constants.ts";
import { safeJson } from "../../../util/text.ts";
import type { Excerpt } from "../../model/responses.ts";
import type { KeptRow } from "../../model/fleet.ts";
import { Link } from "../link.tsx";
import { now } from "../live/model.ts";
import { LongList } from "../long_list.tsx";
import { Command } from "../reasons/help.tsx";
import { databasePath } from "../route.ts";
import { relative } from "../text/format.ts";
import { displayText } from "../text/safe.ts";

/** Links to the page of each database. */
export function RecoverableList({ total, items }: Excerpt<KeptRow>): JSX.Element | null {
  if (total === 0) return null;
  return (
    <section class="panel recoverable" aria-labelledby="recoverable-heading">
      <h2 id="recoverable-heading">Deleted, but not yet purged</h2>
      <LongList items={items} total={total} all={<a href="/api/recoverable">Show all as JSON</a>} first={3}>
        {(row) => (
          <li key={row.providerId}>
            <Link href={databasePath(row.namespace, row.name)}>
              {displayText(`${row.namespace}/${row.name}`)}
            </Link>
            <span class="muted">{deadlineText(row)}</span>
          </li>
        )}
      </LongList>
    </section>
  );
}

/** Says how to get back each of the databases that deleted resources with one name left. */
export function Undo({ rows }: { readonly rows: readonly KeptRow[] }): JSX.Element {
  return (
    <>
      {rows.map((row) => (
        <section key={row.providerId} class="panel recoverable tone-warning">
          <h2>{deadlineText(row)}</h2>
          <p>
            The resource was deleted, but its data is kept. To get it back, apply the original manifest again.
            This one works too, but lacks additional users and other settings:
          </p>
          <Command text={manifestOf(row, rows.length > 1)} />
          {row.purgeBlocked && <p class="warning">{displayText(row.purgeBlocked)}</p>}
        </section>
      ))}
    </>
  );
}

function deadlineText({ purgeAt = "" }: KeptRow): string {
  return Date.parse(purgeAt) > now.value
    ? `Can be undeleted until ${displayText(purgeAt)} (${relative(purgeAt, now.value)})`
    : "Can be undeleted until its purge, which is due";
}

/** Values are quoted, so that a provider's text cannot add fields. Only an ID selects one of several databases. */
function manifestOf(row: KeptRow, byId: boolean): string {
  const { name, namespace, class: className, engine, version, sizeGb, providerId } = row;
  const fields = (values: object) =>
    Object.entries(values).map(([key, value]) => `  ${key}: ${safeJson(value)}`);
  return [
    `apiVersion: ${API_VERSION}`,
    `kind: ${KIND}`,
    "metadata:",
    ...fields({ name, namespace }),
    "spec:",
    ...fields({ className, engine, version, sizeGb, ...(byId && { providerId }) }),
  ].join("\n");
}
