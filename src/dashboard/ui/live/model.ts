/**
 * The dashboard's state, as signals. Views read them, and `browser.ts` updates them.
 *
 * @module
 */
import { computed, signal } from "@preact/signals";
import type { Diagram } from "../../chart/diagram.ts";
import type { HistoryAnswer } from "../../../actor/history/types.ts";
import type { DatabaseDetail, FleetOverview, FleetSummary, KeptGroup } from "../../model/responses.ts";
import type { KeptRow } from "../../model/fleet.ts";
import { type FleetFilter, parseFilter } from "../../model/query.ts";
import type { Route } from "../route.ts";
import type { Connection } from "./poller.ts";

/** The current time in Unix milliseconds, updated every second. */
export const now = signal(0);
/** The current route. */
export const route = signal<Route>({ view: "fleet" });
/** The URL's query string, including the `?`. */
export const search = signal("");
/** The state of the connection to the operator. */
export const connection = signal<Connection>({ state: "connecting" });
/** The problems and one page of rows. Undefined until the list has been opened. */
export const overview = signal<FleetOverview | undefined>(undefined);
/** Aggregate counts for all resources. */
export const summary = signal<FleetSummary | undefined>(undefined);
/** The selected resource. Undefined while loading, and null if it does not exist. */
export const database = signal<DatabaseDetail | null | undefined>(undefined);
/** The history of the selected resource, if it was deleted. */
export const finalHistory = signal<HistoryAnswer | null>(null);
/** The locked databases of the selected resource, if it was deleted. */
export const recoverable = signal<readonly KeptRow[]>([]);
/** The statechart's diagrams, starting with the overview. Undefined while loading. */
export const chart = signal<readonly Diagram[] | undefined>(undefined);
/** The locked and retained databases. Loaded only for the view of classes. */
export const kept = signal<readonly KeptGroup[] | undefined>(undefined);
/** The text of the live region for screen readers. */
export const announcement = signal("");

/** The filter parsed from the URL. */
export const filter = computed<FleetFilter>(() => parseFilter(search.value));

/** Set while the page cannot reach the operator, or the operator the cluster. `ageMs` is the age of the data. */
export const outage = computed(() => {
  const watch = summary.value?.watchOutage;
  const watchAgeMs = watch ? now.value - Date.parse(watch.lastContactAt) : 0;
  if (connection.value.state === "lost") {
    const { error, since } = connection.value;
    return { cause: `Cannot reach the operator: ${error}`, ageMs: Math.max(watchAgeMs, now.value - since) };
  }
  return watch && { cause: `The operator cannot see the cluster: ${watch.cause}`, ageMs: watchAgeMs };
});
