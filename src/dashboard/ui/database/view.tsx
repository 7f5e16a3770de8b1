/** The view of one database: its health and summary, its statechart and history, then the details. @module */
import { useEffect, useRef } from "preact/hooks";
import type { JSX } from "preact";
import type { DatabaseDetail, TransferView } from "../../model/responses.ts";
import { type FleetRow, isDown, rowCondition } from "../../model/fleet.ts";
import { healthOf, standstillOf } from "../../model/health.ts";
import { ReasonLink, type ResourceName } from "../reasons/help.tsx";
import { Link } from "../link.tsx";
import { database, finalHistory, now, recoverable } from "../live/model.ts";
import { Stat } from "../stat.tsx";
import { displayText } from "../text/safe.ts";
import { Conditions } from "./conditions.tsx";
import { CopyButton } from "../copy.tsx";
import { Copies, DatabaseLink, Failures, Properties, Replacement, Secrets } from "./panels.tsx";
import { Fields } from "./fields.tsx";
import { BestRestore, RestorePoints } from "./restore_points.tsx";
import { Undo } from "./recoverable.tsx";
import { detailText, presentFrame } from "./steps.ts";
import { Story } from "./story.tsx";
import { Summary } from "./summary.tsx";
import { Transfer } from "./transfer.tsx";
import { Age, Countdown, RelativeTime } from "../timestamps.tsx";

/** How long a failed transfer stays at the top of the page, in milliseconds. */
const RECENT_MS = 600_000;

/** The reasons that only say that a transfer is in progress. */
const TRANSFERRING = ["CopyQueued", "Copying", "Restoring", "Moving", "Recovering", "BackingUp"];

/** The view at `/databases/{namespace}/{name}`. */
export function DatabaseView({ namespace, name }: ResourceName): JSX.Element {
  const detail = database.value;
  if (detail) return <ExistingDatabase detail={detail} />;
  if (detail === null && (finalHistory.value !== null || recoverable.value.length > 0)) {
    return <DeletedDatabase namespace={namespace} name={name} />;
  }
  return (
    <section class="empty" aria-busy={detail === undefined}>
      <h1 tabIndex={-1}>{displayText(namespace)}/{displayText(name)}</h1>
      <p class="muted">
        {detail === undefined ? "Loading…" : "Resource not found. It may have been deleted."}
      </p>
      <p>
        <Link href="/">View all databases</Link>
      </p>
    </section>
  );
}

function DeletedDatabase({ namespace, name }: ResourceName): JSX.Element {
  const history = finalHistory.value;
  return (
    <>
      <div class="view-header resource">
        <Title namespace={namespace} name={name} />
        <p class="status-line">
          <span class="badge big">deleted</span>
          <span class="muted">
            {history ? <RelativeTime at={history.goneAt} /> : "The operator no longer has its history."}
          </span>
        </p>
      </div>
      <Undo rows={recoverable.value} />
      {history && (
        <div class="columns">
          <Story history={history} present={presentFrame("Finalized", history.entries)} health="deleted" />
        </div>
      )}
    </>
  );
}

function ExistingDatabase({ detail }: { readonly detail: DatabaseDetail }): JSX.Element {
  const { row, history } = detail;
  const transfers = detail.transfers?.filter((each) => !isOutdated(each, row)) ?? [];
  const leading = transfers.find(leadsPage);
  const health = healthOf(row);
  const { reason, message } = rowCondition(row);
  const headline = reason === "Available" ? undefined : message;
  // Progress is shown in the transfer's panel instead of a banner. An aborting transfer needs its panel for the cause.
  const isRunning = leading !== undefined && isUnderway(leading);
  const isProgress = isRunning && TRANSFERRING.includes(reason) && message === row.synced?.message;
  const transfer = leading && <Transfer transfer={isProgress ? { ...leading, message } : leading} />;
  const present = {
    ...presentFrame(detail.activeState, history.entries),
    down: isDown(row),
    crashed: detail.actor === "crashed",
  };
  return (
    <>
      <div class="view-header resource">
        <Title {...row} />
        <p class="status-line">
          <span class={`badge big ${health.tone}`}>
            <i class="dot" aria-hidden="true" />
            {health.label}
          </span>
          <span class="muted">{displayText(`${row.engine} ${row.version}`)}</span>
          {row.source && (
            <span class="muted">
              · copy of <DatabaseLink {...row.source} />
            </span>
          )}
          {detail.deletionRequestedAt && (
            <span class="flag">
              deletion requested <RelativeTime at={detail.deletionRequestedAt} />
            </span>
          )}
        </p>
        <CopyButton text={() => detailText(detail, now.value)} label="Copy as text" />
      </div>
      {headline !== undefined && !isProgress && (
        <div class={`panel lead tone-${health.tone}`}>
          <ReasonLink reason={reason} /> {displayText(headline)}
          {(reason === "ExternalMissing" || reason === "AwaitingRecovery") && <BestRestore {...detail} />}
        </div>
      )}
      <Replacement {...detail} />
      {!isRunning && transfer}
      <div class="columns">
        <Summary {...detail} />
        {isRunning && transfer}
        <Story history={history} present={present} health={health.label} headline={headline}>
          <ActorStats detail={detail} />
        </Story>
        <div class="left">
          <Conditions row={row} conditions={detail.conditions} headline={headline} />
          <Failures failures={detail.failures} />
          {transfers.map((each) => each !== leading && <Transfer key={each.kind} transfer={each} />)}
          <RestorePoints {...detail} />
          <Fields {...detail} />
          {detail.copiedTo && <Copies {...detail.copiedTo} />}
        </div>
        <div class="right">
          <Secrets secrets={detail.secrets} />
          <Properties detail={detail} />
        </div>
      </div>
    </>
  );
}

/** A transfer that has failed or is aborting is a warning instead, and so is shown above the chart. */
function isUnderway({ result, states }: TransferView): boolean {
  return result === undefined && states.includes("committing");
}

/** An earlier success must not suggest that a database that is down or was replaced has its data. */
function isOutdated({ result, since }: TransferView, { ready, replaced }: FleetRow): boolean {
  return result === "Complete" && (ready !== "True" || (replaced !== undefined && since <= replaced.at));
}

/** Scheduled work stays below the chart, or the panels beside the chart would jump at every backup. */
function leadsPage({ isScheduled, result, since }: TransferView): boolean {
  return !isScheduled &&
    (result === undefined || result === "Failed" && now.peek() - Date.parse(since) < RECENT_MS);
}

function Title({ namespace, name }: ResourceName): JSX.Element {
  // Focus is lost when the loading placeholder is removed, so move it to the new heading.
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    if (document.activeElement === document.body) heading.current?.focus({ preventScroll: true });
  }, []);
  return (
    <>
      <Link href={`/?namespace=${encodeURIComponent(namespace)}`}>{displayText(namespace)}</Link>
      <span aria-hidden="true">/</span>
      <h1 tabIndex={-1} ref={heading}>{displayText(name)}</h1>
    </>
  );
}

function ActorStats(
  { detail: { row, actor, cache, history } }: { readonly detail: DatabaseDetail },
): JSX.Element {
  return (
    <dl class="stats actor">
      <Stat name="Actor">{displayText(actor)}</Stat>
      <Stat name="Restarts">{history.restarts ?? 0}</Stat>
      <Stat name="Cache age">
        <Age at={cache.readAt} />
      </Stat>
      {!standstillOf(row) && (
        <Stat name="Next action">
          <Countdown at={row.nextTryAt} />
        </Stat>
      )}
    </dl>
  );
}
