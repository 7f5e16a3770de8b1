/**
 * Each class has its own credentials, rate limit and circuit breaker, and its databases stay in its account.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { NotSentError } from "../../../src/account/calls/client.ts";
import { ANNOTATION, PINNED_CLASS } from "../../../src/api/constants.ts";
import { noBuckets } from "../../../src/backups/open_bucket.ts";
import { readOperator } from "../../../src/cli/runtime/metrics.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import { GOLD, ordersInGold, OWN_NAMESPACE, SILVER, withAccounts } from "../../support/accounts.ts";
import { fleet, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { CALL, createRequest } from "../../support/provider_calls.ts";

Deno.test("rotated class credentials are used immediately, even during backoff", () =>
  withAccounts(async (accounts, world, classes) => {
    accounts.tokens.set("gold", "first");
    classes.writeSecret(OWN_NAMESPACE, "gold-token", { token: "first" });
    classes.apply("gold", { ...GOLD, credentialsSecretRef: { name: "gold-token" } });
    const { operator } = accounts.start();
    await provision(world, "a", { className: "gold" });
    assertEquals(
      classes.watchedSecrets,
      [`${OWN_NAMESPACE}/gold-token`],
      "only the referenced Secret is watched",
    );
    accounts.tokens.set("gold", "second");
    world.cluster.create("default", "b", { className: "gold" });
    await world.waitFor(() => world.condition("b", "Synced").startsWith("False"), 200_000);
    await world.waitFor(() => classes.condition("gold", "Ready") === "False/Unauthorized", 200_000);
    await world.run(60_000); // Let the backoff grow.
    classes.writeSecret(OWN_NAMESPACE, "gold-token", { token: "second" });
    await world.waitFor(() => classes.condition("gold", "Ready") === "True/Available", 10_000);
    await world.waitFor(() => accounts.names("gold").length === 2, 5_000);
    await world.available("a", "b");
    const measured = readOperator(operator, "working", world.clock).accounts;
    assert(
      measured.some(({ databaseClass }) => databaseClass === "gold"),
      "the account must keep its metrics",
    );
    classes.deleteSecret(OWN_NAMESPACE, "gold-token");
    await world.waitFor(() => classes.condition("gold", "Ready") === "False/CredentialsMissing", 10_000);
    await world.run(20_000);
    assertEquals(accounts.names("gold"), ["a", "b"], "missing credentials must not affect databases");
    const lines = JSON.stringify([world.lines, world.events, classes.get("gold"), world.get("a")]);
    for (const token of ["first", "second"]) {
      assert(!lines.includes(`"${token}"`), "a token leaked");
    }
  }));

Deno.test("pointing a class at another account causes conflicts and no mutations", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", GOLD);
    accounts.start();
    await fleet(world, ["a", "b"], { className: "gold" });
    classes.apply("gold", { ...GOLD, parameters: { cloud: "other" } });
    world.cluster.edit("default", "a", { sizeGb: 40 });
    world.cluster.delete("default", "b");
    await world.reaches("a", "Synced", "False/Conflict");
    await world.run(400_000);
    assertEquals([accounts.names("gold"), accounts.names("other")], [["a", "b"], []]);
    assertEquals(accounts.cloud("other").ledger.effects({ by: "api" }), []);
    classes.apply("gold", GOLD);
    await world.gone("b");
    await world.available("a");
    assertEquals(accounts.names("gold"), ["a"]);
  }));

for (const className of [undefined, "gold"]) {
  Deno.test(`a resource waits for ${className ? "its" : "a default"} class, and can be deleted meanwhile`, () =>
    withAccounts(async (accounts, world, classes) => {
      classes.apply("silver", SILVER);
      accounts.start({ provider: undefined });
      for (const name of ["a", "deleted"]) world.cluster.create("default", name, { className });
      await provision(world, "b", { className: "silver" });
      await world.reaches("a", "Synced", "False/ClassMissing");
      assertMatch(world.message("a"), className ? /gold/ : /spec\.className/);
      assertEquals(world.get("a")?.status?.className, undefined);
      await world.delete("deleted", 5_000);
      assertEquals(world.get("a")?.metadata.finalizers ?? [], []);
      classes.apply("gold", GOLD, { isDefault: className === undefined });
      await world.available("a");
      assertEquals([accounts.names("gold"), world.cloud.databases()], [["a"], []]);
      assertEquals(world.logged("ProviderUnreachable"), []);
    }));
}

Deno.test("after a class changes, mutations wait until its account is verified", () =>
  withAccounts(async (accounts, world, classes) => {
    world.waive(["S2", "S3"], "The test itself sends a create, which belongs to no resource");
    const { operator } = await ordersInGold(accounts);
    accounts.cloud("other").configure({ latencyMs: 4_000 });
    classes.apply("gold", { ...GOLD, parameters: { cloud: "other" } });
    await world.waitFor(() => accounts.opened.includes("other"), 5_000, 10);
    const runtime = operator.classes.accountNamed("gold");
    const request = createRequest({ name: "x", version: "14", tags: {} });
    const create = () =>
      runtime.client.create(request, { priority: "create", context: CALL, precondition() {} });
    await assertRejects(create, NotSentError, "the class changed");
    await world.waitFor(() => runtime.identity.info?.account === "account-other", 10_000);
    const created = create();
    await world.run(10_000);
    assertEquals((await created).value.access?.database, "x");
  }));

Deno.test("each account has its own circuit breaker", () =>
  withAccounts(async (accounts, world, classes) => {
    const often = { defaults: { pollInterval: "10s" } };
    classes.apply("gold", { ...GOLD, ...often });
    classes.apply("silver", { ...SILVER, ...often });
    const { operator } = accounts.start();
    const many = ["a", "b", "c", "d", "e"];
    for (const name of many) world.cluster.create("default", name, { className: "gold" });
    for (const name of ["x", "y"]) world.cluster.create("default", name, { className: "silver" });
    await world.available(...many, "x", "y");
    for (const { id } of accounts.cloud("gold").databases()) accounts.cloud("gold").remove(id);
    await world.reaches(many, "Synced", "False/MassAbsence", 90_000);
    assertEquals([...operator.classes.accounts()].map((s) => [s.name, s.breaker.isOpen]), [
      ["simulated", false],
      ["gold", true],
      ["silver", false],
    ]);
    const [lost] = accounts.cloud("silver").databases();
    accounts.cloud("silver").remove(lost!.id);
    await world.waitFor(() => accounts.names("silver").length === 2, 420_000);
    await world.available("x", "y");
    assertEquals(accounts.names("gold"), [], "nothing is recreated while the breaker is open");
  }));

for (const problem of ["an outage", "the removal"]) {
  Deno.test(`${problem} of one class does not delay work in another`, () =>
    withAccounts(async (accounts, world, classes) => {
      classes.apply("silver", SILVER);
      await ordersInGold(accounts);
      for (const name of ["x", "y"]) await provision(world, name, { className: "silver" });
      if (problem === "an outage") accounts.cloud("gold").faults.outage(API_ERRORS.unavailable);
      else classes.remove("gold");
      await world.run(5_000);
      world.cluster.create("default", "late", { className: "gold" });
      await world.waitFor(() => world.condition("late", "Synced").startsWith("False"));
      world.cluster.create("default", "z", { className: "silver" });
      await world.reaches("z", "Ready", "True/Available", 5_000);
      world.cluster.edit("default", "y", { sizeGb: 50 });
      await world.delete("x", 10_000);
      await world.waitFor(() => world.get("y")?.status?.observed?.sizeGb === 50, 10_000);
      await world.run(POLL_INTERVAL);
      for (const name of ["y", "z"]) assertEquals(world.condition(name, "Synced"), "True/Available");
      assertEquals([accounts.names("gold"), accounts.names("silver")], [["orders"], ["y", "z"]]);
      accounts.cloud("gold").faults.clear();
      classes.apply("gold", GOLD);
      await world.available("orders", "late");
    }));
}

Deno.test("a change of the class ends a backoff, and the next failure starts a short one", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", GOLD);
    accounts.start();
    const { faults, ledger } = accounts.cloud("gold");
    faults.refuse("create", { status: 400, code: "InvalidParameter", message: "wrong locale" }, 8);
    world.cluster.create("default", "orders", { className: "gold" });
    await world.waitFor(() => ledger.mutatingCalls().length === 7, 3_600_000);
    await world.run(1_000);
    classes.apply("gold", { ...GOLD, defaults: { driftPolicy: "Report" } });
    await world.run(2_000);
    assert(ledger.mutatingCalls().length >= 8);
    await world.run(20_000);
    assertEquals(accounts.names("gold"), ["orders"]);
  }));

Deno.test("resources that name missing classes add no account and no timer, and start when their class appears", () =>
  withAccounts(async (accounts, world, classes) => {
    const { operator } = accounts.start();
    world.cluster.create("default", "orders", { className: "gold" });
    await world.run(60_000);
    const before = [...operator.accounts()].length;
    for (let n = 0; n < 20; n++) world.cluster.create("default", `db${n}`, { className: `typo${n}` });
    await world.run(60_000);
    assertEquals(world.condition("db7", "Synced"), "False/ClassMissing");
    assertMatch(world.message("db7"), /"typo7"/);
    assertEquals([...operator.accounts()].length, before);
    assertEquals(new Set(operator.supervisor.runners.map(({ wakeAt }) => wakeAt)), new Set([Infinity]));
    classes.apply("gold", GOLD);
    await world.waitFor(() => accounts.names("gold").length === 1, 5_000);
  }));

Deno.test("each account has its own rate limit", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", { ...GOLD, rateLimit: { perSecond: 2, concurrency: 1 } });
    classes.apply("silver", SILVER);
    const { operator } = accounts.start();
    for (let n = 0; n < 8; n++) {
      world.cluster.create("default", `g${n}`, { className: "gold" });
      world.cluster.create("default", `s${n}`, { className: "silver" });
    }
    await world.waitFor(() => accounts.names("silver").length === 8, 3_000);
    assert(accounts.names("gold").length < 8, "gold is limited to two calls per second");
    const [slow] = [...operator.classes.accounts()].filter((s) => s.name === "gold");
    slow!.limiter.pause(60_000);
    world.cluster.create("default", "late", { className: "silver" });
    await world.waitFor(() => accounts.names("silver").includes("late"), 2_000);
    classes.apply("gold", GOLD);
    await world.available(...Array.from({ length: 8 }, (_, n) => `g${n}`), "late");
  }));

Deno.test("deleting an unused class closes its provider", () =>
  withAccounts(async (accounts, world, classes) => {
    let opened = 0;
    let closed = 0;
    classes.apply("gold", { provider: "simulated" });
    world.start({
      classes: {
        port: classes,
        ownNamespace: OWN_NAMESPACE,
        openBucket: noBuckets,
        createProvider: () => {
          opened++;
          const inner = createSimulatedProvider(accounts.cloud("gold"), { clock: world.clock });
          return { ...inner, close: () => Promise.resolve(void closed++) };
        },
      },
    });
    await world.run(20_000);
    classes.remove("gold");
    await world.run(120_000);
    assertEquals([opened, closed], [1, 1]);
  }));

/** Metadata edits to apply while the create is in flight. */
const METADATA_EDITS = {
  "the finalizer and class annotation are removed": { finalizers: undefined, annotations: undefined },
  "the finalizer is removed": { finalizers: undefined },
  "the class annotation is removed": { annotations: undefined },
  "the class annotation is changed": { annotations: { [PINNED_CLASS]: "silver" } },
} as const;

for (const [what, change] of Object.entries(METADATA_EDITS)) {
  for (const latencyMs of [600, 3_000]) {
    for (const flags of ["configured", "none"] as const) {
      Deno.test(`a database stays in its class if ${what} during a ${latencyMs} ms create (shorthand class: ${flags})`, () =>
        withAccounts(async (accounts, world, classes) => {
          classes.apply("silver", SILVER);
          classes.apply("gold", GOLD, { isDefault: true });
          accounts.start(flags === "none" ? { provider: undefined } : {});
          await world.run(5_000);
          accounts.cloud("gold").configure({ latencyMs });
          world.cluster.create("default", "a");
          const finalized = () => (world.get("a")?.metadata.finalizers?.length ?? 0) > 0;
          await world.waitFor(finalized, 20_000, 10);
          await world.run(50);
          world.cluster.meta("default", "a", change);
          await world.waitFor(
            () => world.condition("a", "Ready") === "True/Available" && finalized(),
            60_000,
          );
          assertEquals(world.get("a")?.status?.className, "gold");
          assertEquals(accounts.names("gold"), ["a"]);
          assertEquals(accounts.names("silver"), []);
          assertEquals(world.cloud.databases(), []);
          await world.delete("a", 200_000);
          assertEquals(accounts.names("gold"), []);
        }));
    }
  }
}

Deno.test("changing the class annotation does not move a database out of the shorthand class", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("gold", GOLD);
    accounts.start();
    await world.run(5_000);
    world.cloud.configure({ latencyMs: 2_000 });
    world.cluster.create("default", "a");
    await world.waitFor(() => world.get("a")?.metadata.finalizers !== undefined, 20_000, 10);
    world.cluster.annotate("default", "a", { [PINNED_CLASS]: "gold", [ANNOTATION.reconcile]: "now" });
    await world.available("a");
    assertEquals([accounts.names("gold"), world.cloud.databases().length], [[], 1]);
    assertEquals(world.get("a")?.status?.className, "simulated");
    await world.delete("a", 200_000);
    assertEquals(world.cloud.databases(), []);
  }));

for (const action of ["change", "delete"] as const) {
  Deno.test(`a pending ${action} is canceled when the class switches to another account`, () =>
    withAccounts(async (accounts, world, classes) => {
      world.waive("ownership", "The oracles do not see these accounts, which have the same IDs");
      const { clock } = world;
      for (const account of ["gold", "other"]) {
        accounts.clouds.set(account, new SimulatedCloud({ clock, random: { next: () => 0.5 }, account }));
      }
      classes.apply("gold", GOLD);
      accounts.start();
      const id = await provision(world, "orders", { className: "gold" });
      // IDs are only unique within an account, so the same ID can refer to an unrelated database.
      assertEquals(accounts.cloud("other").insert({ tags: {} }).id, id);
      await world.run(10_000);
      const reads = () => accounts.cloud("gold").ledger.calls({ verb: "get" }).length;
      const before = reads();
      accounts.cloud("gold").faults.add({ verbs: ["get"], id, times: 1, fault: { delayMs: 3_000 } });
      if (action === "change") world.cluster.edit("default", "orders", { sizeGb: 50 });
      else world.cluster.delete("default", "orders");
      await world.waitFor(() => reads() > before, 60_000, 10);
      classes.apply("gold", { ...GOLD, parameters: { cloud: "other" } });
      await world.run(60_000);
      const sent = accounts.cloud("other").ledger.mutatingCalls().map((c) => `${c.verb} ${c.id}`);
      assertEquals(sent, [], world.describe());
    }));
}
