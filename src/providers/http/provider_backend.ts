/**
 * Adapts any {@linkcode DatabaseProvider} to be the backend of the cloud API server.
 *
 * @module
 */
import { clientTokenOf } from "../../api/constants.ts";
import { type Database, type DatabaseProvider, ProviderError, type ProviderErrorClass } from "../provider.ts";
import {
  CloudApiError,
  type CloudCall,
  type CloudResponse,
  type ErrorResponse,
  type PageView,
} from "./protocol.ts";
import { checkCreate, checkModify } from "./request.ts";
import type { CloudBackend } from "./server.ts";

/** Creates a backend that forwards calls to `provider`. */
export function providerBackend(provider: DatabaseProvider): CloudBackend {
  return async (call) => {
    try {
      return await execute(provider, call);
    } catch (error) {
      if (error instanceof CloudApiError) return failed(error.details);
      if (!(error instanceof ProviderError)) throw error;
      return failed(toErrorResponse(error));
    }
  };
}

async function execute(provider: DatabaseProvider, call: CloudCall): Promise<CloudResponse> {
  const options = { signal: NEVER };
  switch (call.verb) {
    case "info": {
      const { passwords = "never", snapshots = false, unreported, ...rest } = await provider.info(options);
      const reported = Object.entries({ ...rest, passwords, snapshots })
        .filter(([field]) => !unreported?.some((other) => other === field));
      return { status: 200, body: Object.fromEntries(reported) };
    }
    case "get":
      return { status: 200, body: toView(await provider.get(call.id, options)) };
    case "list": {
      const { limit, pageToken } = call;
      const page = await provider.list({
        ...options,
        tags: Object.fromEntries(call.tags),
        ...(limit === undefined ? {} : { limit }),
        pageToken,
      });
      const { items, unreadable = [], nextPageToken } = page;
      const body: { items: unknown[] } & Omit<PageView, "items"> = {
        // List the IDs of databases that could not be parsed, so that the client does not treat them as
        // deleted.
        items: [...items.map(toView), ...unreadable.map(({ id }) => ({ id }))],
        ...(nextPageToken === undefined ? {} : { nextPageToken }),
      };
      return { status: 200, body };
    }
    case "create": {
      const { masterUsername: _username, masterPassword: password, tags = {}, clientToken, ...rest } =
        checkCreate(
          call.body,
        );
      const token = clientToken ?? crypto.randomUUID();
      const created = await provider.create({ ...rest, tags, clientToken: token, password }, options);
      return { status: 201, body: toView(created) };
    }
    case "modify": {
      const { masterPassword: password, ...rest } = checkModify(call.body);
      return { status: 200, body: toView(await provider.modify(call.id, { ...rest, password }, options)) };
    }
    case "delete":
      await provider.delete(call.id, { ...options, finalSnapshot: call.finalSnapshot });
      return { status: 202, body: {} };
  }
}

/** A signal that never aborts. As in a real cloud, a call continues even if the client disconnects. */
const NEVER = new AbortController().signal;

/**
 * Converts a database to its API representation. If the operator does not recognize the provider's status,
 * `state` holds that status unchanged.
 */
function toView(
  { providerState, unknownState, original, deletionProtection: _unsupported, ...database }: Database,
): unknown {
  return {
    ...database,
    ...(original === undefined ? {} : { clientToken: original ? clientTokenOf(database.tags) : null }),
    ...(unknownState === true ? { state: providerState } : {}),
  };
}

const STATUS: Readonly<Record<ProviderErrorClass, readonly [number, string]>> = {
  absent: [404, "NotFound"],
  throttled: [429, "Throttled"],
  busy: [409, "InvalidState"],
  exists: [409, "AlreadyExists"],
  unauthorized: [403, "Forbidden"],
  retryable: [503, "Unavailable"],
  unknown: [500, "InternalError"],
  rejected: [400, "InvalidParameter"],
};

/** Provider error codes that are passed on to the client. Other errors get a generic code. */
const CODES = ["IdempotencyMismatch", "TokenUsed", "DeletionProtected", "SnapshotExists", "SnapshotFailed"];

function toErrorResponse({ errorClass, code, message, retryAfterMs }: ProviderError): ErrorResponse {
  const [status, defaultCode] = STATUS[errorClass];
  const known = CODES.includes(code ?? "") && (errorClass === "exists" || errorClass === "rejected");
  return {
    status: known ? 409 : status,
    code: known ? code! : defaultCode,
    message,
    ...(retryAfterMs === undefined ? {} : { retryAfterSeconds: Math.ceil(retryAfterMs / 1_000) }),
  };
}

function failed(error: ErrorResponse): CloudResponse {
  return { status: error.status, error };
}
