/** An operator that may access Secrets only in some namespaces cannot watch them. @module */
import { assertEquals, assertExists, assertNotEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { HOUR, MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { inWorld, type World } from "../../support/world.ts";
import { LoginsRig, MAIN, READER, REPORTS } from "./logins_rig.ts";

function forbid(): never {
  throw new KubeError("forbidden", "secrets is forbidden", { status: 403 });
}

function forbidWatch({ secrets }: World): void {
  secrets.fault = ({ verb }) => {
    if (verb === "list") forbid();
  };
}

/** Deletes a Secret, and returns the data that it had. */
function deleteSecret({ secrets }: World, name: string): Record<string, string> {
  const data = secrets.read(name)!;
  secrets.store.delete({ namespace: "default", name }, undefined, "user");
  return data;
}

/** Requests a reconcile, and waits for much less than a poll. */
async function reconcile(world: World): Promise<void> {
  world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: `${world.clock.now()}` });
  await world.run(MINUTE);
}

Deno.test("an operator that may not list Secrets says so once for each watch, and logs no warning", () =>
  inWorld({ passwords: "always" }, async (world) => {
    forbidWatch(world);
    world.secrets.store.putPassword(
      { namespace: "default", name: "vault" },
      "a password from the vault",
      true,
    );
    const rig = new LoginsRig(world);
    await provision(world, "orders", { passwordSecretRef: { name: "vault" } });
    await world.run(HOUR);
    assertEquals(rig.works(rig.secret()), true);
    assertEquals(world.lines.filter(({ level }) => level === "warn"), []);
    assertEquals(world.logged("ListForbidden").length, 2);
  }));

Deno.test("without a watch, the login check replaces a deleted Secret and its password", () =>
  inWorld({ passwords: "always" }, async (world) => {
    forbidWatch(world);
    const rig = new LoginsRig(world);
    await provision(world, "orders");
    await world.run(POLL_INTERVAL);
    const leaked = deleteSecret(world, MAIN);
    await world.run(2 * POLL_INTERVAL);
    assertEquals(rig.works(leaked), false);
    assertEquals(rig.works(rig.secret()), true);
  }));

Deno.test("without a watch or a login check, as on RDS, a reconcile replaces a deleted Secret", () =>
  inWorld({ passwords: "always" }, async (world) => {
    forbidWatch(world);
    world.start();
    await provision(world, "orders");
    await world.run(POLL_INTERVAL);
    const leaked = deleteSecret(world, MAIN);
    await reconcile(world);
    await world.available("orders"); // An oracle checks that the Secret of a ready resource works.
    assertExists(world.secrets.read(MAIN));
    assertNotEquals(world.secrets.read(MAIN)!.password, leaked.password);
  }));

Deno.test("without a watch, a reconcile replaces only the deleted Secret of a user", () =>
  inWorld({ passwords: "always" }, async (world) => {
    forbidWatch(world);
    const rig = new LoginsRig(world);
    await provision(world, "orders", { users: [REPORTS] });
    await world.run(POLL_INTERVAL + 2 * MINUTE);
    const changes = rig.watch(MAIN);
    const leaked = deleteSecret(world, READER);
    await reconcile(world);
    assertEquals([rig.works(leaked), rig.works(rig.secret(READER))], [false, true]);
    assertEquals([changes, rig.works(rig.secret(MAIN))], [[], true]);
  }));

Deno.test("without a watch, a reconcile that cannot read the Secret leaves it working, and is retried", () =>
  inWorld({ passwords: "always" }, async (world) => {
    forbidWatch(world);
    const rig = new LoginsRig(world);
    await provision(world, "orders");
    const changes = rig.watch();
    const statuses = () =>
      (["Ready", "Synced"] as const).map((type) => world.condition("orders", type).split("/")[0]);
    world.secrets.fault = forbid;
    await reconcile(world);
    assertEquals(statuses(), ["True", "Unknown"]);
    forbidWatch(world);
    await world.run(2 * POLL_INTERVAL);
    assertEquals([statuses(), changes], [["True", "True"], []]);
  }));
