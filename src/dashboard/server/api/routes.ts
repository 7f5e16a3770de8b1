/**
 * The routes of the read-only JSON API. `types.ts` defines the responses.
 *
 * @module
 */
import { Hono } from "hono";
import { safeJson } from "../../../util/text.ts";
import { parseFleetQuery, selectFleet } from "../fleet.ts";
import { type FleetStream, MAX_CLIENTS } from "./stream.ts";
import type { DatabaseList } from "./types.ts";
import type { FleetView } from "./view.ts";

/** Creates the `/api` routes. */
export function apiRoutes(view: FleetView, stream: FleetStream): Hono {
  const app = new Hono();

  app.get("/api/fleet", () => jsonText(stream.snapshot().join("")));

  // These responses have no field for the phase, so an empty one would look like a healthy fleet.
  app.on(
    "GET",
    ["/api/orphans", "/api/recoverable", "/api/retained", "/api/databases/*"],
    async (c, next) => {
      if (view.summary().phase !== "standby") return await next();
      return c.text(
        "This replica is on standby and has no data. Connect to the leader, which /readyz names.\n",
        503,
      );
    },
  );

  app.get("/api/orphans", () => json({ items: view.orphans() }));

  app.get(
    "/api/recoverable",
    () => json({ items: view.kept().filter(({ state }) => state === "Locked") }),
  );

  app.get(
    "/api/retained",
    () => json({ items: view.kept().filter(({ purgeAt }) => purgeAt === undefined) }),
  );

  app.get("/api/databases", (c) => {
    const query = parseFleetQuery(new URL(c.req.url).searchParams);
    const { items, total } = selectFleet(view.rows(), query);
    return json({ total, offset: query.offset, limit: query.limit, items } satisfies DatabaseList);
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

  app.get("/api/stream", (c) => {
    const headers = { "content-type": "text/event-stream; charset=utf-8", "x-accel-buffering": "no" };
    if (c.req.method === "HEAD") return new Response(null, { headers });
    const [namespace, name, ...rest] = (c.req.query("database") ?? "").split("/");
    const database = namespace && name && rest.length === 0 ? { namespace, name } : undefined;
    const events = stream.connect(c.req.header("last-event-id") || c.req.query("cursor"), database);
    if (events !== undefined) return new Response(events, { headers });
    return c.text(`Too many event streams (limit ${MAX_CLIENTS}). Try again.\n`, 503, {
      "retry-after": "10",
    });
  });

  return app;
}

function json(value: unknown): Response {
  return jsonText(`${safeJson(value)}\n`);
}

function jsonText(text: string): Response {
  return new Response(text, { headers: { "content-type": "application/json; charset=utf-8" } });
}
