/** Storage use against the requested size. @module */
import type { JSX } from "preact";
import { GIB, parseQuantity } from "../../api/quantity.ts";
import type { FleetRow } from "../model/fleet.ts";
import { displayText } from "./text/safe.ts";

/** Shows a meter, or only the size if the provider does not measure usage. */
export function Usage({ row: { used, sizeGb, overQuota } }: { readonly row: FleetRow }): JSX.Element {
  if (used === undefined) return <span class="usage muted">{sizeGb}Gi</span>;
  return (
    <span class={overQuota ? "usage danger" : "usage"}>
      <span>
        <b>{displayText(used)}</b> <span class="muted">of {sizeGb}Gi</span>
      </span>
      <progress aria-hidden="true" value={parseQuantity(used) ?? 0} max={sizeGb * GIB} />
    </span>
  );
}
