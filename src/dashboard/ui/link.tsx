/** Links that navigate without reloading the dashboard. @module */
import type { ComponentChildren, JSX } from "preact";
import { navigate } from "./live/browser.ts";

/** Props of {@linkcode Link}. */
export interface LinkProps {
  readonly href: string;
  readonly class?: string;
  readonly label?: string | undefined;
  readonly current?: boolean;
  readonly children: ComponentChildren;
}

/** A link to a dashboard view. */
export function Link({ href, class: className = "", label, current, children }: LinkProps): JSX.Element {
  return (
    <a
      href={href}
      class={className}
      aria-label={label}
      aria-current={current ? "page" : undefined}
      onClick={(event) => follow(event, href)}
    >
      {children}
    </a>
  );
}

/** Navigates without a reload on a plain click. Ctrl-click and similar clicks are left to the browser. */
export function follow(event: MouseEvent, href: string): void {
  if (event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  navigate(href);
}
