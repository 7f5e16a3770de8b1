/**
 * Each class belongs to one operator, which its label names.
 *
 * @module
 */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { INSTANCE_LABEL } from "../../../src/api/constants.ts";
import { type Accounts, GOLD, OWN_NAMESPACE, SILVER, withAccounts } from "../../support/accounts.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";

/** The unnamed operator has the namespace `a` and the default class "gold". The other has `b` and "silver". */
function setUp(accounts: Accounts) {
  const { classes } = accounts;
  for (const [name, spec] of Object.entries({ gold: GOLD, silver: SILVER })) {
    classes.writeSecret(OWN_NAMESPACE, name, { token: "t" });
    classes.apply(name, { ...spec, credentialsSecretRef: { name } }, { isDefault: name === "gold" });
  }
  classes.assign("silver", "second");
  return {
    a: () => accounts.start({ provider: undefined, namespaces: ["a"] }),
    b: () => accounts.start({ provider: undefined, namespaces: ["b"] }, "second"),
  };
}

for (const [namespace, own, other] of [["a", "gold", "silver"], ["b", "silver", "gold"]] as const) {
  Deno.test(`the operator of ${own} makes no call for the other operator's class`, () =>
    withAccounts(async (accounts, world, classes) => {
      setUp(accounts)[namespace]();
      const before = classes.get(other);
      for (const className of [own, other]) world.cluster.create(namespace, className, { className });
      await world.run(HOUR);
      assertEquals([accounts.opened, classes.watchedSecrets], [[own], [`${OWN_NAMESPACE}/${own}`]]);
      assertEquals([classes.get(other), accounts.names(own)], [before, [own]]);
      assertEquals(world.condition(`${namespace}/${other}`, "Ready"), "False/ClassMissing");
      assertStringIncludes(world.message(`${namespace}/${other}`), INSTANCE_LABEL);
    }));
}

Deno.test("a named operator's class is nobody's default, and warns of its mark", () =>
  withAccounts(async (accounts, world, classes) => {
    const start = setUp(accounts);
    classes.apply("gold", GOLD, { isDefault: false });
    classes.apply("silver", SILVER, { isDefault: true });
    for (const namespace of ["a", "b"] as const) {
      start[namespace]();
      world.cluster.create(namespace, "orders", {});
    }
    await world.run(MINUTE);
    assertEquals([accounts.names("silver"), classes.condition("silver", "Configured")], [
      [],
      "False/Warning",
    ]);
    classes.apply("silver", SILVER, { isDefault: false });
    await world.run(MINUTE);
    assertEquals(classes.condition("silver", "Configured"), "none");
  }));

Deno.test("removing and restoring a class's label loses nothing, and creates no empty database", () =>
  withAccounts(async (accounts, world, classes) => {
    accounts.cloud("silver").configure({ undelete: true });
    const start = setUp(accounts);
    start.a();
    start.b();
    const names = ["kept", "reapplied"];
    for (const name of names) world.cluster.create("b", name, { className: "silver" });
    await world.run(MINUTE);
    const ids = () => names.map((name) => world.get(`b/${name}`)!.status?.providerId);
    const before = ids();
    await world.delete("b/reapplied");

    classes.assign("silver", undefined);
    await world.run(MINUTE);
    world.cluster.create("b", "reapplied", {});
    await world.run(HOUR);
    assertEquals(world.condition("b/kept", "Synced"), "False/ClassMissing");
    assertEquals(classes.condition("silver", "Configured"), "False/Warning");

    classes.assign("silver", "second");
    for (const name of names) await world.available(`b/${name}`);
    await world.run(MINUTE);
    assertEquals([ids(), accounts.names("silver"), accounts.names("gold")], [before, names, []]);
    assertEquals(classes.condition("silver", "Configured"), "none");
  }));
