/** The overview: counts by health, problems and the database list. @module */
import type { JSX } from "preact";
import { RecoverableList } from "../database/recoverable.tsx";
import { filter, overview } from "../live/model.ts";
import { plural } from "../text/format.ts";
import { Attention } from "./attention.tsx";
import { Filters } from "./filters.tsx";
import { isFiltered } from "../../model/query.ts";
import { HealthTiles } from "./health_tiles.tsx";
import { Table } from "./table.tsx";

/** The view at `/`. */
export function FleetView(): JSX.Element {
  const { value } = overview;
  // The heading is the same element before and after loading, so that it keeps the focus.
  return (
    <>
      <div class="view-header" aria-busy={value === undefined}>
        <h1 tabIndex={-1}>{value ? plural(value.summary.total, "database") : "Databases"}</h1>
        {value
          ? <HealthTiles counts={value.summary.health} filter={filter.value} />
          : <p class="muted">Loading…</p>}
      </div>
      {value && <Attention overview={value} />}
      {value && (
        <section class="list" aria-labelledby="list-heading">
          <h2 id="list-heading" class="sr-only">All databases</h2>
          <Filters filter={filter.value} counts={value.summary} />
          <p class="match-count muted" role="status">
            {isFiltered(filter.value) &&
              `Showing ${value.list.total} of ${plural(value.summary.total, "database")}`}
          </p>
          <RecoverableList {...value.recoverable} />
          <Table list={value.list} />
        </section>
      )}
    </>
  );
}
