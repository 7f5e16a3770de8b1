/**
 * A create, update or delete that is waiting in the rate limiter must be canceled if it is no longer wanted,
 * for example because the spec changed. This must work even while the watch delivers no events.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { ANNOTATION, FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { databaseOf, MINUTE, provision, updates } from "../../support/fleet.ts";
import { skipping } from "../../support/skips.ts";
import { inWorld, type World } from "../../support/world.ts";

type Step = (world: World) => unknown;
type Spec = Partial<ExternalDatabaseSpec>;

const create = (spec: Spec = {}): Step => (w) => w.cluster.create("default", "orders", spec);
const ready = (spec: Spec = {}): Step => (w) => provision(w, "orders", spec);
const edit = (spec: Spec): Step => (w) => w.cluster.edit("default", "orders", spec);
const annotate = (key: string): Step => (w) =>
  w.cluster.annotate("default", "orders", { [key]: w.get("orders")!.metadata.uid });
const withExisting = (step: (spec: Spec) => Step): Step => (w) =>
  step({ providerId: w.cloud.insert().id })(w);
const deletion: Step = (w) => w.cluster.delete("default", "orders");
const lostTags: Step = (w) => w.cloud.edit(databaseOf(w, "orders").id, { tags: { [TAG.uid]: "another" } });
const recovery: Step = (w) => w.cloud.edit(databaseOf(w, "orders").id, { state: "Available" });
const conflict: Step = (w) => w.cloud.edit(databaseOf(w, "orders").id, { conflict: "A role owns it." });
const deleting: Step = (w) => w.cloud.edit(databaseOf(w, "orders").id, { state: "Deleting" });
const finalizers = (...finalizers: string[]): Step => (w) =>
  w.cluster.meta("default", "orders", { finalizers });

/** Deletes a resource that outlasts the operator's finalizer. */
const DELETION = [ready(), finalizers(FINALIZER, "example.com/other"), deletion];

/** The changes that cancel both a delete and a lock. */
const KEEPING: Record<string, Step> = {
  lostTags,
  conflict,
  deleting,
  abandon: annotate(ANNOTATION.abandon),
  retain: edit({ deletionPolicy: "Retain" }),
  protection: edit({ deletionProtection: true }),
  crdDeletion: (w) => w.cluster.crd = "terminating",
  vanished: (w) => w.cluster.vanish("default", "orders"),
  finalizerRemoved: finalizers("example.com/other"),
};

const COMMON = {
  pause: edit({ paused: true }),
  observeOnly: edit({ managementPolicy: "ObserveOnly" }),
};

/**
 * Each case lists a provider call, the steps that trigger it, and the changes that must cancel it while
 * queued.
 */
const MUTATIONS: Record<string, ["create" | "modify" | "delete" | "lock", Step[], Record<string, Step>]> = {
  "create": ["create", [create()], { deletion, adoption: withExisting(edit), invalid: edit({ sizeGb: -1 }) }],
  "update": ["modify", [ready(), edit({ sizeGb: 50 })], {
    deletion,
    lostTags,
    revert: edit({ sizeGb: 20 }),
    report: edit({ driftPolicy: "Report" }),
  }],
  "password rotation": [
    "modify",
    [ready({ connectionSecretRef: { name: "login" } }), annotate(ANNOTATION.rotatePassword)],
    { deletion, lostTags },
  ],
  "adoption": ["modify", [withExisting(create)], { deletion, otherId: edit({ providerId: "other" }) }],
  "repointing": ["modify", [ready(), withExisting(edit)], { otherId: edit({ providerId: "other" }) }],
  "retention": ["modify", [ready({ deletionPolicy: "Retain" }), deletion], {
    lostTags,
    policy: edit({ deletionPolicy: "Delete" }),
  }],
  "delete": ["delete", DELETION, { ...KEEPING, unsupportedSnapshot: edit({ deletionPolicy: "Snapshot" }) }],
  "lock": ["lock", DELETION, KEEPING],
  "unlock": ["modify", [ready(), (w) => w.delete("orders"), create()], {
    deletion,
    misfit: edit({ version: "15" }),
    startEmpty: (w) =>
      w.store.annotate(w.get("orders")!.metadata, skipping(w.cloud.databases().at(-1)!.id).annotations),
  }],
  "delete of a failed database": [
    "delete",
    [(w) => w.cloud.configure({ provisionFailures: 1 }), create()],
    { lostTags, recovery },
  ],
};

/** Makes the operator suspend all provider calls for a minute, by responding to one read with a 429. */
async function throttle(world: World): Promise<void> {
  world.cloud.faults.refuse("get", { ...API_ERRORS.throttled, retryAfterSeconds: 60 });
  world.cluster.annotate("default", "other", { [ANNOTATION.reconcile]: "1" });
  await world.run(MINUTE / 2);
}

for (const [mutation, [verb, steps, changes]] of Object.entries(MUTATIONS)) {
  for (const [name, change] of Object.entries<Step | undefined>({ none: undefined, ...COMMON, ...changes })) {
    Deno.test(`a queued ${mutation} is ${change ? `canceled (${name})` : "sent if nothing changes"}`, () =>
      inWorld({ provisionMs: 100, snapshots: false, undelete: mutation.endsWith("lock") }, async (world) => {
        const { faults, ledger } = world.cloud;
        world.start({ allowAdoption: true });
        await provision(world, "other");
        // Refuse the first attempt, so that the next provider calls belong to its retry.
        const start = ledger.mark();
        const attempts = () => ledger.calls({ verb, since: start }).length;
        faults.refuse(verb, { status: 400, code: "InvalidParameter", message: "refused" });
        for (const step of steps) await step(world);
        await world.waitFor(() => attempts() === 1);

        // Slow down the retry's read of the database, so that throttling starts after that read and before
        // the mutation. Skip this if `change` edits the database instead of the resource: the operator does
        // not read the database again after that point, so it could not notice the change.
        if (![lostTags, recovery, conflict, deleting].some((each) => each === change)) {
          faults.add({ verbs: ["get", "list"], times: 1, fault: { delayMs: 5_000 } });
          await world.waitFor(() => faults.list().every((rule) => rule.times === 0), MINUTE, 1_000);
        }
        await throttle(world);
        assertEquals(attempts(), 1);
        world.cluster.silenceWatches();
        change?.(world);
        await world.run(MINUTE);
        // The new policy is written to the tags, which is a call with the same verb as an update.
        const policyWrites = name === "report"
          ? updates(world).filter((u) => u.includes(TAG.policies)).length
          : 0;
        assertEquals(attempts() - policyWrites > 1, change === undefined, world.describe());
        assertEquals(world.logged("ActorCrashed"), []);
      }));
  }
}
