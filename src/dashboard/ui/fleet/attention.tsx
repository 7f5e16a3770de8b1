/** The panel that lists resources needing attention, replaced databases and orphans. @module */
import type { JSX } from "preact";
import type { FleetRow, FleetSummary, OrphanRow } from "../../server/api/types.ts";
import { rowCondition } from "../../server/fleet.ts";
import { stateColorClass } from "../state_color.ts";
import { Icon } from "../icons.tsx";
import { Link } from "../link.tsx";
import { helpFor } from "../reasons/help.tsx";
import { databasePath, reasonPath } from "../route.ts";
import { displayText } from "../text/safe.ts";
import { plural } from "../text/format.ts";
import { RelativeTime } from "../timestamps.tsx";
import { displayedReason, formatFilter } from "./query.ts";

/** Maximum number of resources listed per reason. */
const MAX_ROWS_PER_REASON = 2;
const MAX_REASONS = 6;

/** Props of {@linkcode Attention}. */
export interface AttentionProps {
  readonly rows: readonly FleetRow[];
  readonly orphans: readonly OrphanRow[];
  readonly summary: FleetSummary;
}

/** Groups the resources that need manual intervention by reason. */
export function Attention({ rows, orphans, summary }: AttentionProps): JSX.Element {
  const waiting = rows.filter((row) => row.attention);
  const reasons = [...Map.groupBy(waiting, displayedReason)].sort(([, a], [, b]) => b.length - a.length);
  const total = waiting.length;
  const orphanCount = Math.max(orphans.length, summary.orphans);
  const replaced = rows.filter((row) => row.replaced);
  if (total === 0 && orphanCount === 0 && replaced.length === 0) {
    return (
      <section class="panel attention healthy" aria-labelledby="attention-heading">
        <h2 id="attention-heading">
          <Icon name="check" />
          No action needed
        </h2>
        <p class="muted">No database requires manual intervention.</p>
      </section>
    );
  }
  return (
    <section class="panel attention" aria-labelledby="attention-heading">
      <h2 id="attention-heading">
        <Icon name="warning" />
        {total > 0
          ? `${plural(total, "database")} ${total === 1 ? "needs" : "need"} attention`
          : replaced.length > 0
          ? `${plural(replaced.length, "database")} replaced`
          : "Orphaned databases need attention"}
      </h2>
      <div class="reason-groups">
        {replaced.length > 0 && <Replaced rows={replaced} />}
        {reasons.slice(0, MAX_REASONS).map(([reason, group]) => (
          <article key={reason}>
            <h3>
              <Link href={`/${formatFilter({ reason, attention: true })}`}>{displayText(reason)}</Link>
              <span class="number">{group.length}</span>
            </h3>
            <ul>
              {group.slice(0, MAX_ROWS_PER_REASON).map((row) => (
                <li key={row.uid}>
                  <Link
                    href={databasePath(row.namespace, row.name)}
                    class={`resource-link ${stateColorClass(row.state)}`}
                  >
                    <i class="dot" aria-hidden="true" />
                    {displayText(row.namespace)}/{displayText(row.name)}
                  </Link>
                  <p class="muted clip">{displayText(rowCondition(row).message)}</p>
                </li>
              ))}
            </ul>
            <p class="more-links">
              {helpFor(reason) && (
                <Link href={reasonPath(reason)} label={`${reason}: what to do`}>What to do</Link>
              )}
              {group.length > MAX_ROWS_PER_REASON && (
                <Link href={`/${formatFilter({ reason, attention: true })}`}>
                  View all {group.length}
                </Link>
              )}
            </p>
          </article>
        ))}
        {orphanCount > 0 && <Orphans orphans={orphans} total={orphanCount} />}
      </div>
    </section>
  );
}

function Replaced({ rows }: Pick<AttentionProps, "rows">): JSX.Element {
  const newestFirst = rows.toSorted((a, b) => b.replaced!.at.localeCompare(a.replaced!.at));
  return (
    <article>
      <h3>
        <span class="group-title">Replaced</span>
        <span class="number">{rows.length}</span>
      </h3>
      <p class="muted">These databases went missing and were replaced by new ones, without their data.</p>
      <details open={rows.length <= MAX_ROWS_PER_REASON}>
        <summary>Resources</summary>
        <ul>
          {newestFirst.slice(0, 200).map(({ uid, namespace, name, replaced }) => (
            <li key={uid}>
              <Link href={databasePath(namespace, name)}>{displayText(namespace)}/{displayText(name)}</Link>
              <p class="muted">
                <RelativeTime at={replaced!.at} />
              </p>
            </li>
          ))}
        </ul>
      </details>
    </article>
  );
}

function Orphans(
  { orphans, total }: { readonly orphans: readonly OrphanRow[]; readonly total: number },
): JSX.Element {
  return (
    <article>
      <h3>
        <span class="group-title">
          <Icon name="database" />
          Orphans
        </span>
        <span class="number">{total}</span>
      </h3>
      <p class="muted">
        These databases no longer have a resource, and the operator never deletes them. Delete them at the
        provider, or adopt them with <code>spec.providerId</code>.
      </p>
      <details>
        <summary>Databases</summary>
        <ul>
          {orphans.slice(0, 200).map((each) => (
            <li key={each.providerId}>
              <code>{displayText(each.providerId)}</code>
              <p class="muted">
                {`${displayText(each.engine)} ${displayText(each.version)}, ${each.sizeGb} GiB, ${
                  displayText(each.state)
                }; created for ${displayText(each.namespace)}/${displayText(each.name)}`}
              </p>
            </li>
          ))}
        </ul>
      </details>
    </article>
  );
}
