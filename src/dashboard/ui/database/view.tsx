/** The view of one database: its health, its statechart and history, then the details. @module */
import { useEffect, useRef, useState } from "preact/hooks";
import type { JSX } from "preact";
import type { DatabaseDetail } from "../../server/api/types.ts";
import { rowCondition } from "../../server/fleet.ts";
import { healthOf, standstillOf } from "../../server/health.ts";
import { Statechart } from "../chart/statechart.tsx";
import { ReasonLink, type ResourceName } from "../reasons/help.tsx";
import { Link } from "../link.tsx";
import { announcement, database, finalHistory, now, recoverable } from "../live/model.ts";
import { Stat } from "../stat.tsx";
import { displayText } from "../text/safe.ts";
import { Conditions } from "./conditions.tsx";
import { CopyButton } from "../copy.tsx";
import { Access, Copies, DatabaseLink, Failures, Properties, Replacement } from "./panels.tsx";
import { Fields } from "./fields.tsx";
import { History } from "./history.tsx";
import { BestRestore, RestorePoints } from "./restore_points.tsx";
import { Undo } from "./recoverable.tsx";
import { detailText, indexAt, moveSelection, presentFrame, stepFrame } from "./steps.ts";
import { HistoryControls } from "./history_controls.tsx";
import { Age, Countdown, RelativeTime } from "../timestamps.tsx";

/** The view at `/databases/{namespace}/{name}`. */
export function DatabaseView({ namespace, name }: ResourceName): JSX.Element {
  const [last, setLast] = useState<DatabaseDetail | undefined>(undefined);
  const detail = database.value;
  useEffect(() => {
    if (detail) setLast(detail);
  }, [detail]);
  const loaded = detail ?? last;
  if (!loaded && detail === null && recoverable.value.length > 0) {
    return (
      <>
        <div class="view-header">
          <h1 tabIndex={-1}>{displayText(`${namespace}/${name}`)}</h1>
        </div>
        <Undo rows={recoverable.value} />
      </>
    );
  }
  if (!loaded) {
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
  const history = finalHistory.value?.uid === loaded.row.uid ? finalHistory.value : loaded.history;
  return <DatabaseContent detail={{ ...loaded, history }} gone={detail === null} />;
}

/** Renders a loaded resource. `gone` is true if it was deleted while the view was open. */
export function DatabaseContent({ detail, gone }: {
  readonly detail: DatabaseDetail;
  readonly gone: boolean;
}): JSX.Element {
  const { row, history } = detail;
  const { entries } = history;
  const [at, setAt] = useState<number | undefined>(undefined);
  const entry = at === undefined || entries.length === 0 ? undefined : entries[indexAt(entries, at)];
  const frame = entry ? stepFrame(entry) : presentFrame(detail, gone);
  const move = (by: number) => setAt((old) => moveSelection(entries, old, by));
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (event.defaultPrevented || event.altKey || event.ctrlKey || event.metaKey) return;
      if (event.target instanceof HTMLElement && usesArrowKeys(event.target)) return;
      if (event.key === "ArrowLeft") move(-1);
      else if (event.key === "ArrowRight") move(1);
      else if (event.key === "Escape") setAt(undefined);
      else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  });
  // Focus is lost when the loading placeholder is removed, so move it to the new heading.
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    if (document.activeElement === document.body) heading.current?.focus({ preventScroll: true });
  }, []);
  // Announce the selected step, or the current state, to screen readers.
  const description = entry
    ? `Step ${entry.n}: ${entry.event}, ${entry.from} to ${entry.to}`
    : `${row.namespace}/${row.name}: ${healthOf(row).label}`;
  useEffect(() => {
    announcement.value = description;
  }, [description]);
  const health = healthOf(row);
  const { reason, message } = rowCondition(row);
  return (
    <>
      <nav class="crumbs" aria-label="Breadcrumb">
        <Link href="/">Databases</Link>
        <span aria-hidden="true">/</span>
        <Link href={`/?namespace=${encodeURIComponent(row.namespace)}`}>{displayText(row.namespace)}</Link>
      </nav>
      <div class="view-header resource">
        <div>
          <h1 tabIndex={-1} ref={heading}>{displayText(row.name)}</h1>
          <p class="status-line">
            {gone ? <span class="badge big">deleted</span> : (
              <span class={`badge big ${health.tone}`}>
                <i class="dot" aria-hidden="true" />
                {health.label}
              </span>
            )}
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
        </div>
        {!gone && <ActorStats detail={detail} />}
        <CopyButton text={() => detailText(detail, now.value)} label="Copy as text" />
      </div>
      {gone && <Undo rows={recoverable.value} />}
      {!gone && reason !== "Available" && (
        <div class={`panel lead tone-${health.tone}`}>
          <ReasonLink reason={reason} /> {displayText(message)}
          {(reason === "ExternalMissing" || reason === "AwaitingRecovery") && <BestRestore {...detail} />}
        </div>
      )}
      <Replacement {...detail} />
      <div class="columns">
        <section class="panel chart-panel" aria-labelledby="chart-heading">
          <h2 id="chart-heading">{entry ? `Step ${entry.n}` : "Now"}</h2>
          <Statechart frame={frame} />
          <HistoryControls entries={entries} at={entry?.n} onMove={move} onSelect={setAt} />
        </section>
        <History history={history} at={entry?.n} onSelect={setAt} />
        <div class="left">
          <Conditions row={row} conditions={detail.conditions} />
          <Failures failures={detail.failures} />
          {!gone && <RestorePoints {...detail} />}
          <Fields {...detail} />
          {detail.copiedTo && <Copies {...detail.copiedTo} />}
        </div>
        <div class="right">
          <Access row={row} secrets={gone ? [] : detail.secrets} />
          <Properties detail={detail} />
        </div>
      </div>
    </>
  );
}

/** Whether the focused element needs the arrow keys, as form controls and scrollable areas do. */
function usesArrowKeys(focused: HTMLElement): boolean {
  const frame = focused.closest(".frame, .scroll");
  return focused.closest("input, select, textarea") !== null ||
    frame !== null && frame.scrollWidth > frame.clientWidth;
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
