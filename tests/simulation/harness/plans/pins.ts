/** Pins override the cloud settings that a seed generates, to test one kind of provider. @module */
import { UNKNOWN_ACCOUNT } from "../../../../src/providers/info.ts";
import {
  checkSetting,
  type CloudSettings,
  DEFAULT_SETTINGS,
} from "../../../../src/providers/simulated/settings.ts";
import type { Plan } from "./plan.ts";

export type Pins = Partial<CloudSettings>;

/**
 * Applies the pins and keeps the cloud within the provider contract (docs/cloud-api.md): it reports any delay
 * that exceeds the defaults, and remembers client tokens for as long as a call can take effect.
 */
export function pinned(plan: Plan, pins: Pins): Plan {
  if (Object.keys(pins).length === 0) return plan;
  const cloud = { ...DEFAULT_SETTINGS, ...plan.cloud, ...pins };
  const beyond = cloud.readLagMs > UNKNOWN_ACCOUNT.readLagSeconds * 1_000 ||
    cloud.effectBoundMs > UNKNOWN_ACCOUNT.effectBoundSeconds * 1_000;
  return {
    ...plan,
    cloud: {
      ...plan.cloud,
      ...pins,
      ...(beyond ? { describesItself: true } : {}),
      ...(cloud.tokenMemoryMs > 0
        ? { tokenMemoryMs: Math.max(cloud.tokenMemoryMs, cloud.effectBoundMs) }
        : {}),
    },
  };
}

/** Parses `name=value`, where the value is JSON or plain text. Throws if the setting is invalid. */
export function parsePin(text: string): Pins {
  const at = text.indexOf("=");
  if (at < 1) throw new Error(`"${text}" must have the form name=value, such as readLagMs=20000`);
  const key = text.slice(0, at);
  const value = jsonOr(text.slice(at + 1));
  checkSetting(key, value);
  return { [key]: value };
}

/** Formats pins as command-line flags. */
export function pinFlags(pins: Pins): string {
  return Object.entries(pins).map(([key, value]) => {
    if (key === "clientTokens") return ` --tokens ${value ? "yes" : "no"}`;
    if (key === "readLagMs") return ` --read-lag ${value}ms`;
    const text = typeof value === "string" ? value : JSON.stringify(value);
    return ` --pin ${/^[\w.=-]*$/.test(text) ? `${key}=${text}` : `'${key}=${text}'`}`;
  }).join("");
}

function jsonOr(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
