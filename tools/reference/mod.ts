/**
 * Lists the documentation pages that are generated from the code.
 *
 * @module
 */
import { crdsPage } from "./crds.ts";
import { flagsPage } from "./flags.ts";
import { helmReadme } from "./helm_readme.ts";
import { observabilityPage } from "./observability.ts";
import { pluginPage } from "./plugin.ts";
import { reasonsPage } from "./reasons.ts";
import { STATECHART_DIAGRAMS, statechartPage } from "./statechart.ts";

/** A generated page. */
export interface GeneratedPage {
  /** The output file, relative to the repository root. */
  readonly path: string;
  readonly make: () => string | Promise<string>;
}

/** The pages that `deno task generate` writes. */
export const PAGES: readonly GeneratedPage[] = [
  { path: "docs/reference/statechart.md", make: statechartPage },
  ...STATECHART_DIAGRAMS,
  { path: "docs/reference/reasons.md", make: reasonsPage },
  { path: "docs/reference/monitoring.md", make: observabilityPage },
  { path: "docs/reference/crds.md", make: crdsPage },
  { path: "docs/reference/flags.md", make: flagsPage },
  { path: "docs/reference/kubectl-commands.md", make: pluginPage },
  { path: "deploy/helm/externaldatabase-operator/README.md", make: helmReadme },
];
