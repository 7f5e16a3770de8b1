/**
 * A move keeps every row, stops the application only while it must, and keeps the old database as a precaution.
 *
 * @module
 */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { move } from "../../../src/plugin/commands/move.ts";
import { idOnServer, ProviderError } from "../../../src/providers/provider.ts";
import { loginWorks } from "../../support/cloud_queries.ts";
import { HOUR, MINUTE, POLL_INTERVAL } from "../../support/fleet.ts";
import { type Origin, ORIGINS } from "../../support/origins.ts";
import { runPlugin } from "../../support/plugin.ts";
import { STRIDE } from "../../support/sample.ts";
import { requestTransfer, withdraw } from "../../support/transfers/requests.ts";
import { inWorld } from "../../support/world.ts";
import { accepted } from "./copy_rig.ts";
import { backUp } from "../../support/transfers/server_backup.ts";
import { setUpTransfer, type TransferRig, transferTest } from "./transfer_rig.ts";

const WEEK = 7 * 24 * HOUR;

const moveTest = (
  name: string,
  body: (rig: TransferRig) => Promise<void>,
  origins: readonly Origin[] = ORIGINS,
) => transferTest("Move", name, body, origins);

const check = ({ transfers }: TransferRig) =>
  requestTransfer(transfers, "orders", { kind: "Move" }, { generation: undefined });

/** Returns a function that tells whether the application has been down at any change of the cluster since now. */
function watchDowntime({ world, writable }: TransferRig): () => boolean {
  let wasDown = false;
  world.store.listen(() => void (wasDown ||= writable().length === 0));
  return () => wasDown;
}

/** Checks that the move fails with this cause, and leaves only the old database, which is open. */
async function assertStays(rig: TransferRig, cause: string): Promise<void> {
  await rig.reach("Failed");
  assertStringIncludes(rig.transfer()!.message!, cause);
  await rig.world.run(POLL_INTERVAL + MINUTE);
  await rig.world.available("orders");
  assertEquals([rig.commits(), rig.writable(), rig.transfers.leftovers()], [0, ["a"], []]);
}

/** Moves the database, and returns its old ID. */
async function moved(rig: TransferRig): Promise<string> {
  const old = rig.id();
  rig.begin();
  await rig.reach("Complete");
  await rig.world.available("orders");
  return old;
}

moveTest("a move keeps the rows and the password, and changes the ID and the Secret's host", async (rig) => {
  const { world, transfers } = rig;
  const [old, before] = [rig.id(), world.secrets.read("orders-connection")!];
  await runPlugin(world, move, "orders --yes");
  await world.available("orders");
  const after = world.secrets.read("orders-connection")!;
  assertEquals([rig.id(), rig.writable(), transfers.leftovers()], [idOnServer(old, "b"), ["b"], []]);
  assertEquals([after["password"], `${after["host"]}:5432`], [
    before["password"],
    world.cloud.get(rig.id())!.endpoint,
  ]);
  assert(loginWorks(world.cloud, rig.id(), after["password"]!));
  const { rows } = transfers.storage.read(old).data;
  assert(rows.length > 0);
  assertEquals(transfers.storage.read(rig.id()).data.rows.slice(0, rows.length), rows);
  assertEquals([world.cloud.get(old)?.state, world.events.filter(({ type }) => type === "Warning")], [
    "Locked",
    [],
  ]);
});

moveTest(
  "a long move reports Moving with its target, is never Drifted, and has an Event at its start",
  async (rig) => {
    const { world, jobs } = rig;
    jobs.fate = () => ["succeeds", 10 * MINUTE];
    rig.begin();
    await world.run(9 * MINUTE);
    assertEquals([world.condition("orders", "Ready"), rig.writable()], ["False/Moving", []]);
    assertStringIncludes(world.message("orders", "Ready"), "b.db.example:5432");
    assertEquals(world.events.filter(({ reason }) => reason === "MoveStarted").length, 1);
    await world.run(2 * MINUTE);
    await world.available("orders");
    assertEquals([rig.writable(), world.transitions.filter(({ to }) => to?.startsWith("Drifted"))], [
      ["b"],
      [],
    ]);
  },
);

moveTest("a Job whose image cannot be pulled costs no downtime", async (rig) => {
  const wasDown = watchDowntime(rig);
  rig.jobs.fate = () => ["pending", 0];
  rig.begin();
  await rig.world.run(4 * MINUTE);
  assertEquals(rig.world.condition("orders", "Ready"), "True/Available");
  assertStringIncludes(rig.world.message("orders"), "ImagePullBackOff");
  await assertStays(rig, "ImagePullBackOff");
  assertEquals(wasDown(), false);
});

moveTest("a Job that a quota forbids costs no downtime", async (rig) => {
  const wasDown = watchDowntime(rig);
  rig.jobs.start = () => Promise.reject(new KubeError("forbidden", "exceeded quota"));
  rig.begin();
  await assertStays(rig, "exceeded quota");
  assertEquals(wasDown(), false);
});

for (
  const [fate, cause] of [["killed", "exit code 137"], ["fails", "connection lost"], ["lost", "failed"], [
    "vanishes",
    "deleted",
  ], ["evicted", "deleted"]] as const
) {
  moveTest(
    `the old database reopens, and is not stopped again, after a Job's fate is "${fate}"`,
    async (rig) => {
      rig.jobs.fate = () => [fate, 2_000];
      rig.begin();
      await assertStays(rig, cause);
      assertEquals(rig.jobs.started, 1);
    },
  );
}

moveTest("a move whose writers cannot be stopped fails", async (rig) => {
  rig.transfers.errors.set("stopWriters", new ProviderError("rejected", "The role etl can write."));
  rig.begin();
  await assertStays(rig, "etl");
});

moveTest("a session that blocks the switch keeps the application down for a minute", async (rig) => {
  rig.transfers.errors.set("commit", new ProviderError("busy", "Session 4711 is writing."));
  rig.begin();
  await rig.reach("Committing");
  await rig.world.run(65_000);
  assertEquals(rig.writable(), ["a"]);
  await assertStays(rig, "4711");
});

moveTest(
  "the old database reopens while the new server is down, whose database is removed later",
  async (rig) => {
    const server = rig.transfers.servers.of("b")!;
    rig.begin();
    await rig.reach("Filling");
    server.stop();
    await rig.world.run(15_000);
    assertEquals(rig.writable(), ["a"]);
    await rig.reach("Failed");
    server.start();
    await assertStays(rig, "connection");
  },
);

moveTest("a password that changes while the Job starts arrives on the new server", async (rig) => {
  const { world, jobs } = rig;
  const password = () => world.secrets.read("orders-connection")!["password"]!;
  const before = password();
  jobs.pendingMs = MINUTE;
  rig.begin();
  await rig.reach("Starting");
  world.cluster.annotate("default", "orders", { [ANNOTATION.rotatePassword]: "1" });
  await rig.reach("Complete");
  await world.available("orders");
  assert(password() !== before && loginWorks(world.cloud, rig.id(), password()));
});

moveTest(
  "a move that cannot open the new database is an outage, and ends when the server is back",
  async (rig) => {
    const { world, transfers } = rig;
    rig.begin();
    await rig.reach("Finishing");
    transfers.servers.of("b")!.stop();
    await world.run(10 * MINUTE);
    assertEquals([world.condition("orders", "Ready"), rig.writable()], ["False/ProviderUnavailable", []]);
    transfers.servers.of("b")!.start();
    await rig.reach("Complete");
    assertEquals(rig.writable(), ["b"]);
  },
);

moveTest(
  "a cancellation that comes after the switch, whose response was lost, completes the move",
  async (rig) => {
    const { world, transfers } = rig;
    rig.begin();
    await world.waitFor(() => rig.commits() === 1, MINUTE, 1);
    rig.process.crash();
    world.editStatus("orders", {
      transfer: { ...accepted(world.get("orders")!.status), phase: "Committing" },
    });
    withdraw(transfers, "orders");
    rig.start();
    await rig.reach("Complete");
    assertEquals([rig.writable(), transfers.leftovers()], [["b"], []]);
  },
);

for (const [phase, server] of [["Filling", "a"], ["Finishing", "b"], ["Complete", "b"]] as const) {
  moveTest(
    `a status from before a move that has reached ${phase} leads to the live database`,
    async (rig) => {
      const { world } = rig;
      const { status } = world.get("orders")!;
      rig.begin();
      await rig.reach(phase);
      rig.process.crash();
      withdraw(rig.transfers, "orders");
      world.cluster.setStatus("default", "orders", status!);
      rig.start();
      await world.run(2 * MINUTE);
      await world.available("orders");
      assertEquals([rig.writable(), rig.id()], [[server], idOnServer(status!.providerId!, server)]);
    },
  );
}

moveTest("what a move loses stays in the status, and is a Warning", async (rig) => {
  rig.transfers.notices = ["The role reports loses its grant."];
  await moved(rig);
  assertEquals(rig.world.get("orders")!.status!.transferHistory![0]!.notices, rig.transfers.notices);
  assertEquals(
    rig.world.events.filter(({ type }) => type === "Warning").map(({ note }) => note),
    rig.transfers.notices,
  );
});

moveTest("neither a check nor a refusal changes the history", async (rig) => {
  const history = () =>
    rig.world.get("orders")!.status!.transferHistory!.map(({ kind, phase }) => `${kind} ${phase}`);
  rig.jobs.fate = () => ["fails", 1_000];
  rig.begin();
  await rig.reach("Failed");
  check(rig);
  await rig.reach("Checked");
  rig.transfers.servers.of("b")!.cordoned = true;
  await rig.world.run(2 * POLL_INTERVAL);
  await assertRejects(() => runPlugin(rig.world, move, "orders --yes"), Error, "no other open server");
  assertEquals([rig.transfer()?.kind, rig.transfer()?.phase, history()], ["Move", "Refused", [
    "Move Failed",
  ]]);
});

moveTest("a check changes nothing", async (rig) => {
  const wasDown = watchDowntime(rig);
  check(rig);
  await rig.world.run(10 * MINUTE);
  assertEquals([rig.transfer()?.phase, wasDown(), rig.jobs.started, rig.transfers.leftovers()], [
    "Checked",
    false,
    0,
    [],
  ]);
});

moveTest("the empty database of a check is removed if the new server restarts meanwhile", async (rig) => {
  const { world, transfers } = rig;
  const trial = () => world.cloud.get(idOnServer(rig.id(), "b"));
  check(rig);
  await world.waitFor(() => trial() !== undefined, MINUTE, 10);
  transfers.servers.of("b")!.stop();
  await rig.reach("Refused");
  assert(trial() !== undefined);
  transfers.servers.of("b")!.start();
  await world.run(2 * POLL_INTERVAL);
  assertEquals(trial(), undefined);
});

moveTest("a move gets a newer major version only on request", async (rig) => {
  rig.transfers.servers.of("b")!.version = "18.1";
  await rig.world.run(2 * POLL_INTERVAL);
  await assertRejects(() => runPlugin(rig.world, move, "orders --yes"), Error, "--version=18");
  await runPlugin(rig.world, move, "orders --version=18 --yes");
  assertEquals([rig.writable(), rig.world.cloud.get(rig.id())?.version], [["b"], "18.1"]);
});

moveTest(
  "the old database is purged when its window ends, and the database can then move back",
  async (rig) => {
    const old = await moved(rig);
    rig.transfers.age(WEEK - HOUR);
    await rig.world.run(HOUR / 2);
    assertEquals(rig.world.cloud.get(old)?.state, "Locked");
    await rig.world.run(HOUR);
    assertEquals(rig.world.cloud.get(old), undefined);
    await runPlugin(rig.world, move, "orders --yes");
    assertEquals([rig.id(), rig.writable()], [old, ["a"]]);
  },
  ["created"], // The operator never purges an import.
);

const KEEPING: Record<string, (rig: TransferRig, old: string) => unknown> = {
  "the new one is lost": (rig) => {
    rig.edit({ onMissing: "Report" });
    rig.world.cloud.remove(rig.id());
  },
  "the new server is down": ({ transfers }) => transfers.servers.of("b")!.stop(),
  "its resource is not Ready": (rig) => rig.world.cloud.edit(rig.id(), { word: "storage-full" }),
  "its resource is retained": ({ edit }) => edit({ deletionPolicy: "Retain" }),
  "its resource is protected": ({ edit }) => edit({ deletionProtection: true }),
  "another resource names its ID": ({ world }, providerId) =>
    world.cluster.create("default", "other", { providerId }),
};
for (const [what, change] of Object.entries(KEEPING)) {
  moveTest(`the old database is not purged while ${what}`, async (rig) => {
    const old = await moved(rig);
    change(rig, old);
    rig.transfers.age(WEEK - HOUR / 2);
    await rig.world.run(2 * HOUR);
    assertEquals(rig.world.cloud.get(old)?.state, "Locked");
  });
}

Deno.test("after a crash at any request, a move commits once, and only the new database is open", async () => {
  for (let call = 0, crashed = true; crashed; call += STRIDE) {
    await inWorld({ undelete: true }, async (world) => {
      const { process, start, begin, transfer, commits, writable, transfers, jobs } = await setUpTransfer(
        world,
        "Move",
      );
      const hasEnded = () =>
        transfer()?.phase === "Complete" && world.condition("orders", "Synced") === "True/Available";
      jobs.fate = () => ["succeeds", 500];
      await process.stop();
      begin();
      const first = start({ call, when: "sent" });
      await world.waitFor(() => first.dead || hasEnded());
      crashed = first.dead;
      if (crashed) start();
      await world.waitFor(hasEnded, 10 * MINUTE, 1_000);
      assertEquals([commits(), writable(), transfers.leftovers()], [1, ["b"], []], `call ${call}`);
    });
  }
});

moveTest(
  "a failed move is not repeated when its server goes back to the time of an earlier one",
  async (rig) => {
    const { world, transfers } = rig;
    rig.jobs.fate = () => ["fails", 4_000];
    rig.begin();
    await rig.reach("Starting");
    const goBack = backUp(transfers, "a");
    await rig.reach("Failed");
    rig.begin();
    await rig.reach("Starting");
    await rig.reach("Failed");
    rig.jobs.fate = () => ["succeeds", 4_000];
    goBack();
    await world.run(2 * POLL_INTERVAL);
    assertEquals([rig.commits(), rig.writable()], [0, ["a"]]);
  },
);
