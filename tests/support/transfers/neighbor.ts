/**
 * A second cluster with its own operator and server, whose class has the same bucket, prefix and key.
 *
 * @module
 */
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { OWN_NAMESPACE } from "../accounts.ts";
import { FakeKube } from "../kube/api.ts";
import { FakeClasses } from "../kube/classes.ts";
import { KubeStore } from "../kube/store.ts";
import { World } from "../world.ts";
import { SimulatedTransfers } from "./transfers.ts";

/** The neighbor's cluster ID. */
export const NEIGHBOR = "neighbor";

/** Options for {@linkcode startNeighbor}. */
export interface NeighborOptions {
  readonly className: string;
  readonly ageIdentity: string;
  readonly backups?: Partial<NonNullable<ClassSpec["backups"]>>;
  /**
   * Include the first cluster's ID to simulate a recovery rehearsal. Omit it to simulate a staging cluster.
   */
  readonly previousClusters?: string[];
  /**
   * Called if the neighbor changes an object outside its own folder. Failures of the other oracles are
   * ignored, because those know only one cluster's data.
   */
  readonly fail: (oracle: string, what: string) => void;
}

/** Starts a neighbor on the clock of the first cluster. Disposing it stops its operator. */
export function startNeighbor(first: SimulatedTransfers, clock: World["clock"], options: NeighborOptions) {
  const { className, ageIdentity, backups, previousClusters } = options;
  const fail = (oracle: string, what: string) => {
    if (oracle === "own-folder") options.fail(oracle, what);
  };
  const kube = new FakeKube(new KubeStore(clock, 500_000), clock);
  kube.firstClusterId = NEIGHBOR;
  const world = new World({ undelete: true, provisionMs: 100, modifyMs: 100, random: seededRandom(8) }, {
    clock,
    kube,
    fail,
  });
  const bucket = first.bucket.sharedWith(NEIGHBOR);
  const transfers = new SimulatedTransfers(world, { random: seededRandom(2), fail, servers: ["x"], bucket });
  // A simulated recovery takes the settings of the lost database from its record.
  const lastKnown = transfers.storage.lastKnown.bind(transfers.storage);
  transfers.storage.lastKnown = (id) => id.startsWith("x/") ? lastKnown(id) : first.storage.lastKnown(id);
  transfers.jobs.fate = () => ["succeeds", 2_000];
  const classes = new FakeClasses(clock);
  classes.writeSecret(OWN_NAMESPACE, "bucket", { ageIdentity });
  classes.apply(className, {
    provider: "postgres",
    backups: { url: "s3://bucket/prefix", secretRef: { name: "bucket" }, ...backups },
    ...(previousClusters && { recovery: { previousClusters } }),
  }, { isDefault: true });
  const createProvider = () => transfers.wrap(world.provider());
  world.start({
    jobs: transfers.jobs,
    provider: undefined,
    classes: { port: classes, ownNamespace: OWN_NAMESPACE, createProvider, openBucket: bucket.open },
  });
  return { world, transfers, classes, [Symbol.dispose]: () => world.end() };
}
