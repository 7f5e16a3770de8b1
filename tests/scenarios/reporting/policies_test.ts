/**
 * A tenant, who cannot read the class, learns from the resource what a deletion will do.
 *
 * @module
 */
import { assertEquals, assertMatch } from "@std/assert";
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { deletionEffect } from "../../../src/api/deletion_effect.ts";
import type { ExternalDatabaseSpec, ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { type Accounts, GOLD, withAccounts } from "../../support/accounts.ts";
import { MINUTE } from "../../support/fleet.ts";

type Policies = NonNullable<ExternalDatabaseStatus["policies"]>;

interface Case {
  readonly undelete?: boolean;
  readonly class?: Partial<ClassSpec>;
  readonly spec?: Partial<ExternalDatabaseSpec>;
  /** Whether the resource names an existing database. */
  readonly existing?: boolean;
  readonly policies: Partial<Policies>;
  readonly says: RegExp;
  /** The state of the database after the resource was deleted. */
  readonly outcome: "Available" | "Locked" | "gone";
}

const DEFAULTS: Policies = { deletionPolicy: "Delete", onMissing: "Recreate", driftPolicy: "Repair" };
const UNTOUCHED: Policies = { deletionPolicy: "Retain", onMissing: "Report", driftPolicy: "Report" };

const CASES: Record<string, Case> = {
  "a provider without undo": { policies: {}, says: /no undo/, outcome: "gone" },
  "a window that the class shortens": {
    undelete: true,
    class: { allowed: { recoveryWindow: { max: "2d" } } },
    policies: { recoveryWindow: "2d" },
    says: /locks .* 2d/,
    outcome: "Locked",
  },
  "a window of zero": {
    undelete: true,
    spec: { recoveryWindow: "0s" },
    policies: { recoveryWindow: "0s" },
    says: /no undo/,
    outcome: "gone",
  },
  "the class's defaults": {
    undelete: true,
    class: { defaults: UNTOUCHED },
    policies: UNTOUCHED,
    says: /keeps/,
    outcome: "Available",
  },
  "a final snapshot": {
    spec: { deletionPolicy: "Snapshot" },
    policies: { deletionPolicy: "Snapshot" },
    says: /snapshot/,
    outcome: "gone",
  },
  "deletion protection": {
    spec: { deletionProtection: true },
    policies: {},
    says: /blocked/,
    outcome: "Available",
  },
  "an adopted database": { existing: true, policies: UNTOUCHED, says: /keeps/, outcome: "Available" },
  "an observed database": {
    existing: true,
    spec: { managementPolicy: "ObserveOnly", deletionPolicy: "Delete", driftPolicy: "Repair" },
    policies: UNTOUCHED,
    says: /does not change/,
    outcome: "Available",
  },
};

async function provision(accounts: Accounts, given: Partial<Case>) {
  const { world, classes } = accounts;
  const cloud = accounts.cloud("gold");
  cloud.configure({ undelete: given.undelete ?? false });
  const providerId = given.existing ? cloud.insert({ name: "legacy", sizeGb: 20 }).id : undefined;
  const grant = providerId && { adoption: [{ namespace: "default", providerIds: [providerId] }] };
  classes.apply("gold", { ...GOLD, ...grant, ...given.class }, { isDefault: true });
  const process = accounts.start();
  world.cluster.create("default", "orders", { ...given.spec, ...(providerId && { providerId }) });
  await world.reaches("orders", "Ready", "True/Available");
  return { cloud, process, orders: () => world.get("orders")! };
}

for (const [name, given] of Object.entries(CASES)) {
  Deno.test(`the status predicts the effect of a deletion: ${name}`, () =>
    withAccounts(async (accounts) => {
      const { cloud, orders } = await provision(accounts, given);
      const { policies, providerId } = orders().status!;
      assertEquals(policies, { ...DEFAULTS, ...given.policies });
      assertMatch(deletionEffect(orders(), [], 0), given.says);
      accounts.world.cluster.delete("default", "orders");
      await accounts.world.run(5 * MINUTE);
      assertEquals(cloud.get(providerId!)?.state ?? "gone", given.outcome);
    }));
}

Deno.test("status.policies follows the class, and keeps the safer deletion policy", () =>
  withAccounts(async (accounts) => {
    const { orders } = await provision(accounts, {});
    const setDefaults = async (defaults: Partial<Policies>) => {
      accounts.classes.apply("gold", { ...GOLD, defaults }, { isDefault: true });
      await accounts.world.run(MINUTE);
    };
    await setDefaults(UNTOUCHED);
    assertEquals(orders().status?.policies, UNTOUCHED);
    await setDefaults({});
    assertEquals(orders().status?.policies, { ...UNTOUCHED, driftPolicy: "Repair" });
    await accounts.world.delete("orders");
    assertEquals(accounts.names("gold"), ["orders"]);
  }));

Deno.test("the policies of an earlier spec are not shown while the class is unusable", () =>
  withAccounts(async (accounts, world, classes) => {
    const { orders } = await provision(accounts, { spec: { deletionPolicy: "Retain" } });
    classes.apply("gold", { ...GOLD, parameters: { unknown: "x" } }, { isDefault: true });
    await world.run(MINUTE);
    assertMatch(deletionEffect(orders(), [], 0), /keeps/);
    world.cluster.edit("default", "orders", { deletionPolicy: "Delete" });
    assertMatch(deletionEffect(orders(), [], 0), /unknown/);
    await world.run(MINUTE);
    assertEquals(orders().status?.policies, undefined);
  }));
