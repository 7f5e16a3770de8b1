/** A call that times out on a busy server interrupts a transfer, and does not end it. @module */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ProviderError, TIMED_OUT } from "../../../src/providers/provider.ts";
import { MINUTE } from "../../support/fleet.ts";
import { requestTransfer, restoreOf } from "../../support/transfers/requests.ts";
import { lossTest } from "../recovery/loss_rig.ts";
import { type TransferRig, transferTest } from "./transfer_rig.ts";

const TIMEOUT = new ProviderError("unknown", "The checkpoint is slow", { code: TIMED_OUT });
const ONLY_CHECK = { generation: undefined };

for (const kind of ["Restore", "Move"] as const) {
  const check = ({ transfers }: TransferRig) =>
    requestTransfer(
      transfers,
      "orders",
      kind === "Move" ? { kind } : restoreOf(transfers, "source"),
      ONLY_CHECK,
    );

  transferTest(
    kind,
    `${kind}: a check outlasts timeouts at both ends, and its own earlier session`,
    async (rig) => {
      const { world, transfers: { errors } } = rig;
      errors.set("describe", TIMEOUT).set("check", TIMEOUT);
      check(rig);
      await world.run(4_000);
      errors.delete("describe");
      await world.run(10_000);
      // The plugin would stop waiting at ProviderUnavailable.
      assertEquals(world.condition("orders", "Synced"), kind === "Move" ? "False/Moving" : "False/Restoring");
      errors.set("check", new ProviderError("busy", "Another session changes the database"));
      await world.run(30_000);
      errors.clear();
      await rig.reach("Checked");
    },
  );

  transferTest(kind, `${kind}: a check that always times out ends with its cause`, async (rig) => {
    rig.transfers.errors.set("check", TIMEOUT);
    check(rig);
    await rig.world.run(2 * MINUTE);
    assertEquals(rig.transfer()?.phase, "Refused");
    assertStringIncludes(rig.transfer()!.message!, TIMEOUT.message);
  });
}

transferTest("Move", "a move that has stopped the logins does not wait for a hanging server", async (rig) => {
  rig.begin();
  await rig.reach("Filling");
  Object.assign(rig.transfers.servers.of("b/")!, { hangs: true }).stop();
  await rig.world.run(20_000);
  assertEquals([rig.commits(), rig.writable()], [0, ["a"]]);
});

for (const [hangsMs, result] of [[30_000, "Complete"], [5 * MINUTE, "Failed"]] as const) {
  lossTest(`a recovery whose new server hangs for ${hangsMs} ms ends as ${result}`, async (rig) => {
    await rig.lose();
    rig.jobs.fate = () => ["succeeds", 12 * MINUTE];
    await rig.begin();
    const server = Object.assign(rig.server("b/"), { hangs: true });
    server.stop();
    server.boot--; // It does not restart.
    const isNoticed = () => rig.classes.get("gold")!.status!.servers!.some(({ reachable }) => !reachable);
    await rig.world.waitFor(isNoticed, 6 * MINUTE, 1_000);
    await rig.world.run(hangsMs);
    server.start();
    await rig.ends(result);
  });
}
