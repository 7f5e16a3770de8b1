/**
 * Writes of the status of a class: bounded, whoever else writes it, and whatever the API server keeps of it.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { KubeError } from "../../../src/kube/port.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import {
  type Accounts,
  amongAccounts,
  GOLD,
  ordersInGold,
  OWN_NAMESPACE,
} from "../../scenarios/classes_support.ts";

/** Status writes while so much time passes, in milliseconds. */
async function writesWithin({ world, classes }: Accounts, ms: number): Promise<number> {
  const before = classes.writes.length;
  await world.run(ms);
  return classes.writes.length - before;
}

/** The API server keeps no `status.account`: its CRD is of another build. */
function pruneAccount({ classes }: Accounts): void {
  const patch = classes.patchStatus.bind(classes);
  classes.patchStatus = (name, operations) =>
    patch(
      name,
      operations.map((op) => {
        if (op.op !== "add" || op.path !== "/status") return op;
        const { account: _, ...value } = op.value as Record<string, unknown>;
        return { ...op, value };
      }),
    );
}

/** A second operator, whose own namespace has no Secret of the class. */
function startWithoutSecret({ world, classes, cloud }: Accounts): void {
  world.start({
    namespaces: ["b"],
    classes: {
      port: classes,
      ownNamespace: "team-b",
      provide: ({ credentials }) => {
        const inner = createSimulatedProvider(cloud("gold"), { clock: world.clock });
        return {
          ...inner,
          info: async (options) => {
            await credentials?.().catch((error) => {
              throw new ProviderError("unauthorized", String(error));
            });
            return await inner.info(options);
          },
        };
      },
    },
  });
}

for (const [where, most] of [["two minutes", 6], ["two hours", 24]] as const) {
  Deno.test(`Classes, L4: two operators that judge a class differently write its status ${most} times at most in ${where}`, () =>
    amongAccounts(async (accounts) => {
      const { world, classes } = accounts;
      accounts.cloud = accounts.cloud.bind(accounts);
      classes.apply("gold", { ...GOLD, credentialsSecretRef: { name: "gold" } });
      classes.write(OWN_NAMESPACE, "gold", { token: "t" });
      accounts.start({ namespaces: ["a"] });
      startWithoutSecret(accounts);
      await world.run(60_000);
      const writes = await writesWithin(accounts, where === "two minutes" ? 120_000 : 7_200_000);
      assert(writes <= most, `${writes} status writes`);
    }));
}

Deno.test("Classes, L4: two operators agree, with one write, where the class names its Secret's namespace", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    accounts.cloud = accounts.cloud.bind(accounts);
    classes.apply("gold", { ...GOLD, credentialsSecretRef: { name: "gold", namespace: OWN_NAMESPACE } });
    classes.write(OWN_NAMESPACE, "gold", { token: "t" });
    accounts.start({ namespaces: ["a"] });
    startWithoutSecret(accounts);
    await world.run(60_000);
    assertEquals([await writesWithin(accounts, 600_000), classes.condition("gold", "Ready")], [
      0,
      "True/Available",
    ]);
  }));

Deno.test("Classes, L4: what the API server does not keep of a status is written again after a back-off that grows", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    pruneAccount(accounts);
    classes.apply("gold", GOLD);
    accounts.start();
    await world.run(30_000);
    const first = await writesWithin(accounts, 60_000);
    const hours = await writesWithin(accounts, 4 * 3_600_000);
    assert(first <= 1 && hours >= 6 && hours <= 16, `${first} in a minute, ${hours} in four hours`);
  }));

Deno.test("Classes, L4: other words, or another spec, are written at once in spite of that back-off", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    pruneAccount(accounts);
    classes.apply("gold", GOLD);
    accounts.start();
    await world.run(1_800_000);
    accounts.tokens.set("gold", "none has it");
    classes.apply("gold", { ...GOLD, allowed: { engines: ["postgres"] } });
    await world.run(6_000);
    assertEquals(classes.get("gold")?.status?.observedGeneration, 2);
    await world.until("told", () => classes.condition("gold", "Ready") === "False/Unauthorized", 120_000);
  }));

Deno.test("Classes, L4: one failure whose words hold another request id each time is written once", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    accounts.tokens.get = () => {
      throw new ProviderError(
        "unauthorized",
        `AccessDenied: not authorised (request id: ${crypto.randomUUID()})`,
      );
    };
    classes.apply("gold", GOLD);
    accounts.start();
    await world.run(60_000);
    assertEquals(classes.condition("gold", "Ready"), "False/Unauthorized");
    assertEquals(await writesWithin(accounts, 600_000), 0);
  }));

Deno.test("Classes, L4: a status that may not be written is tried again in its time", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    let tries = 0;
    const patch = classes.patchStatus.bind(classes);
    classes.patchStatus = () => {
      tries++;
      return Promise.reject(new KubeError("forbidden", "no"));
    };
    classes.apply("gold", GOLD);
    accounts.start();
    await world.run(300_000);
    assert(tries >= 5 && tries <= 12, `${tries}`);
    classes.patchStatus = patch;
    await world.until("told", () => classes.condition("gold", "Ready") === "True/Available", 60_000);
  }));

Deno.test("Classes, S5: a write of a class's status wakes no resource of it", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    const process = await ordersInGold(accounts);
    const [keeper] = [...process.operator.supervisor.keepers];
    await world.until("asleep", () => keeper?.hibernating === true, 1_200_000, 1_000);
    const other = { type: "Seen", status: "True", reason: "Seen", message: "" } as const;
    const { status } = classes.get("gold")!;
    const conditions = [...status?.conditions ?? [], {
      ...other,
      lastTransitionTime: "2026-01-01T00:00:00Z",
    }];
    const patched = classes.patchStatus("gold", [{
      op: "add",
      path: "/status",
      value: { ...status, conditions },
    }]);
    let woken = 0;
    for (let n = 0; n < 100; n++) {
      await world.run(10);
      if (keeper?.hibernating !== true) woken++;
    }
    await patched;
    assertEquals(woken, 0);
  }));
