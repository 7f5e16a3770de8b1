/**
 * The color theme. The user's choice is saved in local storage.
 *
 * @module
 */
import { signal } from "@preact/signals";

/** A theme setting. `auto` follows the operating system. */
export type Theme = "auto" | "light" | "dark";
const THEMES: readonly Theme[] = ["auto", "light", "dark"];
const KEY = "theme";

/** The current theme. */
export const theme = signal<Theme>("auto");

/** Applies the saved theme. */
export function restoreTheme(): void {
  choose(THEMES.find((each) => each === stored()) ?? "auto");
}

/** Switches to the next theme. */
export function nextTheme(): void {
  choose(THEMES[(THEMES.indexOf(theme.value) + 1) % THEMES.length] ?? "auto");
}

function choose(next: Theme): void {
  theme.value = next;
  document.documentElement.dataset.theme = next;
  try {
    localStorage.setItem(KEY, next);
  } catch {
    // Without local storage, the choice lasts until the page is reloaded.
  }
}

function stored(): string | null {
  try {
    return localStorage.getItem(KEY);
  } catch {
    return null;
  }
}
