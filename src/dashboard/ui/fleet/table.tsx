/**
 * The database table. It loads only the page around the visible rows, so that it stays fast with thousands of
 * resources.
 *
 * ARIA attributes give screen readers the full row count. The arrow keys, Page Up, Page Down, Home and End
 * move between rows.
 *
 * @module
 */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { JSX } from "preact";
import type { FleetOverview } from "../../model/responses.ts";
import { healthOf, isProblem, standstillOf } from "../../model/health.ts";
import { Usage } from "../usage.tsx";
import { LastBackup } from "../last_backup.tsx";
import { follow } from "../link.tsx";
import { setOffset } from "../live/browser.ts";
import { databasePath } from "../route.ts";
import { displayText } from "../text/safe.ts";
import { Age } from "../timestamps.tsx";
import { type FleetRow, isDown, rowCondition } from "../../model/fleet.ts";
import { pageOffset, type RowWindow, rowWindow, Slots } from "./window.ts";

/** Row heights in pixels for wide and narrow screens. They must match fleet.css. */
const ROW_HEIGHT = 60;
const TALL_ROW_HEIGHT = 104;
const NARROW = "(max-width: 760px)";
const PAGE_ROWS = 12;

/** A virtualized table that scrolls with the window. */
export function Table({ list: { total: count, offset, items } }: Pick<FleetOverview, "list">): JSX.Element {
  const body = useRef<HTMLDivElement>(null);
  const [tall, setTall] = useState(() => globalThis.matchMedia?.(NARROW).matches ?? false);
  const height = tall ? TALL_ROW_HEIGHT : ROW_HEIGHT;
  const [range, setRange] = useState<RowWindow>({ first: 0, end: 40 });
  const [focused, setFocused] = useState(0);
  const pendingFocus = useRef<number | undefined>(undefined);
  const slots = useMemo(() => new Slots(), []);
  useLayoutEffect(() => {
    const element = body.current;
    if (!element) return;
    element.style.height = `${Math.max(1, count) * height}px`;
    let frameId = 0;
    const updateRange = () => {
      frameId = 0;
      const next = visibleRange(element, count, height);
      setRange((old) => old.first === next.first && old.end === next.end ? old : next);
    };
    const schedule = () => frameId ||= requestAnimationFrame(updateRange);
    const query = matchMedia(NARROW);
    const updateLayout = () => setTall(query.matches);
    updateRange();
    addEventListener("scroll", schedule, { passive: true });
    addEventListener("resize", schedule);
    query.addEventListener("change", updateLayout);
    return () => {
      cancelAnimationFrame(frameId);
      removeEventListener("scroll", schedule);
      removeEventListener("resize", schedule);
      query.removeEventListener("change", updateLayout);
    };
  }, [count, height]);
  useEffect(() => setOffset(pageOffset(range)), [range]);
  useEffect(() => {
    if (pendingFocus.current === undefined) return;
    const link = body.current?.querySelector<HTMLElement>(`[data-row="${pendingFocus.current}"] a`);
    if (!link) return;
    pendingFocus.current = undefined;
    link.focus({ preventScroll: true });
  });
  const moveTo = (index: number) => {
    const element = body.current;
    if (!element || count === 0) return;
    const next = Math.max(0, Math.min(count - 1, index));
    const y = element.getBoundingClientRect().top + next * height;
    // Keep the row below the sticky page and table headers.
    if (y < 130) scrollBy(0, y - 130);
    else if (y + height > innerHeight - 8) scrollBy(0, y + height - innerHeight + 8);
    pendingFocus.current = next;
    setFocused(next);
    setRange(visibleRange(element, count, height));
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const steps: Readonly<Record<string, number>> = {
      ArrowDown: focused + 1,
      ArrowUp: focused - 1,
      PageDown: focused + PAGE_ROWS,
      PageUp: focused - PAGE_ROWS,
      Home: 0,
      End: count - 1,
    };
    const to = steps[event.key];
    if (to === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    moveTo(to);
  };
  // After a jump, some rows of the range stay blank until their page arrives.
  const first = Math.max(range.first, offset);
  const visibleRows = items.slice(first - offset, Math.max(0, range.end - offset));
  const end = first + visibleRows.length;
  slots.assign(visibleRows.map(({ uid }) => uid));
  const tabStop = focused >= first && focused < end ? focused : first;
  if (count === 0) return <p class="table muted no-results">No databases found.</p>;
  return (
    <div class="table" role="table" aria-label="Databases" aria-rowcount={count + 1}>
      <div role="rowgroup" class="thead">
        <div role="row" aria-rowindex={1} class="tr">
          {["Name", "Health", "Last backup", "Usage", "State", "Age"].map((text) => (
            <span key={text} role="columnheader">{text}</span>
          ))}
        </div>
      </div>
      <div role="rowgroup" class="tbody" ref={body} onKeyDown={onKeyDown}>
        {visibleRows.map((row, index) => (
          <Row
            key={slots.of(row.uid)}
            row={row}
            index={first + index}
            height={height}
            isTabStop={first + index === tabStop}
            onFocus={() => setFocused(first + index)}
          />
        ))}
      </div>
    </div>
  );
}

/** Returns the range of rows to render at the current scroll position. */
function visibleRange(body: HTMLElement, count: number, height: number): RowWindow {
  const { top } = body.getBoundingClientRect();
  // Fill a whole screen, because the table moves up without a scroll event when a problem above it clears.
  return rowWindow(count, height, top, innerHeight);
}

function Row({ row, index, height, isTabStop, onFocus }: {
  readonly row: FleetRow;
  readonly index: number;
  readonly height: number;
  readonly isTabStop: boolean;
  readonly onFocus: () => void;
}): JSX.Element {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (element.current) element.current.style.transform = `translateY(${index * height}px)`;
  }, [index, height]);
  useLayoutEffect(() => () => {
    // Scrolling reuses this row's element for another resource. Remove the keyboard focus first, so that it
    // does not end up on a resource that the user did not select.
    const { activeElement } = document;
    if (activeElement instanceof HTMLElement && element.current?.contains(activeElement)) {
      activeElement.blur();
    }
  }, [row.uid]);
  const path = databasePath(row.namespace, row.name);
  const { reason, message } = rowCondition(row);
  const health = healthOf(row);
  const origin = row.source
    ? `copy of ${row.source.namespace}/${row.source.name}`
    : `${row.engine} ${row.version}`;
  const subtitle = displayText([origin, row.className].filter(Boolean).join(" · "));
  return (
    <div
      ref={element}
      role="row"
      aria-rowindex={index + 2}
      data-row={index}
      class={`tr ${isProblem(health) ? `problem-${health.tone}` : ""}`}
      onClick={(event) => {
        if (!(event.target instanceof Element && event.target.closest("a"))) follow(event, path);
      }}
    >
      <span role="rowheader" class={row.nested ? "c-name nested" : "c-name"}>
        <a
          href={path}
          tabIndex={isTabStop ? 0 : -1}
          onFocus={onFocus}
          onClick={(event) => follow(event, path)}
        >
          <span class="muted">{displayText(row.namespace)}/</span>
          {displayText(row.name)}
        </a>
        <small title={subtitle}>{subtitle}</small>
      </span>
      <span role="cell" class="c-condition">
        <b class={health.tone}>
          <i class="dot" aria-hidden="true" />
          {health.label}
          {reason !== "Available" && ` · ${displayText(reason)}`}
        </b>
        {reason !== "Available" && <small title={displayText(message)}>{displayText(message)}</small>}
      </span>
      <span role="cell" class="c-backup">
        <LastBackup row={row} />
      </span>
      <span role="cell" class="c-storage">
        <Usage row={row} />
      </span>
      <span role="cell" class="c-state">{displayText(stateLabel(row))}</span>
      <span role="cell" class="c-age muted">
        <Age at={row.createdAt} />
      </span>
    </div>
  );
}

/** Returns the text of the State column, such as "Available (paused)". */
function stateLabel(row: FleetRow): string {
  const standstill = standstillOf(row);
  if (standstill) return `${row.state} (${standstill.toLowerCase()})`;
  // The statechart stays in Available during an outage, but that word would contradict the row's health.
  return row.state === "Available" && isDown(row) ? "Waiting" : row.state;
}
