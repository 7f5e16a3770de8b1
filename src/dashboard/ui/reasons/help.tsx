/** Components that explain a condition reason and how to resolve it. @module */
import type { JSX } from "preact";
import {
  type ActionOwner,
  REASON_MEANINGS,
  type ReasonMeaning,
} from "../../../resource/conditions/reasons.ts";
import { CopyButton } from "../copy.tsx";
import { Link } from "../link.tsx";
import { reasonPath } from "../route.ts";
import { Prose } from "../text/prose.tsx";
import { displayText } from "../text/safe.ts";

/** Labels that describe who needs to act. */
export const ACTION_LABELS: Readonly<Record<ActionOwner, string>> = {
  user: "Needs attention",
  operator: "Handled automatically",
  nobody: "No action needed",
};

/** Returns the help for a reason, or undefined if this operator does not use that reason. */
export function helpFor(reason: string): ReasonMeaning | undefined {
  return Object.hasOwn(REASON_MEANINGS, reason)
    ? REASON_MEANINGS[reason as keyof typeof REASON_MEANINGS]
    : undefined;
}

/** Links a reason to its help entry, or shows plain text if it has none. */
export function ReasonLink({ reason }: { readonly reason: string }): JSX.Element {
  return helpFor(reason) === undefined
    ? <span class="reason">{displayText(reason)}</span>
    : <Link href={reasonPath(reason)} class="reason" label={`Help for ${reason}`}>{reason}</Link>;
}

/** Identifies the resource to use in suggested commands. */
export interface ResourceName {
  readonly namespace: string;
  readonly name: string;
}

/** Explains a reason: its cause, what the operator does, and what the user should do. */
export function ReasonHelpText({ help, resource }: {
  readonly help: ReasonMeaning;
  readonly resource?: ResourceName | undefined;
}): JSX.Element {
  const commands = commandsFor(help, resource);
  return (
    <div class="reason-help">
      <p>
        <Prose text={help.means} />
      </p>
      <dl>
        <dt>Operator</dt>
        <dd>
          <Prose text={help.operator} />
        </dd>
        <dt>What to do</dt>
        <dd>
          <Prose text={help.user} />
        </dd>
      </dl>
      {commands.map((command) => <Command key={command} text={command} />)}
    </div>
  );
}

/** A shell command with a button that copies it. */
export function Command({ text }: { readonly text: string }): JSX.Element {
  return (
    <div class="command">
      <pre><code>{text}</code></pre>
      <CopyButton text={() => text} label="Copy" />
    </div>
  );
}

/** Matches Kubernetes names, which are safe to use unquoted in a shell. */
const NAME = /^[a-z0-9][a-z0-9.-]*$/;

/** Returns a reason's suggested commands, with the example name `orders` replaced by the given resource. */
export function commandsFor({ commands = [] }: ReasonMeaning, resource?: ResourceName): readonly string[] {
  if (!resource || !NAME.test(resource.namespace) || !NAME.test(resource.name)) return commands;
  const { namespace, name } = resource;
  const replacement = (word: string) => word === "kubectl" ? `kubectl -n ${namespace}` : name;
  // One pass replaces both words, because the namespace and the name can contain either word.
  return commands.map((command) => command.replace(/\b(kubectl|orders)\b/g, replacement));
}
