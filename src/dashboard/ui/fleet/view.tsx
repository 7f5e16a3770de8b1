/** The overview: counts by state, problems and the database list. @module */
import type { JSX } from "preact";
import { filter, orphans, rows, selected, summary } from "../live/model.ts";
import { plural } from "../text/format.ts";
import { Attention } from "./attention.tsx";
import { Filters } from "./filters.tsx";
import { isFiltered } from "./query.ts";
import { States } from "./states.tsx";
import { Table } from "./table.tsx";

/** The view at `/`. */
export function FleetView(): JSX.Element {
  const all = rows.value;
  const totals = summary.value;
  if (all === undefined || totals === undefined) {
    return (
      <section class="empty" aria-busy="true">
        <h1 tabIndex={-1}>Databases</h1>
        <p class="muted">Loading…</p>
      </section>
    );
  }
  const matching = selected.value;
  return (
    <>
      <div class="view-header">
        <h1 tabIndex={-1}>{plural(all.length, "database")}</h1>
        <States rows={all} filter={filter.value} />
      </div>
      <Attention rows={all} orphans={orphans.value} summary={totals} />
      <section class="list" aria-labelledby="list-heading">
        <h2 id="list-heading" class="sr-only">All databases</h2>
        <Filters filter={filter.value} />
        <p class="match-count muted" role="status">
          {isFiltered(filter.value) ? `Showing ${matching.length} of ${plural(all.length, "database")}` : ""}
        </p>
        <Table rows={matching} />
      </section>
    </>
  );
}
