/**
 * The interface through which the HTTP API reads the operator's state.
 *
 * @module
 */
import type { FleetRow, KeptRow, OrphanRow } from "../../model/fleet.ts";
import type { HistoryAnswer } from "../../../actor/history/types.ts";
import type { DatabaseDetail, FleetCounts, FleetSummary } from "../../model/responses.ts";

/** The fields of {@linkcode FleetSummary} that are not computed from the rows. */
export type OperatorSummary = Omit<FleetSummary, keyof FleetCounts>;

/** A read-only view of the fleet, meaning all resources that the operator manages. */
export interface FleetView {
  rows(): Iterable<FleetRow>;
  find(namespace: string, name: string): string | undefined;
  detail(uid: string): DatabaseDetail | undefined;
  /** Returns the history of an existing or recently deleted resource. */
  history(uid: string): HistoryAnswer | undefined;
  /** Returns the history of the most recently deleted resource with this name. */
  lastDeleted(namespace: string, name: string): HistoryAnswer | undefined;
  summary(): OperatorSummary;
  orphans(): readonly OrphanRow[];
  kept(): readonly KeptRow[];
}
