/** The API usage of one provider account. @module */
import type { JSX } from "preact";
import type { AccountSummary } from "../../model/responses.ts";
import { now } from "../live/model.ts";
import { StackedBar } from "../stacked_bar.tsx";
import { displayText } from "../text/safe.ts";
import { count, relative, roundedDuration } from "../text/format.ts";

/** Says when calls resume, if the provider is throttling the account. */
export function throttling({ pausedUntil }: AccountSummary): string | undefined {
  const ms = pausedUntil === undefined ? 0 : Date.parse(pausedUntil) - now.value;
  return ms > 0 ? `The provider is throttling calls. They resume in ${roundedDuration(ms)}.` : undefined;
}

/** Shows an account's call rate, queue and failures. */
export function ApiUsage({ account }: { readonly account: AccountSummary }): JSX.Element {
  const { queue, running, concurrency, ratePerSecond, lastListAt } = account;
  const calls = formatCounts(account.callsLastMinute);
  const failures = formatCounts(account.failuresLastMinute);
  const waiting = total(queue);
  const limit = ratePerSecond > 0 ? `of ${count(ratePerSecond * 60)}` : "no limit";
  return (
    <section class="api-usage">
      <h3>Provider API usage</h3>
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
      {waiting > 0 && <QueueBar queue={queue} />}
      {calls !== "" && <p class="muted verbs">{calls}</p>}
      {failures !== "" && (
        <p class={account.problem ? "danger verbs" : "muted verbs"}>Unsuccessful calls: {failures}</p>
      )}
    </section>
  );
}

/** Formats the nonzero counts, for example `list 4 · read 96`. */
function formatCounts(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts).filter(([, value]) => value > 0)
    .map(([name, value]) => `${displayText(name)} ${count(value)}`).join(" · ");
}

/** Shows queued calls by priority as a stacked bar with a legend. */
function QueueBar({ queue }: Pick<AccountSummary, "queue">): JSX.Element {
  const queues = Object.entries(queue).filter(([, calls]) => calls > 0);
  return (
    <div class="queue">
      <StackedBar parts={queues} />
      <ul aria-label="Queued calls by priority">
        {queues.map(([priority, calls]) => (
          <li key={priority}>
            <i class={`dot ${priority}`} aria-hidden="true" />
            {priority === "followUp" ? "follow-up" : priority} {count(calls)}
          </li>
        ))}
      </ul>
    </div>
  );
}

function total(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, value) => sum + value, 0);
}
