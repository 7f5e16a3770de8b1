/** Inline SVG icons. @module */
import type { JSX } from "preact";

const PATHS = {
  logo: "M5 4h5v5H5zM14 4h5v5h-5zM14 15h5v5h-5zM10 6.5h4M16.5 9v6M14 17.5H7.5V9",
  search: "M10.5 4a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13zM15.2 15.2 20 20",
  back: "M14.5 5 8 12l6.5 7",
  forward: "M9.5 5 16 12l-6.5 7",
  copy: "M9 9h10v11H9zM15 9V4H5v11h4",
  warning: "M12 3 2.5 20h19zM12 10v4.5M12 17.2v.3",
  check: "M4.5 12.5 10 18 19.5 7",
  cross: "M6 6l12 12M18 6 6 18",
  theme: "M12 4a8 8 0 1 0 0 16zM12 4a8 8 0 0 1 0 16",
} as const;

/** A decorative icon, hidden from screen readers. */
export function Icon({ name }: { readonly name: keyof typeof PATHS }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true" focusable="false">
      <path d={PATHS[name]} />
    </svg>
  );
}
