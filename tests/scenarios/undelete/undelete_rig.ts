/**
 * The set-up of the scenarios in which a database outlives its resource.
 *
 * @module
 */
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import type { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { type Accounts, GOLD, SILVER, withAccounts } from "../../support/accounts.ts";
import { MINUTE } from "../../support/fleet.ts";
import { type Origin, originTests, prepareImport } from "../../support/origins.ts";
import type { Process, ProcessDeps, World } from "../../support/world.ts";

export type Spec = Partial<ExternalDatabaseSpec>;

/** An operator whose default class can lock databases, and the resource `orders` with the database `id`. */
export interface UndeleteRig {
  readonly accounts: Accounts;
  readonly world: World;
  readonly cloud: SimulatedCloud;
  readonly process: Process;
  readonly id: string;
  readonly editClass: (spec: Partial<ClassSpec>) => Promise<void>;
  /** Returns the state of the database `id`, or "gone". */
  readonly state: () => string;
  /** Returns the minutes until the database `id` is due to be purged. */
  readonly minutesLeft: () => number;
  readonly reasons: () => string[];
}

export function undeleteTest(
  name: string,
  spec: Spec,
  body: (setup: UndeleteRig) => Promise<void>,
  limits: Partial<ClassSpec> = {},
  origins: readonly Origin[] = ["created"],
): void {
  originTests(name, origins, (origin) =>
    withAccounts(async (accounts, world, classes) => {
      const cloud = accounts.cloud("gold");
      cloud.configure({ undelete: true });
      const editClass = async (spec: Partial<ClassSpec>) => {
        classes.apply("gold", { ...GOLD, ...spec }, { isDefault: true });
        await world.run(5_000);
      };
      await editClass(limits);
      const imported = origin === "imported" ? prepareImport(cloud, classes) : {};
      const process = accounts.start();
      world.cluster.create("default", "orders", { ...imported, ...spec });
      await world.reaches("orders", "Ready", "True/Available");
      const id = world.get("orders")!.status!.providerId!;
      await body({
        accounts,
        world,
        cloud,
        process,
        id,
        editClass,
        state: () => cloud.get(id)?.state ?? "gone",
        minutesLeft: () => Math.round((cloud.get(id)!.purgeAt! - world.clock.now()) / MINUTE),
        reasons: () => world.events.map((e) => e.reason),
      });
    }));
}

export type Change = (setup: UndeleteRig) => unknown;

export const ONE_HOUR = { recoveryWindow: "1h" };

/** Ways in which `orders` loses its resource. */
export const DEPARTURES: Record<string, Change> = {
  locked: ({ world }) => world.delete("orders"),
  retained: ({ world }) => {
    world.cluster.edit("default", "orders", { deletionPolicy: "Retain" });
    return world.delete("orders");
  },
  "left in use": ({ world }) => world.cluster.vanish("default", "orders"),
};

/** Starts the operator again, with a default class in another account. */
export async function restart(s: UndeleteRig, deps: ProcessDeps = {}): Promise<Process> {
  s.process.crash();
  await s.world.run(2_000);
  s.accounts.classes.apply("silver", SILVER, { isDefault: true });
  return s.accounts.start(deps);
}
