/**
 * `kubectl edb copy --keep` deletes older copies, in a way that can be undone.
 *
 * @module
 */
import { COPY_LABEL } from "../api/constants.ts";
import { deletionEffect } from "../api/deletion_effect.ts";
import { durationMs } from "../api/duration.ts";
import { restorePointsOf } from "../api/restore_points.ts";
import { isOpen } from "../api/transfer.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { Invocation } from "./arguments.ts";
import { follow } from "./follow.ts";
import { copiesOf, unreadiness } from "./resource.ts";
import { kubectlCommand, shellQuote } from "./shell.ts";

/** Long enough to notice a wrong `--keep`, and short enough that nightly copies do not pile up. */
const PRUNED_WINDOW = "1d";

function prunable(name: string, all: readonly ExternalDatabase[]): ExternalDatabase[] {
  return copiesOf(name, all).filter(({ metadata }) =>
    metadata.labels?.[COPY_LABEL.keep] === "true" && metadata.deletionTimestamp === undefined
  );
}

/** Deletes the copies made with `--keep` that failed and were never ready, because `made` takes their place. */
export async function pruneFailed({ kubectl, name, print }: Invocation, made: string): Promise<void> {
  for (const { metadata, spec, status } of prunable(name, await kubectl.list())) {
    const hasFailed = status?.conditions?.some(({ reason }) => reason === "CopyFailed");
    if (!hasFailed || status?.endpoint !== undefined || spec.deletionProtection || metadata.name === made) {
      continue;
    }
    await kubectl.delete(metadata.name);
    print(`${metadata.name} deleted. It was never ready.`);
  }
}

/** Deletes the copies made with `--keep` that are older than the `keep` newest ready ones, but never `made`. */
export async function prune(invocation: Invocation, made: string, keep: number): Promise<void> {
  const { kubectl, name, print } = invocation;
  const all = await kubectl.list();
  let ready = 0;
  for (const each of prunable(name, all)) {
    const { metadata, spec } = each;
    if (ready < keep || metadata.name === made) {
      if (unreadiness(each) === undefined) ready++;
    } else if (spec.deletionProtection) {
      print(`${metadata.name} is kept, because it is protected`);
    } else if (all.some((other) => needs(other, each))) {
      print(`${metadata.name} is kept, because it is in use`);
    } else {
      await deleteCopy(invocation, each);
    }
  }
}

/** Returns whether `other` has not finished restoring or copying `copy`. */
function needs(other: ExternalDatabase, copy: ExternalDatabase): boolean {
  const { transfer } = other.status ?? {};
  return (isOpen(transfer) && transfer.source.uid === copy.metadata.uid) ||
    (copiesOf(copy.metadata.name, [other]).length > 0 && other.status?.endpoint === undefined);
}

async function deleteCopy(invocation: Invocation, copy: ExternalDatabase): Promise<void> {
  const { kubectl, clock, print } = invocation;
  const { name } = copy.metadata;
  await kubectl.patch(copy, { spec: { recoveryWindow: PRUNED_WINDOW } });
  // Tenants cannot read the class, so only the status shows the window that applies within its limits.
  const shortened = await follow(invocation, copy, {
    remaining: ({ metadata, status }) =>
      status?.observedGeneration === metadata.generation ? undefined : `Pruning ${name}.`,
    advice: `${name} is not deleted.`,
  });
  if (shortened === undefined) return;
  await kubectl.delete(name);
  const { endpoint, policies } = shortened.status ?? {};
  if (endpoint === undefined) return print(`${name} deleted. It was never ready.`);
  print(`${name} deleted. ${deletionEffect(shortened, restorePointsOf(shortened, []), clock.now())}`);
  if (durationMs(policies?.recoveryWindow) === 0) return;
  const manifest = shellQuote(JSON.stringify(undoManifest({ ...shortened, spec: copy.spec })));
  print("To get it back, run:");
  print(`  printf %s ${manifest} | ${kubectlCommand(invocation, "create -f -")}`);
}

/** Returns a resource that takes a deleted copy back. It lacks the label that would get it pruned again. */
function undoManifest({ apiVersion, kind, metadata, spec, status }: ExternalDatabase): object {
  const { [COPY_LABEL.keep]: _, ...labels } = metadata.labels ?? {};
  return {
    apiVersion,
    kind,
    metadata: { namespace: metadata.namespace, name: metadata.name, labels },
    spec: { ...spec, providerId: status?.providerId },
  };
}
