/**
 * Recipes that drive the resource `orders` into each nested state.
 *
 * @module
 */
import { ANNOTATION, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import type { TransferRequest } from "../../../src/api/transfer_request.ts";
import type { ConsoleEdit } from "../../../src/providers/simulated/cloud.ts";
import { API_ERRORS, type Fault } from "../../../src/providers/simulated/faults.ts";
import type { CloudSettings } from "../../../src/providers/simulated/settings.ts";
import { fleet } from "../../support/fleet.ts";
import { EXPOSED, UNFINISHED } from "../../support/repairs.ts";
import { followSkipAdvice, skipping } from "../../support/skips.ts";
import type { JobFate } from "../../support/transfers/jobs.ts";
import { requestTransfer, restoreOf } from "../../support/transfers/requests.ts";
import type { RestartWorld } from "./restart_world.ts";

type Step = (world: RestartWorld) => unknown;
type Spec = Partial<ExternalDatabaseSpec>;

/** How to reach a state, and the expected outcome. */
export interface Recipe {
  /** The actions that drive the resource into the state. The last action triggers the transition. */
  readonly steps: readonly Step[];
  /** Actions that let the resource leave the state, if clearing the injected faults is not enough. */
  readonly fix?: readonly Step[];
  /** Number of databases that the operator creates. @default 1 */
  readonly creates?: number;
  /** Number of retained or locked databases that remain without a resource. @default 0 */
  readonly retains?: number;
  /** The identities of the servers. @default none */
  readonly servers?: readonly string[];
}

const first = (w: RestartWorld) => w.cloud.databases()[0]!;

const create = (spec: Spec = {}): Step => (w) => w.cluster.create("default", "orders", spec);
const edit = (spec: Spec): Step => (w) => w.cluster.edit("default", "orders", spec);
const deleteResource: Step = (w) => w.cluster.delete("default", "orders");
const annotate = (key: string): Step => (w) =>
  w.cluster.all().map((o) => w.cluster.annotate("default", o.metadata.name, { [key]: "1" }));
const wipeStatus: Step = (w) => w.cluster.setStatus("default", "orders", {});
const useExisting = (spec: Spec = {}): Step => (w) => create({ ...spec, providerId: w.cloud.insert().id })(w);
const selectFirst: Step = (w) => edit({ providerId: first(w).id })(w);
const [pause, resume] = [edit({ paused: true }), edit({ paused: false })];
const resize = edit({ sizeGb: 50 });

const configure = (settings: Partial<CloudSettings>): Step => (w) => w.cloud.configure(settings);
const failOnce = (verb: "create" | "modify", fault: Fault): Step => (w) =>
  w.cloud.faults.add({ verbs: [verb], times: 1, fault });
const duplicate = (code: string) => failOnce("create", { response: { status: 409, code, message: code } });
const failLists: Step = (w) =>
  w.cloud.faults.add({ verbs: ["list"], fault: { response: API_ERRORS.unavailable } });
const change = (fields: ConsoleEdit): Step => (w) => w.cloud.edit(first(w).id, fields);
const clone: Step = (w) => w.clone(first(w).id);
const removeFirst: Step = (w) => w.cloud.remove(first(w).id);
const removeAll: Step = (w) => w.cloud.databases().map((d) => w.cloud.remove(d.id));
const rename = (suffix: string): Step => (w) => w.identifierSuffix = suffix;
const untag: Step = (w) => {
  const { [TAG.uid]: _uid, ...tags } = first(w).tags;
  change({ tags })(w);
};
const retag: Step = (w) =>
  change({ tags: { ...first(w).tags, [TAG.uid]: w.get("orders")!.metadata.uid } })(w);
const allowRebuild: Step = (w) => {
  const { id: identity, endpoint = "" } = first(w);
  w.servers = [{ address: endpoint, endpoint, identity, reachable: true, rebuildsRecords: true }];
};
const restart: Step = (w) => w.restartProcess();

const provisioning: Step[] = [
  create(),
  (w) => w.waitFor(() => w.get("orders")?.status?.providerId !== undefined),
];
const available: Step[] = [create(), (w) => w.available("orders")];
const drifted: Step[] = [
  ...available,
  edit({ driftPolicy: "Report", sizeGb: 50 }),
  (w) => w.reaches("orders", "Synced", "False/DriftReported"),
];
const massAbsence: Step[] = [...available, (w) => fleet(w, 3), removeAll];
/** Restarts the operator, so that it learns that the cloud can lock databases. */
const withUndelete: Step[] = [configure({ undelete: true }), restart, ...available];
const repair = edit({ driftPolicy: "Repair" });
const LOST: Fault = { response: "lost", effect: "late" };
const SECRET: Spec = { connectionSecretRef: { name: "orders" } };
const COPY: Spec = { restoreFrom: { database: { name: "source" } } };
const source: Step[] = [(w) => w.cluster.create("default", "source"), (w) => w.available("source")];
const jobs = (fate: JobFate): Step => (w) => w.transfers.jobs.fate = () => [fate, 2_000];
const failedCopy: Step[] = [
  ...source,
  jobs("fails"),
  create(COPY),
  (w) => w.reaches("orders", "Ready", "False/CopyFailed"),
  jobs("succeeds"),
];
const untilJobs = (count: number): Step => (w) => w.waitFor(() => w.transfers.jobs.started === count);

const restorable: Step[] = [jobs("succeeds"), ...source, ...available];
const restore = (change?: Partial<TransferRequest>): Step => (w) =>
  requestTransfer(w.transfers, "orders", restoreOf(w.transfers, "source"), change);
const move: Step = (w) => requestTransfer(w.transfers, "orders", { kind: "Move" });
/** Returns the key for these states of the transfer machine. */
const transferring = (states: string) => states.replace(/\w+/g, "transferring.$&");
const filling: Step[] = [...restorable, restore(), untilJobs(1)];

/** The recipes by top-level state. A key lists the nested states that its recipe passes through. */
export const RECIPES: Record<string, Record<string, Recipe>> = {
  Pending: {
    addingFinalizer: { steps: [create()] },
    awaitingConsistency: { steps: [failOnce("create", LOST), create()] },
    adopting: { steps: [useExisting()], creates: 0 },
    unlocking: { steps: [...withUndelete, (w) => w.delete("orders"), create()] },
    checkingTagged: { steps: [...available, clone, wipeStatus, restart], fix: [removeFirst] },
    nameTaken: { steps: [duplicate("AlreadyExists"), create()], fix: [resize] },
    renewingToken: { steps: [duplicate("TokenUsed"), create()] },
    "identifyingTenant databaseExists": {
      steps: [
        ...available,
        edit({ deletionPolicy: "Retain" }),
        (w) => w.delete("orders"),
        create({ version: "15", className: "simulated" }),
      ],
      fix: [edit({ version: "14.2" })],
    },
    awaitingRecovery: {
      steps: [
        jobs("succeeds"),
        (w) => w.useBucket(),
        create({ deletionPolicy: "Retain" }),
        (w) => w.reaches("orders", "BackedUp", "True/BackedUp"),
        (w) => w.delete("orders"),
        removeAll,
        restart,
        create(),
      ],
      fix: [(w) => followSkipAdvice(w)],
      creates: 2,
    },
    copyGone: {
      steps: [
        ...source,
        (w) =>
          w.cluster.create("default", "orders", COPY, {
            annotations: { [ANNOTATION.copyRequest]: "monday/earlier" },
          }),
      ],
      fix: [deleteResource],
    },
    blocked: { steps: [failLists, restart, create()] },
    "observing recordingObserved": { steps: [useExisting({ managementPolicy: "ObserveOnly" })], creates: 0 },
    suspended: { steps: [create({ paused: true })], fix: [resume] },
  },
  Creating: {
    "storingPassword requesting recordingId provisioning": { steps: [create(SECRET)] },
    awaitingPassword: {
      steps: [create({ ...SECRET, passwordSecretRef: { name: "vault" } })],
      fix: [(w) => w.secrets.store.putPassword({ namespace: "default", name: "vault" }, "from the vault")],
    },
    "failed.recordingIntent failed.deleting failed.awaitingDeletion failed.confirmingAbsence failed.clearingId":
      { steps: [...provisioning, change({ state: "Failed" })], creates: 2 },
    [transferring("accepting preparing starting filling committing finishing cleaningUp")]: {
      steps: [...source, create(COPY)],
      creates: 2,
    },
    [transferring("queued")]: {
      steps: [
        ...source,
        (w) => ["a", "b"].map((name) => w.cluster.create("default", name, COPY)),
        untilJobs(2),
        create(COPY),
      ],
      creates: 4,
    },
    copyFailed: {
      steps: [...source, jobs("fails"), create(COPY)],
      fix: [jobs("succeeds"), annotate(ANNOTATION.reconcile)],
      creates: 2,
    },
    [transferring("aborting")]: {
      steps: [...source, create(COPY), untilJobs(1), edit({ paused: true })],
      fix: [edit({ paused: false })],
      creates: 2,
    },
    copyIncomplete: {
      steps: [...failedCopy, edit({ restoreFrom: undefined })],
      fix: [edit(COPY)],
      creates: 2,
    },
    finishing: { steps: [(w) => w.repairs.problem = UNFINISHED, create()] },
    "failed.exhausted": {
      steps: [configure({ provisionFailures: 1 }), create()],
      fix: [configure({ provisionFailures: 0 }), resize],
      creates: 4,
    },
    refreshing: { steps: [...provisioning, annotate(ANNOTATION.reconcile)] },
    syncingSecret: { steps: [...provisioning, edit(SECRET)] },
    suspended: { steps: [...provisioning, pause], fix: [resume] },
  },
  Available: {
    [transferring("accepting preparing starting filling committing finishing cleaningUp")]: {
      steps: [...restorable, restore()],
      creates: 2,
    },
    [transferring("preparing starting stoppingWriters filling committing finishing cleaningUp")]: {
      steps: [jobs("succeeds"), ...withUndelete, move],
      servers: ["a", "b"],
      retains: 1,
    },
    [transferring("checking")]: { steps: [...restorable, restore({ generation: undefined })], creates: 2 },
    [transferring("refusing")]: { steps: [...available, annotate(ANNOTATION.transfer)] },
    [transferring("queued")]: {
      steps: [
        ...restorable,
        (w) => ["a", "b"].map((name) => w.cluster.create("default", name, COPY)),
        untilJobs(2),
        restore(),
      ],
      creates: 4,
    },
    [transferring("aborting")]: {
      steps: [...filling, (w) => w.run(1_500), (w) => {
        w.cloud.configure({ latencyMs: 10 });
        w.cluster.meta("default", "orders", { annotations: {} });
        w.editStatus("orders", { transfer: undefined });
      }],
      // Only the status named the login to the copy, which then expires.
      fix: [(w) => w.transfers.storage.logins.clear()],
      creates: 2,
    },
    purgingReplaced: {
      steps: [...filling, (w) => w.run(10_000), (w) => w.transfers.age(8 * 86_400_000)],
      creates: 2,
    },
    recordingSkips: {
      steps: [
        ...available,
        (w) => {
          const tags = { ...first(w).tags, [TAG.uid]: "earlier", [TAG.retained]: "earlier" };
          w.cluster.annotate("default", "orders", skipping(w.cloud.insert({ tags }).id).annotations);
        },
      ],
      retains: 1,
    },
    recordingPolicies: { steps: [...available, edit({ onMissing: "Report" })] },
    inSync: { steps: [create()] },
    awaitingPoll: { steps: [...available, failLists, restart] },
    maintenance: {
      steps: [...available, change({ state: "Modifying" })],
      fix: [change({ state: "Available" })],
    },
    unreachable: { steps: [...available, failLists] },
    refreshing: { steps: [...available, annotate(ANNOTATION.reconcile)] },
    syncingSecret: { steps: [...available, edit(SECRET)] },
    suspended: { steps: [...available, pause], fix: [resume] },
  },
  Drifted: {
    [transferring("filling committing")]: {
      steps: [jobs("succeeds"), ...source, ...drifted, restore()],
      fix: [repair],
      creates: 2,
    },
    recordingPolicies: { steps: [...drifted, edit({ onMissing: "Report" })], fix: [repair] },
    "spec.updating spec.awaitingUpdate": { steps: [...available, resize] },
    "spec.awaitingOutcome": { steps: [...available, failOnce("modify", LOST), resize] },
    "spec.reported": { steps: drifted, fix: [repair] },
    "spec.unrepairable": {
      steps: [...available, change({ version: "16.1" })],
      fix: [edit({ version: "16.1" })],
    },
    "missing.confirming missing.clearingId": { steps: [...available, removeFirst], creates: 2 },
    "missing.removingLogins": { steps: [...withUndelete, removeFirst], creates: 2 },
    "missing.held": { steps: massAbsence, fix: [annotate(ANNOTATION.confirmAbsence)], creates: 8 },
    "missing.cloneFound": { steps: [...available, clone, removeFirst], fix: [selectFirst] },
    "missing.reported": {
      steps: [...available, edit({ onMissing: "Report" }), removeFirst],
      fix: [edit({ onMissing: "Recreate" })],
      creates: 2,
    },
    unlocking: { steps: [...withUndelete, change({ state: "Locked", purgeAt: Date.UTC(2100) })] },
    "notOwned.rebuildingRecord": { steps: [...available, untag, allowRebuild] },
    "notOwned.retagging": { steps: [...available, untag, selectFirst] },
    "notOwned.reported": { steps: [...available, untag], fix: [retag] },
    "renamed.searching renamed.recordingId": { steps: [...available, rename("-new")] },
    "renamed.reported": { steps: [...available, rename("-old1")], fix: [rename("")] },
    restrictingAccess: { steps: [...available, (w) => w.repairs.problem = EXPOSED] },
    unhealthy: { steps: [...available, change({ state: "Failed" })], fix: [change({ state: "Available" })] },
    repointing: { steps: [...available, (w) => edit({ providerId: w.cloud.insert().id })(w)], retains: 1 },
    refreshing: { steps: [...drifted, annotate(ANNOTATION.reconcile)], fix: [repair] },
    syncingSecret: { steps: [...drifted, edit(SECRET)], fix: [repair] },
    suspended: { steps: [...drifted, pause], fix: [resume, repair] },
  },
  Deleting: {
    [transferring("aborting")]: { steps: [...filling, deleteResource], creates: 2 },
    "recordingIntent requesting awaitingDeletion confirmingAbsence removingFinalizer": {
      steps: [...available, deleteResource],
    },
    [transferring("cleaningUp")]: {
      steps: [...source, create(COPY), untilJobs(1), deleteResource],
      creates: 2,
    },
    locking: { steps: [...withUndelete, deleteResource], retains: 1 },
    removingLogins: { steps: [...withUndelete, removeFirst, deleteResource] },
    awaitingStableState: { steps: [...provisioning, deleteResource] },
    blocked: {
      steps: [...available, edit({ deletionProtection: true }), deleteResource],
      fix: [edit({ deletionProtection: false })],
    },
    held: {
      steps: [...massAbsence, (w) => w.reaches("orders", "Synced", "False/MassAbsence"), deleteResource],
      fix: [annotate(ANNOTATION.confirmAbsence)],
      creates: 7,
    },
    retaining: { steps: [...available, edit({ deletionPolicy: "Retain" }), deleteResource], retains: 1 },
    recordingId: { steps: [...available, wipeStatus, deleteResource] },
    discovering: { steps: [...available, clone, wipeStatus, deleteResource, restart], fix: [removeFirst] },
    notOwned: { steps: [...available, untag, deleteResource], fix: [retag] },
    "renamed.searching renamed.recordingId": { steps: [...available, rename("-new"), deleteResource] },
    "renamed.reported": { steps: [...available, rename("-old1"), deleteResource], fix: [rename("")] },
    refreshing: { steps: [...available, deleteResource, restart] },
    suspended: { steps: [...available, pause, deleteResource], fix: [resume] },
  },
};
