/**
 * Reads all pages of a list. Tenants decide how large their objects are, so a page is limited in bytes too.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import { KubeError, type ListPage, type ListRequest, type Source, type Watched } from "./port.ts";

/** The default number of objects per page. */
export const PAGE_SIZE = 500;

/**
 * Yields the pages of a list. Without `request.limit`, it first asks for everything at once. A page that is too
 * large is requested again with fewer objects, and later pages grow back.
 * @throws {KubeError} If a page fails.
 */
export async function* pagesOf<T extends Watched>(
  source: Pick<Source<T>, "list">,
  request: ListRequest,
): AsyncGenerator<ListPage<T>> {
  const { limit: largest = PAGE_SIZE } = request;
  for (let next = request;;) {
    const { limit = largest } = next;
    const page = await source.list(next).catch((error: unknown) => {
      if (!(error instanceof KubeError && error.kind === "tooLarge" && limit > 1)) throw error;
    });
    if (page === undefined) {
      next = { ...next, limit: Math.ceil(limit / 8) };
      continue;
    }
    yield page;
    if (!page.continueToken) return;
    next = { ...next, limit: Math.min(2 * limit, largest), continueToken: page.continueToken };
  }
}

/**
 * Lists resources from the API server, and returns those that `matches` accepts.
 * @throws {KubeError} If a page fails.
 */
export async function listAll(
  cluster: Pick<Source, "list">,
  request: ListRequest,
  matches: (object: ExternalDatabase) => boolean = () => true,
): Promise<ExternalDatabase[]> {
  const found: ExternalDatabase[] = [];
  for await (const { items } of pagesOf(cluster, { ...request, limit: PAGE_SIZE })) {
    found.push(...items.filter(matches));
  }
  return found;
}
