/** Search, filter and sort controls. Their values are stored in the URL. @module */
import type { JSX } from "preact";
import type { FleetCounts } from "../../model/responses.ts";
import { compare } from "../../model/fleet.ts";
import { Icon } from "../icons.tsx";
import { setFilter } from "../live/browser.ts";
import { displayText } from "../text/safe.ts";
import { type FleetFilter, isFiltered, type Sort, SORTS } from "../../model/query.ts";

const SORT_LABELS: Readonly<Record<Sort, string>> = {
  attention: "Problems first",
  name: "Name",
  state: "State",
  backup: "Oldest backup",
  next: "Next action",
  age: "Newest first",
};

const BACKUP_LABELS = new Map([
  ["ok", "Backed up"],
  ["problem", "Backup problem"],
  ["none", "No known backup"],
]);

/** The row of controls above the list. */
export function Filters(
  { filter, counts }: { readonly filter: FleetFilter; readonly counts: FleetCounts },
): JSX.Element {
  const set = (change: Partial<FleetFilter>) => setFilter({ ...filter, ...change });
  return (
    <form
      class="filters"
      role="search"
      aria-label="Databases"
      onSubmit={(event) => event.preventDefault()}
    >
      <label class="search">
        <span class="sr-only">Search by name, message, endpoint or ID</span>
        <Icon name="search" />
        <input
          type="search"
          placeholder="Name, message or ID"
          value={filter.q ?? ""}
          onInput={(event) => setFilter({ ...filter, q: event.currentTarget.value || undefined }, false)}
        />
      </label>
      <FilterSelect
        name="Namespace"
        all="All namespaces"
        value={filter.namespace}
        counts={counts.namespaces}
        onChange={(namespace) => set({ namespace })}
      />
      <FilterSelect
        name="State"
        all="All states"
        value={filter.state}
        counts={counts.states}
        onChange={(state) => set({ state, detail: undefined })}
      />
      <FilterSelect
        name="Reason"
        all="All reasons"
        value={filter.reason}
        counts={counts.reasons}
        onChange={(reason) => set({ reason })}
      />
      <FilterSelect
        name="Class"
        all="All classes"
        value={filter.class}
        counts={counts.classes}
        onChange={(chosen) => set({ class: chosen })}
      />
      <FilterSelect
        name="Last backup"
        all="All backups"
        value={filter.backup}
        counts={counts.backups}
        labels={BACKUP_LABELS}
        onChange={(backup) => set({ backup })}
      />
      <label class="choice">
        <span class="sr-only">Sort by</span>
        <select
          value={filter.sort ?? "attention"}
          onChange={(event) => set({ sort: SORTS.find((each) => each === event.currentTarget.value) })}
        >
          {SORTS.map((sort) => <option key={sort} value={sort}>{SORT_LABELS[sort]}</option>)}
        </select>
      </label>
      <label class="checkbox">
        <input
          type="checkbox"
          checked={filter.attention === true}
          onChange={(event) => set({ attention: event.currentTarget.checked || undefined })}
        />
        Needs attention
      </label>
      {filter.detail !== undefined && (
        <button
          type="button"
          class="tag"
          onClick={() => set({ detail: undefined })}
        >
          {displayText(filter.detail)}
          <Icon name="cross" />
          <span class="sr-only">: remove this filter</span>
        </button>
      )}
      {isFiltered(filter) && (
        <button
          type="button"
          class="quiet"
          onClick={() => setFilter({ sort: filter.sort })}
        >
          Clear filters
        </button>
      )}
    </form>
  );
}

/** Value of the "All" option. The control character prevents a collision with a real name. */
const ALL = "\u0001all";

function FilterSelect({ name, all, value, counts, labels, onChange }: {
  readonly name: string;
  readonly all: string;
  readonly value: string | undefined;
  readonly counts: Readonly<Record<string, number>>;
  readonly labels?: ReadonlyMap<string, string>;
  readonly onChange: (value: string | undefined) => void;
}): JSX.Element {
  const options = Object.entries(counts).sort(([a, m], [b, n]) => n - m || compare(a, b));
  // Keep the value from the URL selectable even if no row currently has it.
  const choices = value === undefined || options.some(([option]) => option === value)
    ? options
    : [...options, [value, 0] as const];
  return (
    <label class={value === undefined ? "choice" : "choice active"}>
      <span class="sr-only">{name}</span>
      <select
        value={value ?? ALL}
        onChange={(event) =>
          onChange(event.currentTarget.value === ALL ? undefined : event.currentTarget.value)}
      >
        <option value={ALL}>{all}</option>
        {choices.map(([option, number]) => (
          <option key={option} value={option}>
            {displayText(labels?.get(option) ?? option) || "(none)"} · {number}
          </option>
        ))}
      </select>
    </label>
  );
}
