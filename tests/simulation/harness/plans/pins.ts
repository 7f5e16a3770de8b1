/** A pin fixes a setting of the simulated cloud that would otherwise be chosen at random. @module */
import { type CloudSettings, parseSettings } from "../../../../src/providers/simulated/settings.ts";
import type { Plan } from "./plan.ts";

export type Pins = Partial<CloudSettings>;

/**
 * Overrides the plan's cloud settings with `pins`. Related settings are adjusted so that the cloud still
 * follows docs/cloud-api.md. For example, it keeps client tokens for at least its effect bound.
 */
export function pinned(plan: Plan, pins: Pins): Plan {
  if (Object.keys(pins).length === 0) return plan;
  const cloud = { ...parseSettings({}), ...plan.cloud, ...pins };
  return {
    ...plan,
    cloud: {
      ...plan.cloud,
      ...pins,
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
  parseSettings({ [key]: value });
  return { [key]: value };
}

/** Formats overridden cloud settings as flags of `deno task simulate`. */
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
