/** The part of a test world that the safety oracles read. @module */
import type { CrdState } from "../../../../src/kube/port.ts";
import type { SimulatedCloud } from "../../../../src/providers/simulated/cloud.ts";
import type { FakeKube } from "../../../support/kube/api.ts";
import type { KubeStore } from "../../../support/kube/store.ts";
import type { ManualClock } from "../../../support/manual_clock.ts";
import type { Plan } from "../plans/plan.ts";

/** The cloud account that the credentials normally point to. */
export const ACCOUNT = "simulated";
/** The cloud account that the credentials point to during a `switchAccount` fault. */
export const OTHER_ACCOUNT = "another";

export interface Observed {
  readonly clock: ManualClock;
  readonly store: KubeStore;
  readonly kube: FakeKube;
  readonly crd: CrdState;
  /** The cloud of the shorthand class. */
  readonly cloud: SimulatedCloud;
  /** All clouds. Database IDs are unique across them. */
  readonly clouds: readonly SimulatedCloud[];
  /** The source of each copied database, by the ID of the clone. */
  readonly clones: ReadonlyMap<string, string>;
  /** The IDs of the databases that a move has not opened yet, or has closed for good. `data.ts` judges those. */
  readonly sidelined: Set<string>;
  /** The planned faults, which decide how long the operator may take to notice a change. */
  readonly plan: Pick<Plan, "pollMs" | "kube" | "actions" | "disasters">;
  /** Returns the cloud that has the database, or the default one. */
  cloudOf(id: string): SimulatedCloud;
  /** Returns the database with this ID, in any cloud. */
  database(id: string | undefined): ReturnType<SimulatedCloud["get"]>;
  /** Whether a class lets a namespace have the databases of an earlier one with its name. */
  readonly trustsNames: boolean;
  /** Returns whether an administrator has allowed the namespace to adopt the database. */
  isGranted(namespace: string, id: string): boolean;
}
