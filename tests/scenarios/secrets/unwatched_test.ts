/** An operator that may access Secrets only in some namespaces cannot watch them. @module */
import { assertEquals } from "@std/assert";
import { KubeError } from "../../../src/kube/port.ts";
import { POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { inWorld } from "../../support/world.ts";
import { LoginsRig } from "./logins_rig.ts";

const NAME = "orders-connection";

Deno.test("without a watch, the login check replaces a deleted Secret and its password", () =>
  inWorld({ passwords: "always" }, async (world) => {
    world.secrets.fault = ({ verb }) => {
      if (verb === "list") throw new KubeError("forbidden", "secrets is forbidden", { status: 403 });
    };
    const rig = new LoginsRig(world);
    await provision(world, "orders");
    await world.run(POLL_INTERVAL);
    const leaked = world.secrets.read(NAME)!;

    world.secrets.store.delete({ namespace: "default", name: NAME }, undefined, "user");
    await world.run(2 * POLL_INTERVAL);
    assertEquals(rig.works(leaked), false);
    assertEquals(rig.works(world.secrets.read(NAME)!), true);
  }));
