/**
 * Helpers for tests that call a provider directly.
 *
 * @module
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { TAG } from "../../src/api/constants.ts";
import { printable } from "../../src/providers/classify.ts";
import { eachPage } from "../../src/providers/paging.ts";
import { type CreateRequest, type DatabaseProvider, ProviderError } from "../../src/providers/provider.ts";

/** Options for a call that is never aborted. */
export const CALL = { signal: new AbortController().signal };

/** Returns a create request with a unique UID and client token. */
export function createRequest(change: Partial<CreateRequest> = {}): CreateRequest {
  const uid = crypto.randomUUID();
  const tags = { [TAG.uid]: uid, [TAG.crName]: "orders" };
  return {
    name: "orders",
    engine: "postgres",
    version: "16",
    sizeGb: 20,
    tags,
    clientToken: `${uid}-1`,
    ...change,
  };
}

/**
 * Returns the error of a call that must fail. Asserts that its message is short and printable, so that it can
 * be shown in a resource's status.
 */
export async function failure(call: Promise<unknown>): Promise<ProviderError> {
  const error = await assertRejects(() => call, ProviderError);
  assert(error.message !== "");
  assertEquals(printable(error.message, 512), error.message);
  return error;
}

/** Returns the error class of a call, or `ok` if it succeeds. */
export function classOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => "ok", async () => (await failure(call)).errorClass);
}

/** Polls until `read` returns something other than `undefined` or `false`. */
export async function waitFor<T>(
  what: string,
  read: () => Promise<T | undefined | false> | T | undefined | false,
  pause: () => Promise<unknown> = () => delay(50),
): Promise<T> {
  for (const end = performance.now() + 120_000; performance.now() < end; await pause()) {
    const value = await read();
    if (value !== undefined && value !== false) return value;
  }
  throw new Error(`Timed out waiting for ${what}`);
}

/** Retries a call through transient errors until `done` accepts its result. Returns null on "not found". */
export function retryUntil<T>(send: () => Promise<T>, done: (value: T) => boolean): Promise<T | null> {
  return waitFor("a retried call", async () => {
    const call = send();
    const outcome = await classOf(call);
    if (outcome === "absent") return null;
    if (["busy", "retryable", "unknown"].includes(outcome)) return undefined;
    const value = await call;
    return done(value) ? value ?? null : undefined;
  });
}

/** Reads all pages of a list. */
export async function listAll(provider: DatabaseProvider, tags: Record<string, string> = {}, limit?: number) {
  const pages = await Array.fromAsync(eachPage(
    (pageToken) => provider.list({ ...CALL, tags, pageToken, ...(limit === undefined ? {} : { limit }) }),
    (page) => page.nextPageToken,
    (reason) => new ProviderError("retryable", `Incomplete list: ${reason}`),
  ));
  for (const { items } of pages) assert(items.length <= (limit ?? Infinity));
  return {
    items: pages.flatMap((page) => page.items),
    unreadable: pages.flatMap((page) => page.unreadable ?? []),
  };
}
