/**
 * Formats stored history for the dashboard API.
 *
 * @module
 */
import { maskUrls } from "../../telemetry/mask.ts";
import type { CallRecord, HistoryAnswer, HistoryEntry } from "./types.ts";
import { quote } from "../../statechart/model/drift.ts";
import { oneLine } from "../../statechart/conditions.ts";
import type { Call, CallDetail } from "./calls.ts";
import type { Cause, FieldChange } from "./cause.ts";
import type { ActorLog } from "./actor_log.ts";
import type { Step } from "./steps.ts";

/** Returns the API response for a resource's history. */
export function historyOf(log: ActorLog): HistoryAnswer {
  return {
    namespace: log.namespace,
    name: log.name,
    uid: log.uid,
    dropped: log.dropped,
    ...(log.goneAt === undefined ? {} : { goneAt: time(log.goneAt) }),
    entries: log.steps.map(entryOf),
  };
}

/** Returns the API representation of a step. */
export function entryOf(step: Step): HistoryEntry {
  const { states } = step.route;
  return {
    n: step.n,
    at: time(step.at),
    event: eventName(step),
    cause: describeCause(step.cause),
    from: states[0] ?? "",
    to: step.route.to,
    via: states.slice(1, -1),
    durationMs: step.durationMs,
    generation: step.generation,
    ready: step.ready,
    synced: step.synced,
    calls: step.calls?.map(callOf) ?? [],
    ...(step.repeated === 0 ? {} : { repeated: step.repeated, lastAt: time(step.lastAt) }),
  };
}

/** `modify done`, `create failed`, `timer`, `start`, or the statechart's own name of the event. */
function eventName({ event, route }: Step): string {
  if (event !== "done" && event !== "failed") return event;
  const from = route.states[0] ?? "";
  return `${from.slice(from.lastIndexOf(".") + 1)} ${event}`;
}

function describeCause(cause: Cause): string {
  switch (cause.kind) {
    case "object": {
      const { resourceVersion, fields, deletion, lostVersion } = cause;
      const details = [
        ...(lostVersion === undefined
          ? []
          : [`the cluster was restored to before resourceVersion ${quote(lostVersion)}`]),
        ...describeChanges({ fields, deletion }),
      ];
      const what = details.length === 0 ? "no relevant changes" : details.join(", ");
      return `resource updated to resourceVersion ${oneLine(resourceVersion)}: ${what}`;
    }
    case "gone":
      return "the resource was deleted";
    case "seen": {
      const by = cause.by === "list" ? "poll" : cause.by;
      if (cause.state === undefined) return `${by}: database not found`;
      const details = cause.fields.map(change);
      if (cause.copies > 0) details.push(`${cause.copies} more tagged with this resource's UID`);
      return `${by}: the database is ${quote(cause.state)}${
        details.length === 0 ? "" : `, ${details.join(", ")}`
      }`;
    }
    case "found": {
      const by = cause.by === "list" ? "poll" : cause.by;
      const what = cause.count === 0
        ? "no database"
        : cause.count === 1
        ? "a database"
        : `${cause.count} databases`;
      return `${by}: found ${what} tagged with this resource's UID`;
    }
    case "unlisted":
      return "the poll did not return the database";
    case "unreadable":
      return `the poll failed: ${cause.errorClass}: ${text(cause.message)}`;
    case "secret":
      return cause.name === undefined
        ? `a connection Secret ${cause.what === "gone" ? "was deleted" : cause.what}`
        : `the connection Secret ${quote(cause.name)} ${cause.what}`;
    case "world":
      return "the account or class was refreshed";
    case "timer":
      return "the timer expired";
    case "start": {
      const details = describeChanges(cause);
      return `the actor started at resourceVersion ${oneLine(cause.resourceVersion)}${
        details.length === 0 ? "" : `: ${details.join(", ")}`
      }`;
    }
    case "sleep":
      return "the actor stopped for hibernation or shutdown";
    case "ended":
      return `${cause.operation}: ${cause.outcome ?? "ok"}`;
    case "failed": {
      const code = cause.code === undefined ? "" : ` (${oneLine(cause.code)})`;
      const next = cause.attempt === undefined || cause.delayMs === undefined
        ? ""
        : `; attempt ${cause.attempt}, retrying in ${seconds(cause.delayMs)}`;
      return `${cause.operation}: ${cause.errorClass}${code}: ${text(cause.message)}${next}`;
    }
    case "crash":
      return `the actor crashed: ${text(cause.message)}`;
    case "other":
      return cause.type;
  }
}

function describeChanges(
  { fields, deletion }: { readonly fields: readonly FieldChange[]; readonly deletion: boolean },
): string[] {
  return [...(deletion ? ["deletion requested"] : []), ...fields.map(change)];
}

function callOf({ to, verb, outcome, at, durationMs, fact }: Call): CallRecord {
  const detail = fact && describeDetail(fact);
  return { to, verb, outcome, ...(detail ? { detail } : {}), at: time(at), durationMs };
}

function describeDetail(fact: CallDetail): string {
  switch (fact.kind) {
    case "error":
      return text(fact.message);
    case "names":
      return fact.names.map(formatPointer).join(", ");
    case "count":
      return fact.count === 1 ? "1 database" : `${fact.count} databases`;
    case "database":
      return `state ${quote(fact.state)}`;
    case "wanted": {
      const { engine, version, sizeGb, deletionProtection, password, tags } = fact;
      const parts = [
        ...(engine === undefined ? [] : [`engine ${quote(engine)}`]),
        ...(version === undefined ? [] : [`version ${quote(version)}`]),
        ...(sizeGb === undefined ? [] : [`sizeGb ${sizeGb}`]),
        ...(deletionProtection === undefined ? [] : [`deletionProtection ${deletionProtection}`]),
        ...(password ? ["a password"] : []),
        ...(tags.length === 0 ? [] : [`tags ${tags.map(oneLine).join(", ")}`]),
      ];
      return parts.join(", ");
    }
  }
}

/** Converts a JSON pointer such as `/status/state` to `status.state`. */
function formatPointer(pointer: string): string {
  return oneLine(pointer).replace(/^\//, "").split("/")
    .map((part) => part.replaceAll("~1", "/").replaceAll("~0", "~")).join(".");
}

function change({ field, from, to }: FieldChange): string {
  return `${field} ${value(from)} → ${value(to)}`;
}

function value(of: unknown): string {
  if (of === undefined) return "unset";
  return typeof of === "string" ? quote(of) : quote(JSON.stringify(of) ?? "").slice(1, -1);
}

/** Puts an external message on one line and redacts credentials in URLs. */
function text(message: string): string {
  return maskUrls(oneLine(message));
}

/** Formats a duration, for example `350 ms`, `4 s` or `10 min`. */
function seconds(ms: number): string {
  if (ms < 1_000) return `${ms} ms`;
  return ms < 120_000 ? `${Math.round(ms / 1_000)} s` : `${Math.round(ms / 60_000)} min`;
}

function time(ms: number): string {
  return new Date(ms).toISOString();
}
