/**
 * The dashboard's state, as signals. Views read them, and `browser.ts` updates them.
 *
 * @module
 */
import { computed, signal } from "@preact/signals";
import type { Diagram } from "../../chart/diagram.ts";
import type { DatabaseDetail, FleetRow, FleetSummary, KeptRow, OrphanRow } from "../../server/api/types.ts";
import type { FleetFilter } from "../fleet/query.ts";
import { countBy, displayedReason, parseFilter, selectRows } from "../fleet/query.ts";
import type { Route } from "../route.ts";
import type { Connection } from "./feed.ts";

/** The state of a request. */
export type Loaded<T> =
  | { readonly state: "loading" }
  | { readonly state: "loaded"; readonly value: T }
  | { readonly state: "failed"; readonly error: string };

/** The current time in Unix milliseconds, updated every second. */
export const now = signal(0);
/** The current route. */
export const route = signal<Route>({ view: "fleet" });
/** The URL's query string, including the `?`. */
export const search = signal("");
/** The state of the connection to the operator. */
export const connection = signal<Connection>({ state: "connecting" });
/** All rows, or undefined until the first snapshot arrives. */
export const rows = signal<readonly FleetRow[] | undefined>(undefined);
/** Aggregate counts for all resources. */
export const summary = signal<FleetSummary | undefined>(undefined);
/** The selected resource. Undefined while loading, and null if it does not exist. */
export const database = signal<DatabaseDetail | null | undefined>(undefined);
/** The statechart's diagrams, starting with the overview. */
export const chart = signal<Loaded<readonly Diagram[]>>({ state: "loading" });
/** Databases whose resource no longer exists. */
export const orphans = signal<readonly OrphanRow[]>([]);
/** The recoverable and retained databases. Loaded only for the view of classes. */
export const kept = signal<Loaded<readonly KeptRow[]>>({ state: "loading" });
/** The text of the live region for screen readers. */
export const announcement = signal("");

/** The filter parsed from the URL. */
export const filter = computed<FleetFilter>(() => parseFilter(search.value));
/** The rows that match the filter. */
export const selected = computed(() => selectRows(rows.value ?? [], filter.value));
/** Row counts by namespace. */
export const namespaces = computed(() => countBy(rows.value ?? [], (row) => row.namespace));
/** Row counts by reason. */
export const reasons = computed(() => countBy(rows.value ?? [], displayedReason));
/** Row counts by class. */
export const classes = computed(() => countBy(rows.value ?? [], (row) => row.className ?? ""));
