/**
 * Parsers for flag values. Each throws an error that describes the expected format.
 *
 * @module
 */
import { ZodError } from "zod";
import type { ListenAddress } from "../../util/address.ts";
import { parseDuration } from "../../api/duration.ts";
import { type PodSettings, podSettingsSchema } from "../../kube/jobs_port.ts";

/** Returns a parser that converts a duration within the given range to milliseconds. */
export function durationBetween(min: string, max: string): (text: string) => number {
  const low = parseDuration(min);
  const high = parseDuration(max);
  return (text) => {
    const ms = parseDuration(text);
    if (ms < low || ms > high) {
      throw new Error(`Use a duration from ${min} to ${max}, such as 30s, 5m or 1h30m`);
    }
    return ms;
  };
}

/** Returns a parser for integers within the given range. */
export function integerBetween(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,15}$/.test(text) ? Number(text) : NaN;
    if (!(value >= min && value <= max)) throw new Error(`Use a whole number from ${min} to ${max}`);
    return value;
  };
}

/** Returns a parser for decimal numbers within the given range. */
export function numberBetween(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,15}(\.\d{1,15})?$/.test(text) ? Number(text) : NaN;
    if (!(value >= min && value <= max)) throw new Error(`Use a number from ${min} to ${max}`);
    return value;
  };
}

/** Parses `host:port`, `[::1]:port`, or `:port` for all interfaces. */
export function listenAddress(text: string): ListenAddress {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^\s:[\]/]*)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (!match || port > 65535) {
    throw new Error("Use host:port, such as 127.0.0.1:8080, [::1]:8080 or 0.0.0.0:8080");
  }
  return { hostname: match[1] ?? (match[2] || "0.0.0.0"), port };
}

/** Parses an HTTP or HTTPS URL and removes any trailing slash. */
export function httpUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || (url.protocol !== "http:" && url.protocol !== "https:")) {
    throw new Error("Use an http:// or https:// URL, such as http://127.0.0.1:8090");
  }
  if (url.username !== "" || url.password !== "") {
    throw new Error(
      "The URL must not contain credentials. Pass them in a file instead, such as with --cloud-token-file",
    );
  }
  return url.href.replace(/\/+$/, "");
}

const DNS_LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

/** Validates an RFC 1123 label, such as a namespace name. */
export function dnsLabel(text: string): string {
  if (DNS_LABEL.test(text)) return text;
  throw new Error(
    "Use at most 63 lowercase letters, digits or dashes, starting and ending with a letter or digit",
  );
}

/** Validates an RFC 1123 subdomain, such as an object name. */
export function dnsName(text: string): string {
  if (text.length <= 253 && text.split(".").every((part) => DNS_LABEL.test(part))) return text;
  throw new Error("Use at most 253 lowercase letters, digits, dashes or dots, as in a DNS name");
}

/** Parses the JSON of `--job-pod`. */
export function podSettings(text: string): PodSettings {
  const advice = `Use a JSON object with any of ${Object.keys(podSettingsSchema.shape).join(", ")}`;
  try {
    return podSettingsSchema.parse(JSON.parse(text));
  } catch (cause) {
    const [issue] = cause instanceof ZodError ? cause.issues : [];
    throw new Error(issue ? `${[...issue.path, issue.message].join(": ")}. ${advice}` : advice, { cause });
  }
}

/** Validates `--cluster-id`. The format is restricted because the operator tags each database with the ID. */
export function clusterIdentity(text: string): string {
  if (!/^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/.test(text)) {
    throw new Error(
      "Use at most 63 letters, digits, dots, dashes and underscores, starting and ending with a letter or digit",
    );
  }
  return text;
}
