/**
 * `kubectl edb copy` creates a resource that copies another, and can delete older copies.
 *
 * @module
 */
import { ANNOTATION, API_VERSION, COPY_LABEL, KIND } from "../api/constants.ts";
import { GIB, parseQuantity } from "../api/quantity.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { Invocation } from "./arguments.ts";
import { reach } from "./follow.ts";
import { copiesOf, referenceTo, requirePostgres, unreadiness } from "./resource.ts";

/** Copies a database and waits until the copy is ready. */
export async function copy(invocation: Invocation): Promise<void> {
  const { kubectl, name, keep, clock, print } = invocation;
  const source = requirePostgres(await kubectl.database(name));
  const date = new Date(clock.now()).toISOString().replace(/[-:]|\..*/g, "").replace("T", "-");
  const created = await kubectl.create(copyManifest(source, source, {
    name: invocation.copy ?? `${shorten(name, 200)}-${date}`,
    labels: { [COPY_LABEL.source]: shorten(name, 63), ...(keep && { [COPY_LABEL.keep]: "true" }) },
  }, keep ? { deletionPolicy: "Delete", recoveryWindow: "0s" } : {}));
  const made = created.metadata.name;
  const advice = `Check "kubectl edb status ${made}", or delete that resource.`;
  const { spec, status } = await awaitCopy(invocation, created, advice);
  // Tenants cannot read the class. The status shows its shortest window, and reports a spec that asks for less.
  const recoveryWindow = status?.policies?.recoveryWindow;
  if (keep && recoveryWindow !== spec.recoveryWindow) {
    await kubectl.patch(created, { spec: { recoveryWindow } });
    await reach(invocation, created, { remaining: unreadiness, advice });
  }
  print(`${made} is ready`);
  if (keep) await prune(invocation, made, keep);
}

/** Returns a new resource that copies `source` into a database like that of `model`. */
export function copyManifest(
  source: ExternalDatabase,
  { spec, status }: ExternalDatabase,
  metadata: object,
  policies: Partial<ExternalDatabase["spec"]>,
): object {
  // The size is only a quota, which the source may exceed.
  const usedGb = Math.ceil((parseQuantity(source.status?.observed?.used) ?? 0) / GIB);
  return {
    apiVersion: API_VERSION,
    kind: KIND,
    metadata,
    spec: {
      className: status?.className,
      engine: spec.engine,
      version: status?.observed?.version ?? spec.version,
      sizeGb: Math.max(spec.sizeGb, usedGb),
      parameters: spec.parameters,
      restoreFrom: { database: { name: source.metadata.name } },
      ifExists: "Create", // The data must be new, even if an earlier copy had this name.
      ...policies,
    },
  };
}

/** Waits until a copy is ready, and prints what it lacks. Deletes it if it is refused before it has a database. */
export async function awaitCopy(
  invocation: Invocation,
  resource: ExternalDatabase,
  advice: string,
): Promise<ExternalDatabase> {
  const ready = await reach(invocation, resource, {
    remaining: unreadiness,
    advice,
    async withdraw({ metadata, status }) {
      if (status?.providerId !== undefined) return undefined;
      await invocation.kubectl.delete(metadata.name);
      return "Nothing was copied.";
    },
  });
  for (const notice of ready.status?.copy?.notices ?? []) invocation.print(`Warning: ${notice}`);
  return ready;
}

/** Deletes the copies made with `--keep` that are older than the `keep` newest ready ones. */
async function prune({ kubectl, name, print }: Invocation, made: string, keep: number): Promise<void> {
  const all = await kubectl.list();
  const copies = copiesOf(name, all).filter(({ metadata }) =>
    metadata.labels?.[COPY_LABEL.keep] === "true" && metadata.deletionTimestamp === undefined
  );
  let ready = 0;
  for (const each of copies) {
    const { metadata, spec } = each;
    if (ready < keep || metadata.name === made) {
      if (unreadiness(each) === undefined) ready++;
    } else if (spec.deletionProtection || all.some((other) => needs(other, each))) {
      print(`${metadata.name} is kept, because it is ${spec.deletionProtection ? "protected" : "in use"}`);
    } else {
      await kubectl.delete(metadata.name);
      print(`${metadata.name} deleted`);
    }
  }
}

/** Returns whether `other` has not finished restoring or copying `copy`. */
function needs(other: ExternalDatabase, copy: ExternalDatabase): boolean {
  return other.metadata.annotations?.[ANNOTATION.restoreFrom] === referenceTo(copy) ||
    (copiesOf(copy.metadata.name, [other]).length > 0 && other.status?.endpoint === undefined);
}

/** Cuts a name so that it stays valid. */
export function shorten(name: string, length: number): string {
  return name.slice(0, length).replace(/[.-]+$/, "");
}
