/** How long the last good backups from before a gap stay. Times are in days, and the interval is one day. @module */
import { assert, assertEquals } from "@std/assert";
import { type BackupSettings, MAX_REQUESTED_BACKUPS } from "../../../../src/api/backups.ts";
import type { Backup } from "../../../../src/backups/manifest.ts";
import { expiryTimes } from "../../../../src/resource/model/backups.ts";
import { LONG_AGO, NEVER } from "../../../../src/util/clock.ts";
import { seededRandom } from "../../../../src/util/random.ts";

const DAY = 86_400_000;
const KINDS = {
  untried: {},
  verified: { trial: { kind: "Schema" } },
  failed: { trial: { kind: "Schema", error: "bad" } },
  empty: { emptyStreak: 1 },
};
type Kind = keyof typeof KINDS;
type Taken = Backup & { readonly day: number; readonly kind: Kind };

interface Policy {
  readonly keep?: number;
  readonly monthlyAfter?: number;
  readonly keepsLast?: boolean;
}
const YEAR = { keep: 365, monthlyAfter: 14 };

function taken(day: number, kind: Kind, request?: string): Taken {
  const [dataTime, database] = [new Date(day * DAY).toISOString(), { generation: 0, tags: {} }];
  return { id: dataTime, day, kind, dataTime, database, request, ...KINDS[kind] } as unknown as Taken;
}

function daily(from: number, to: number, kind: Kind, request?: string): Taken[] {
  return Array.from({ length: to - from + 1 }, (_, n) => taken(from + n, kind, request));
}

/** Returns the day on which each backup expires. */
function expiryDays(backups: readonly Taken[], today: number, policy: Policy = {}): number[] {
  const { keep = 14, monthlyAfter, keepsLast = true } = policy;
  const settings = {
    intervalMs: DAY,
    keepMs: keep * DAY,
    monthlyAfterMs: monthlyAfter && monthlyAfter * DAY,
    verifyIntervalMs: 7 * DAY,
  } as BackupSettings;
  const times = expiryTimes(backups, {
    now: today * DAY,
    settings,
    keepsLast,
    ended: [],
    database: undefined,
  });
  return backups.map((each) => times.get(each)! / DAY);
}

const FIRST_THREE = [taken(0, "verified"), ...daily(1, 2, "untried")];
const REPAIRED = taken(24, "verified");

/** The backups that follow the first three, and when those three then expire. */
const ROWS: Record<string, readonly [later: Taken[], expected: number[], Policy?]> = {
  "two intervals are no gap": [[taken(4, "verified")], [14, 15, 16]],
  "a little more is a gap": [[taken(4.5, "verified")], [17.5, 15, 17.5]],
  "an outage is a gap": [[REPAIRED], [37, 15, 37]],
  "empty backups are a gap": [[...daily(3, 23, "empty"), REPAIRED], [37, 15, 37]],
  "failed trials are a gap": [[...daily(3, 23, "failed"), REPAIRED], [37, 15, 37]],
  "one failed trial is no gap": [[taken(3, "failed")], [NEVER, 15, 16]],
  "a gap without an end has no date": [daily(3, 23, "failed"), [NEVER, 15, NEVER]],
  "the later of two gaps decides": [[taken(10, "untried"), REPAIRED], [37, 15, 23]],
  "monthlyAfter counts, but a monthly backup keeps its date": [[REPAIRED], [365, 15, 37], YEAR],
  "a shorter keep shortens the extension": [[REPAIRED], [26, 4, 26], { keep: 3 }],
  "the policy None and a purge win": [[REPAIRED], [14, 15, 16], { keepsLast: false }],
};
for (const [name, [later, expected, policy]] of Object.entries(ROWS)) {
  Deno.test(`gaps: ${name}`, () => {
    assertEquals(expiryDays([...FIRST_THREE, ...later], later.at(-1)!.day, policy).slice(0, 3), expected);
  });
}

Deno.test("gaps: the limit on requested backups wins", () => {
  const backups = [taken(0, "verified", "asked"), ...daily(21, 50, "verified", "asked")];
  assertEquals(expiryDays(backups, 50, { keep: 100 })[0], LONG_AGO);
});

/** Returns a year in which spells of good backups alternate with outages, empty backups and failed trials. */
function randomYear(seed: number): Taken[] {
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const backups: Taken[] = [];
  for (let day = 0; day < 365;) {
    const spell = (["untried", "untried", "failed", "empty", "outage"] as const)[below(5)]!;
    for (const end = day + 1 + below(below(2) === 0 ? 3 : 30); day < end; day++) {
      if (spell === "outage") continue;
      backups.push(taken(day, spell === "untried" && below(7) === 0 ? "verified" : spell));
      if (below(5) === 0) backups.push(taken(day + 0.5, spell, "asked"));
    }
  }
  return backups;
}

/** Returns the day until which each backup is promised. Unlike the operator, this sees the removed and future backups. */
function promisesOf(year: readonly Taken[]): Map<Taken, number> {
  const promises = new Map(year.map((each) => [each, each.day + 14]));
  for (const sequence of [year, year.filter(({ kind }) => kind === "untried" || kind === "verified")]) {
    const last: { withData?: Taken; verified?: Taken } = {};
    for (const [index, backup] of sequence.entries()) {
      if (backup.kind !== "empty") last.withData = backup;
      if (backup.kind === "verified") last.verified = backup;
      const end = sequence[index + 1]?.day ?? NEVER;
      if (end - backup.day <= 2) continue;
      for (const good of Object.values(last)) promises.set(good, Math.max(promises.get(good)!, end + 13));
    }
  }
  return promises;
}

for (const [name, policy, months] of [["the defaults", {}, 0], ["monthly backups", YEAR, 13]] as const) {
  Deno.test(`gaps: a year of random faults keeps what is promised, and little else, with ${name}`, () => {
    for (let seed = 1; seed <= 25; seed++) {
      const year = randomYear(seed);
      const promises = [...promisesOf(year)];
      let stored: Taken[] = [];
      for (let today = 0; today < 365; today += 0.5) {
        // The sweep can come before the first backup after an outage.
        const days = expiryDays(stored, today, policy);
        stored = [...stored.filter((_, n) => days[n]! > today), ...year.filter(({ day }) => day === today)];

        const promised = promises.filter(([{ day }, until]) => day <= today && today < until).map(([each]) =>
          each
        );
        const where = `seed ${seed}, day ${today}`;
        assertEquals(promised.filter((each) => !stored.includes(each)), [], where);
        // Up to four backups stay at any age.
        assert(stored.length <= promised.length + months + 4, where);
        assert(stored.length <= 14 + MAX_REQUESTED_BACKUPS + months, where);
      }
    }
  });
}
