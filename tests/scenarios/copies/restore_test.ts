/**
 * A restore changes only the data, works at most once, and keeps what it replaces.
 *
 * @module
 */
import { assert, assertEquals, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import type { TransferRequest } from "../../../src/api/transfer_request.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { status } from "../../../src/plugin/commands/status.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { GOLD } from "../../support/accounts.ts";
import { applyFromBackup, databaseOf, HOUR, MINUTE, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { runPlugin } from "../../support/plugin.ts";
import { replacedIn } from "../../support/points.ts";
import { STRIDE } from "../../support/sample.ts";
import { requestTransfer, restoreOf } from "../../support/transfers/requests.ts";
import { backUp } from "../../support/transfers/server_backup.ts";
import { inWorld, type World } from "../../support/world.ts";
import { FROM_SOURCE, setUp } from "./copy_rig.ts";

const DAY = 24 * HOUR;

/** Gives `source` a Secret and a complete copy. */
async function setUpRestore(world: World) {
  const rig = await setUp(world);
  const edit = (spec: Partial<ExternalDatabaseSpec>) => world.cluster.edit("default", "source", spec);
  edit({ connectionSecretRef: {} });
  const { id } = databaseOf(world, "source");
  const names = { [id]: "original", [await provision(world, "copy", FROM_SOURCE)]: "copy" };
  const { transfers } = rig;
  const phase = () => world.get("source")?.status?.transfer?.phase;
  return {
    ...rig,
    id,
    swaps: () => transfers.oracle.commits.filter(({ kind }) => kind !== "Copy").length,
    edit,
    phase,
    /** The live data, followed by the replaced data. */
    data: () => transfers.dataOf(id).map((origin) => names[origin]),
    request: (change?: Partial<TransferRequest>) =>
      requestTransfer(transfers, "source", restoreOf(transfers, "copy"), change),
    reach: (wanted: string) => world.waitFor(() => phase() === wanted, 20 * MINUTE, 500),
    command: (args = "--from=copy") => runPlugin(world, restore, `source ${args} --yes`),
  };
}

type RestoreRig = Awaited<ReturnType<typeof setUpRestore>>;

function restoreTest(name: string, body: (rig: RestoreRig) => Promise<void>): void {
  Deno.test(name, () => inWorld({ undelete: true }, async (world) => await body(await setUpRestore(world))));
}

/** Restarts only the actor of `source`, which then finds its provider ready. */
function restartActor({ process }: RestoreRig): void {
  const runner = [...process.operator.supervisor.runners].find(({ object }) =>
    object.metadata.name === "source"
  )!;
  runner.stores.resource.actorCrashed();
  runner.resync();
}

/** Checks that the request has this result, has left nothing behind, and does not swap later. */
async function assertNeverSwaps(
  { world, transfers, data, phase }: RestoreRig,
  result = "Refused",
): Promise<void> {
  await world.run(20 * MINUTE);
  assertEquals([phase(), data(), transfers.leftovers()], [result, ["original"], []]);
  await world.available("source");
}

restoreTest(
  "a restore and its undo change only the data, even if the class allows only Delete",
  async ({ world, classes, transfers, jobs, command, data }) => {
    classes.apply("gold", { ...GOLD, allowed: { deletionPolicies: ["Delete"] } }, { isDefault: true });
    const identity = () => {
      const { metadata, spec, status } = world.get("source")!;
      const readySince = status!.conditions!.find(({ type }) => type === "Ready")!.lastTransitionTime;
      return [
        metadata.annotations,
        spec,
        status!.providerId,
        status!.policies,
        readySince,
        world.secrets.read("source-connection")!,
      ];
    };
    const before = identity();
    const output = await command();
    assertEquals(data(), ["copy", "original"]);
    assertStringIncludes(
      await runPlugin(world, status, "source"),
      replacedIn(world.get("source")!.status)![0]!.name,
    );
    await command(/kubectl edb restore source (.*)/.exec(output)![1]);
    assertEquals(data(), ["original", "copy"]);
    await command();
    assertEquals(data(), ["copy", "copy", "original"]);
    await world.available("source");
    assertEquals([identity(), jobs.started, transfers.leftovers()], [before, 3, []]);
  },
);

for (const spec of [{ deletionProtection: true }, { deletionPolicy: "Retain" }] as const) {
  restoreTest(
    `with ${Object.keys(spec)}, the plan says that the replaced data never expires`,
    async (rig) => {
      rig.edit(spec);
      await rig.world.run(MINUTE);
      assertStringIncludes(await rig.command(), "never expires");
      assertEquals(replacedIn(rig.world.get("source")!.status)!.map((each) => each.expiresAt), [undefined]);
    },
  );
}

restoreTest("the command prints what will differ, and a refused check starts nothing", async (rig) => {
  rig.transfers.errors.set("check", new ProviderError("rejected", "Slot cdc would break."));
  await assertRejects(() => rig.command(), Error, "Slot cdc");
  await assertNeverSwaps(rig);
  assertEquals(rig.jobs.started, 1);
  rig.transfers.errors.clear();
  rig.transfers.notices = ["The setting work_mem differs."];
  assertStringIncludes(await rig.command(), "work_mem");
});

restoreTest(
  "restoring a copy from its source is refused, with no command that would overwrite the source",
  async ({ world, swaps, data }) => {
    const { message } = await assertRejects(
      () => runPlugin(world, restore, "copy --from=source --yes -n default"),
      Error,
    );
    assertEquals(swaps(), 0);
    assertNotMatch(message, /kubectl|--from/);

    // The message advises this way to reset the copy.
    await provision(world, "fresh", FROM_SOURCE);
    await runPlugin(world, restore, "copy --from=fresh --yes");
    assertEquals([swaps(), data()], [1, ["original"]]);
  },
);

restoreTest(
  "a second command follows the same restore, and refuses another",
  async ({ world, request, reach, command, swaps }) => {
    await provision(world, "other", FROM_SOURCE);
    request();
    await reach("Filling");
    await assertRejects(() => command("--from=other"));
    await command();
    assertEquals(swaps(), 1);
  },
);

for (const spec of [{ paused: true }, { managementPolicy: "ObserveOnly" }] as const) {
  restoreTest(
    `a request is refused with ${JSON.stringify(spec)}, and does not wait for a change`,
    async (rig) => {
      rig.edit({ ...spec, providerId: rig.id });
      await assertRejects(() => rig.command());
      rig.request();
      await rig.world.run(5_000);
      rig.edit({ paused: false, managementPolicy: "Full" });
      await assertNeverSwaps(rig);
      await rig.command();
    },
  );
}

const INVALID: Record<string, (rig: RestoreRig) => unknown> = {
  "is not JSON": ({ world }) =>
    world.cluster.annotate("default", "source", { [ANNOTATION.transfer]: "copy" }),
  "is from the future": ({ world, request }) =>
    request({ time: new Date(world.clock.now() + 10 * MINUTE).toISOString() }),
  "names another generation": ({ request }) => request({ generation: 1 }),
  "names another database": ({ request }) => request({ providerId: "db-other" }),
  "names an earlier copy of that name": ({ request }) => request({ copy: { name: "copy", uid: "earlier" } }),
  "names the resource itself": ({ transfers }) =>
    requestTransfer(transfers, "source", restoreOf(transfers, "source")),
  "names a resource of another namespace": async ({ world, request }) => {
    const { uid } = world.cluster.create("other", "secret").metadata;
    await world.available("other/secret");
    request({ copy: { name: "secret", uid } });
  },
  "waited five minutes for the operator": async ({ world, process, start, request }) => {
    await process.stop();
    request();
    await world.run(5 * MINUTE);
    start();
  },
};
for (const [what, send] of Object.entries(INVALID)) {
  restoreTest(`a request that ${what} is refused`, async (rig) => {
    await send(rig);
    await assertNeverSwaps(rig);
  });
}

restoreTest("a check that names an earlier copy of that name is refused", async (rig) => {
  rig.request({ generation: undefined, copy: { name: "copy", uid: "earlier" } });
  await assertNeverSwaps(rig);
});

const INTERRUPTIONS: Record<string, (rig: RestoreRig) => unknown> = {
  "removing the annotation": ({ world }) => world.cluster.meta("default", "source", { annotations: {} }),
  "a short pause": async ({ world, edit }) => {
    edit({ paused: true });
    await world.run(1_000);
    edit({ paused: false });
  },
  "an operator that is down for half a day": async ({ world, process, start }) => {
    process.crash();
    await world.run(12 * HOUR);
    start();
  },
};
for (const [what, interrupt] of Object.entries(INTERRUPTIONS)) {
  for (const phase of ["Filling", "Committing"]) {
    restoreTest(`${what} ends a restore in the phase ${phase}`, async (rig) => {
      rig.transfers.errors.set("commit", new ProviderError("busy", "A session is open"));
      rig.request();
      await rig.reach(phase);
      await interrupt(rig);
      rig.transfers.errors.clear();
      await assertNeverSwaps(rig, what.includes("operator") ? "Failed" : "Canceled");
    });
  }
}

/** Requests a restore while two long copies use up the namespace's turns on the server. */
async function queueRestore({ world, jobs, copy, request, phase }: RestoreRig): Promise<void> {
  jobs.fate = () => ["succeeds", 10 * MINUTE];
  for (const name of ["a", "b"]) copy(name);
  await world.run(MINUTE);
  request();
  await world.run(MINUTE);
  assertEquals([phase(), jobs.existing.size], ["Queued", 2]);
}

restoreTest("a restore waits for its turn among copies, and does not expire meanwhile", async (rig) => {
  await queueRestore(rig);
  assertEquals(rig.world.condition("source", "Ready"), "True/Available");
  await rig.reach("Filling");
  await rig.reach("Complete");
  assertEquals([rig.data(), rig.transfers.leftovers()], [["copy", "original"], []]);
});

restoreTest("a restore that is canceled while it waits for its turn starts no Job", async (rig) => {
  await queueRestore(rig);
  const { started } = rig.jobs;
  INTERRUPTIONS["removing the annotation"]!(rig);
  await assertNeverSwaps(rig, "Canceled");
  assertEquals(rig.jobs.started, started);
});

restoreTest(
  "a restore that only the server remembers is removed without a swap",
  async ({ world, process, start, transfers, request, reach, command, data }) => {
    const { metadata, status } = world.get("source")!;
    request();
    await reach("Filling");
    process.crash();
    world.cluster.meta("default", "source", { annotations: {} });
    world.cluster.setStatus("default", "source", status!);
    start();
    await world.run(20 * MINUTE);
    // Only the status named the copy, so the login to it is left to expire.
    const login = `${databaseOf(world, "copy").id} source ${metadata.uid}`;
    assertEquals([data(), transfers.leftovers()], [["original"], [login]]);
    await command();
    assertEquals([data(), transfers.leftovers()], [["copy", "original"], []]);
  },
);

restoreTest("a cancellation stops a swap that is about to be sent", async (rig) => {
  rig.world.cloud.configure({ latencyMs: 3_000 });
  rig.request();
  await rig.reach("Committing");
  INTERRUPTIONS["removing the annotation"]!(rig);
  await assertNeverSwaps(rig, "Canceled");
});

for (const fate of ["fails", "lost", "pending"] as const) {
  restoreTest(`a restore whose Job does not succeed is not repeated (${fate})`, async (rig) => {
    rig.jobs.fate = () => [fate, 2_000];
    await assertRejects(() => rig.command());
    await assertNeverSwaps(rig, "Failed");
    assertEquals(rig.jobs.started, 2);
  });
}

restoreTest("a restore whose Job is deleted gets another", async ({ jobs, command, data }) => {
  jobs.fate = () => [jobs.started === 1 ? "vanishes" : "succeeds", 2_000];
  await command();
  assertEquals([data(), jobs.started], [["copy", "original"], 3]);
});

restoreTest("a restore ends if its Job cannot be started", async (rig) => {
  rig.jobs.start = () => Promise.reject(new KubeError("forbidden", "exceeded quota"));
  await assertRejects(() => rig.command(), Error, "exceeded quota");
  await assertNeverSwaps(rig, "Failed");
});

for (const [errorClass, minutes] of [["busy", 1], ["retryable", 5]] as const) {
  restoreTest(
    `a swap that fails as ${errorClass} is given up after ${minutes} min, with the cause`,
    async (rig) => {
      rig.transfers.errors.set(
        "commit",
        new ProviderError(errorClass, "Session 4711 of postgres cannot be ended"),
      );
      rig.request();
      await rig.reach("Committing");
      await rig.world.run(minutes * MINUTE - 5_000);
      assertEquals(rig.phase(), "Committing");
      await rig.world.run(6_000);
      rig.transfers.errors.clear();
      await assertNeverSwaps(rig, "Failed");
      assertStringIncludes(rig.world.get("source")!.status!.transfer!.message!, "4711");
    },
  );
}

for (const withStatus of [false, true]) {
  restoreTest(
    `a deletion ends a restore, and a backup does not resume it (with status: ${withStatus})`,
    async ({ world, request, reach, data, transfers }) => {
      request();
      await reach("Filling");
      const saved = world.get("source")!;
      await world.delete("source");
      assertEquals(transfers.leftovers(), []);
      world.waive("observedGeneration", "The restored status has the generation of the earlier resource");
      applyFromBackup(world, saved, withStatus);
      await world.run(10 * MINUTE);
      await world.available("source");
      assertEquals(data(), ["original"]);
    },
  );
}

restoreTest(
  "an earlier version of the resource neither repeats nor reverses a restore",
  async ({ world, request, reach, command, swaps, data }) => {
    request();
    const versions = [world.get("source")!];
    await reach("Filling");
    versions.push(world.get("source")!);
    await reach("Complete");
    const goBack = async () => {
      for (const { metadata: { annotations }, status } of versions) {
        world.cluster.meta("default", "source", { annotations: annotations! });
        world.cluster.setStatus("default", "source", status!);
        await world.run(30_000);
      }
    };
    await goBack();
    assertEquals([swaps(), world.get("source")!.status!.transfer!.phase], [1, "Complete"]);
    await command("--undo");
    await goBack();
    assertEquals([swaps(), data()], [2, ["original", "copy"]]);
  },
);

restoreTest(
  "a server that has only just stopped answering ends the command at once",
  async ({ world, transfers, command, data }) => {
    transfers.errors.set("check", new ProviderError("retryable", "connection refused"));
    await assertRejects(() => command("--from=copy --timeout=10s"), Error, "remove it from the class");
    transfers.errors.clear();
    await world.available("source");
    await command();
    assertEquals(data(), ["copy", "original"]);
  },
);

Deno.test("a restore finishes after a crash at any request, and swaps once", async () => {
  for (let call = 0, crashed = true; crashed; call += STRIDE) {
    await inWorld({ undelete: true }, async (world) => {
      const { transfers, jobs, request, start, process, phase, reach, data } = await setUpRestore(world);
      jobs.fate = () => ["succeeds", 1_000];
      await process.stop();
      request();
      const first = start({ call, when: "sent" });
      await world.waitFor(() => first.dead || phase() === "Complete", MINUTE, 100);
      crashed = first.dead;
      if (crashed) start();
      await reach("Complete");
      assertEquals([data(), transfers.leftovers()], [["copy", "original"], []]);
    });
  }
});

const WINDOWS: readonly [
  atRestore: Partial<ExternalDatabaseSpec>,
  later: Partial<ExternalDatabaseSpec>,
  days?: number,
][] = [
  [{}, {}, 7],
  [{ recoveryWindow: "0s" }, {}, 1],
  [{}, { recoveryWindow: "0s" }, 7],
  [{}, { recoveryWindow: "9d" }, 9],
  [{}, { deletionPolicy: "Retain" }],
  [{}, { deletionProtection: true }],
  [{}, { paused: true }],
  [{ deletionPolicy: "Retain" }, { deletionPolicy: "Delete" }],
  [{ deletionProtection: true }, { deletionProtection: false }],
];
for (const [atRestore, later, days] of WINDOWS) {
  restoreTest(
    `replaced data stays ${days ? `${days} d` : "for good"} with ${JSON.stringify([atRestore, later])}`,
    async ({ world, edit, command, transfers, data }) => {
      edit(atRestore);
      await command();
      edit(later);
      transfers.age((days ?? 100) * DAY - HOUR);
      await world.run(2 * POLL_INTERVAL);
      assertEquals(data(), ["copy", "original"]);
      if (days === undefined) return;
      await world.run(HOUR);
      assertEquals([data(), replacedIn(world.get("source")!.status)], [["copy"], undefined]);
      await assertRejects(() => command("--undo"));
    },
  );
}

restoreTest(
  "a deletion without a recovery window waits for the window of replaced data",
  async ({ world, id, edit, command, data }) => {
    const { spec } = edit({ recoveryWindow: "0s" });
    await command();
    await world.delete("source");
    assert(world.cloud.get(id)!.purgeAt! - world.clock.now() > 23 * HOUR);
    await provision(world, "source", spec);
    await command("--undo");
    assertEquals(data(), ["original", "copy"]);
  },
);

for (
  const [recoveryWindow, uid, isKept] of [["0s", "own", false], ["0s", "other", true], [
    "1h",
    "own",
    true,
  ]] as const
) {
  restoreTest(
    `a request to erase replaced data, with the ${uid} UID and a window of ${recoveryWindow}`,
    async ({ world, id, edit, command }) => {
      const { metadata } = edit({ recoveryWindow });
      await command();
      world.cluster.annotate("default", "source", {
        [ANNOTATION.eraseReplaced]: uid === "own" ? metadata.uid : uid,
      });
      assertEquals((await runPlugin(world, status, "source -o json")).includes("no undo"), !isKept);
      await world.delete("source");
      await world.run(2 * HOUR);
      assertEquals(world.cloud.get(id)?.state, isKept ? "Locked" : undefined);
    },
  );
}

restoreTest(
  "a request for a database that is not usable any more gets an answer",
  async ({ world, id, fields, request, reach }) => {
    fields.set(id, { state: "Provisioning" });
    await world.waitFor(() => world.get("source")?.status?.state === "Creating", 2 * POLL_INTERVAL);
    request({ generation: 1 });
    await reach("Refused");
  },
);

restoreTest(
  "a restore runs while drift is reported, across a restart, and keeps up the Secret",
  async (rig) => {
    const { world } = rig;
    rig.edit({ driftPolicy: "Report", sizeGb: 50 });
    await world.reaches("source", "Synced", "False/DriftReported");
    rig.request();
    await rig.reach("Filling");
    restartActor(rig);
    await world.run(2_000);
    world.kube.secrets.delete({ namespace: "default", name: "source-connection" }, undefined, "user");
    await world.waitFor(() => world.secrets.read("source-connection") !== undefined);
    assertEquals(rig.phase(), "Filling");
    await rig.reach("Complete");
    await world.reaches("source", "Synced", "False/DriftReported");
    assertEquals(rig.data(), ["copy", "original"]);
  },
);

restoreTest(
  "a restore brings back a database that was dropped",
  async ({ world, id, edit, command, data }) => {
    edit({ onMissing: "Report" });
    world.cloud.remove(id);
    await world.reaches("source", "Ready", "False/ExternalMissing", 20 * MINUTE, 5_000);
    await command();
    await world.available("source");
    assertEquals([databaseOf(world, "source").id, data()], [id, ["copy"]]);
  },
);

restoreTest("a restore is canceled if the status loses the database's ID", async (rig) => {
  rig.request();
  await rig.reach("Filling");
  rig.world.editStatus("source", { providerId: undefined });
  await assertNeverSwaps(rig, "Canceled");
});

for (const [kind, args] of [["restore", "--from=copy"], ["undo", "--undo"]]) {
  restoreTest(
    `a finished ${kind} that a failover loses is reported once, and can be repeated`,
    async (rig) => {
      const { world, transfers, command, data, phase } = rig;
      const results = () => world.get("source")!.status!.transferHistory!.map((each) => each.phase);
      await command();
      const before = data();
      const failOver = backUp(transfers, "a");
      await command(args);
      const after = data();
      failOver();
      await world.run(2 * POLL_INTERVAL);
      assertEquals([data(), phase(), results()], [before, "Failed", ["Failed", "Complete"]]);

      rig.process.crash();
      rig.start();
      await world.run(POLL_INTERVAL);
      await command(args);
      await world.run(2 * POLL_INTERVAL);
      assertEquals([data(), results()], [after, ["Complete", "Failed", "Complete"]]);
      assertEquals(world.events.filter(({ reason }) => reason === "RestoreFailed").length, 1);
    },
  );
}

restoreTest("a restore stays complete when its database's record is rebuilt", async (rig) => {
  const { world, classes, fields, id } = rig;
  await rig.command();
  world.cloud.edit(id, { tags: {} });
  fields.set(id, { transfers: undefined });
  classes.apply("gold", { ...GOLD, parameters: { rebuilds: "all" } });
  await world.run(3 * POLL_INTERVAL);
  assert(world.events.some(({ reason }) => reason === "RecordRebuilt"));
  assertEquals(rig.phase(), "Complete");
});
