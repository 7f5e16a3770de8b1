/**
 * The create operation. It never creates a second database for a resource, even after a crash or lost
 * response.
 *
 * @module
 */
import { newerOf } from "../../api/resource_version.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Password } from "../connection_secret/secret.ts";
import { validateSpec } from "../../api/validate.ts";
import { messageOf } from "../../util/text.ts";
import { ProviderError } from "../../providers/provider.ts";
import { NotSentError } from "../../account/client.ts";
import { notAllowed } from "../../statechart/class_view.ts";
import type { Decision } from "../../statechart/decision.ts";
import { quote } from "../../statechart/model/drift.ts";
import {
  accountDiffers,
  belongsToOther,
  isAccountConfirmed,
  isCreatedElsewhere,
  isProvenNew,
  settledAt,
  specOf,
} from "../../statechart/facts.ts";
import type { ExternalState, Knowledge } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { hasFinalizer } from "../../statechart/model/resource.ts";
import { learn } from "../../statechart/learn.ts";
import { statusOf } from "../../statechart/status.ts";
import { needsSecret, secretName } from "../../statechart/binding.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import {
  createRequestOf,
  ensureAccountChecked,
  lookUp,
  type OperationEnv,
  type OperationFunction,
  present,
  readObject,
  stillAllowed,
  stillWanted,
  SupersededError,
  toOperationError,
  withCurrentClass,
  withResource,
} from "./env.ts";
import { PreconditionCheck } from "./precondition_check.ts";
import { readPassword } from "../connection_secret/operations.ts";
import { accountOf, writeStatus } from "./writes.ts";
import { authorizeNamespace } from "./authorize.ts";
import { blockingDatabases, predecessorsOf } from "../../statechart/decide_creation.ts";

/** Time after which a pending create is reported in the status, in milliseconds. */
const SLOW_MS = 1_000;

/** Verifies that no earlier request created the database, then creates it. */
export const create: OperationFunction = async (env, { knowledge, decision, latest }, signal) => {
  let { object } = knowledge;
  const namespaceUid = await authorizeNamespace(env, object, signal);
  // The password is stored in the Secret first. Read it now, so that the create directly follows the
  // duplicate check.
  const held = takesPassword(env, knowledge) ? await readPassword(env, object, signal) : undefined;
  if (held !== undefined && held.password === undefined) return held.result;
  const password = held?.password;
  const proven = isProvenNew(knowledge, env.clock.monotonic());
  if (!proven) {
    const checked = await preflight(env, knowledge, signal);
    if (checked.stop !== undefined) return checked.stop;
    if (!isPasswordCurrent(env, checked.object, knowledge, password)) return { object: checked.object };
    object = checked.object;
  }
  const read = object;
  /** Rereads the resource if the request waits long in the rate limiter. */
  const recheck = new PreconditionCheck(
    env,
    { object: read, readAt: env.clock.monotonic() },
    signal,
    (now) => {
      if (now?.metadata.generation !== read.metadata.generation || now.status?.providerId !== undefined) {
        throw new SupersededError("The resource changed before the create was sent");
      }
    },
  );
  /** Returns the newest copy of the resource that this operation read or wrote, if any. */
  const known = (written: ExternalDatabase | undefined) =>
    read === knowledge.object ? written : newerOf(read, written);
  // Compare with the newest status, to avoid writing the same status twice.
  const newest = () => withNewer(latest(), read);
  const slow = reportWhenSlow(env, newest, decision, signal);
  /** Includes this operation's own reads and writes, which the watch may not have delivered yet. */
  const current = () => withNewer(withNewer(newest(), slow.written), recheck.reread?.object);
  try {
    const response = await env.client.create(
      {
        ...createRequestOf(object, env.clusterId(), namespaceUid),
        ...(password === undefined ? {} : { password: password.password }),
      },
      "create",
      signal,
      () => {
        stillWanted(current, "create")();
        stillAllowed(env, current().object);
        // Cancel if the spec changed, because the engine cannot be corrected later. Also cancel if there is
        // now a database to adopt, or if the finalizer was removed and the new database could leak.
        const now = current().object;
        if (
          now.metadata.generation !== object.metadata.generation ||
          specOf(now).providerId !== undefined || !hasFinalizer(now) ||
          predecessorsOf(withCurrentClass(env, now), env.view(now.metadata.uid))?.length !== 0
        ) {
          throw new SupersededError("The resource changed before the create was sent");
        }
      },
      () => recheck.runIfStale(),
    );
    if (belongsToOther(knowledge, response.value)) throw tokenUsedError(response.value);
    return {
      object: known(await slow.end()),
      observation: present(response),
      create: { outcome: "answered", at: response.receivedAt },
      // A retry can return the database of an earlier request with an older password, which must then be set
      // again.
      passwordSet: password !== undefined && (proven || isFirst(knowledge))
        ? { id: response.value.id, revision: password.revision }
        : undefined,
      // A removed resource has no status to record the account in, but cleanup needs it to trust "not found".
      account: latest().gone
        ? await accountOf(env, latest(), response.value, signal).catch(() => undefined)
        : undefined,
    };
  } catch (error) {
    const written = known(await slow.end());
    const { reread: shown } = recheck;
    if (shown !== undefined && shown.object === undefined) return { gone: true };
    if (error instanceof SupersededError) return { object: newerOf(written, shown?.object) };
    throw createError(env, error, written, env.view(read.metadata.uid).provider?.account);
  }
};

function takesPassword(env: OperationEnv, k: Knowledge): boolean {
  const { object } = k;
  const view = env.view(object.metadata.uid);
  return view.provider?.passwords !== undefined && needsSecret(k, view) === true;
}

/** Returns whether the password that was read still applies to the live resource. */
function isPasswordCurrent(
  env: OperationEnv,
  read: ExternalDatabase,
  known: Knowledge,
  password: Password | undefined,
): boolean {
  if (password === undefined) return !takesPassword(env, { ...known, object: read });
  return secretName(read) === secretName(known.object);
}

/** Returns whether this process saw the resource as new and has sent no create with an unknown outcome. */
function isFirst({ bornHere, unknownSince }: Knowledge): boolean {
  return bornHere && unknownSince === undefined;
}

/** Replaces the actor's copy of the resource if `other` is newer. */
function withNewer(known: Knowledge, other: ExternalDatabase | undefined): Knowledge {
  const object = newerOf(known.object, other);
  return object === known.object ? known : { ...known, object };
}

/**
 * Returns the error for a token whose database now has another owner. Only a new incarnation gets a new
 * token.
 */
function tokenUsedError({ id }: ExternalState): ProviderError {
  return new ProviderError(
    "exists",
    `Creating the database: the idempotency token returned database ${
      quote(id)
    }, which belongs to another resource`,
    { code: "TokenUsed" },
  );
}

/** Classifies a failed create. Unless it was definitely rejected, it may have taken effect. */
function createError(
  env: OperationEnv,
  error: unknown,
  object: ExternalDatabase | undefined,
  under: string | undefined,
): unknown {
  const at = env.clock.monotonic();
  if (error instanceof NotSentError) {
    return toOperationError(error, { object, create: { outcome: "refused", at } });
  }
  if (!(error instanceof ProviderError)) {
    // The request may have been sent before it was aborted.
    return new OperationError("unknown", messageOf(error), {
      result: { object, create: { outcome: "unknown", at, under } },
      cause: error,
    });
  }
  const outcome = error.errorClass === "unknown"
    ? "unknown"
    : error.errorClass === "exists"
    ? "exists"
    : "refused";
  if (outcome === "unknown") env.requestAccountCheck(); // Verify which account received the request.
  return toOperationError(error, { object, create: { outcome, at, code: error.code, under } });
}

type Preflight =
  | { readonly stop: OperationResult }
  | { readonly stop?: undefined; readonly object: ExternalDatabase };

/** Reads the live resource and looks up its UID tag immediately before a create. */
async function preflight(env: OperationEnv, known: Knowledge, signal: AbortSignal): Promise<Preflight> {
  const object = await readObject(env, known.object, signal);
  if (object === undefined) return { stop: { gone: true } };
  const { metadata, spec, status } = object;
  if (
    !hasFinalizer(object) || metadata.deletionTimestamp !== undefined || !validateSpec(spec).ok ||
    spec.paused || spec.providerId !== undefined || status?.providerId !== undefined ||
    notAllowed(object, env.view(metadata.uid)) !== undefined
  ) return { stop: { object } };
  return await withResource(object, () => checkEarlierCreates(env, known, object, signal));
}

/** Stops the create unless a lookup proves that no earlier request created a database. */
async function checkEarlierCreates(
  env: OperationEnv,
  known: Knowledge,
  object: ExternalDatabase,
  signal: AbortSignal,
): Promise<Preflight> {
  const { metadata } = object;
  const { seenUnder, unknownUnder } = known;
  // The lookup must run in the account that could hold the database, even if the status was cleared.
  const under = seenUnder ?? unknownUnder ??
    (env.view(metadata.uid).provider?.account === undefined ? undefined : known.account);
  if (under !== undefined) await ensureAccountChecked(env, signal);
  const lookup = await lookUp(env, metadata.uid, "create", signal);
  if (under !== undefined) await env.awaitAccountCheck(lookup.sentAt, signal);
  const view = env.view(metadata.uid);
  const k = learn(known, { object, lookup }, view.now);
  if (blockingDatabases(k, view).length > 0) return { stop: { object, lookup } };
  if (lookup.sentAt < settledAt(k, view)) return { stop: { object, lookup } };
  if (
    under !== undefined && !isAccountConfirmed({ ...k, account: under }, view, lookup.sentAt)
  ) {
    const reported = view.provider?.account;
    if (accountDiffers(k, view)) return { stop: { object, lookup } };
    if (isCreatedElsewhere(k, view)) return { stop: { object, lookup } };
    // The account changed around the earlier create, so there is no way to determine which account received
    // it.
    if (reported !== undefined && reported !== under) return { object };
    throw new OperationError(
      "retryable",
      `Cannot check for an existing database until the provider confirms account ${quote(under)}`,
      { result: { object, lookup } },
    );
  }
  return { object };
}

/** Writes the status once if the create is slow. `end` cancels the timer and waits for a write in flight. */
function reportWhenSlow(
  env: OperationEnv,
  latest: () => Knowledge,
  decision: Decision,
  signal: AbortSignal,
): { readonly written: ExternalDatabase | undefined; end(): Promise<ExternalDatabase | undefined> } {
  let writing: Promise<ExternalDatabase | undefined> | undefined;
  let written: ExternalDatabase | undefined;
  const timer = env.clock.setTimeout(() => {
    const k = latest();
    if (k.gone || k.object.metadata.deletionTimestamp !== undefined) return;
    const reported = { ...decision, ready: waiting(decision.ready), synced: waiting(decision.synced) };
    writing = writeStatus(env, k.object, statusOf(k, reported), signal).then(
      (facts) => written = facts.object,
      (error: unknown) => {
        // The status is written again when the create finishes.
        env.log.log("debug", "Failed to report a slow create", {
          code: "SlowCreateReportFailed",
          namespace: k.object.metadata.namespace,
          name: k.object.metadata.name,
          error: messageOf(error),
        });
        // After a conflict, the error carries a newer copy of the resource.
        return written = error instanceof OperationError ? error.result.object : undefined;
      },
    );
  }, SLOW_MS);
  return {
    get written() {
      return written;
    },
    end: async () => {
      env.clock.clearTimeout(timer);
      return await writing;
    },
  };
}

function waiting(condition: Decision["ready"]): Decision["ready"] {
  return {
    ...condition,
    message: "Waiting for the provider to respond to the create request.",
  };
}
