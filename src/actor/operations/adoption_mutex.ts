/**
 * Lets only one resource at a time adopt a database.
 *
 * @module
 */
import type { ProviderClient } from "../../account/calls/client.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { ProviderError } from "../../providers/provider.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import { NEVER } from "../../util/clock.ts";
import { quote } from "../../util/text.ts";
import type { OperationEnv } from "../env.ts";

/** The resource that holds the mutex of a database. */
interface Holder {
  readonly uid: string;
  /** When the mutex expires, in monotonic milliseconds. NEVER while the adoption is running. */
  until: number;
  readonly finished: Promise<void>;
}

const underWay = new WeakMap<ProviderClient, Map<string, Holder>>();

function adoptionsOf({ client, clock }: OperationEnv) {
  const adoptions = underWay.get(client) ?? new Map<string, Holder>();
  underWay.set(client, adoptions);
  for (const [id, { until }] of adoptions) if (until <= clock.monotonic()) adoptions.delete(id);
  return adoptions;
}

/**
 * Runs `work` while no other resource is adopting the database. Two resources could otherwise overwrite each
 * other's ownership tags.
 *
 * If the outcome of the request that writes the tags is unknown, for example after a timeout, the mutex
 * stays held for as long as the provider could still apply that request.
 */
export async function exclusively<T>(
  env: OperationEnv,
  id: string,
  object: ExternalDatabase,
  work: () => Promise<T>,
): Promise<T> {
  const adoptions = adoptionsOf(env);
  const { uid } = object.metadata;
  while (adoptions.get(id)?.until === NEVER) await adoptions.get(id)?.finished;
  const earlier = adoptions.get(id);
  // Another resource's request had an unknown outcome, and could still overwrite this resource's tags.
  if (earlier !== undefined && earlier.uid !== uid) {
    throw new OperationError(
      "busy",
      `Cannot adopt database ${quote(id)} yet because another resource may be adopting it`,
    );
  }

  const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
  const mine = { uid, until: NEVER, finished };
  adoptions.set(id, mine);
  const settled = () => {
    if (earlier === undefined) adoptions.delete(id);
    else adoptions.set(id, earlier); // Restore the mutex of an earlier tag request that may still be applied.
  };

  try {
    const result = await work();
    settled();
    return result;
  } catch (error) {
    if (error instanceof ProviderError && error.errorClass === "unknown") {
      const { provider } = env.view(uid);
      mine.until = env.clock.monotonic() + (provider?.effectBoundMs ?? 0);
    } else settled();
    throw error;
  } finally {
    finish();
  }
}
