/**
 * The routes of the read-only JSON API. `model/responses.ts` defines the responses.
 *
 * @module
 */
import { Hono } from "hono";
import { keyText } from "../../../api/schema.ts";
import type { Clock } from "../../../util/clock.ts";
import { safeJson } from "../../../util/text.ts";
import { compare, type KeptRow } from "../../model/fleet.ts";
import { nestCopies, pageOf, parseFilter, selectRecoverable, selectRows } from "../../model/query.ts";
import { excerptOf, type FleetSnapshot, recentSnapshots } from "./snapshot.ts";
import type { ClassesOverview, FleetOverview, FleetSummary, KeptGroup } from "../../model/responses.ts";
import type { FleetView } from "./view.ts";

/** Creates the `/api` routes. */
export function apiRoutes(view: FleetView, clock: Clock): Hono {
  const app = new Hono();
  const snapshot = recentSnapshots(view, clock);
  const summaryOf = ({ counts }: FleetSnapshot): FleetSummary => ({ ...view.summary(), ...counts });
  const recoverable = (search: string) => selectRecoverable(view.kept(), parseFilter(search));

  app.get("/api/summary", () => json(summaryOf(snapshot())));

  app.get("/api/fleet", (c) => {
    const { search } = new URL(c.req.url);
    const fleet = snapshot();
    const deleted = Map.groupBy(recoverable(search), keyText);
    if (deleted.size > 0) { for (const row of fleet.rows) deleted.delete(keyText(row)); }
    const filter = parseFilter(search);
    const rows = selectRows(fleet.rows, filter);
    const defaultOrder = (filter.sort ?? "attention") === "attention";
    const overview: FleetOverview = {
      summary: summaryOf(fleet),
      problems: fleet.problems,
      orphans: excerptOf(view.orphans()),
      list: pageOf(defaultOrder ? nestCopies(rows) : rows, search),
      recoverable: excerptOf([...deleted.values()].flat()),
    };
    return json(overview);
  });

  app.get("/api/classes", () => {
    const overview: ClassesOverview = { summary: summaryOf(snapshot()), kept: groupKept(view.kept()) };
    return json(overview);
  });

  // These responses have no field for the phase, so an empty one would look like a healthy fleet.
  app.on(
    "GET",
    ["/api/orphans", "/api/recoverable", "/api/retained", "/api/databases/*"],
    async (c, next) => {
      if (view.summary().phase !== "standby") return await next();
      const message =
        "This replica is on standby and has no data. Connect to the leader, which /readyz names.\n";
      return c.text(message, 503);
    },
  );

  app.get("/api/orphans", () => json({ items: view.orphans() }));

  app.get("/api/recoverable", (c) => json({ items: recoverable(new URL(c.req.url).search) }));

  app.get(
    "/api/retained",
    () => json({ items: view.kept().filter(({ purgeAt }) => purgeAt === undefined) }),
  );

  app.get("/api/databases", (c) => {
    const { search } = new URL(c.req.url);
    return json(pageOf(selectRows(snapshot().rows, { sort: "name", ...parseFilter(search) }), search));
  });

  app.get("/api/databases/:namespace/:name", (c) => {
    const { namespace, name } = c.req.param();
    const uid = view.find(namespace, name);
    const detail = uid === undefined ? undefined : view.detail(uid);
    return detail ? json(detail) : c.notFound();
  });

  app.get("/api/databases/:namespace/:name/history", (c) => {
    const { namespace, name } = c.req.param();
    const uid = view.find(namespace, name);
    const history = uid === undefined ? view.lastDeleted(namespace, name) : view.history(uid);
    return history ? json(history) : c.notFound();
  });

  return app;
}

function groupKept(rows: readonly KeptRow[]): KeptGroup[] {
  const sorted = rows.toSorted((a, b) => compare(a.purgeAt ?? "", b.purgeAt ?? ""));
  const groups = Map.groupBy(sorted, (row) => `${row.class} ${row.purgeAt !== undefined}`);
  return [...groups.values()].map((group) => {
    const { class: name, purgeAt } = group[0]!;
    return { class: name, locked: purgeAt !== undefined, ...excerptOf(group) };
  });
}

function json(value: unknown): Response {
  return new Response(`${safeJson(value)}\n`, {
    headers: { "content-type": "application/json; charset=utf-8" },
  });
}
