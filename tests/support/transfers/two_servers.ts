/**
 * The smallest set-up in which a database can move.
 *
 * @module
 */
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { GOLD, OWN_NAMESPACE } from "../accounts.ts";
import { FakeClasses } from "../kube/classes.ts";
import type { ProcessDeps, World } from "../world.ts";
import { SimulatedTransfers } from "./transfers.ts";

/** Gives the world's cloud the servers `a` and `b`. Pass `deps` to `world.start`. New databases go to `a`. */
export function twoServers(
  world: World,
  spec: ClassSpec = GOLD,
): { transfers: SimulatedTransfers; deps: ProcessDeps } {
  const transfers = new SimulatedTransfers(world, {
    random: seededRandom(1),
    fail: world.fail,
    servers: ["a", "b"],
  });
  const port = new FakeClasses(world.clock);
  port.apply("gold", spec, { isDefault: true });
  if (spec.backups) port.writeSecret(OWN_NAMESPACE, spec.backups.secretRef.name, { ageIdentity: "key" });
  const createProvider = () => transfers.wrap(world.provider());
  return {
    transfers,
    deps: {
      jobs: transfers.jobs,
      classes: { port, ownNamespace: OWN_NAMESPACE, createProvider, openBucket: transfers.bucket.open },
    },
  };
}
