/**
 * Tests ExternalDatabaseClasses that use different cloud accounts. A failure in one account must not affect
 * another, and no resource may move between accounts.
 *
 * All accounts share one simulated cloud and are told apart by a tag. The invariant checks can therefore
 * detect a resource that has a database in each of two accounts.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { OperatorDeps } from "../../../src/controller/manager.ts";
import { ClassError } from "../../../src/providers/definition.ts";
import { type Database, type DatabaseProvider, ProviderError } from "../../../src/providers/provider.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import { FakeClasses } from "../../support/kube/classes.ts";
import { MINUTE, runScenario, runWithCrashes, SECOND, type Setup, type Simulation } from "./support.ts";
import { aroundChanges } from "../../support/provider_calls.ts";

/** The tag that assigns a database to an account. */
const ACCOUNT_TAG = "test/account";

class Accounts {
  #sim: Simulation | undefined;
  #classes: FakeClasses | undefined;
  /** Accounts that are unreachable. */
  readonly down = new Set<string>();
  /** The token that each account requires, if any. */
  readonly tokens = new Map<string, string>();

  get sim(): Simulation {
    assert(this.#sim !== undefined, "The scenario has not started");
    return this.#sim;
  }

  get classes(): FakeClasses {
    return this.#classes ??= new FakeClasses(this.sim.world.clock);
  }

  set(sim: Simulation): void {
    this.#sim = sim;
  }

  /** Names of an account's databases. */
  names(account: string): readonly string[] {
    return this.sim.cloud.databases().filter((d) => d.tags[ACCOUNT_TAG] === account).map((d) => d.name)
      .toSorted();
  }

  provider(account: string, token: () => Promise<string | undefined>): DatabaseProvider {
    const { cloud, clock } = this.sim.world;
    const inner = createSimulatedProvider(cloud, { clock, caller: account });
    const pass = async (id?: string) => {
      if (this.down.has(account)) throw new ProviderError("retryable", `The account "${account}" is down`);
      const wanted = this.tokens.get(account);
      const given = await token().catch(() => undefined);
      if (wanted !== undefined && given !== wanted) {
        throw new ProviderError("unauthorized", `The token of "${account}" is refused`);
      }
      if (id !== undefined && cloud.get(id)?.tags[ACCOUNT_TAG] !== account) {
        throw new ProviderError("absent", `There is no database "${id}" in "${account}"`);
      }
    };
    const isOwn = (d: Database) => d.tags[ACCOUNT_TAG] === account;
    return {
      name: "simulated",
      info: async (o) => (await pass(), await inner.info(o)),
      get: async (id, o) => (await pass(id), await inner.get(id, o)),
      list: async (o) => {
        await pass();
        const page = await inner.list(o);
        return { ...page, items: page.items.filter(isOwn) };
      },
      create: async (request, o) => {
        await pass();
        return await inner.create({ ...request, tags: { ...request.tags, [ACCOUNT_TAG]: account } }, o);
      },
      ...aroundChanges(inner, async (send, { id }) => (await pass(id), await send())),
      delete: async (id, o) => (await pass(id), await inner.delete(id, o)),
    };
  }
}

const gold = { provider: "simulated", parameters: { account: "gold" } } as const;
const silver = { provider: "simulated", parameters: { account: "silver" } } as const;

/** Returns class dependencies that delegate to the accounts of the current run. */
function classesOf(current: () => Accounts): OperatorDeps["classes"] {
  return {
    ownNamespace: "operator-system",
    port: {
      classes: {
        get: (...a) => current().classes.classes.get(...a),
        list: (...a) => current().classes.classes.list(...a),
        watch: (...a) => current().classes.classes.watch(...a),
      },
      patch: (name, operations) => current().classes.patch(name, operations),
      patchStatus: (name, operations) => current().classes.patchStatus(name, operations),
      secret: (key) => current().classes.secret(key),
    },
    createProvider: ({ parameters: { account }, credentials }) => {
      if (typeof account !== "string") throw new ClassError("parameters.account is missing");
      return current().provider(account, async () => (await credentials?.())?.["token"]);
    },
  };
}

/** Runs a script with fresh accounts for the classes gold and silver. */
async function withAccounts(
  setup: Setup,
  how: (setup: Setup, body: (sim: Simulation) => Promise<void>) => Promise<unknown>,
  script: (sim: Simulation, accounts: Accounts) => Promise<void>,
): Promise<void> {
  let accounts = new Accounts();
  const deps = { classes: classesOf(() => accounts) };
  await how({ ...setup, deps }, async (sim) => {
    accounts = new Accounts();
    accounts.set(sim);
    accounts.classes.apply("gold", gold);
    accounts.classes.apply("silver", silver);
    await script(sim, accounts);
  });
}

Deno.test("Resources in two accounts converge independently", () =>
  withAccounts(
    { minutes: 10 },
    (setup, body) => runWithCrashes(setup, body, 12),
    async (sim, accounts) => {
      sim.create("a", { className: "gold" });
      sim.create("b", { className: "silver" });
      sim.create("c");
      await sim.available(["a", "b", "c"], 3 * MINUTE);
      sim.edit("a", { sizeGb: 40 });
      sim.remove("b");
      await sim.gone("b", 3 * MINUTE);
      await sim.available(["a", "c"], 3 * MINUTE);
      assertEquals([accounts.names("gold"), accounts.names("silver")], [["a"], []]);
      assertEquals(sim.database("a").sizeGb, 40);
      assertEquals(sim.find("a")?.status?.className, "gold");
    },
  ));

Deno.test("An outage of one account does not delay work in another", () =>
  withAccounts({ minutes: 20 }, runScenario, async (sim, accounts) => {
    sim.create(["a", "b"], { className: "gold" });
    sim.create(["x", "y"], { className: "silver" });
    await sim.available(["a", "b", "x", "y"]);
    accounts.down.add("gold");
    sim.create("c", { className: "gold" });
    await sim.until("reported", () => sim.condition("c", "Synced").startsWith("False"), 3 * MINUTE);
    const synced = sim.condition("x", "Synced");
    sim.create("z", { className: "silver" });
    const took = await sim.until(
      "created",
      () => sim.condition("z", "Ready") === "True/Available",
      MINUTE,
    );
    assert(took < 5 * SECOND, `${took} ms`);
    sim.edit("y", { sizeGb: 50 });
    sim.remove("x");
    await sim.gone("x", 10 * SECOND);
    await sim.until("grown", () => sim.database("y").sizeGb === 50, 10 * SECOND);
    assertEquals(synced, "True/Available");
    await sim.advance(5 * MINUTE);
    for (const name of ["y", "z"]) assertEquals(sim.condition(name, "Synced"), "True/Available");
    assertEquals(accounts.names("gold"), ["a", "b"]);
    accounts.down.delete("gold");
    await sim.available(["a", "b", "c", "y", "z"], 5 * MINUTE);
  }));

Deno.test("Changing the default class during creation moves no database", () =>
  withAccounts(
    { minutes: 12 },
    (setup, body) => runWithCrashes(setup, body, 12),
    async (sim, accounts) => {
      accounts.classes.apply("gold", gold, { isDefault: true });
      // Remove "silver" so that it can be recreated below. If two classes are marked as the default, the
      // newer one is used.
      accounts.classes.remove("silver");
      await sim.advance(SECOND);
      sim.create(["a", "b"]);
      // Change the default while the creates are in flight.
      await sim.advance(60);
      accounts.classes.apply("silver", silver, { isDefault: true });
      await sim.available(["a", "b"], 4 * MINUTE);
      sim.create("c");
      await sim.available(["a", "b", "c"], 4 * MINUTE);
      assertEquals(accounts.names("silver").includes("c"), true);
      const before = ["a", "b", "c"].map((n) => [sim.id(n), sim.find(n)?.status?.className]);
      accounts.classes.apply("gold", gold, { isDefault: false });
      accounts.classes.apply("silver", silver, { isDefault: false });
      await sim.advance(2 * MINUTE);
      assertEquals(["a", "b", "c"].map((n) => [sim.id(n), sim.find(n)?.status?.className]), before);
      for (const name of ["a", "b", "c"]) sim.remove(name);
      for (const name of ["a", "b", "c"]) await sim.gone(name, 4 * MINUTE);
      assertEquals(sim.cloud.databases(), []);
    },
  ));

Deno.test("Resources survive credential rotation and the temporary deletion of their class", () =>
  withAccounts(
    { minutes: 25 },
    (setup, body) => runWithCrashes(setup, body, 12),
    async (sim, accounts) => {
      const { classes, tokens } = accounts;
      tokens.set("gold", "one");
      classes.writeSecret("operator-system", "gold", { token: "one" });
      classes.apply("gold", { ...gold, credentialsSecretRef: { name: "gold" } });
      sim.create(["a", "b"], { className: "gold" });
      sim.create("x", { className: "silver" });
      await sim.available(["a", "b", "x"], 4 * MINUTE);
      tokens.set("gold", "two");
      await sim.advance(2 * MINUTE);
      classes.writeSecret("operator-system", "gold", { token: "two" });
      sim.edit("a", { sizeGb: 40 });
      await sim.until("grown", () => sim.database("a").sizeGb === 40, 3 * MINUTE);
      classes.remove("gold");
      await sim.advance(5 * SECOND);
      const mark = sim.mark();
      sim.remove("b");
      await sim.reports("b", "False/ClassMissing", 3 * MINUTE);
      sim.create("c", { className: "gold" });
      await sim.advance(3 * MINUTE);
      assertEquals(sim.mutations(mark), []);
      assertEquals(sim.condition("c", "Synced"), "False/ClassMissing");
      assertEquals(sim.condition("x", "Synced"), "True/Available");
      classes.apply("gold", { ...gold, credentialsSecretRef: { name: "gold" } });
      await sim.gone("b", 4 * MINUTE);
      await sim.available(["a", "c", "x"], 4 * MINUTE);
      assertEquals([accounts.names("gold"), accounts.names("silver")], [["a", "c"], ["x"]]);
    },
  ));
