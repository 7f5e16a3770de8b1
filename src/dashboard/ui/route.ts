/**
 * Converts between URL paths and dashboard views.
 *
 * @module
 */

/** A view and its parameters. */
export type Route =
  | { readonly view: "fleet" }
  | { readonly view: "chart" | "classes" }
  | { readonly view: "reasons"; readonly reason?: string }
  | { readonly view: "database"; readonly namespace: string; readonly name: string }
  | { readonly view: "notFound" };

/** Returns the route for a URL path. */
export function parseRoute(pathname: string): Route {
  if (pathname === "/") return { view: "fleet" };
  if (/^\/chart\/?$/.test(pathname)) return { view: "chart" };
  if (/^\/classes\/?$/.test(pathname)) return { view: "classes" };
  const [reasons, reason] = /^\/reasons(?:\/([A-Za-z]*))?$/.exec(pathname) ?? [];
  if (reasons !== undefined) return reason ? { view: "reasons", reason } : { view: "reasons" };
  const [, namespace, name] = /^\/databases\/([^/]+)\/([^/]+)\/?$/.exec(pathname) ?? [];
  try {
    if (namespace && name) {
      return { view: "database", namespace: decodeURIComponent(namespace), name: decodeURIComponent(name) };
    }
  } catch {
    return { view: "notFound" }; // Invalid percent-encoding.
  }
  return { view: "notFound" };
}

/** Returns the path of a database's view. */
export function databasePath(namespace: string, name: string): string {
  return `/databases/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
}

/** Returns the path of a reason's help entry. */
export function reasonPath(reason: string): string {
  return `/reasons/${reason}`;
}
