/**
 * A resource does without a lost database's backups only once a person has named or restored them.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { ORIGINS } from "../../support/origins.ts";
import { runPlugin } from "../../support/plugin.ts";
import { followSkipAdvice, idsToSkip, removeSkip, skipping } from "../../support/skips.ts";
import { Server } from "../../support/transfers/servers.ts";
import { DAY, SWEEP } from "../backups/backup_rig.ts";
import { exitsWith, follow, type LossRig, lossTest } from "./loss_rig.ts";

const skipTest = (name: string, body: Parameters<typeof lossTest>[1]) => lossTest(name, body, ORIGINS);

const unrecovered = ({ classes }: LossRig) => classes.get("gold")!.status!.backups!.unrecoveredCount ?? 0;

/** Drops the database of `orders`, and applies the resource again without an annotation. */
async function eraseAndApply({ edit, world, create }: LossRig): Promise<void> {
  edit({ recoveryWindow: "0s" });
  await world.delete("orders");
  create();
}

/** Ways in which `orders` starts empty in a new cluster, after which its backups become visible. */
const EMPTY_STARTS: Record<string, (rig: LossRig) => Promise<void>> = {
  async "the class lacked its bucket"({ world, classes }) {
    world.waive("await-recovery", "The operator cannot know of the bucket");
    const { spec } = classes.get("gold")!;
    classes.apply("gold", { ...spec, backups: undefined }, { isDefault: true });
    await world.available("orders");
    classes.apply("gold", spec, { isDefault: true });
  },
  async "its UID ended the wait for the bucket"({ world, bucket }) {
    bucket.fault = "down";
    await followSkipAdvice(world);
    await world.available("orders");
    bucket.fault = undefined;
  },
};

const ANSWERS: Record<string, (rig: LossRig, backup: string) => Promise<void>> = {
  async restored({ world, status }, backup) {
    const [, args] = /"kubectl edb restore (\S+ \S+) -n default"/.exec(world.message("orders")) ?? [];
    await runPlugin(world, restore, `${args} --yes`);
    assertEquals([args, status().transfer?.phase], [`orders --from=backup/${backup}`, "Complete"]);
  },
  skipped: ({ world }) => followSkipAdvice(world),
};

for (const [why, startEmpty] of Object.entries(EMPTY_STARTS)) {
  for (const [how, answer] of Object.entries(ANSWERS)) {
    skipTest(
      `a resource that started empty because ${why} reports its backups until they are ${how}`,
      async (rig, backup) => {
        const { world } = rig;
        const process = rig.loseServerAndCluster();
        await startEmpty(rig);
        await world.reaches("orders", "Synced", "False/DatabaseExists", SWEEP);
        await rig.passTime(15 * DAY);
        assertEquals([world.condition("orders", "Ready"), unrecovered(rig)], ["True/Available", 1]);
        assertNotMatch(await exitsWith(1, rig), /\brm\b/);

        await answer(rig, backup);
        await world.available("orders");
        removeSkip(world);
        process.restart();
        await world.run(SWEEP);
        assertEquals([world.condition("orders", "Synced"), unrecovered(rig)], ["True/Available", 0]);
        assert(rig.backupsInBucket().includes(backup));
        await exitsWith(0, rig);
      },
    );
  }
}

/** Lets `orders` start empty in a new cluster, and waits until it reports its backups. */
async function startEmptyAndReport(rig: LossRig): Promise<void> {
  rig.loseServerAndCluster();
  await EMPTY_STARTS["the class lacked its bucket"]!(rig);
  await rig.world.reaches("orders", "Synced", "False/DatabaseExists", SWEEP);
}

skipTest("a look at a backup does not end the report of backups", async (rig, backup) => {
  const { world } = rig;
  await startEmptyAndReport(rig);
  const point = `backup/${backup}`;
  rig.create("look", { restoreFrom: { database: { name: "orders" }, point } });
  await world.available("look");
  assertEquals(await rig.runTransfer({ kind: "Restore", point }, "look"), "Complete");
  await world.delete("look");
  await world.run(SWEEP);
  assertEquals([world.condition("orders", "Synced"), unrecovered(rig)], ["False/DatabaseExists", 1]);
  assertEquals(await follow(rig, await exitsWith(1, rig)), backup);
  await exitsWith(0, rig);
});

skipTest(
  "recover tells a resource of another class how to skip, and not to remove, its backups",
  async (rig) => {
    const { world, classes } = rig;
    rig.edit({ deletionPolicy: "Retain" });
    await world.delete("orders");
    rig.server("a").lose();
    const { spec } = classes.get("gold")!;
    world.waive("await-recovery", "The class has no bucket");
    classes.apply("silver", { ...spec, backups: undefined });
    await world.run(SWEEP);
    rig.create("orders", { className: "silver" });
    await world.available("orders");
    const output = await exitsWith(1, rig);
    assertNotMatch(output, /\brm\b/);
    classes.apply("silver", spec);
    world.store.annotate(
      world.get("orders")!.metadata,
      skipping(idsToSkip(output)!).annotations,
    );
    await world.run(SWEEP);
    await exitsWith(0, rig);
  },
);

for (const loss of ["lose", "loseServerAndCluster"] as const) {
  const where = loss === "lose" ? "its server" : "its cluster";
  skipTest(
    `a restored backup is offered again if ${where} is lost before the next backup`,
    async (rig, backup) => {
      const { world, jobs } = rig;
      await startEmptyAndReport(rig);
      await rig.runTransfer({ kind: "Backup" });
      const { fate } = jobs;
      jobs.fate = () => [rig.status().internal?.scheduledTransfer ? "fails" : "succeeds", 2_000];
      await follow(rig, world.message("orders"));
      await world.run(SWEEP);
      rig.server(rig.status().providerId!).lose();
      if (loss === "loseServerAndCluster") rig.loseServerAndCluster();
      jobs.fate = fate;
      assertEquals(await follow(rig, await exitsWith(1, rig)), backup);
      await exitsWith(0, rig);
    },
  );
}

for (const [how, answer] of Object.entries(ANSWERS)) {
  skipTest(
    `after a second empty start, a backup that the lost cluster had restored is reported until it is ${how}`,
    async (rig, backup) => {
      const { world, jobs } = rig;
      jobs.fate = () => [rig.status().internal?.scheduledTransfer ? "fails" : "succeeds", 2_000];
      await startEmptyAndReport(rig);
      await follow(rig, world.message("orders"));
      await world.run(SWEEP);
      rig.server(rig.status().providerId!).lose();
      await startEmptyAndReport(rig);
      assertNotMatch(await exitsWith(1, rig), /\brm\b/);
      await answer(rig, backup);
      await world.available("orders");
      await exitsWith(0, rig);
    },
  );
}

/** Replaces `orders`, whose server is lost, while its class lacks the bucket. */
async function startEmptyInSameCluster({ world, classes, create }: LossRig): Promise<void> {
  const { spec } = classes.get("gold")!;
  classes.apply("gold", { ...spec, backups: undefined }, { isDefault: true });
  world.cluster.annotate("default", "orders", { [ANNOTATION.abandon]: world.get("orders")!.metadata.uid });
  await world.run(SWEEP);
  await world.delete("orders");
  create();
  await world.available("orders");
  classes.apply("gold", spec, { isDefault: true });
  await world.reaches("orders", "Synced", "False/DatabaseExists", SWEEP);
}

/** How `orders` starts empty for the second time, and what then happens between two restores of its first backup. */
const REPEATS: Record<string, readonly [(rig: LossRig) => Promise<void>, (rig: LossRig) => unknown]> = {
  "into the same database": [startEmptyInSameCluster, () => {}],
  "after the server is lost": [startEmptyInSameCluster, (rig) => rig.lose()],
  "after the cluster is lost": [startEmptyAndReport, async (rig) => {
    rig.server(rig.status().providerId!).lose();
    rig.loseServerAndCluster();
    await rig.assertAwaitsRecovery();
  }],
};
for (const [when, [startEmpty, happen]] of Object.entries(REPEATS)) {
  lossTest(`a second restore ${when} leaves another lost database undecided`, async (rig, backup) => {
    const { world, jobs } = rig;
    await startEmptyAndReport(rig);
    await rig.runTransfer({ kind: "Backup" });
    const other = rig.status().providerId!;
    rig.server(other).lose();
    await startEmpty(rig);
    rig.transfers.servers.all.push(new Server("d", world.clock));
    jobs.fate = () => [rig.status().internal?.scheduledTransfer ? "fails" : "succeeds", 2_000];
    const restoreAndCheck = async () => {
      await runPlugin(world, restore, `orders --from=backup/${backup} --yes`);
      await world.run(SWEEP);
      assertEquals([world.condition("orders", "Synced"), unrecovered(rig)], ["False/DatabaseExists", 1]);
      assertStringIncludes(world.message("orders"), other);
    };
    await restoreAndCheck();
    await happen(rig);
    await restoreAndCheck();
  });
}

skipTest(
  "a skip ends the wait of a resource whose providerId has only the lost database's name",
  async (rig) => {
    const id = rig.status().providerId!;
    rig.edit({ providerId: id.split("/")[1] });
    rig.loseServerAndCluster();
    await rig.assertAwaitsRecovery();
    await followSkipAdvice(rig.world);
    await rig.world.run(SWEEP);
    assertEquals(rig.world.condition("orders", "Ready"), "False/Conflict");
  },
);

skipTest("neither a restart nor an undelete ends the report of backups", async (rig) => {
  const { world } = rig;
  const process = rig.loseServerAndCluster();
  await EMPTY_STARTS["the class lacked its bucket"]!(rig);
  await world.reaches("orders", "Synced", "False/DatabaseExists", SWEEP);
  const seen = new Set<string>();
  world.store.listen(() => void seen.add(world.condition("orders", "Synced")));
  rig.bucket.fault = "slow";
  process.restart();
  await world.run(SWEEP);
  rig.bucket.fault = undefined;
  await world.run(SWEEP);
  assert(!seen.has("True/Available"));
  await world.delete("orders");
  rig.create();
  await world.run(SWEEP);
  assertEquals([world.condition("orders", "Ready"), world.condition("orders", "Synced")], [
    "True/Available",
    "False/DatabaseExists",
  ]);
});

const BACKUPS: Record<string, (rig: LossRig) => void> = {
  "a previous cluster's": () => {},
  "an unlisted cluster's": (rig) => rig.configure({}),
  "unreadable": (rig) => void rig.setKeys("wrong"),
};
for (const [whose, arrange] of Object.entries(BACKUPS)) {
  skipTest(`a skip of ${whose} backups outlasts the later database, but not the tenant`, async (rig) => {
    const { world } = rig;
    if (whose === "unreadable") {
      world.waive("await-recovery", "The oracle knows IDs, and not keys in the bucket");
    }
    const process = rig.loseServerAndCluster();
    arrange(rig);
    await rig.assertAwaitsRecovery();
    process.crash();
    await followSkipAdvice(world);
    rig.start();
    await world.available("orders");
    await eraseAndApply(rig);
    await world.available("orders");
    rig.edit({ recoveryWindow: "0s" });
    await world.delete("orders");
    world.kube.recreateNamespace("default");
    rig.create();
    await rig.assertAwaitsRecovery();
  });
}

skipTest("with a stale annotation, a new cluster waits for the later database's backups", async (rig) => {
  const { world } = rig;
  const first = rig.status().providerId!;
  rig.loseServerAndCluster();
  await followSkipAdvice(world);
  const backup = await rig.verified();
  const { metadata } = world.get("orders")!;
  rig.server(rig.status().providerId!).lose();
  rig.loseServerAndCluster();
  world.store.annotate(metadata, skipping(first, metadata.uid).annotations);
  await rig.assertAwaitsRecovery();
  assertEquals(rig.advised(), { kind: "Recovery", point: `backup/${backup}` });
});

skipTest(
  "a waiting resource says that staging's annotation skips production's backups",
  async (rig, backup) => {
    const { world } = rig;
    const production = rig.status().providerId!;
    rig.loseServerAndCluster();
    rig.configure({});
    await followSkipAdvice(world);
    await rig.verified();
    rig.server(rig.status().providerId!).lose();
    rig.loseServerAndCluster();
    rig.configure({}, { recovery: { previousClusters: [...world.kube.previousClusters].slice(0, 1) } });
    world.store.annotate(world.get("orders")!.metadata, skipping(production).annotations);
    await rig.assertAwaitsRecovery();
    assertStringIncludes(world.message("orders"), 'skip-database-"');
    removeSkip(world);
    await rig.assertAwaitsRecovery();
    assertEquals(rig.advised(), { kind: "Recovery", point: `backup/${backup}` });
  },
);

skipTest("a waiting resource lists each other cluster that has backups of its name", async (rig) => {
  const { world } = rig;
  const production = rig.status().providerId!;
  rig.loseServerAndCluster();
  rig.configure({});
  await followSkipAdvice(world);
  await rig.verified();
  rig.server(rig.status().providerId!).lose();
  rig.loseServerAndCluster();
  rig.configure({});
  await rig.assertAwaitsRecovery();
  const [first, second] = world.kube.previousClusters;
  for (const cluster of [first, second]) {
    assertMatch(world.message("orders"), new RegExp(`"${cluster}"[^"]*\\d{4}-\\d\\d-\\d\\dT`));
  }
  rig.configure({}, { recovery: { previousClusters: [first!] } });
  await rig.assertAwaitsRecovery();
  assertStringIncludes(await rig.recover(), production.split("/")[1]!);
});

skipTest(
  "after a copy of a lost database's backup, the waiting resource goes on waiting",
  async (rig, backup) => {
    rig.loseServerAndCluster();
    await rig.assertAwaitsRecovery();
    rig.create("opened", { restoreFrom: { database: { name: "orders" }, point: `backup/${backup}` } });
    await rig.world.available("opened");
    await rig.world.run(SWEEP);
    assertEquals([rig.world.condition("orders", "Ready"), unrecovered(rig)], ["False/AwaitingRecovery", 1]);
    await rig.recover();
  },
);

skipTest("a database that Recreate has replaced is not reported, but nobody has skipped it", async (rig) => {
  rig.edit({ onMissing: "Recreate" });
  rig.world.cloud.remove(rig.status().providerId!);
  await rig.world.run(4 * SWEEP);
  assertEquals([rig.world.condition("orders", "Synced"), unrecovered(rig)], ["True/Available", 0]);
  await eraseAndApply(rig);
  await rig.assertAwaitsRecovery();
});
