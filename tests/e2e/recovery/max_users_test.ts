/** Which users a database keeps in each kind of load, after its class has lowered `allowed.maxUsers`. @module */
import { assertEquals } from "@std/assert";
import { newServer, sql } from "../postgres/support.ts";
import { inOrder } from "../support/steps.ts";
import { startSite } from "./rig.ts";

const readers = (...names: string[]) => names.map((name) => ({ name, access: "ReadOnly" as const }));

Deno.test("maxUsers blocks no transfer, and keeps the users of a database or its backup", async (t) => {
  const step = inOrder(t);
  await using stack = new AsyncDisposableStack();
  const site = await startSite(stack);
  const { ns, rig: { from, to } } = site;
  const spec = { className: "shared", version: "15", users: readers("late", "early") };

  /** Waits for a refusal, and checks that exactly these users are published and can log in. */
  async function assertUsers(name: string, expected: string[]): Promise<void> {
    const { status } = await ns.waitFor(
      name,
      ({ status }) =>
        status?.state === "Available" && status.conditions!.some(({ reason }) => reason === "NotAllowed"),
    );
    assertEquals(status!.userBindings?.filter(({ id }) => id).map(({ user }) => user) ?? [], expected);
    for (const user of expected) {
      const { uri } = await site.secret(`${name}/${user}`);
      await sql({ urlOf: () => uri! }, "SELECT 1");
    }
  }

  await step("a backup and a restore", async () => {
    await ns.provision("orders", { ...spec, users: readers("early") });
    await site.list([from, to], { allowed: { maxUsers: 0 } });
    await site.edb("backup orders");
    await ns.patch("orders", { spec });
    await assertUsers("orders", ["early"]);
    await site.edb("restore orders --from backup/latest --yes");
    await assertUsers("orders", ["early"]);
  });

  await step("a copy has only new users, unless it is made from a backup", async () => {
    const database = { name: "orders" };
    await ns.apply("live", { ...spec, backupPolicy: "None", restoreFrom: { database } });
    await assertUsers("live", []);
    const { status } = await ns.reaches("orders", "Ready", "True");
    const point = status!.restorePoints!.find(({ requested }) => requested)!.name;
    await ns.apply("saved", {
      ...spec,
      backupPolicy: "None",
      restoreFrom: { database, point },
    });
    await assertUsers("saved", ["early"]);
  });

  await step("a move", async () => {
    await site.edb("move orders --version=18 --yes");
    await assertUsers("orders", ["early"]);
  });

  await step("a recovery does not take a Secret as proof of a user", async () => {
    await site.edb("backup orders");
    await site.list([from, to], { allowed: { maxUsers: 2 } });
    await ns.reaches("orders", "Synced", "True");
    await site.list([stack.use(await newServer(18))], { allowed: { maxUsers: 0 } });
    await site.awaitsRecovery("orders");
    await site.edb("restore orders --from backup/latest --yes");
    await site.edb("rotate orders");
    await assertUsers("orders", ["early"]);
  });
});
