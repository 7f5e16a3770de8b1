/**
 * Runs and displays the transfers of a command for a whole class.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { nameOf } from "../cluster/resource.ts";
import type { Invocation } from "../invocation.ts";
import { TOTAL } from "../terminal/screen.ts";

/** The resources to work on, in order. */
export interface Batch {
  readonly resources: readonly ExternalDatabase[];
  /** How many run at once. */
  readonly width: number;
  /** The word beside the total, such as `Checking`. */
  readonly phase: string;
}

/** Runs `work` for each resource, with an invocation that has the resource's name, namespace and row. */
export async function runBatch(
  batch: Invocation,
  { resources, width, phase }: Batch,
  work: (invocation: Invocation, resource: ExternalDatabase) => Promise<void>,
): Promise<void> {
  const { progress } = batch.screen.reporter(TOTAL);
  let ended = 0;
  const showTotal = () =>
    progress({ phase, fraction: ended / resources.length, amount: `${ended} of ${resources.length}` });
  const queue = resources.values();
  const runQueue = async () => {
    for (const resource of queue) {
      const invocation = forResource(batch, resource);
      await work(invocation, resource);
      invocation.ifStopped(undefined);
      ended++;
      showTotal();
    }
  };
  showTotal();
  await Promise.all(Array.from({ length: width }, runQueue)).finally(() => progress(undefined));
}

function forResource(batch: Invocation, resource: ExternalDatabase): Invocation {
  const { namespace, name } = resource.metadata;
  return {
    ...batch,
    ...batch.screen.reporter(nameOf(resource)),
    name,
    kubectl: batch.kubectl.inNamespace(namespace),
    kubectlFlags: [...batch.kubectlFlags, `--namespace=${namespace}`],
  };
}
