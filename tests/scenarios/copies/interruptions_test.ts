/**
 * Crosses each cause of suspension with each phase of each kind of transfer. Before the commit, the transfer ends and
 * the application is back, even while the cause lasts. After the commit, nothing stops it.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import type { OpenTransfer } from "../../../src/api/transfer.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { GOLD } from "../../support/accounts.ts";
import { MINUTE } from "../../support/fleet.ts";
import { sample } from "../../support/sample.ts";
import { withdraw } from "../../support/transfers/requests.ts";
import { SERVER_KINDS, type ServerKind, type TransferRig, transferTest } from "./transfer_rig.ts";

type Phase = OpenTransfer["phase"];

interface Cause {
  /** Starts the suspension, and returns the function that ends it. A deletion has no end. */
  readonly begin: (rig: TransferRig, kind: ServerKind) => (() => unknown) | undefined;
  /** Set if the operator cannot reach the database meanwhile. */
  readonly cutsOff?: true;
}

function editing(change: (rig: TransferRig) => Partial<ExternalDatabaseSpec>): Cause["begin"] {
  return (rig) => {
    const { spec } = rig.world.get("orders")!;
    rig.edit(change(rig));
    return () => rig.world.cluster.replaceSpec("default", "orders", spec);
  };
}

const restoringClass = ({ classes }: TransferRig) => () => classes.apply("gold", GOLD, { isDefault: true });

const CAUSES: Readonly<Record<string, Cause>> = {
  "a pause": { begin: editing(() => ({ paused: true })) },
  "an invalid spec": { begin: editing(() => ({ sizeGb: -1 })) },
  "an unsupported field": { begin: editing(() => ({ databaseName: "unsupported" })) },
  "an edit of className": { begin: editing(() => ({ className: "other" })) },
  "ObserveOnly": { begin: editing(() => ({ managementPolicy: "ObserveOnly" })) },
  "an invalid class": {
    begin(rig) {
      rig.classes.apply("gold", { ...GOLD, provider: "simulatd" }, { isDefault: true });
      return restoringClass(rig);
    },
  },
  "a missing class": {
    begin(rig) {
      rig.classes.remove("gold");
      return restoringClass(rig);
    },
  },
  "an outage of its server": {
    cutsOff: true,
    begin({ transfers }) {
      const server = transfers.servers.of("a")!;
      server.stop();
      return () => server.start();
    },
  },
  "another account": {
    cutsOff: true,
    begin(rig) {
      rig.classes.apply("gold", { ...GOLD, parameters: { account: "another" } }, { isDefault: true });
      return restoringClass(rig);
    },
  },
  "a cancellation": {
    begin(rig, kind) {
      if (kind === "Copy") return editing(() => ({ restoreFrom: undefined }))(rig, kind);
      withdraw(rig.transfers, "orders");
      return () => {};
    },
  },
  "a deletion": { begin: ({ world }) => void world.cluster.delete("default", "orders") },
};

const PHASES: Readonly<Record<ServerKind, readonly Phase[]>> = {
  Copy: ["Queued", "Preparing", "Starting", "Filling", "Committing", "Finishing", "CleaningUp"],
  Restore: ["Queued", "Preparing", "Starting", "Filling", "Committing", "Finishing", "CleaningUp"],
  Undo: ["Queued", "Preparing", "Committing", "Finishing", "CleaningUp"],
  Move: ["Queued", "Preparing", "Starting", "Stopping", "Filling", "Committing", "Finishing", "CleaningUp"],
};

for (const kind of SERVER_KINDS) {
  for (const phase of PHASES[kind]) {
    const hasCommitted = phase === "Finishing" || phase === "CleaningUp";
    for (const [name, { begin, cutsOff }] of Object.entries(CAUSES)) {
      const outcome = hasCommitted ? "does not stop" : "ends";
      transferTest(
        kind,
        `${name} ${outcome} a transfer of the kind ${kind} in the phase ${phase}`,
        async (rig) => {
          const { world, transfers } = rig;
          world.waive(
            "purge-early",
            "The cloud does not know that an unfinished copy never held a tenant's data",
          );
          // The commit waits until the operator has seen the cause, so that no race decides the result.
          if (!hasCommitted) transfers.errors.set("commit", new ProviderError("busy", "A session is open"));
          world.cluster.latencyMs = 20;
          rig.begin();
          await rig.reach(phase);
          const end = begin(rig, kind);
          await world.run(cutsOff ? 6 * MINUTE : 3_000);
          transfers.errors.clear();
          await world.run(MINUTE);

          const server = kind === "Move" && hasCommitted ? "b" : "a";
          assertEquals(rig.commits(), hasCommitted ? 1 : 0);
          if (end === undefined) {
            await world.gone("orders", 5 * MINUTE, 1_000);
            return assertEquals([rig.writable(), transfers.leftovers()], [[], []]);
          }
          if (!cutsOff) {
            assertEquals(rig.transfer()?.phase, hasCommitted ? "Complete" : "Canceled", world.describe());
            assertEquals(rig.writable(), kind === "Copy" && !hasCommitted ? [] : [server]);
            assertEquals(transfers.leftovers(), []);
          }

          end();
          await world.run(6 * MINUTE);
          await world.available("orders");
          // A copy is desired state, so it starts anew. A request does not surprise its user later.
          assertEquals([rig.commits(), rig.writable()], [hasCommitted || kind === "Copy" ? 1 : 0, [server]]);
          // A cleanup gives up on a server that stays down, and the login then expires.
          assertEquals(
            transfers.leftovers().filter((what) => !cutsOff || !/^\S+ (source|target) /.test(what)),
            [],
          );
        },
      );
    }
  }
}

for (const kind of ["Copy", "Restore", "Move"] as const) {
  for (const phase of sample(["Starting", "Filling", "Committing"], kind)) {
    transferTest(
      kind,
      `a failed probe of its server only delays a transfer of the kind ${kind} in the phase ${phase}`,
      async (rig) => {
        const { world, transfers, jobs } = rig;
        jobs.fate = () => ["succeeds", 10 * MINUTE];
        jobs.pendingMs = 4 * MINUTE;
        transfers.errors.set("commit", new ProviderError("busy", "A session is open"));
        rig.begin();
        await rig.reach(phase);
        const { started } = jobs;
        const server = transfers.servers.of("a")!;
        server.cutOff();
        world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "now" });
        await world.reaches("orders", "Ready", "False/ProviderUnavailable");
        server.start();
        transfers.errors.clear();
        await world.run(15 * MINUTE);
        assertEquals([rig.transfer()?.phase, rig.commits(), jobs.started], ["Complete", 1, started]);
      },
    );
  }
}

transferTest("Restore", "a request waits out a failed probe of its server", async (rig) => {
  const { world, transfers } = rig;
  const server = transfers.servers.of("a")!;
  server.cutOff();
  world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "now" });
  await world.reaches("orders", "Ready", "False/ProviderUnavailable");
  rig.begin();
  await world.run(5_000);
  server.start();
  await rig.reach("Complete");
});
