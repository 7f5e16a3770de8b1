/**
 * Compares an actor's connection Secret with a complete list of Secrets.
 *
 * @module
 */
import { isOlderVersion } from "../api/resource_version.ts";
import type { ObservedSecret, OwnSecret } from "../resource/model/connection_secret.ts";
import { equal } from "../util/equal.ts";
import type { ActorRunner } from "../actor/runner.ts";
import type { SecretEvent } from "../resource/stores/secret_store.ts";

/**
 * Tells an actor that its connection Secret is gone if `listed` lacks the version that the actor knows,
 * because a watch can miss changes. The list may be stale, so the actor then reads the Secret to confirm.
 */
export function notifySecretsListed(runner: ActorRunner, listed: readonly ObservedSecret[]): void {
  const { stores, object: { status } } = runner;
  const events = stores.secrets.flatMap(({ published, pending }) => [published, pending])
    .flatMap(({ observed }) => missedEvent(observed, listed) ?? []);
  for (const event of events) stores.putSecretEvent(event);

  // After a restart, the actor has no cached Secret to compare. Only its status shows that a Secret is missing.
  const bound = (status?.binding ? 1 : 0) + (status?.userBindings?.length ?? 0);
  if (events.length > 0 || listed.length < bound) runner.resync();
}

function missedEvent(
  cached: ObservedSecret | undefined,
  listed: readonly ObservedSecret[],
): SecretEvent | undefined {
  if (cached?.kind !== "ours") return undefined;
  const match = listed.find((s) => s.kind === "ours" && s.uid === cached.uid);
  return match?.kind !== "ours" || isBehind(match, cached) ? { gone: cached.uid } : undefined;
}

/**
 * Returns whether a restore of etcd may have rolled the Secret back. The listed version is then older than the cached
 * version, or the same version number was used again for different content.
 */
function isBehind(match: OwnSecret, cached: OwnSecret): boolean {
  const [listed, known] = [match.resourceVersion, cached.resourceVersion];
  return isOlderVersion(listed, known) || (listed === known && !equal(match, cached));
}
