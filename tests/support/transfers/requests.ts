/**
 * Requests transfers in a test world, as the plugin does after its check.
 *
 * @module
 */
import { ANNOTATION } from "../../../src/api/constants.ts";
import { pointName } from "../../../src/api/point_names.ts";
import { restorePointsOf } from "../../../src/api/restore_points.ts";
import type { TransferIntent, TransferRequest } from "../../../src/api/transfer_request.ts";
import { patched } from "../../../src/providers/provider.ts";
import { keyOf } from "../../simulation/harness/plans/plan.ts";
import { replacedIn } from "../points.ts";
import type { SimulatedTransfers } from "./transfers.ts";

/** Annotates the resource `name` with a confirmed request. With `generation: undefined`, it is only a check. */
export function requestTransfer(
  { world: { store, clock }, storage }: SimulatedTransfers,
  name: string,
  intent: TransferIntent,
  change: Partial<TransferRequest> = {},
): void {
  const { metadata, status: { providerId } = {} } = store.get(keyOf(name));
  const request = {
    ...intent,
    uid: metadata.uid,
    providerId,
    generation: storage.find(providerId ?? "")?.ledger?.generation ?? 0,
    time: new Date(clock.now()).toISOString(),
    ...change,
  };
  store.annotate(metadata, { [ANNOTATION.transfer]: JSON.stringify(request) });
}

/** Removes the request of the resource `name`, as `kubectl edb cancel` does. */
export function withdraw({ world: { store } }: SimulatedTransfers, name: string): void {
  const { annotations = {} } = store.get(keyOf(name)).metadata;
  store.meta(keyOf(name), { annotations: patched(annotations, { [ANNOTATION.transfer]: null }) });
}

/** Returns the intent to restore the data of the resource `copy`. */
export function restoreOf({ world }: SimulatedTransfers, copy: string): TransferIntent {
  return { kind: "Restore", copy: { name: copy, uid: world.store.get(keyOf(copy)).metadata.uid } };
}

/** Returns the intent to undo the last restore of the resource `name`. */
export function undoOf({ world }: SimulatedTransfers, name: string): TransferIntent {
  return {
    kind: "Undo",
    point: replacedIn(world.store.get(keyOf(name)).status)?.at(-1)?.name ?? pointName("Replaced", 0),
  };
}

/** Returns the intent to recover the resource `name` from the point that its status advises, or else from its newest. */
export function recoveryOf({ world }: SimulatedTransfers, name: string): TransferIntent | undefined {
  const object = world.store.get(keyOf(name));
  const { intent } =
    restorePointsOf(object, []).find(({ name }) => name === (object.status?.recoveryPoint ?? name)) ?? {};
  return intent?.kind === "Restore" ? { ...intent, kind: "Recovery" } : undefined;
}
