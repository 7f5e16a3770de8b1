/**
 * Compares an actor's connection Secret with a complete list of Secrets.
 *
 * @module
 */
import { isOlderVersion } from "../api/resource_version.ts";
import type { ObservedSecret } from "../statechart/model/connection_secret.ts";
import { equal } from "../util/equal.ts";
import type { ActorRunner } from "../actor/runner.ts";
import type { SecretEvent } from "../statechart/stores/secret_store.ts";

/**
 * Notifies an actor if a list shows that its Secret was deleted or rolled back, because a watch can miss
 * both. The list may be stale, so the actor then reads the Secret to confirm.
 */
export function notifySecretsListed(runner: ActorRunner, listed: readonly ObservedSecret[]): void {
  const cached = runner.stores.secret.observed;
  const deliver = (event: SecretEvent) => {
    runner.stores.putSecretEvent(event);
    runner.resync();
  };
  if (cached?.kind === "ours") {
    const match = listed.find((s) => s.kind === "ours" && s.uid === cached.uid);
    if (match?.kind !== "ours") return deliver({ gone: cached.uid });
    if (isBehind(match, cached)) {
      return deliver({ secret: match, restored: true });
    }
  }
  const { status } = runner.object;
  if (status?.binding !== undefined && listed.length === 0) runner.resync();
}

type OurSecret = ObservedSecret & { readonly kind: "ours" };

/**
 * Returns whether the listed Secret is older than the cached one, or has the same version but different
 * content.
 */
function isBehind(match: OurSecret, cached: OurSecret): boolean {
  const [listed, known] = [match.resourceVersion, cached.resourceVersion];
  return isOlderVersion(listed, known) || (listed === known && !equal(match, cached));
}
