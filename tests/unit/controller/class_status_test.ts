import { assert, assertEquals } from "@std/assert";
import { noBuckets } from "../../../src/backups/open_bucket.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import { type Accounts, GOLD, ordersInGold, OWN_NAMESPACE, withAccounts } from "../../support/accounts.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";

/** Runs for `ms` milliseconds and returns the number of class status writes. */
async function writesWithin({ world, classes }: Accounts, ms: number): Promise<number> {
  const before = classes.writes.length;
  await world.run(ms);
  return classes.writes.length - before;
}

/** Simulates an outdated CRD that prunes `status.account`. */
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

/** Runs two operators for a minute. Only the first has the class's Secret in its own namespace. */
async function startTwo(accounts: Accounts, credentialsSecretRef: { name: string; namespace?: string }) {
  const { world, classes } = accounts;
  classes.apply("gold", { ...GOLD, credentialsSecretRef });
  classes.writeSecret(OWN_NAMESPACE, "gold", { token: "t" });
  accounts.start({ namespaces: ["a"] });
  world.start({
    namespaces: ["b"],
    classes: {
      port: classes,
      ownNamespace: "team-b",
      openBucket: noBuckets,
      createProvider: ({ credentials }) => {
        const inner = createSimulatedProvider(accounts.cloud("gold"), { clock: world.clock });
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
  await world.run(60_000);
}

Deno.test("two operators that disagree about a class write its status with increasing backoff", () =>
  withAccounts(async (accounts) => {
    await startTwo(accounts, { name: "gold" });
    const first = await writesWithin(accounts, 120_000);
    const all = first + await writesWithin(accounts, 7_080_000);
    assert(first <= 6 && all <= 24, `${first} status writes in two minutes, ${all} in two hours`);
  }));

Deno.test("two operators agree about a class that sets its Secret's namespace", () =>
  withAccounts(async (accounts, _world, classes) => {
    await startTwo(accounts, { name: "gold", namespace: OWN_NAMESPACE });
    assertEquals(await writesWithin(accounts, 600_000), 0);
    assertEquals(classes.condition("gold", "Ready"), "True/Available");
  }));

Deno.test("a pruned class status is rewritten with increasing backoff, but a new spec or condition at once", () =>
  withAccounts(async (accounts, world, classes) => {
    pruneAccount(accounts);
    classes.apply("gold", GOLD);
    accounts.start();
    await world.run(30_000);
    const first = await writesWithin(accounts, 60_000);
    const hours = await writesWithin(accounts, 4 * 3_600_000);
    assert(first <= 1 && hours >= 6 && hours <= 16, `${first} in a minute, ${hours} in four hours`);
    assertEquals(classes.condition("gold", "Configured"), "False/CrdOutdated");

    accounts.tokens.set("gold", "another token");
    classes.apply("gold", { ...GOLD, allowed: { engines: ["postgres"] } });
    await world.run(6_000);
    assertEquals(classes.get("gold")?.status?.observedGeneration, 2);
    await world.until("reported", () => classes.condition("gold", "Ready") === "False/Unauthorized", 120_000);
  }));

Deno.test("a repeated error with changing request IDs is written once", () =>
  withAccounts(async (accounts, world, classes) => {
    let problem = "AccessDenied";
    accounts.tokens.get = () => {
      throw new ProviderError("unauthorized", `${problem} (request id: ${crypto.randomUUID()})`);
    };
    classes.apply("gold", GOLD);
    accounts.start();
    await world.run(60_000);
    assertEquals(classes.condition("gold", "Ready"), "False/Unauthorized");
    assertEquals(await writesWithin(accounts, 600_000), 0);
    problem = "ExpiredToken";
    assertEquals(await writesWithin(accounts, 600_000), 1, "another error is written");
  }));

Deno.test("a forbidden class status write is retried", () =>
  withAccounts(async (accounts, world, classes) => {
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
    await world.until("reported", () => classes.condition("gold", "Ready") === "True/Available", 60_000);
  }));

Deno.test("a class status change does not wake hibernating actors", () =>
  withAccounts(async (accounts, world, classes) => {
    const process = await ordersInGold(accounts);
    const [runner] = [...process.operator.supervisor.runners];
    await world.until("asleep", () => runner?.hibernating === true, 1_200_000, 1_000);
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
      if (runner?.hibernating !== true) woken++;
    }
    await patched;
    assertEquals(woken, 0);
  }));

Deno.test("a class is Reconciling until its current spec was tried, and Stalled if it needs an administrator", () =>
  withAccounts(async (accounts) => {
    const { world, classes, tokens } = accounts;
    const progress = () =>
      `${classes.condition("gold", "Reconciling")} ${classes.condition("gold", "Stalled")}`;
    /** Applies a spec, and returns each progress that the class reports for it. */
    async function apply(secret: string, parameters: object = GOLD.parameters): Promise<string[]> {
      classes.apply("gold", {
        ...GOLD,
        parameters: { ...parameters },
        credentialsSecretRef: { name: secret },
      });
      const seen = new Set<string>();
      for (let step = 0; step < 200; step++) {
        await world.run(100);
        const { metadata, status } = classes.get("gold")!;
        if (status?.observedGeneration === metadata.generation) seen.add(progress());
      }
      seen.delete("True/Pending none");
      return [...seen];
    }
    tokens.set("gold", "right");
    for (const token of ["right", "wrong"]) classes.writeSecret(OWN_NAMESPACE, token, { token });
    accounts.start();
    assertEquals(await apply("wrong"), ["none True/Unauthorized"]);
    assertEquals(await apply("right"), ["none none"]);
    assertEquals(await apply("wrong"), ["none True/Unauthorized"]);
    accounts.cloud("gold").faults.outage(API_ERRORS.unavailable, 20_000);
    assertEquals(await apply("right"), ["True/ProviderUnavailable none"]);
    assertEquals(await apply("absent"), ["none True/CredentialsMissing"]);
    assertEquals(await apply("right", {}), ["none True/NotAccepted"]);
  }));
