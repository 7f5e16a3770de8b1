/**
 * Connects the dashboard's state to the browser's URL, timers and network.
 *
 * @module
 */
import { messageOf } from "../../../util/text.ts";
import { formatFilter } from "../fleet/query.ts";
import type { FleetFilter } from "../fleet/query.ts";
import { parseRoute } from "../route.ts";
import type { Diagram } from "../../chart/diagram.ts";
import type { KeptRow, OrphanRow } from "../../server/api/types.ts";
import { Feed } from "./feed.ts";
import * as model from "./model.ts";
import { NameOrder } from "./order.ts";
import { PausableInterval } from "./interval.ts";

/** Request timeout in milliseconds. */
const REQUEST_TIMEOUT_MS = 20_000;
/** How often to fetch the databases that have no resource. The event stream omits them. */
const ORPHANS_MS = 30_000;

const order = new NameOrder();
let feed: Feed | undefined;
let orphanPoll: PausableInterval | undefined;

/** Fetches JSON. Rejects on an error status or a timeout. */
async function getJson(path: string, signal?: AbortSignal): Promise<unknown> {
  const response = await fetch(path, {
    headers: { accept: "application/json" },
    signal: AbortSignal.any([AbortSignal.timeout(REQUEST_TIMEOUT_MS), ...(signal ? [signal] : [])]),
  });
  if (!response.ok) throw new Error(`${path} returned HTTP ${response.status}`);
  return await response.json();
}

/** Starts routing and live updates. Call it once. */
export function start(): void {
  model.now.value = Date.now();
  setInterval(() => model.now.value = Date.now(), 1_000);
  addEventListener("popstate", syncRoute);
  document.addEventListener("visibilitychange", syncVisibility);
  addEventListener("pagehide", pause);
  addEventListener("pageshow", syncVisibility);
  const ports = {
    now: () => Date.now(),
    later: (work: () => void, ms: number) => {
      const timer = setTimeout(work, ms);
      return () => clearTimeout(timer);
    },
  };
  feed = new Feed({
    ...ports,
    get: getJson,
    open: (path) => new EventSource(path),
    frame: (work) => requestAnimationFrame(work),
    random: () => Math.random(),
  }, {
    rows: (rows) => model.rows.value = order.of(rows),
    summary: (summary) => model.summary.value = summary,
    database: (detail) => model.database.value = detail,
    connection: (connection) => model.connection.value = connection,
  });
  orphanPoll = new PausableInterval(ports, () => void Promise.all([loadOrphans(), loadKept()]), ORPHANS_MS);
  syncVisibility();
  syncRoute();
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

/** Pauses network activity while the tab is hidden, and resumes it otherwise. */
function syncVisibility(): void {
  if (document.visibilityState === "hidden") return pause();
  feed?.resume();
  orphanPoll?.resume();
}

function pause(): void {
  feed?.pause();
  orphanPoll?.pause();
}

function syncRoute(): void {
  const route = parseRoute(location.pathname);
  const before = model.route.value;
  model.search.value = location.search;
  if (JSON.stringify(route) !== JSON.stringify(before)) {
    model.database.value = undefined;
    model.route.value = route;
    if (document.visibilityState !== "hidden") void loadKept();
  }
  if ((route.view === "chart" || route.view === "database") && !chartRequested) void loadChart();
  feed?.follow(route.view === "database" ? `${route.namespace}/${route.name}` : undefined);
}

let chartRequested = false;

async function loadChart(): Promise<void> {
  chartRequested = true;
  model.chart.value = { state: "loading" };
  try {
    const value = await getJson("/assets/diagrams.json") as Diagram[];
    model.chart.value = { state: "loaded", value };
  } catch (error) {
    model.chart.value = { state: "failed", error: messageOf(error) };
    setTimeout(() => void loadChart(), REQUEST_TIMEOUT_MS);
  }
}

async function loadOrphans(): Promise<void> {
  try {
    const { items } = await getJson("/api/orphans") as { items: OrphanRow[] };
    model.orphans.value = items;
  } catch {
    // Keep the previous list of orphans. The header already shows when the operator is unreachable.
  }
}

async function loadKept(): Promise<void> {
  if (model.route.value.view !== "classes") return;
  try {
    const lists = await Promise.all([getJson("/api/recoverable"), getJson("/api/retained")]);
    model.kept.value = { state: "loaded", value: (lists as { items: KeptRow[] }[]).flatMap((l) => l.items) };
  } catch (error) {
    model.kept.value = { state: "failed", error: messageOf(error) };
  }
}
