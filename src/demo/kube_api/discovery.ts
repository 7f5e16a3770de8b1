/**
 * The discovery and OpenAPI endpoints, which kubectl uses to resolve type names and to run `kubectl explain`.
 *
 * @module
 */
import { Hono } from "hono";
import type { Registry } from "./registry.ts";
import { apiVersionOf, pathOf, type Resource, rootOf } from "./resources/resource.ts";
import type { JsonObject } from "./types.ts";

/** The route patterns of an API version, in the core group and in a named group. */
export const API_ROOTS = ["/api/:version", "/apis/:group/:version"];

const VERBS = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];

/** Returns the routes that describe the registry's resource types. */
export function discoveryRoutes(registry: Registry): Hono {
  const app = new Hono();
  const byRoot = () => Map.groupBy(registry.resources, rootOf);

  app.get("/version", () => Response.json({ major: "1", minor: "34", gitVersion: "v1.34.0+embedded" }));
  app.get("/api", () => Response.json({ kind: "APIVersions", versions: ["v1"] }));
  app.get("/apis", () => Response.json(groupList(registry.resources)));
  // kubectl requests the OpenAPI v2 document before applying a manifest of kind List. An empty response makes
  // kubectl skip client-side validation.
  app.get("/openapi/v2", () => new Response("", { headers: { "content-type": "application/octet-stream" } }));
  app.get("/openapi/v3", () => {
    const paths = byRoot().keys().map((root) => [root.slice(1), { serverRelativeURL: `/openapi/v3${root}` }]);
    return Response.json({ paths: Object.fromEntries(paths) });
  });
  for (const [prefix, describe] of [["", resourceList], ["/openapi/v3", openApiDocument]] as const) {
    app.on("GET", API_ROOTS.map((root) => prefix + root), (context) => {
      const resources = byRoot().get(context.req.path.slice(prefix.length));
      return resources === undefined ? context.notFound() : Response.json(describe(resources));
    });
  }
  return app;
}

function groupList(resources: readonly Resource[]): JsonObject {
  const named = Map.groupBy(resources.filter(({ group }) => group !== ""), ({ group }) => group);
  const groups = [...named].map(([name, members]) => {
    const versions = [...new Set(members.map(({ version }) => version))]
      .map((version) => ({ groupVersion: `${name}/${version}`, version }));
    return { name, versions, preferredVersion: versions[0] };
  });
  return { kind: "APIGroupList", apiVersion: "v1", groups };
}

function resourceList(types: readonly Resource[]): JsonObject {
  const resources = types.flatMap(({ plural, kind, namespaced, shortNames, categories, hasStatus }) => [
    {
      name: plural,
      singularName: kind.toLowerCase(),
      kind,
      namespaced,
      shortNames,
      categories,
      verbs: VERBS,
    },
    ...hasStatus ? [{ name: `${plural}/status`, kind, namespaced, verbs: ["get", "patch", "update"] }] : [],
  ]);
  return { kind: "APIResourceList", apiVersion: "v1", groupVersion: apiVersionOf(types[0]!), resources };
}

function openApiDocument(resources: readonly Resource[]): JsonObject {
  const paths: JsonObject = {};
  const schemas: JsonObject = {};
  for (const resource of resources) {
    const { group, version, kind } = resource;
    schemas[kind] = { ...resource.schema, "x-kubernetes-group-version-kind": [{ group, version, kind }] };
    // Declare the `fieldValidation` parameter on PATCH. kubectl looks for it to decide whether it can leave
    // validation to the server.
    const patch = {
      "x-kubernetes-group-version-kind": { group, version, kind },
      parameters: [{ name: "fieldValidation", in: "query" }],
      requestBody: { content: { "application/merge-patch+json": {} } },
    };
    paths[`${pathOf(resource)}/{name}`] = { patch };
  }
  return {
    openapi: "3.0.0",
    info: { title: "Kubernetes", version: "embedded" },
    paths,
    components: { schemas },
  };
}
