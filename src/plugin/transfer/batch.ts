/**
 * What the commands for a whole class share.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Invocation } from "../invocation.ts";

/** Returns the invocation for one of a command's resources. `stopped` starts its parting notes. */
export function forResource(
  batch: Invocation,
  { metadata: { namespace, name } }: ExternalDatabase,
  stopped: string,
): Invocation {
  return {
    ...batch,
    name,
    kubectl: batch.kubectl.inNamespace(namespace),
    kubectlFlags: [...batch.kubectlFlags, `--namespace=${namespace}`],
    ifStopped: (note) => batch.ifStopped(`${stopped} ${note}`),
  };
}
