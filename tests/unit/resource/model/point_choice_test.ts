import { assertEquals } from "@std/assert";
import { TAG } from "../../../../src/api/constants.ts";
import { DISMISSAL, END_MARKER, newBackupId, placeOf } from "../../../../src/backups/layout.ts";
import { contentsOf } from "../../../../src/backups/series.ts";
import {
  FIRST_TIMELINE,
  formatTimeline,
  parseTimeline,
  type Timeline,
} from "../../../../src/backups/timeline.ts";
import {
  choosePoint,
  type DatabaseHistory,
  type Point,
  type PointChoice,
  type UnlistedEvidence,
} from "../../../../src/resource/model/point_choice.ts";

const NOW = 100;
const FUTURE = "2000-01-01T00:00:00Z";

/** Returns a backup with a name such as `a10`: its cluster, and its time. */
function point(name: string, timeline: Timeline | undefined, more: Partial<Point> = {}): Point {
  const time = Number(name.slice(1));
  return {
    name: `backup/${name}`,
    cluster: name[0]!,
    time,
    dataTime: new Date(time).toISOString(),
    timeline,
    ...more,
  };
}

function unlisted(name: string, timeline: Timeline | undefined, kind: UnlistedEvidence["kind"] = "backup") {
  return [{ ...point(name, timeline), kind }];
}

const FIRST = FIRST_TIMELINE;
/** At the time 20, the backup `a10` was recovered. */
const RECOVERED = { start: 20, origin: { timeline: 0, time: 10, point: "backup/a10" } };
/** At the time 20, the live database was taken over. */
const TAKEN = { start: 20, origin: { timeline: 0, time: 20 } };
const [a5, a10, a40] = [point("a5", FIRST), point("a10", FIRST), point("a40", FIRST)];
const b30 = point("b30", RECOVERED);
const misdated = point("a20", FIRST, { dataTime: FUTURE });
const unreadable = point("b30", undefined, { flaw: "unreadable" });

/** Unless a row has `points`, the only one is `a10`. Without `own`, the resource is new. */
const TABLE: [situation: string, history: Partial<DatabaseHistory>, outcome: string][] = [
  ["a folder cannot be listed", { own: FIRST, unlistableFolders: ["x"] }, "x unlistable, else a10"],

  ["a listed cluster has no folder", { missingClusters: ["x"] }, "x noFolder, else a10"],
  [
    "a folder is missing, and the own timeline has no backup",
    { own: TAKEN, missingClusters: ["x"] },
    "x noFolder, else a10",
  ],
  ["a folder is missing, but the own timeline has backups", { own: FIRST, missingClusters: ["x"] }, "a10"],

  ["a backup is dated in the future", { points: [misdated, a10] }, "a20 future"],
  [
    "one end of a fork is dated in the future",
    { points: [a40, { ...b30, dataTime: FUTURE }] },
    "fork of b30 a40",
  ],
  ["the bucket has written a later one", { points: [a40, misdated] }, "a40"],

  ["the status knows a later backup", { own: FIRST, lastBackup: a40 }, "a40 missing"],
  ["the status knows an earlier backup", { own: FIRST, lastBackup: a5 }, "a10"],
  ["the status knows a future backup", { own: FIRST, lastBackup: point("a200", FIRST) }, "a10"],

  ["the database has migrated", { unlisted: unlisted("x30", FIRST) }, "taken over by x"],
  ["an unlisted timeline began with later data", { unlisted: unlisted("x30", TAKEN) }, "taken over by x"],
  ["a returned cluster has recovered its stale copy", {
    own: RECOVERED,
    points: [b30],
    unlisted: unlisted("x60", { start: 50, origin: { timeline: 0, time: 40 } }),
  }, "x used, else b30"],
  ["the database has migrated here", { own: FIRST, unlisted: unlisted("x5", FIRST) }, "a10"],
  [
    "two unlisted clusters block",
    { unlisted: [...unlisted("x30", FIRST), ...unlisted("y30", RECOVERED)] },
    "y used, else taken over by x",
  ],

  ["an unlisted timeline began with the end", { unlisted: unlisted("x30", RECOVERED) }, "x used, else a10"],
  ["an unlisted later timeline is older than the end", {
    points: [a40],
    unlisted: unlisted("x30", RECOVERED),
  }, "x used, else a40"],
  [
    "that timeline was purged",
    { points: [a40], unlisted: unlisted("x30", RECOVERED, "backupOfPurged") },
    "a40",
  ],
  [
    "an unlisted cluster restored the data before the end",
    { points: [a40], unlisted: unlisted("x30", { start: 30 }, "restore") },
    "x used, else a40",
  ],
  [
    "an unlisted cluster has a later marker",
    { unlisted: unlisted("x30", FIRST, "marker") },
    "x used, else a10",
  ],
  [
    "an unlisted later backup cannot be read",
    { own: FIRST, unlisted: unlisted("x30", undefined) },
    "x used, else a10",
  ],
  [
    "an unlisted older timeline went on",
    { points: [b30], unlisted: unlisted("x40", FIRST) },
    "x used, else b30",
  ],
  [
    "that is older than the resource's",
    { own: RECOVERED, points: [b30], unlisted: unlisted("x40", FIRST) },
    "b30",
  ],

  ["a listed timeline is later than the resource's", { own: FIRST, points: [a40, b30] }, "fork of b30 a40"],
  ["a database that was restored into this one went on", { revived: [b30] }, "fork of a10 b30"],
  ["an older timeline went on, for a new resource", { points: [a40, b30, a10] }, "fork of b30 a40"],
  [
    "a fork is behind a doubt",
    { points: [a40, b30], unlistableFolders: ["x"] },
    "x unlistable, else fork of b30 a40",
  ],

  ["the end is flawed", { points: [{ ...a40, flaw: "trialFailed" }, a10] }, "a40 trialFailed"],
  ["the end is another tenant's", { points: [{ ...a40, flaw: "otherTenant" }, a10] }, "a40 otherTenant"],
  ["a later backup cannot be read", { own: FIRST, points: [unreadable, a10] }, "b30 unreadable"],
  ["what may be a later timeline cannot be read", { points: [a40, unreadable] }, "b30 unreadable"],

  ["there is one timeline", { points: [a10, a5] }, "a10"],
  ["the older timeline has stopped", { points: [b30, a10] }, "b30"],
  ["an older timeline than the resource's went on", { own: RECOVERED, points: [a40, b30] }, "b30"],
  ["a recovery has no backup yet", { own: RECOVERED, points: [a40, a10, a5] }, "a10"],
  ["a takeover has no backup yet", { own: TAKEN, points: [a40, a10, a5] }, "a10"],
  ["the point that it began with is gone", { own: RECOVERED, points: [a40, a5] }, "a10 missing"],
  ["there is no point", { points: [] }, "none"],
];

function describe(choice: PointChoice): string {
  switch (choice.outcome) {
    case "chosen":
      return choice.point.name;
    case "none":
      return "none";
    case "flawed":
      return `${choice.name} ${choice.flaw}`;
    case "takenOver":
      return `taken over by ${choice.by.map(({ cluster }) => cluster)}`;
    case "forked":
      return `fork of ${choice.ends.map(({ name }) => name).join(" ")}`;
    case "blocked": {
      const doubts = choice.doubts.map(({ cluster, reason }) => `${cluster} ${reason}`);
      return `${doubts}, else ${describe(choice.otherwise)}`;
    }
  }
}

for (const [situation, history, outcome] of TABLE) {
  Deno.test(`the choice of a point if ${situation}`, () => {
    assertEquals(
      describe(choosePoint({ now: NOW, points: [a10], ...history })).replaceAll("backup/", ""),
      outcome,
    );
  });
}

for (const file of [END_MARKER, DISMISSAL]) {
  Deno.test(`a listed ${file} applies to its own timeline and earlier ones, but not to a later one`, () => {
    const series = (cluster: string, path: string, value: object) => {
      const key = `${cluster}/default/orders/${"0".repeat(20)}/${path}`;
      return {
        place: placeOf(key)!,
        objects: new Map([[key, { key, bytes: 0, version: "", value }]]),
        listTick: 1,
        wasRead: true,
      };
    };
    const applies = (start: string) => {
      const [contents] = contentsOf([
        series("b", `${newBackupId(30, "")}/manifest.age`, { database: { tags: { [TAG.timeline]: "20" } } }),
        series("a", file, { time: FUTURE, tags: { [TAG.timeline]: start } }),
      ], () => "previous");
      return contents!.ended !== undefined || contents!.dismissals.length > 0;
    };
    assertEquals(["0", "20", "40"].map(applies), [false, true, true]);
  });
}

Deno.test("the tag of a timeline keeps its format, and an invalid one means the first timeline", () => {
  for (const tag of ["0", "20 0 20", "20 0 10 backup/a10"]) {
    assertEquals(formatTimeline(parseTimeline(tag)), tag);
  }
  assertEquals(["20 0 10 backup/a10 more", "x", undefined].map(parseTimeline), [RECOVERED, FIRST, FIRST]);
});
