/**
 * A database's history branches, because a lost cluster returns or another one takes over.
 *
 * @module
 */
import { assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { followSkipAdvice } from "../../support/skips.ts";
import {
  type Region,
  type Regions,
  type RegionSettings,
  restoresIn,
  withRegions,
} from "../../support/transfers/regions.ts";
import { DAY, SWEEP } from "../backups/backup_rig.ts";

const RECOVER = "recover gold --yes";
const LATEST = "restore orders --from=backup/latest --yes";

/** Runs a command, checks its exit code and the rows afterward, and returns its output. */
async function run(region: Region, command: string, code: number, rows?: number[]): Promise<string> {
  const result = await region.edb(command);
  assertEquals([result.code, region.rows], [code, rows], result.output);
  return result.output;
}

async function start(regions: Regions, id: string, settings: Partial<RegionSettings> = {}): Promise<Region> {
  const region = regions.add(id, settings);
  await region.resume();
  await region.apply();
  return region;
}

/** Defines a test in which the cluster `first` has backed up the row 1. */
function test(name: string, body: (first: Region, regions: Regions) => Promise<void>): void {
  Deno.test(name, () =>
    withRegions(async (regions) => {
      const first = await start(regions, "first");
      await first.backUp(1);
      await body(first, regions);
    }));
}

/** Loses `first`. Its successor backs up the row 2. */
async function failOver(first: Region, regions: Regions, how = "a recovery"): Promise<Region> {
  first.halt();
  const second = regions.add("second", { previousClusters: ["first"] });
  if (how === "a takeover") second.mirror(first);
  await second.resume();
  await second.apply();
  await run(second, RECOVER, 0, [1]);
  await second.backUp(2);
  return second;
}

/** After a failover, `first` returns and backs up the row 3. */
async function fork(first: Region, regions: Regions, how?: string): Promise<Region> {
  const second = await failOver(first, regions, how);
  await first.resume();
  await first.backUp(3);
  return second;
}

for (const how of ["a recovery", "a takeover"]) {
  test(`after ${how}, backup/latest passes over the returned cluster, and warns`, async (first, regions) => {
    const second = await fork(first, regions, how);
    await run(second, RECOVER, 0, [1, 2]);
    const { lastBackupAt, latestBackup, restorePoints } = second.get("orders")!.status!;
    assertEquals(lastBackupAt, restorePoints!.find(({ name }) => name === latestBackup!.point)!.dataTime);
    assertStringIncludes(await run(second, LATEST, 0, [1, 2]), '"first"');
    assertStringIncludes(second.warnings, '"first"');
    first.halt();
    regions.clock.jumpWall(3 * DAY);
    await run(second, RECOVER, 0, [1, 2]);
    assertEquals(second.warnings, "");
  });

  test(`after ${how}, recover passes over the returned cluster, and warns`, async (first, regions) => {
    const second = await fork(first, regions, how);
    second.loseServer();
    assertStringIncludes(await run(second, RECOVER, 0, [1, 2]), '"first"');
  });
}

test("a returned cluster does not pass over its successor, and can get its rows", async (first, regions) => {
  (await fork(first, regions)).halt();
  assertStringIncludes(first.warnings, '"second"');
  first.loseServer();
  await run(first, RECOVER, 1);
  first.configure({ previousClusters: ["second"] });
  await run(first, restoresIn(await run(first, RECOVER, 1))[0]!, 0, [1, 2]);
  await run(first, RECOVER, 0, [1, 2]);
});

for (const [rejected, rows] of Object.entries({ first: [1, 2], second: [1, 3] })) {
  test(
    `at a fork, a new resource waits until a person rejects the ${rejected} end`,
    async (first, regions) => {
      await fork(first, regions);
      const third = await start(regions, "third", { previousClusters: ["first", "second"] });
      const output = await run(third, RECOVER, 1);
      assertEquals(restoresIn(output).length, 2);
      for (const each of regions.all.slice(0, 2)) {
        assertStringIncludes(output, each.get("orders")!.status!.endpoint!);
      }
      await run(third, LATEST, 1);
      await run(third, `${RECOVER} --ignore-cluster=first --ignore-cluster=second`, 1);
      third.takesBackups = false;
      await run(third, `${RECOVER} --ignore-cluster=${rejected}`, 0, rows);
      // The choice holds even before the next backup.
      third.loseServer();
      await run(third, RECOVER, 0, rows);
    },
  );
}

test("a purge in the returned cluster does not end its successor's database", async (first, regions) => {
  await failOver(first, regions);
  await first.resume();
  await first.delete("orders");
  const third = await start(regions, "third", { previousClusters: ["first", "second"] });
  await run(third, RECOVER, 0, [1, 2]);
});

test("a previous cluster without a folder in a new bucket holds back no recovery", async (first, regions) => {
  const second = await failOver(first, regions);
  second.configure({ bucket: "new" });
  await second.run();
  await second.backUp(3);
  const { warnings } = second;
  second.loseServer();
  assertNotMatch(await run(second, RECOVER, 1, [1, 2, 3]), /spec.backups.url/);
  assertStringIncludes(warnings, '"first"');
  regions.copyFolder("first", "new");
  await run(second, RECOVER, 0, [1, 2, 3]);
  assertEquals(second.warnings, "");
});

test(
  "a new cluster is not sent back to an old bucket for a previous cluster's folder",
  async (first, regions) => {
    const second = await failOver(first, regions);
    second.configure({ bucket: "new" });
    await second.run();
    await second.backUp(3);
    second.halt();
    const third = await start(regions, "third", { bucket: "new", previousClusters: ["first", "second"] });
    assertNotMatch(await run(third, RECOVER, 1), /spec.backups.url/);
    regions.copyFolder("first", "new");
    await run(third, RECOVER, 0, [1, 2, 3]);
  },
);

test("nothing is chosen from a bucket that lacks the last backup", async (first, regions) => {
  first.configure({ bucket: "new" });
  await first.run();
  await first.backUp(2);
  const { name } = first.get("orders")!.status!.restorePoints!.at(-1)!;
  first.loseServer();
  first.configure({ bucket: "main" });
  assertStringIncludes(await run(first, RECOVER, 1), name);
  first.halt();
  await first.resume();
  await run(first, LATEST, 1);
  regions.copyFolder("first", "main");
  await run(first, RECOVER, 0, [1, 2]);
});

/** Migrates the database to `green`, which backs up the row 2. Both clusters then lose its server. */
async function migrateAndLose(first: Region, regions: Regions): Promise<Region> {
  const green = regions.add("green");
  await green.migrateFrom(first);
  await green.backUp(2);
  first.loseServer(green.stored!.cloud.id);
  green.loseServer();
  return green;
}

test("a database that has migrated is left to its new cluster", async (first, regions) => {
  const green = await migrateAndLose(first, regions);
  const output = await run(first, RECOVER, 1);
  assertNotMatch(output, /apply its manifest|\brm\b/);
  const [flag] = /--ignore-cluster=\w+/.exec(output)!;
  await run(first, `${RECOVER} ${flag}`, 0);
  await first.apply();
  await run(first, `${RECOVER} ${flag}`, 1);
  await run(green, RECOVER, 0, [1, 2]);
  await run(first, `${RECOVER} ${flag}`, 1);
});

test(
  "a returned database is left to the cluster that its restored data has migrated to",
  async (first, regions) => {
    const second = await start(regions, "second", { bucket: undefined, previousClusters: ["first"] });
    second.configure({ bucket: "main" });
    await run(second, restoresIn(await run(second, RECOVER, 1, []))[0]!, 0, [1]);
    await second.backUp();
    await migrateAndLose(second, regions);
    await first.backUp(3);
    const output = await run(second, RECOVER, 1);
    assertNotMatch(output, /apply its manifest|\brm\b/);
    assertEquals(output.match(/default\/orders/g)?.length, 1, output);
    await run(second, `${RECOVER} --ignore-cluster=green`, 0);
  },
);

test("a database that has migrated to a lost cluster returns once that is listed", async (first, regions) => {
  (await migrateAndLose(first, regions)).halt();
  first.configure({ previousClusters: ["green"] });
  await first.apply();
  await run(first, RECOVER, 0, [1, 2]);
});

test("with a late bucket, backup/latest does not hide a takeover", async (first, regions) => {
  await migrateAndLose(first, regions);
  const third = await start(regions, "third", { bucket: undefined, previousClusters: ["first"] });
  third.configure({ bucket: "main" });
  await run(third, RECOVER, 1, []);
  assertStringIncludes(await run(third, LATEST, 1, []), '"green"');
});

for (const answer of ["restored", "skipped"]) {
  test(
    `a late bucket's database of an unlisted cluster is reported until it is ${answer}`,
    async (first, regions) => {
      first.halt();
      const second = await start(regions, "second", { bucket: undefined });
      second.configure({ bucket: "main" });
      await run(second, RECOVER, 1, []);
      assertEquals(second.condition("orders", "Synced"), "False/DatabaseExists");
      assertStringIncludes(second.message("orders"), '"first"');
      if (answer === "skipped") await followSkipAdvice(second);
      else {
        second.configure({ previousClusters: ["first"] });
        await run(second, restoresIn(await run(second, RECOVER, 1, []))[0]!, 0, [1]);
      }
      await second.run(SWEEP);
      await run(second, RECOVER, 0, answer === "skipped" ? [] : [1]);
      // The older database has missed nothing.
      await first.resume();
      await run(first, RECOVER, 0, [1]);
    },
  );
}

test("a restore into a database that started empty branches the history too", async (first, regions) => {
  first.halt();
  const second = await start(regions, "second", { bucket: undefined, previousClusters: ["first"] });
  second.configure({ bucket: "main" });
  await run(second, restoresIn(await run(second, RECOVER, 1, []))[0]!, 0, [1]);
  await second.backUp(2);
  await first.resume();
  await first.backUp(3);
  const third = await start(regions, "third", { previousClusters: ["first"] });
  await run(third, RECOVER, 1);
  third.configure({ previousClusters: ["first", "second"] });
  await run(third, RECOVER, 1);
  await run(third, `${RECOVER} --ignore-cluster=second`, 0, [1, 3]);
});

test("a returned cluster's later rows do not replace those that were restored", async (first, regions) => {
  first.halt();
  const second = await start(regions, "second", { bucket: undefined, previousClusters: ["first"] });
  second.takesBackups = false;
  second.configure({ bucket: "main" });
  await run(second, restoresIn(await run(second, RECOVER, 1, []))[0]!, 0, [1]);
  await first.resume();
  await first.backUp(3);
  second.loseServer();
  await run(second, RECOVER, 0, [1]);
});

test(
  "two lost databases of one name that were in use at the same time are a fork",
  async (first, regions) => {
    const second = await start(regions, "second", { bucket: undefined });
    second.configure({ bucket: "main" });
    await second.run();
    await second.backUp(2);
    await first.backUp(3);
    const third = await start(regions, "third", { previousClusters: ["first", "second"] });
    const ends = restoresIn(await run(third, RECOVER, 1));
    await run(third, ends[1]!, 0, [2]);
  },
);

test(
  "after failing back, a promoted replica and the abandoned successor are a fork",
  async (first, regions) => {
    const second = await start(regions, "second", { bucket: undefined, previousClusters: ["first"] });
    second.configure({ bucket: "main" });
    const emptyStart = await run(second, RECOVER, 1, []);
    assertNotMatch(emptyStart, /forked/);
    await run(second, restoresIn(emptyStart)[0]!, 0, [1]);
    await second.backUp(2);
    await first.backUp(3);
    for (const region of [first, second]) region.halt();
    const third = regions.add("third", { previousClusters: ["first"] });
    third.mirror(first);
    await third.resume();
    await third.apply();
    third.configure({ previousClusters: ["first", "second"] });
    assertStringIncludes(await run(third, RECOVER, 1, [1, 3]), "Restore only if");
    await followSkipAdvice(third);
    await third.run(SWEEP);
    await run(third, RECOVER, 0, [1, 3]);
  },
);

test("only a person chooses a backup that is dated in the future", async (first) => {
  await first.backUpMisdated(2);
  await run(first, LATEST, 1, [1, 2]);
  first.loseServer();
  await run(first, restoresIn(await run(first, RECOVER, 1))[0]!, 0, [1, 2]);
});

test("a backup that is dated in the future does not hide a later one", async (first) => {
  await first.backUpMisdated(2);
  await first.backUp(3);
  await run(first, LATEST, 0, [1, 2, 3]);
  first.loseServer();
  first.clock.jumpWall(2 * DAY);
  await run(first, RECOVER, 0, [1, 2, 3]);
});

test("the class names a folder that is too full to be listed, and the flag covers it", async (first) => {
  const { bucket } = first.transfers;
  bucket.maxListed = 50;
  for (let n = 0; n < 60; n++) bucket.tamper(`logs/${n}`);
  await run(first, RECOVER, 0, [1]);
  assertStringIncludes(first.warnings, '"logs"');
  first.loseServer();
  const [flag] = /--ignore-cluster=\w+/.exec(await run(first, RECOVER, 1))!;
  await run(first, `${RECOVER} ${flag}`, 0, [1]);
});

test("a mistyped --ignore-cluster is refused with the known IDs", async (first, regions) => {
  const second = await failOver(first, regions);
  second.loseServer();
  assertStringIncludes(await run(second, `${RECOVER} --ignore-cluster=frist`, 1), "first, second");
});
