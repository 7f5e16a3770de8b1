/**
 * The provider for a {@linkcode SimulatedCloud} in this process.
 *
 * @module
 */
import { clientTokenOf } from "../../api/constants.ts";
import { GIB } from "../../api/quantity.ts";
import type { Clock } from "../../util/clock.ts";
import { DeadlineError, withDeadline } from "../../util/wait.ts";
import { accessOf, MASTER_USERNAME } from "../access.ts";
import { type CallVerb, httpError, lostResponseClass } from "../classify.ts";
import {
  ConnectionLostError,
  type DatabaseView,
  type InfoView,
  type ModifyBody,
  type PageView,
} from "../http/protocol.ts";
import {
  type CallOptions,
  type Database,
  type DatabasePage,
  type DatabaseProvider,
  ProviderError,
  type ProviderInfo,
} from "../provider.ts";
import { toState } from "../states.ts";
import type { SimulatedCloud } from "./cloud.ts";
import { apiVerb, type LockChange, type SimulatedCall } from "./undelete.ts";

/** Options for {@linkcode createSimulatedProvider}. */
export interface SimulatedProviderOptions {
  readonly clock: Clock;
  /** Timeout of each call. @default 30_000 */
  readonly timeoutMs?: number | undefined;
  /** Identifies this client in the simulated cloud's call log. */
  readonly caller?: string | undefined;
}

/** Creates a provider that calls `cloud` directly. */
export function createSimulatedProvider(
  cloud: SimulatedCloud,
  options: SimulatedProviderOptions,
): DatabaseProvider {
  const { clock, timeoutMs = 30_000, caller } = options;

  async function send<T>(call: SimulatedCall, { signal, beforeSend }: CallOptions): Promise<T> {
    const verb = apiVerb(call.verb);
    if (signal.aborted) {
      throw new ProviderError("retryable", "The request was canceled before it was sent");
    }
    beforeSend?.();
    try {
      const response = await withDeadline(
        { clock, ms: timeoutMs, action: "The request", signal },
        (inner) => cloud.call(call, { signal: inner, caller }),
      );
      if (response.error === undefined) return response.body as T;
      const { status, code, message, retryAfterSeconds } = response.error;
      const retryAfter = retryAfterSeconds === undefined ? undefined : String(retryAfterSeconds);
      throw httpError({ verb, status, code, message, retryAfter, now: clock.now() });
    } catch (cause) {
      throw asProviderError(verb, signal, cause);
    }
  }

  const modify = async (id: string, body: ModifyBody & LockChange, call: CallOptions) =>
    toDatabase(await send({ verb: "modify", id, body }, call));

  return {
    name: "simulated",
    async info(call): Promise<ProviderInfo> {
      const { passwords, ...rest } = await send<InfoView>({ verb: "info" }, call);
      return { ...rest, passwords: passwords === "never" ? undefined : passwords };
    },
    async get(id, call) {
      return toDatabase(await send<DatabaseView>({ verb: "get", id }, call));
    },
    async list(call): Promise<DatabasePage> {
      const { tags, limit, pageToken } = call;
      const page = await send<PageView>({ verb: "list", tags: Object.entries(tags), limit, pageToken }, call);
      const { nextPageToken } = page;
      return { items: page.items.map(toDatabase), ...(nextPageToken === undefined ? {} : { nextPageToken }) };
    },
    async create({ password, ...rest }, call) {
      const body = password === undefined
        ? rest
        : { ...rest, masterUsername: MASTER_USERNAME, masterPassword: password };
      return toDatabase(await send<DatabaseView>({ verb: "create", body }, call));
    },
    update: modify,
    tag: (id, tags, call) => modify(id, { tags }, call),
    async delete(id, call) {
      await send<DatabaseView>({ verb: "delete", id, finalSnapshot: call.finalSnapshot }, call);
    },
    logins: { setPassword: (id, { password }, call) => modify(id, { masterPassword: password }, call) },
    undelete: {
      lock: async (id, request, call) => toDatabase(await send({ verb: "lock", id, request }, call)),
      unlock: (id, { lock, tags }, call) => modify(id, { unlock: { purgeAt: lock.purgeAt }, tags }, call),
      postpone: (id, seconds, call) =>
        modify(id, { postponePurgeSeconds: seconds, ...(call.tags && { tags: call.tags }) }, call),
      purge: async (id, request, call) => void await send({ verb: "purge", id, request }, call),
    },
  };
}

function asProviderError(verb: CallVerb, signal: AbortSignal, cause: unknown): unknown {
  if (cause instanceof ProviderError) return cause;
  if (cause instanceof ConnectionLostError || cause instanceof DeadlineError) {
    return new ProviderError(lostResponseClass(verb), cause.message, { cause });
  }
  if (signal.aborted) {
    return new ProviderError(lostResponseClass(verb), "The request was canceled", { cause });
  }
  return cause; // Any other error is a bug in the simulation and must not be hidden.
}

function toDatabase(view: DatabaseView & { readonly conflict?: string }): Database {
  const { updatedAt: _, name, state, clientToken, usedGb, pending, deletionProtection, conflict, ...rest } =
    view;
  return {
    ...rest,
    ...(usedGb === undefined ? {} : { usedBytes: Math.ceil(usedGb * GIB) }),
    ...(clientToken === undefined ? {} : { original: clientToken === clientTokenOf(view.tags) }),
    ...(state === "Locked" ? { state } : toState(state)),
    providerState: state,
    ...(conflict !== undefined && { problem: { kind: "Conflict", message: conflict } }),
    ...(deletionProtection !== undefined && { configuration: { deletionProtection } }),
    ...(pending && { updates: { pending } }),
    access: accessOf(view.engine, name),
  };
}
