/**
 * Helpers for tests that call a provider directly.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { MAX_ADVICE, MAX_CONDITION_MESSAGE, TAG } from "../../src/api/constants.ts";
import { printable } from "../../src/providers/classify.ts";
import { eachPage } from "../../src/providers/paging.ts";
import {
  type CallOptions,
  type CreateRequest,
  type Database,
  type DatabaseProvider,
  ProviderError,
  type UpdateRequest,
} from "../../src/providers/provider.ts";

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
  // Only the SQL for an import's owner role is longer.
  const max = error.code === "UnsafeLogin" ? MAX_CONDITION_MESSAGE : MAX_ADVICE;
  assertEquals(printable(error.message, max), error.message);
  return error;
}

/** Asserts that a call fails as `rejected`, and that its error, written as `CODE: message`, matches `cause`. */
export async function assertRejected(call: Promise<unknown>, cause: RegExp): Promise<void> {
  const { errorClass, code = "", message } = await failure(call);
  assertEquals(errorClass, "rejected", message);
  assertMatch(`${code}: ${message}`, cause);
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

/** A call that changes an existing database and keeps it. */
interface Change {
  readonly id: string;
  readonly request: UpdateRequest & { readonly password?: string };
  readonly options: CallOptions;
}

/** Returns the members of a provider that make such calls, each wrapped in `around`. */
export function aroundChanges(
  { update, tag, logins, undelete }: DatabaseProvider,
  around: (send: (options?: CallOptions) => Promise<Database>, change: Change) => Promise<Database>,
): Pick<DatabaseProvider, "update" | "tag" | "logins" | "undelete"> {
  const wrap = <R>(
    method: (id: string, request: R, options: CallOptions) => Promise<Database>,
    shown = (request: R) => request as object,
  ) =>
  (id: string, request: R, options: CallOptions) =>
    around((other = options) => method(id, request, other), {
      id,
      request: shown(request) as Change["request"],
      options,
    });
  return {
    update: wrap(update),
    tag: wrap(tag, (tags) => ({ tags })),
    logins: logins &&
      {
        ...logins,
        setPassword: wrap(logins.setPassword),
        ...logins.disable && { disable: wrap(logins.disable) },
      },
    undelete: undelete &&
      {
        ...undelete,
        unlock: wrap(undelete.unlock),
        postpone: wrap(undelete.postpone, (seconds) => ({ seconds })),
      },
  };
}
