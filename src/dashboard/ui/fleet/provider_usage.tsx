/** The panel that shows API usage for each provider account. @module */
import type { JSX } from "preact";
import type { AccountSummary } from "../../server/api/types.ts";
import { now } from "../live/model.ts";
import { displayText } from "../text/safe.ts";
import { count, plural, relative, roundedDuration } from "../text/format.ts";

/** Display names of call priorities, highest first. */
const PRIORITY_LABELS: ReadonlyMap<string, string> = new Map([
  ["urgent", "urgent"],
  ["create", "create"],
  ["followUp", "follow-up"],
  ["poll", "poll"],
]);
/** Number of accounts shown before the rest are collapsed. */
const MAX_EXPANDED = 3;

/** Shows each account's call rate, queue and failures. */
export function ProviderUsage({ accounts }: { readonly accounts: readonly AccountSummary[] }): JSX.Element {
  // Show throttled and failing accounts first.
  const sorted = [...accounts].sort((a, b) => severity(b) - severity(a));
  return (
    <section class="panel usage" aria-labelledby="usage-heading">
      <h2 id="usage-heading">Provider API usage</h2>
      {sorted.length === 0 && <p class="muted">No provider accounts are in use.</p>}
      <Accounts accounts={sorted.slice(0, MAX_EXPANDED)} />
      {sorted.length > MAX_EXPANDED && (
        <details>
          <summary>{plural(sorted.length - MAX_EXPANDED, "more account")}</summary>
          <Accounts accounts={sorted.slice(MAX_EXPANDED)} />
        </details>
      )}
    </section>
  );
}

function Accounts({ accounts }: { readonly accounts: readonly AccountSummary[] }): JSX.Element {
  return <div class="accounts">{accounts.map((each) => <Account key={each.class} account={each} />)}</div>;
}

function Account({ account }: { readonly account: AccountSummary }): JSX.Element {
  const { provider, identity, queue, running, concurrency, ratePerSecond, pausedUntil, lastListAt } = account;
  const paused = pausedUntil !== undefined && Date.parse(pausedUntil) > now.value;
  const calls = formatCounts(account.callsLastMinute);
  const failures = formatCounts(account.failuresLastMinute);
  const waiting = total(queue);
  const limit = ratePerSecond > 0 ? `of ${count(ratePerSecond * 60)}` : "no limit";
  return (
    <article class={paused ? "account paused" : "account"}>
      <h3>
        {displayText(account.class) || "Default account"}
        <span class="muted">{displayText(provider)}{identity ? ` · ${displayText(identity)}` : ""}</span>
      </h3>
      {paused && (
        <p class="throttled">
          Throttled. Calls resume in {roundedDuration(Date.parse(pausedUntil) - now.value)}
        </p>
      )}
      <dl class="stats">
        <div>
          <dt>Calls per minute</dt>
          <dd>
            <b>{count(total(account.callsLastMinute))}</b> <span class="muted">{limit}</span>
          </dd>
        </div>
        <div>
          <dt>In flight</dt>
          <dd>
            <b>{count(running)}</b> <span class="muted">of {count(concurrency)}</span>
          </dd>
        </div>
        <div>
          <dt>Queued</dt>
          <dd>
            <b>{count(waiting)}</b>
          </dd>
        </div>
        <div>
          <dt>Last poll</dt>
          <dd>{relative(lastListAt, now.value)}</dd>
        </div>
      </dl>
      {waiting > 0 && <QueueBar queue={queue} total={waiting} />}
      {calls !== "" && <p class="muted verbs">{calls}</p>}
      {failures !== "" && <p class="failures">Failed: {failures}</p>}
    </article>
  );
}

/** Formats the nonzero counts, for example `list 4 · read 96`. */
function formatCounts(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts).filter(([, value]) => value > 0)
    .map(([name, value]) => `${displayText(name)} ${count(value)}`).join(" · ");
}

/** Shows queued calls by priority as a stacked bar with a legend. */
function QueueBar({ queue, total }: {
  readonly queue: AccountSummary["queue"];
  readonly total: number;
}): JSX.Element {
  let x = 0;
  const queues = queuesByPriority(queue).filter(({ calls }) => calls > 0);
  return (
    <div class="queue">
      <svg viewBox="0 0 100 6" preserveAspectRatio="none" aria-hidden="true">
        {queues.map(({ priority, calls }) => {
          const width = calls / total * 100;
          x += width;
          return (
            <rect
              key={priority}
              class={priority}
              x={x - width}
              width={Math.max(0.5, width - 0.4)}
              height="6"
            />
          );
        })}
      </svg>
      <ul aria-label="Queued calls by priority">
        {queues.map(({ priority, calls }) => (
          <li key={priority}>
            <i class={`dot ${priority}`} aria-hidden="true" />
            {PRIORITY_LABELS.get(priority) ?? priority} {count(calls)}
          </li>
        ))}
      </ul>
    </div>
  );
}

/** Returns queue lengths in priority order, with unrecognized priorities last. */
function queuesByPriority(queue: AccountSummary["queue"]) {
  const queues = new Set([...PRIORITY_LABELS.keys(), ...Object.keys(queue)]);
  return [...queues].map((priority) => ({ priority, calls: queue[priority] ?? 0 }));
}

function severity(account: AccountSummary): number {
  return (account.pausedUntil === undefined ? 0 : 1e9) + total(account.failuresLastMinute) * 1e3 +
    total(account.queue);
}

function total(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, value) => sum + value, 0);
}
