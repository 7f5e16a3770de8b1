/**
 * Translates HTTP requests for a resource type into reads and writes.
 *
 * @module
 */
import { parse as parseYaml } from "yaml";
import { messageOf } from "../../util/text.ts";
import { ApiError, badRequest } from "./errors.ts";
import { applyManifest, jsonPatch, mergePatch } from "./patch.ts";
import { decodeProtobuf } from "./protobuf.ts";
import type { Registry, WriteOptions } from "./registry.ts";
import { apiVersionOf, collectionOf, type Resource, toServed } from "./resources/resource.ts";
import { toTable } from "./resources/table.ts";
import { parseSelector } from "./selectors.ts";
import type { Key } from "./store.ts";
import { type JsonObject, type KubeObject, type Query, valueAt } from "./types.ts";
import { watch } from "./watch.ts";

/** A request and the parts of its URL. */
export interface ResourceRequest {
  readonly http: Request;
  readonly query: Query;
  readonly resource: Resource;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

/** Handles a read. Watches end when `closed` aborts. */
export function handleRead(registry: Registry, request: ResourceRequest, closed: AbortSignal): Response {
  const { http, query, resource, namespace, name } = request;
  const { store, clock } = registry;
  const asTable = http.headers.get("accept")?.includes("as=Table");
  const format = (object: KubeObject) =>
    asTable
      ? toTable(resource, [object], { resourceVersion: object.metadata.resourceVersion }, clock.now())
      : toServed(resource, object);
  if (name !== undefined) return Response.json(format(registry.get(resource, { namespace, name })));

  const selector = parseSelector(namespace, query);
  if (query.watch === "true" || query.watch === "1") {
    return watch(registry, { resource, query, selector, format, signals: [closed, http.signal] });
  }

  // The continue token contains the resource version, so that all pages come from the same snapshot.
  const token = /^(\d+)-(\d+)$/.exec(query.continue || `${store.version}-0`);
  if (token === null) throw badRequest("invalid continue token");
  const [version, start] = [Number(token[1]), Number(token[2])];
  const all = store.list(collectionOf(resource), version).filter(selector);
  const end = start + (Number(query.limit) || all.length);
  const page = all.slice(start, end);
  const metadata = {
    resourceVersion: `${version}`,
    continue: end < all.length ? `${version}-${end}` : undefined,
  };
  if (asTable) return Response.json(toTable(resource, page, metadata, clock.now()));
  const items = page.map(format);
  return Response.json({ apiVersion: apiVersionOf(resource), kind: `${resource.kind}List`, metadata, items });
}

/** Handles a create, update, patch or delete. */
export async function handleWrite(registry: Registry, request: ResourceRequest): Promise<Response> {
  const { http, query, resource, namespace, name } = request;
  const contentType = http.headers.get("content-type")?.split(";")[0] ?? "";
  const body = decodeBody(contentType, await http.bytes());
  const options: WriteOptions = {
    dryRun: query.dryRun !== undefined,
    strict: query.fieldValidation === "Strict",
    status: request.subresource === "status",
  };
  const respond = (object: KubeObject, status = 200) => Response.json(toServed(resource, object), { status });
  const create = (object: unknown) => respond(registry.create(resource, namespace, object, options), 201);
  const remove = (key: Key) => {
    const dryRun = options.dryRun || valueAt(body, "dryRun", "0") !== undefined;
    return registry.delete(resource, key, { ...query, ...body as JsonObject, dryRun });
  };

  if (resource.namespaced && namespace === undefined) throw methodNotAllowed();
  if (name === undefined) {
    if (http.method === "POST") return create(body);
    if (http.method !== "DELETE") throw methodNotAllowed();
    const selected = registry.store.list(collectionOf(resource)).filter(parseSelector(namespace, query));
    for (const { metadata } of selected) remove(metadata);
    return Response.json({ kind: "Status", apiVersion: "v1", status: "Success" });
  }

  const key = { namespace, name };
  switch (http.method) {
    case "PUT":
      return respond(registry.update(resource, key, body, options));
    case "PATCH": {
      if (contentType === APPLY_PATCH && registry.store.get(collectionOf(resource), key) === undefined) {
        return create(applyManifest(undefined, body));
      }
      const patched = patchFunction(resource, contentType)(
        toServed(resource, registry.get(resource, key)),
        body,
      );
      return respond(registry.update(resource, key, patched, options));
    }
    case "DELETE":
      return respond(remove(key));
    default:
      throw methodNotAllowed();
  }
}

const APPLY_PATCH = "application/apply-patch+yaml";

function patchFunction(
  resource: Resource,
  contentType: string,
): (object: KubeObject, patch: unknown) => unknown {
  if (contentType === APPLY_PATCH) return applyManifest;
  if (contentType === "application/json-patch+json") return jsonPatch;
  if (contentType === "application/merge-patch+json") return mergePatch;
  // Treat a strategic merge patch as a plain merge patch. They differ only for lists, which the demo's
  // built-in types rarely contain.
  if (contentType === "application/strategic-merge-patch+json" && !resource.custom) return mergePatch;
  throw new ApiError(
    415,
    "UnsupportedMediaType",
    "unsupported patch type; use a merge patch or a JSON patch",
  );
}

function decodeBody(contentType: string, bytes: Uint8Array): unknown {
  if (bytes.length === 0) return undefined;
  if (contentType.endsWith("protobuf")) return decodeProtobuf(bytes);
  const text = new TextDecoder().decode(bytes);
  try {
    return contentType.endsWith("yaml") ? parseYaml(text) : JSON.parse(text);
  } catch (error) {
    throw badRequest(`cannot parse the request body: ${messageOf(error)}`);
  }
}

function methodNotAllowed(): ApiError {
  return new ApiError(
    405,
    "MethodNotAllowed",
    "the server does not allow this method on the requested resource",
  );
}
