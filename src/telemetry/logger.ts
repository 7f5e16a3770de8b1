/**
 * A {@linkcode Logger} that writes JSON or text lines.
 *
 * Control and bidirectional characters are escaped, so a value cannot forge a log line. Fields have a fixed
 * order and a size limit. Logging never throws. Only credentials in URLs are masked, so callers must not pass
 * other secrets.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import type { LogFields, Logger, LogLevel } from "./log.ts";
import { escapeUnsafe as escape, safeJson } from "../util/text.ts";
import { maskUrls } from "./mask.ts";

/** Maximum length of a message or field value, in characters. */
export const MAX_VALUE_CHARS = 1_024;
/** Maximum number of fields per line, in addition to the common fields. */
export const MAX_FIELDS = 32;

/** Order of the common fields. Other fields follow alphabetically. */
const ORDER = ["code", "namespace", "name", "uid", "from", "to", "event", "reason", "durationMs"] as const;
const ORDERED: ReadonlySet<string> = new Set(ORDER);
const RESERVED: ReadonlySet<string> = new Set(["time", "level", "msg"]);

const SEVERITY: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3 };

/** Options for {@linkcode createLogger}. */
export interface LoggerOptions {
  readonly format: "json" | "text";
  readonly level: LogLevel;
  readonly clock: Clock;
  /** Returns fields to add to every line, such as the current trace ID. @default none */
  readonly context?: (() => LogFields | undefined) | undefined;
  /** Writes one line, including its newline. If it throws, the line is counted as lost. */
  readonly write: (line: string) => void;
}

/** A {@linkcode Logger} that counts failed writes. */
export interface LineLogger extends Logger {
  /** Returns the number of lines that could not be written. */
  readonly lost: () => number;
}

/** Creates a logger that writes lines at or above `options.level`. */
export function createLogger(options: LoggerOptions): LineLogger {
  const minSeverity = SEVERITY[options.level];
  const render = options.format === "json" ? jsonLine : textLine;
  let lost = 0;
  return {
    log(level, message, fields = {}) {
      if (SEVERITY[level] < minSeverity) return;
      try {
        const all = prepareFields({ ...options.context?.(), ...fields });
        options.write(render(timeOf(options.clock), level, message, all) + "\n");
      } catch {
        lost++; // A closed pipe must not stop the operator. A metric reports this count.
      }
    },
    lost: () => lost,
  };
}

/** Returns a function that writes to standard output and throws if the stream is closed. */
export function stdoutWriter(): (line: string) => void {
  const encoder = new TextEncoder();
  return (line) => {
    const bytes = encoder.encode(line);
    for (let at = 0; at < bytes.length;) at += Deno.stdout.writeSync(bytes.subarray(at));
  };
}

type Value = string | number | boolean | null;
type Field = [name: string, value: Value];

function timeOf(clock: Clock): string {
  const now = clock.now();
  // toISOString throws outside this range, and a wrong clock must not prevent logging.
  return Math.abs(now) <= 8.64e15 ? new Date(now).toISOString() : String(now);
}

/** Orders, masks and truncates the fields. */
function prepareFields(fields: LogFields): Field[] {
  const others = Object.keys(fields).filter((key) => !ORDERED.has(key)).sort();
  const result: Field[] = [];
  for (const key of [...ORDER, ...others.slice(0, MAX_FIELDS)]) {
    const value = fields[key];
    if (value === undefined) continue;
    const name = RESERVED.has(key) ? `field.${key}` : truncate(key, 64);
    result.push([name, tidy(value)]);
  }
  if (others.length > MAX_FIELDS) result.push(["fieldsCut", others.length - MAX_FIELDS]);
  return result;
}

/** Keeps three decimals of a number, because a difference of two clock readings has a dozen. */
function tidy(value: Value): Value {
  if (typeof value === "number") return Number(value.toFixed(3));
  return typeof value === "string" ? sanitize(value) : value;
}

/** Masks before truncating, because a truncated URL might no longer match the credential pattern. */
function sanitize(text: string): string {
  return truncate(maskUrls(text.slice(0, MAX_VALUE_CHARS * 4)), MAX_VALUE_CHARS, text.length);
}

function truncate(text: string, limit: number, length = text.length): string {
  return text.length <= limit ? text : `${text.slice(0, limit)}… (${length} characters)`;
}

function jsonLine(time: string, level: LogLevel, message: string, fields: readonly Field[]): string {
  const line: Record<string, Value> = { time, level, msg: sanitize(message) };
  for (const [key, value] of fields) line[key] = value;
  // JSON.stringify escapes only ASCII control characters. safeJson also escapes the Unicode ones.
  return safeJson(line);
}

/** Formats a line for people: first the resource, then what happened, and then the fields that add to that. */
function textLine(time: string, level: LogLevel, message: string, fields: readonly Field[]): string {
  const { code, namespace, name, from, to, reason } = Object.fromEntries(fields);
  const parts = [time, level.toUpperCase().padEnd(5)];
  const omitted: string[] = [];

  if (namespace && name) {
    parts.push(textValue(`${namespace}/${name}`));
    omitted.push("namespace", "name");
  }

  if (code === "Transition") {
    // A new actor has no previous state.
    parts.push(escape(from ? `${from} → ${to}` : `→ ${to}`));
    omitted.push("code", "uid", "from", "to");
    if (!from) omitted.push("event", "durationMs");
    if (!reason || reason === from || reason === to) omitted.push("reason");
  } else {
    parts.push(escape(sanitize(message)));
  }

  const details = fields.filter(([key]) => !omitted.includes(key));
  return [...parts, ...details.map(([key, value]) => `${escape(key)}=${textValue(value)}`)].join(" ");
}

function textValue(value: Value): string {
  const text = String(value);
  return /^[^\s"=\\]+$/.test(text) && escape(text) === text ? text : safeJson(text);
}
