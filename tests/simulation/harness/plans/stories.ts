/** Draws stories in which one database passes through several clusters, so that its history branches. @module */
import { Rng } from "../random.ts";

/** How often each kind of step is drawn. Unless noted, it concerns the cluster that the applications use. */
const WEIGHTS = {
  backUp: 2,
  /** A backup gets tomorrow's date. */
  misdate: 1,
  restoreLatest: 1,
  loseServer: 2,
  /** The cluster's lost servers are listed again. */
  returnServers: 1,
  /** A new cluster recovers the database. */
  loseRegion: 3,
  /** A new cluster takes over a replica. */
  promoteReplica: 2,
  /** A lost region runs again, and backs up its old database. */
  returnRegion: 4,
  /** Likewise, and the applications go back to it. */
  failBack: 2,
  /** Likewise, but its database is then purged. */
  cleanUp: 1,
  migrate: 2,
  changeBucket: 1,
  rehearse: 1,
};

/** One event. If it is impossible at its place in the story, nothing happens. */
export interface Step {
  readonly do: keyof typeof WEIGHTS;
  /** A rebuilt class's `previousClusters`. A `stale` list is the lost cluster's own. The default is `complete`. */
  readonly list?: "complete" | "stale" | "empty";
  /** Whether a new cluster's class gets its bucket after the resource. */
  readonly hasLateBucket?: boolean;
  /** Whether a database that was recovered or promoted gets no backup until a later step takes one. */
  readonly staysWithoutBackup?: boolean;
  /** Which lost region returns. */
  readonly nth?: number;
}

/** Returns a story that begins with a second cluster, and ends with a loss. */
export function drawStory(seed: number): Step[] {
  const rng = new Rng(seed, "story");
  const kinds = [
    rng.pick(["loseRegion", "loseRegion", "promoteReplica", "migrate"] as const),
    ...Array.from({ length: rng.int(1, 4) }, () => rng.weighted(WEIGHTS)),
    rng.pick(["loseServer", "loseRegion"] as const),
  ];
  return kinds.map((kind) => ({
    do: kind,
    list: rng.pick(["complete", "complete", "stale", "empty"] as const),
    hasLateBucket: rng.chance(0.2),
    staysWithoutBackup: rng.chance(0.25),
    nth: rng.int(0, 3),
  }));
}
