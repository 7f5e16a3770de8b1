/**
 * Formats a plan as text, with one line per action or unchanged resource.
 *
 * @module
 */
import { describeField, formatValue } from "../../statechart/model/drift.ts";
import { withoutUnsafe } from "../../util/text.ts";
import { formatDuration } from "../../util/format_duration.ts";
import type { FieldChange, Plan, PlannedAction, PlannedResource } from "./types.ts";

const COLORS = { green: 32, yellow: 33, red: 31, cyan: 36, dim: 2 } as const;
type Color = keyof typeof COLORS;

interface Line {
  readonly sign: "+" | "~" | "-" | "=" | "!";
  readonly word: string;
  readonly detail: string;
  readonly why: string;
}

const SIGN_COLORS: Readonly<Record<Line["sign"], Color>> = {
  "+": "green",
  "~": "yellow",
  "-": "red",
  "=": "dim",
  "!": "cyan",
};

/** Formats a plan, optionally in color. Control characters in user input are removed. */
export function planText(plan: Plan, useColor: boolean): string {
  const paint = (text: string, color: Color) => useColor ? `\x1b[${COLORS[color]}m${text}\x1b[0m` : text;
  const rows = plan.resources.flatMap((resource) => linesOf(resource).map((line) => ({ resource, line })));
  const word = Math.max(0, ...rows.map(({ line }) => line.word.length));
  const name = Math.max(0, ...rows.map(({ resource }) => nameOf(resource).length));
  const body = rows.map(({ resource, line: { sign, word: verb, detail, why } }) => {
    const head = `${sign} ${verb.padEnd(word)}  ${nameOf(resource).padEnd(name)}`;
    const reason = why === "" ? "" : `  (${why})`;
    return `${paint(head, SIGN_COLORS[sign])}  ${safe(detail)}${paint(safe(reason), "dim")}`.trimEnd();
  });
  const { provider, cluster, skipped } = plan;
  const account = provider.error === null
    ? `account ${provider.account ?? "unknown"}`
    : `unavailable: ${provider.error}`;
  const head = [
    `Cluster: ${cluster ?? "none (every manifest is treated as a new resource)"}`,
    provider.name === "none" ? "Provider: none (classes only)" : `Provider: ${provider.name}, ${account}`,
    ...(skipped > 0 ? [`Skipped documents of other kinds: ${skipped}`] : []),
  ].map(safe);
  return [...head, "", ...body, ...(body.length > 0 ? [""] : []), summary(plan.resources), ""].join("\n");
}

function nameOf({ namespace, name }: PlannedResource): string {
  return safe(`${namespace}/${name}`);
}

function safe(text: string): string {
  return withoutUnsafe(text);
}

function linesOf({ outcome, actions, reason, message }: PlannedResource): Line[] {
  switch (outcome) {
    case "change": {
      // Show the finalizer removal (`release`) only if it is the sole action. Otherwise it is implied by the
      // action that deletes or retains the database.
      const shown = actions.filter((a) => a.action !== "release" || actions.length === 1);
      return shown.map(lineOf);
    }
    case "nothing":
      return [{ sign: "=", word: "nothing", detail: message, why: "" }];
    case "invalid":
      return [{ sign: "!", word: "invalid", detail: message, why: "" }];
    case "cannot":
      return [{ sign: "!", word: "cannot", detail: `${reason}: ${message}`, why: "" }];
  }
}

function lineOf(action: PlannedAction): Line {
  const { why } = action;
  switch (action.action) {
    case "create":
      return {
        sign: "+",
        word: "create",
        detail: [
          `${action.engine} ${action.version}, ${action.sizeGb} GiB`,
          action.databaseName && `name ${action.databaseName}`,
          action.extensions && `extensions ${formatValue(action.extensions)}`,
          action.instanceClass,
          action.parameters && `parameters ${formatValue(action.parameters)}`,
          action.snapshot && `from snapshot ${action.snapshot}`,
          action.copyOf && `as a copy of ${action.copyOf}`,
          action.tags && `tags ${formatValue(action.tags)}`,
        ].filter(Boolean).join(", "),
        why,
      };
    case "lock": {
      const detail = `database ${id(action.id)}, and purge it after ${
        formatDuration(action.windowSeconds * 1_000)
      }`;
      return { sign: "-", word: "lock", detail, why };
    }
    case "adopt":
    case "recover":
      return { sign: "+", word: action.action, detail: `database ${id(action.id)}`, why };
    case "modify": {
      const word = action.changes.some((c) => c.field === "version") ? "upgrade" : "modify";
      return { sign: "~", word, detail: `${id(action.id)}: ${action.changes.map(change).join(", ")}`, why };
    }
    case "delete": {
      const snapshot = action.finalSnapshot === null
        ? ""
        : `, after taking final snapshot ${action.finalSnapshot}`;
      return { sign: "-", word: "delete", detail: `database ${id(action.id)}${snapshot}`, why };
    }
    case "retain":
      return {
        sign: "~",
        word: "retain",
        detail: `database ${id(action.id)}`,
        why,
      };
    case "secret":
      return { sign: "~", word: "write", detail: `connection Secret ${action.name}`, why };
    case "removeSecret":
      return { sign: "-", word: "remove", detail: `connection Secret ${action.name}`, why };
    case "password":
      return { sign: "~", word: "password", detail: `set on database ${id(action.id)}`, why };
    case "disable":
      return { sign: "-", word: "disable", detail: `login ${action.usernames.join(", ")}`, why };
    case "release":
      return { sign: "-", word: "release", detail: "remove the finalizer", why };
  }
}

function id(databaseId: string | null): string {
  return databaseId ?? "(not created yet)";
}

function change({ field, from, to }: FieldChange): string {
  return describeField(field, from ?? "unknown", to);
}

function summary(resources: readonly PlannedResource[]): string {
  const of = (...actions: readonly PlannedAction["action"][]) =>
    resources.flatMap((r) => r.actions).filter((a) => actions.includes(a.action)).length;
  const outcomes = (outcome: PlannedResource["outcome"]) =>
    resources.filter((r) => r.outcome === outcome).length;
  const parts = [
    `${of("create")} to create`,
    `${of("adopt", "recover")} to adopt`,
    `${of("modify")} to change`,
    `${of("delete", "lock")} to delete`,
    `${of("retain")} to retain`,
    `${outcomes("nothing")} unchanged`,
  ];
  if (outcomes("cannot") > 0) parts.push(`${outcomes("cannot")} blocked`);
  if (outcomes("invalid") > 0) parts.push(`${outcomes("invalid")} invalid`);
  return `Plan: ${parts.join(", ")}.`;
}
