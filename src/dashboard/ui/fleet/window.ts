/**
 * Helpers for rendering only the visible part of a long list.
 *
 * @module
 */

/** A range of row indexes. `end` is exclusive. */
export interface RowWindow {
  readonly first: number;
  readonly end: number;
}

/** Number of extra rows rendered above and below the viewport. */
export const OVERSCAN = 8;

/**
 * Returns the range of rows to render. `top` is the list's offset from the top of the viewport, negative when
 * scrolled past. `height` is the list's visible height. Sizes are in pixels.
 */
export function rowWindow(total: number, rowHeight: number, top: number, height: number): RowWindow {
  const above = Math.floor(Math.max(0, -top) / rowHeight);
  const first = Math.max(0, Math.min(above, total) - OVERSCAN);
  const visible = Math.ceil(Math.max(0, height) / rowHeight) + 1;
  return { first, end: Math.min(total, above + visible + OVERSCAN) };
}

/** Pages start at multiples of this many rows, so that scrolling seldom needs another page. */
const PAGE_STEP = 50;

/** Returns the offset of the page to load. It leaves rows to scroll to on both sides of the window. */
export function pageOffset({ first }: RowWindow): number {
  return Math.max(0, Math.floor(first / PAGE_STEP) - 1) * PAGE_STEP;
}

/**
 * Assigns reusable keys to visible rows, so that scrolling recycles DOM elements instead of creating them.
 */
export class Slots {
  #taken = new Map<string, number>();

  /** Gives each visible row a slot number as its key. Rows that stay visible keep their numbers. */
  assign(uids: readonly string[]): void {
    const taken = new Map<string, number>();
    for (const uid of uids) {
      const slot = this.#taken.get(uid);
      if (slot !== undefined) taken.set(uid, slot);
    }
    const free = new Set([...this.#taken.values(), ...uids.keys()]).difference(new Set(taken.values()))
      .values();
    for (const uid of uids) if (!taken.has(uid)) taken.set(uid, free.next().value ?? taken.size);
    this.#taken = taken;
  }

  /** Returns the slot number that serves as the rendering key of the row with this UID. */
  of(uid: string): number | undefined {
    return this.#taken.get(uid);
  }
}
