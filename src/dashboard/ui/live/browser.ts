/**
 * Connects the dashboard's state to the browser's URL, timers and network.
 *
 * @module
 */
import { systemClock } from "../../../util/clock.ts";
import { systemRandom } from "../../../util/random.ts";
import type { Diagram } from "../../chart/diagram.ts";
import type { HistoryAnswer } from "../../../actor/history/types.ts";
import type { ClassesOverview, DatabaseDetail, FleetOverview, FleetSummary } from "../../model/responses.ts";
import type { KeptRow } from "../../model/fleet.ts";
import { type FleetFilter, formatFilter } from "../../model/query.ts";
import { databasePath, parseRoute } from "../route.ts";
import * as model from "./model.ts";
import { Poller } from "./poller.ts";

/** Request timeout in milliseconds. */
const REQUEST_TIMEOUT_MS = 10_000;

const poller = new Poller({
  clock: systemClock,
  random: systemRandom,
  poll: loadView,
  onConnection: (connection) => model.connection.value = connection,
});
/** The index of the first row to load for the list. */
let offset = 0;

/** Starts routing and polling. Call it once. */
export function start(): void {
  model.now.value = Date.now();
  setInterval(() => model.now.value = Date.now(), 1_000);
  addEventListener("popstate", syncRoute);
  document.addEventListener("visibilitychange", syncVisibility);
  syncRoute();
  syncVisibility();
}

/** Navigates to a dashboard path and moves the focus to the new view's heading. */
export function navigate(path: string): void {
  const url = new URL(path, location.href);
  if (url.pathname === location.pathname && url.search === location.search) return;
  const moved = url.pathname !== location.pathname;
  history.pushState(null, "", url);
  syncRoute();
  if (moved) {
    scrollTo({ top: 0 });
    requestAnimationFrame(() => document.querySelector<HTMLElement>("#view h1")?.focus());
  }
}

/** Applies a filter. Pass `addToHistory = false` while typing, to avoid a history entry per keystroke. */
export function setFilter(filter: FleetFilter, addToHistory = true): void {
  const url = `${location.pathname}${formatFilter(filter)}`;
  if (addToHistory) history.pushState(null, "", url);
  else history.replaceState(null, "", url);
  syncRoute();
}

/** Loads the page of the list that starts at this row, now and in later polls. */
export function setOffset(row: number): void {
  if (row === offset) return;
  offset = row;
  poller.refresh();
}

function syncVisibility(): void {
  poller.setPaused(document.visibilityState === "hidden");
}

function syncRoute(): void {
  const route = parseRoute(location.pathname);
  model.search.value = location.search;
  if (JSON.stringify(route) !== JSON.stringify(model.route.value)) {
    model.database.value = undefined;
    model.finalHistory.value = null;
    model.route.value = route;
  }
  poller.refresh();
}

async function loadView(): Promise<void> {
  const route = model.route.value;
  if (route.view === "fleet") {
    const query = new URLSearchParams(formatFilter(model.filter.value));
    query.set("offset", String(offset));
    const overview = await getJson<FleetOverview>(`/api/fleet?${query}`);
    model.summary.value = overview.summary;
    model.overview.value = overview;
  } else if (route.view === "classes") {
    const { summary, kept } = await getJson<ClassesOverview>("/api/classes");
    model.summary.value = summary;
    model.kept.value = kept;
  } else {
    model.summary.value = await getJson<FleetSummary>("/api/summary");
  }
  if (route.view === "chart" || route.view === "database") {
    model.chart.value ??= await getJson<Diagram[]>("/assets/diagrams.json");
  }
  if (route.view === "database" && model.summary.value.phase === "leading") {
    const path = `/api${databasePath(route.namespace, route.name)}`;
    const detail = await findJson<DatabaseDetail>(path);
    const finalHistory = detail === null ? await findJson<HistoryAnswer>(`${path}/history`) : null;
    const recoverable = detail === null ? await findRecoverable(route.namespace, route.name) : [];
    if (route !== model.route.value) return; // The user has opened another view in the meantime.
    model.recoverable.value = recoverable;
    model.database.value = detail;
    // The resource can have been created between the two requests.
    model.finalHistory.value = finalHistory?.goneAt ? finalHistory : null;
  }
}

async function findRecoverable(namespace: string, name: string): Promise<KeptRow[]> {
  const { items } = await getJson<{ items: KeptRow[] }>(
    `/api/recoverable${formatFilter({ namespace, q: name })}`,
  );
  return items.filter((row) => row.name === name);
}

/** Throws unless the request succeeds. */
async function getJson<T>(path: string): Promise<T> {
  const body = await findJson<T>(path);
  if (body === null) throw new Error(`${new URL(path, location.href)} returned HTTP 404`);
  return body;
}

/** Like {@linkcode getJson}, but returns null for "not found". */
async function findJson<T>(path: string): Promise<T | null> {
  const response = await fetch(path, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
  if (response.status === 404) return null;
  if (!response.ok) throw new Error(`${response.url} returned HTTP ${response.status}`);
  return await response.json();
}
