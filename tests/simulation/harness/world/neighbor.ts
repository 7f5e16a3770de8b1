/** Runs a second cluster on the same bucket and prefix until the faults end. @module */
import { isOpen } from "../../../../src/api/transfer.ts";
import { sleep } from "../../../../src/util/wait.ts";
import { type NeighborOptions, startNeighbor } from "../../../support/transfers/neighbor.ts";
import { recoveryOf, requestTransfer } from "../../../support/transfers/requests.ts";
import type { SimulatedTransfers } from "../../../support/transfers/transfers.ts";
import type { World } from "../../../support/world.ts";
import type { Plan } from "../plans/plan.ts";
import { Rng } from "../random.ts";

const STEP_MS = 30_000;

/** Rehearses with the first cluster's names: it applies them, recovers or creates their databases, and erases them. */
export async function runNeighbor(
  { clock, kube, store }: World,
  transfers: SimulatedTransfers,
  { seed, chaosMs }: Plan,
  fail: NeighborOptions["fail"],
): Promise<void> {
  const rng = new Rng(seed, "neighbor");
  await sleep(clock, STEP_MS);
  using neighbor = startNeighbor(transfers, clock, {
    className: "standard",
    ageIdentity: "key",
    backups: { interval: "2m", keep: "2m" },
    previousClusters: [kube.clusterId],
    fail,
  });
  const own = neighbor.world.store;
  for (let at = 2 * STEP_MS; at < chaosMs; at += STEP_MS) {
    const wanted = store.all().filter(({ spec }) => spec.backupPolicy !== "None").slice(0, 2);
    for (const { metadata: { namespace, name } } of wanted) {
      const spec = { engine: "postgres", version: "14", sizeGb: 10, recoveryWindow: "0s" };
      if (own.find({ namespace, name }) === undefined) own.create({ namespace, name }, spec);
    }
    for (const { metadata, status } of own.all()) {
      const name = `${metadata.namespace}/${metadata.name}`;
      if (status?.recoveryPoint !== undefined && !isOpen(status.transfer)) {
        requestTransfer(neighbor.transfers, name, recoveryOf(neighbor.transfers, name)!);
      } else if (status?.endpoint !== undefined && rng.chance(0.3)) own.delete(metadata);
    }
    await sleep(clock, STEP_MS);
  }
}
