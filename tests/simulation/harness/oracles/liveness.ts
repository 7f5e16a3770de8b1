/**
 * Checks convergence: every resource must match its spec or report why it needs a user's help.
 *
 * @module
 */
import {
  credentialsOf,
  isPending,
  ownerUid,
  passwordOf,
} from "../../../../src/actor/connection_secret/secret.ts";
import { ANNOTATION, FINALIZER, TAG } from "../../../../src/api/constants.ts";
import { backupIdOf } from "../../../../src/api/point_names.ts";
import { isImportId } from "../../../../src/api/provider_id.ts";
import { isOlderVersion } from "../../../../src/api/resource_version.ts";
import type { ExternalDatabase, ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import { FILES } from "../../../../src/backups/layout.ts";
import type { Operator } from "../../../../src/controller/manager.ts";
import type { SecretOwner } from "../../../../src/controller/secret_informer.ts";
import type { CloudRecord } from "../../../../src/providers/simulated/types.ts";
import { isNew } from "../../../../src/resource/model/resource.ts";
import { belongsToAnotherCluster } from "../../../support/kube/faults.ts";
import { isManaged } from "../../../support/kube/secrets.ts";
import { isOneDatabase } from "../../../support/transfers/storage.ts";
import { keyOf } from "../plans/plan.ts";
import { ACCOUNT, OTHER_ACCOUNT } from "./observed.ts";
import type { PlannedWorld } from "../world/planned_world.ts";
import { foundLate, isExpected, isRenamed } from "./undelete.ts";
import type { SafetyOracle } from "./safety.ts";
import { chosenPassword, requestsSecret, secretProblem } from "./secrets.ts";
import { policiesOf } from "../../../../src/resource/model/policies.ts";
import { isObserveOnly } from "../../../../src/resource/model/spec.ts";
import { secretName } from "../../../../src/resource/model/users.ts";
import { presentByUid } from "../../../support/cloud_queries.ts";
import { names } from "./skips.ts";

/** Lists the ways in which the system has not converged. */
export function convergenceProblems(world: PlannedWorld, safety: SafetyOracle): string[] {
  const problems = cacheProblems(world);
  // A resource may report "wrong cloud account" even though `status.account` is empty. This happens if a user
  // or a cluster restore cleared that field, because the operator still has its value in memory.
  const elsewhere = (o: ExternalDatabase) =>
    o.status?.account === undefined &&
    (safety.ledger.isTainted(o.metadata.uid, "account") ||
      (safety.ledger.isTainted(o.metadata.uid, "restored") && switchesAccount(world))) &&
    condition(o, "Synced") === "False/Conflict" && isAccountMismatch(o);
  const uids = new Set<string>();
  for (const object of world.store.all()) {
    uids.add(object.metadata.uid);
    if (elsewhere(object)) continue;
    const problem = object.metadata.deletionTimestamp === undefined
      ? liveProblem(world, safety, object)
      : deletionProblem(world, object);
    if (problem !== undefined) problems.push(`${object.metadata.name}: ${problem}`);
  }
  problems.push(...transferLeftovers(world, safety));
  for (const record of world.cloud.databases(ACCOUNT)) {
    const uid = record.tags[TAG.uid];
    if (uid === undefined || uids.has(uid) || record.tags[TAG.retained] !== undefined) continue;
    if (belongsToAnotherCluster(record.tags) || safety.provenance.isCopy(record.id)) continue;
    if (safety.ledger.disowned.has(record.id) || record.state === "Locked") continue;
    if (world.transfers?.needsAdministrator(record.id)) continue;
    if (mustBeCleanedUp(world, safety, uid, record)) {
      problems.push(`${record.id} (${record.state}) outlives ${record.tags[TAG.crName]}, which vanished`);
    }
    if (safety.ledger.isTainted(uid, "forced", "account", "looksNew", "left", "abandoned", "restored")) {
      continue;
    }
    problems.push(`${record.id} (${record.state}) outlives its resource ${record.tags[TAG.crName]}`);
  }
  return problems;
}

/**
 * Lists the Jobs, logins and targets of transfers that have ended. Only the status names a Job and its logins, so they
 * expire by themselves if it is lost.
 */
function transferLeftovers(world: PlannedWorld, { ledger }: SafetyOracle): string[] {
  return [...ledger.seen].flatMap(([uid, { metadata, spec, status }]) => {
    const isStripped = world.plan.actions.some((a) =>
      a.do === "stripStatus" && keyOf(a.name).name === metadata.name
    );
    const isSuspended = spec.paused || (status?.account ?? ACCOUNT) !== ACCOUNT;
    // The cleanup of an abandoned resource gives up at its first error.
    if (metadata.annotations?.[ANNOTATION.abandon] === uid) return [];
    if (isStripped || isSuspended || ledger.isTainted(uid, "restored", "forced")) return [];
    // After a long outage, a cleanup names the login that it leaves to expire.
    const isNamed = (what: string) =>
      ledger.cleanupWarnings.some((note) => note.includes(`"${what.split(" ")[0]}"`));
    return world.transfers?.leftovers(uid).filter((what) => !isNamed(what)).map((what) =>
      `${metadata.name} left ${what} behind`
    ) ?? [];
  });
}

/** Returns whether a resource rightly reports that it cannot copy its source. */
function cannotCopy(world: PlannedWorld, object: ExternalDatabase): boolean {
  const { metadata, spec, status } = object;
  const key = spec.restoreFrom?.database;
  const id = status?.providerId;
  if (key === undefined || (id !== undefined && !world.transfers?.isIncomplete(id))) return false;
  const synced = condition(object, "Synced");
  if (status?.transfer?.phase === "Failed") return synced === "False/CopyFailed";
  const backup = backupIdOf(spec.restoreFrom?.point);
  if (backup !== undefined) {
    const hasExpired = !world.transfers!.bucket.having(FILES.manifest).some((each) => each.endsWith(backup));
    return hasExpired && synced === "False/NotAllowed";
  }
  const source = world.store.find({ name: key.name, namespace: key.namespace ?? metadata.namespace });
  const sourceId = source?.status?.providerId;
  if (
    source?.metadata.namespace !== metadata.namespace || source.metadata.deletionTimestamp !== undefined ||
    (status?.internal?.copySource?.uid ?? source.metadata.uid) !== source.metadata.uid ||
    (sourceId !== undefined &&
      !isOneDatabase(status?.internal?.copySource?.providerId ?? sourceId, sourceId))
  ) return synced === "False/NotAllowed";
  const record = world.cloud.get(sourceId ?? "");
  if (
    record?.state !== "Available" || record.account !== ACCOUNT ||
    record.tags[TAG.uid] !== source.metadata.uid || world.transfers?.isIncomplete(record.id)
  ) {
    return ["False/Pending", "False/Copying"].includes(synced);
  }
  return compare(spec.version, record) === "beyond" && /Failed$/.test(synced);
}

/** Returns whether a resource without a database rightly waits, because someone dropped one that has backups. */
function awaitsDroppedData({ transfers }: PlannedWorld, object: ExternalDatabase): boolean {
  return condition(object, "Synced") === "False/AwaitingRecovery" &&
    (object.status?.incarnation ?? 1) === 1 &&
    transfers?.backupOracle.hasLost(object.metadata) === true;
}

function switchesAccount({ plan }: PlannedWorld): boolean {
  return plan.actions.some((a) => a.do === "switchAccount");
}

/**
 * Counts the operator's actors, to detect leaks. An actor whose resource is gone may still have a database to
 * delete. It is not counted while it has to wait for an administrator: after the credentials switched to
 * another cloud account, or while the circuit breaker is open because many databases are missing.
 */
export function countActors(world: PlannedWorld): number {
  const { supervisor } = world.working?.operator ?? {};
  if (supervisor === undefined) return 0;
  const waiting = [...supervisor.runners].filter(({ object, report }) =>
    world.store.byUid(object.metadata.uid) === undefined &&
    (switchesAccount(world) || report?.synced.reason === "MassAbsence")
  );
  return supervisor.size - waiting.length;
}

/**
 * Returns whether the operator must delete a database whose resource was removed, despite its finalizer,
 * while the database was being created. The operator must do so if the process that sent the create is still
 * running and never wrote the database ID to the status.
 */
function mustBeCleanedUp(
  world: PlannedWorld,
  safety: SafetyOracle,
  uid: string,
  { id, state }: CloudRecord,
): boolean {
  // An undeleted database has data, and must stay.
  if (!world.cloud.ledger.createEffects(uid).some((each) => each.id === id)) return false;
  const vanished = safety.ledger.vanished.get(uid);
  if (vanished === undefined || vanished.writer !== world.working?.name || state === "Deleting") return false;
  // A status patch that returned an error may still have stored the ID, so the operator may keep the
  // database.
  if (world.working.view.mayHaveRecordedId(uid)) return false;
  const { spec, status } = vanished.object;
  return !safety.ledger.hasRecordedId(uid) && status?.incarnation === undefined && !spec.paused &&
    policiesOf(vanished.object).deletion === "Delete" && spec.providerId === undefined &&
    !safety.ledger.isTainted(uid, "account", "looksNew", "restored") &&
    !world.plan.actions.some((a) => a.do === "deleteCrd");
}

/** Lists the ways in which the operator's caches lag behind the cluster and the cloud. */
function cacheProblems(world: PlannedWorld): string[] {
  if (world.working === undefined) return ["no process is reconciling"];
  const { clock, operator: { reflector, shorthand, supervisor, secretInformer } } = world.working;
  const all = world.store.all();
  // The operator's view of the cloud is current only if it has listed the databases since fault injection
  // ended. If the cloud throttled the operator earlier, that list can be minutes late.
  if (clock.monotonic() - shorthand!.poller.listedAt > world.time - world.plan.chaosMs) {
    return ["no poll has completed since the faults ended"];
  }
  const old = all.filter((o) =>
    reflector.get(o.metadata.uid)?.metadata.resourceVersion !== o.metadata.resourceVersion
  );
  const problems = old.map((o) =>
    `${o.metadata.name}: version ${o.metadata.resourceVersion} was not received`
  );
  // A cluster restore can leave the operator with a cached version of a resource that is newer than the
  // cluster's. The cache is corrected only when the operator next lists all resources.
  for (const { metadata } of all) {
    const held = supervisor.latest(metadata.uid);
    if (held !== undefined && isOlderVersion(metadata.resourceVersion, held.metadata.resourceVersion)) {
      problems.push(
        `${metadata.name}: cached version ${held.metadata.resourceVersion} no longer exists`,
      );
    }
  }
  // Expect one actor per resource. An extra actor may still be cleaning up after a resource that is gone.
  const actors = countActors(world);
  if (actors !== all.length) problems.push(`${actors} actors for ${all.length} resources`);
  if (secretInformer.listed) problems.push(...secretCacheProblems(world, secretInformer));
  if (reflector.size !== all.length) {
    problems.push(`${reflector.size} resources are cached, not ${all.length}`);
  }
  return problems;
}

/** Lists the resources whose cached connection Secrets are out of date. */
function secretCacheProblems(
  { store, kube }: PlannedWorld,
  bindings: Operator["secretInformer"],
): string[] {
  const versions = (owner: SecretOwner) =>
    bindings.of(owner).map((s) => s.kind === "ours" ? `${s.name} ${s.uid} ${s.resourceVersion}` : s.kind);
  const secrets = kube.secrets.all().filter(isManaged);
  return store.all().flatMap(({ metadata }) => {
    const { name, namespace, uid } = metadata;
    const actual = secrets.filter((s) => s.metadata.namespace === namespace && ownerUid(s) === uid)
      .map(({ metadata: m }) => `${m.name} ${m.uid} ${m.resourceVersion}`);
    const cached = versions(metadata);
    return actual.length === cached.length && actual.every((v) => cached.includes(v))
      ? []
      : [`${name}: its Secrets (${actual.join(", ")}) were not received`];
  });
}

/**
 * Returns whether a resource without a database ID reports Conflict in a run that switches cloud accounts.
 * That is acceptable, because its database may have been created in the other account.
 */
function isCreatedElsewhere(world: PlannedWorld, object: ExternalDatabase): boolean {
  return object.status?.providerId === undefined && switchesAccount(world) &&
    condition(object, "Synced").endsWith("/Conflict");
}

function deletionProblem(world: PlannedWorld, object: ExternalDatabase): string | undefined {
  if (!object.metadata.finalizers?.includes(FINALIZER)) return undefined;
  const recorded = world.cloud.get(object.status?.providerId ?? "");
  if (
    condition(object, "Ready").endsWith("/ExternalMissing") && recorded?.account === ACCOUNT &&
    object.status?.account === ACCOUNT
  ) return `reports ${recorded.id} as missing, but it exists`;
  if (object.spec.paused) return undefined;
  const { status } = object;
  const synced = condition(object, "Synced");
  // Deletion protection or a lack of snapshot support may block the deletion, but only if a database exists.
  const mine = presentByUid(world.cloud).get(object.metadata.uid) ?? [];
  const exists = recorded !== undefined || mine.some((d) => d.account === ACCOUNT);
  const held = exists && object.spec.deletionProtection === true && synced.endsWith("/DeletionProtected");
  if (held) return undefined;
  if (isAmbiguous(world, object) && mine.length > 1) return undefined;
  const { snapshots } = world.cloud.settings;
  if (exists && !snapshots && synced.endsWith("/InvalidSpec")) return undefined;
  if (status?.account === undefined && isCreatedElsewhere(world, object)) return undefined;
  // An account mismatch blocks the deletion, and must be reported.
  if (status?.account !== undefined && status.account !== ACCOUNT) return expectReason(object, "Conflict");
  const record = world.cloud.get(status?.providerId ?? "");
  if (record !== undefined && record.tags[TAG.uid] !== object.metadata.uid) return undefined;
  return `is still being deleted: ${condition(object, "Synced")}`;
}

function liveProblem(
  world: PlannedWorld,
  safety: SafetyOracle,
  object: ExternalDatabase,
): string | undefined {
  const { spec, status, metadata } = object;
  const observes = isObserveOnly(object);
  const lacksSnapshots = !observes && spec.deletionPolicy === "Snapshot" && !world.cloud.settings.snapshots;
  if (!observes && !metadata.finalizers?.includes(FINALIZER)) {
    if (!isNew(object) || !(spec.paused || lacksSnapshots)) return "has no finalizer";
  }
  if (status?.observedGeneration !== metadata.generation) {
    return `observedGeneration ${status?.observedGeneration}, not ${metadata.generation}: ${
      condition(object, "Synced")
    }`;
  }
  if (spec.paused) return expectReason(object, "Paused");
  if (lacksSnapshots) return expectReason(object, "InvalidSpec");
  if (status.account !== undefined && status.account !== ACCOUNT) {
    // `status.account` differs from the cloud account that the credentials belong to. The operator can read
    // only databases in the account of its credentials, and must not report any other database as usable.
    const readable = world.cloud.get(status.providerId ?? "")?.account === ACCOUNT;
    // A Ready reason such as SecretConflict also counts as "usable", because it implies that the database
    // works and only the Secret has a problem.
    if (!readable && /^True|\/Secret/.test(condition(object, "Ready"))) {
      return "is reported as usable, but its database cannot be read";
    }
    return expectReason(object, "Conflict");
  }
  if (observes) return observedProblem(world, safety, object);
  if (cannotCopy(world, object)) return undefined;
  const { providerId = "" } = status;
  if (world.transfers?.needsAdministrator(providerId) && world.transfers.isIncomplete(providerId)) {
    return expectReason(object, "CopyFailed");
  }
  if (status.providerId === undefined) {
    if (spec.providerId !== undefined) return adoptionProblem(world, safety, object, spec.providerId);
    if (isAmbiguous(world, object)) return undefined;
    if (awaitsDroppedData(world, object)) return undefined;
    const [existing, ...more] = world.cloud.databases(ACCOUNT).filter((d) => isExpected(object, d));
    if (existing !== undefined) {
      // One of them may be about to return, but cannot be tagged or still has an owner.
      const refused = [existing, ...more].some((d) => !adoptionProblem(world, safety, object, d.id));
      if (refused) return undefined;
      // The target of a move that never finished may be incomplete.
      if (world.transfers?.storage.find(existing.id)?.copy?.move) {
        return expectReason(object, "DatabaseExists");
      }
      if (
        more.length === 0 && (status.incarnation ?? 1) === 1 && safety.undelete.mustUndelete(object, existing)
      ) {
        return `does not undelete ${existing.id}: ${condition(object, "Synced")}`;
      }
      return expectReason(object, "DatabaseExists");
    }
    const { storage, oracle } = world.transfers ?? {};
    if (storage?.all().some((old) => oracle?.isWaitedFor(old, object))) {
      return expectReason(object, "DatabaseExists");
    }
    if (isCreatedElsewhere(world, object)) return undefined;
    if (world.cloud.databases(ACCOUNT).some((d) => isRenamed(world, object, d))) {
      return expectReason(object, "DatabaseExists", "SecretConflict");
    }
    if (lacksSource(world, object) && condition(object, "Synced") === NO_PASSWORD) return undefined;
    if (isSecretTaken(world, object)) return expectReason(object, "SecretConflict");
    return `has no database: ${condition(object, "Synced")}`;
  }
  const followsImport = isImportId(providerId) && isOneDatabase(spec.providerId, providerId);
  if (spec.providerId !== undefined && spec.providerId !== providerId && !followsImport) {
    return adoptionProblem(world, safety, object, spec.providerId);
  }
  if (status.internal?.repointingTo !== undefined) {
    return `is still repointing: ${condition(object, "Synced")}`;
  }
  const record = world.cloud.get(status.providerId);
  if (record === undefined || record.account !== ACCOUNT) {
    const hasClone = taggedWith(world, metadata.uid).some(({ id }) => !hasMoved(world, id));
    const hasReplacedData = Boolean(world.transfers?.storage.find(status.providerId)?.replaced.length);
    return policiesOf(object).missing === "Report" || hasReplacedData || hasClone
      ? expectReason(object, "ExternalMissing", "MassAbsence")
      : `its database ${status.providerId} is gone: ${condition(object, "Synced")}`;
  }
  return databaseProblem(world, safety, object, record);
}

/** Checks that an observe-only resource reports the state of its database. */
function observedProblem(
  world: PlannedWorld,
  safety: SafetyOracle,
  object: ExternalDatabase,
): string | undefined {
  const { spec, status } = object;
  const id = status?.internal?.observeOnly ? spec.providerId : status?.providerId ?? spec.providerId;
  const record = world.cloud.get(id ?? "");
  if (record?.account !== ACCOUNT) {
    return hidesAbsence(world, object) ? undefined : expectReason(object, "ExternalMissing");
  }
  if (isRefused(world, safety, object, record)) return undefined;
  if (status?.providerId !== record.id) {
    return `does not observe ${record.id}: ${condition(object, "Synced")}`;
  }
  // After a move, the old database is still `Available` in the mock cloud, but the provider reports it as failed.
  if (record.state === "Failed" || hasMoved(world, record.id)) return expectReason(object, "DatabaseFailed");
  if (record.state === "Locked") return expectReason(object, "Conflict");
  if (record.state !== "Available") return `its database is ${record.state}`;
  if (world.transfers?.isIncomplete(record.id)) return expectReason(object, "CopyFailed");
  if (status.providerId !== spec.providerId) return expectReason(object, "Conflict", "DriftReported");
  const drifted = isBehind(spec, record) || hasProtectionDrift(world, object, record) ||
    record.engine.toLowerCase() !== spec.engine.toLowerCase() ||
    compare(spec.version, record) === "beyond";
  if (drifted) return expectReason(object, "DriftReported");
  if (record.word === "storage-full") return expectReason(object, "StorageFull");
  const healthy = condition(object, "Ready") === "True/Available" &&
    condition(object, "Synced") === "True/Available";
  return healthy ? undefined : `Ready ${condition(object, "Ready")}, Synced ${condition(object, "Synced")}`;
}

/** A tenant can guess the names on database servers, so a missing database that it never had looks like a refused one. */
function hidesAbsence({ plan }: PlannedWorld, object: ExternalDatabase): boolean {
  // A refusal from before the purge of a move's old database changes at the next retry.
  if (object.status?.conditions?.some(({ message }) => message.includes("has moved to"))) return false;
  return Boolean(plan.transfers?.servers.length) && object.spec.providerId !== object.status?.providerId &&
    condition(object, "Synced") === "False/Conflict";
}

/** Returns whether the cloud's deletion protection differs from the spec and can be changed. */
function hasProtectionDrift(
  { cloud }: PlannedWorld,
  { spec }: ExternalDatabase,
  record: CloudRecord,
): boolean {
  return cloud.settings.protectable && spec.deletionProtection !== undefined &&
    spec.deletionProtection !== record.protected;
}

function databaseProblem(
  world: PlannedWorld,
  safety: SafetyOracle,
  object: ExternalDatabase,
  record: CloudRecord,
): string | undefined {
  const { spec, status, metadata } = object;
  if (safety.undelete.mustUndelete(object, record)) {
    return `does not undelete ${record.id}: ${condition(object, "Synced")}`;
  }
  if (record.tags[TAG.uid] !== metadata.uid) {
    // The resource may report CreateFailed if it tries to adopt a database in the Failed state. Adoption
    // writes the owner tag, and the cloud rejects tag changes on such a database.
    const adopts = record.state === "Failed" && spec.providerId === record.id;
    // The resource is switching from observing the database to adopting it.
    if (status?.internal?.observeOnly && spec.providerId === record.id) {
      return adoptionProblem(world, safety, object, record.id);
    }
    return expectReason(object, "Conflict", ...(adopts ? ["CreateFailed"] : []));
  }
  if (record.state === "Failed") return expectReason(object, "DatabaseFailed", "ProvisioningFailed");
  if (record.state === "Locked") return expectReason(object, "Conflict");
  if (record.state !== "Available") return `its database is ${record.state}`;
  const taken = requestsSecret(world, object) && isSecretTaken(world, object);
  const full = record.word === "storage-full";
  // Without a password in its own Secrets, a login waits for its source.
  const waits = lacksSource(world, object) && !hasPassword(world, object);
  if (waits && !full && !taken && condition(object, "Ready") !== NO_PASSWORD) {
    return `has no password, but Ready is ${condition(object, "Ready")}`;
  }
  if (taken && !full && !/\/(SecretConflict|PasswordUnavailable)$/.test(condition(object, "Ready"))) {
    return `its Secret has another owner, but Ready is ${condition(object, "Ready")}`;
  }
  const secretIssue = taken || waits ? undefined : bindingProblem(world, safety, object);
  if (secretIssue !== undefined) {
    return `${secretIssue}: Ready ${condition(object, "Ready")}, Synced ${condition(object, "Synced")}`;
  }
  const version = compare(spec.version, record);
  const sameEngine = record.engine.toLowerCase() === spec.engine.toLowerCase();
  const irreparable = !sameEngine || version === "beyond";
  const drifted = sameEngine && isBehind(spec, record) ||
    hasProtectionDrift(world, object, record);
  if (drifted && policiesOf(object).drift === "Report") return expectReason(object, "DriftReported");
  if (drifted) {
    return `differs: ${record.version}, ${record.sizeGb} GiB, not ${spec.version}, ${spec.sizeGb} GiB: ${
      condition(object, "Synced")
    }`;
  }
  if (irreparable) return expectReason(object, "ImmutableFieldChanged", "DriftNotRepairable");
  const reportsExisting = condition(object, "Synced") === "False/DatabaseExists";
  if (reportsExisting && world.cloud.databases(ACCOUNT).some((d) => foundLate(object, d))) {
    return undefined;
  }
  if (reportsExisting && world.transfers?.backupOracle.hasLost(metadata)) return undefined;
  if (names(object, record.id)) return expectReason(object, "InvalidSpec");
  const expected = full ? "False/StorageFull" : "True/Available";
  const synced = lacksSource(world, object) && !full ? NO_PASSWORD : expected;
  const bad = !taken && !waits &&
    (condition(object, "Ready") !== expected || condition(object, "Synced") !== synced);
  if (bad) return `Ready ${condition(object, "Ready")}, Synced ${condition(object, "Synced")}`;
  if (status?.endpoint !== record.endpoint) return `endpoint ${status?.endpoint}, not ${record.endpoint}`;
  const { observed } = status ?? {};
  if (observed?.sizeGb !== record.sizeGb || observed.version !== record.version) {
    return `observed ${JSON.stringify(observed)}, not ${record.version}, ${record.sizeGb} GiB`;
  }
  return undefined;
}

const NO_PASSWORD = "False/PasswordUnavailable";

function lacksSource(world: PlannedWorld, object: ExternalDatabase): boolean {
  return object.spec.passwordSecretRef !== undefined && chosenPassword(world, object) === undefined;
}

/** Returns whether the resource's Secrets have a password. After an adoption, it must be for the adopted database. */
function hasPassword({ kube }: PlannedWorld, { metadata, status }: ExternalDatabase): boolean {
  return kube.secrets.all().filter((secret) => ownerUid(secret) === metadata.uid).map(credentialsOf)
    .some(({ password, providerId = status?.providerId }) =>
      password !== undefined && (!status?.adopted || isOneDatabase(providerId, status.providerId))
    );
}

/** Returns whether the requested Secret exists and does not belong to the resource. */
function isSecretTaken({ kube }: PlannedWorld, object: ExternalDatabase): boolean {
  const { namespace, uid } = object.metadata;
  const secret = kube.secrets.find({ namespace, name: secretName(object) ?? "" });
  return secret !== undefined && ownerUid(secret) !== uid;
}

/** Checks that a resource has a working Secret if it requests one, and no Secret otherwise. */
function bindingProblem(
  world: PlannedWorld,
  safety: SafetyOracle,
  object: ExternalDatabase,
): string | undefined {
  const { uid } = object.metadata;
  if (requestsSecret(world, object)) {
    // Skip the password check after a cluster restore, which can bring back a Secret with an old password.
    if (safety.ledger.isTainted(uid, "restored")) {
      // Even after a cluster restore, a resource must not stay Ready if its Secret is missing.
      const { namespace } = object.metadata;
      const gone = world.kube.secrets.find({ namespace, name: secretName(object) ?? "" }) === undefined;
      return gone && condition(object, "Ready").startsWith("True/")
        ? "is Ready without its Secret"
        : undefined;
    }
    const { binding } = object.status ?? {};
    if (binding?.name !== secretName(object)) return `its status names the Secret ${binding?.name}`;
    const chosen = chosenPassword(world, object);
    const published = world.kube.secrets.find({
      namespace: object.metadata.namespace,
      name: binding?.name ?? "",
    });
    if (chosen !== undefined && chosen !== (published && passwordOf(published)?.password)) {
      return "its Secret lacks the password in passwordSecretRef";
    }
    const pending = world.kube.secrets.all().find((s) => ownerUid(s) === uid && isPending(s));
    return secretProblem(world, object) ?? (pending && `the Secret ${pending.metadata.name} was not deleted`);
  }
  if (object.status?.binding !== undefined) return "its status still names a Secret";
  // Look for a leftover Secret. Ignore Secrets without the operator's label, because its watch omits them.
  const left = world.kube.secrets.all().find((s) => ownerUid(s) === uid && isManaged(s));
  // Tolerate a leftover Secret if the operator may be unaware of it: either the operator has not listed
  // Secrets, or a user or a cluster restore reset the status that named the Secret.
  return left === undefined || world.working?.operator.secretInformer.listed === false ||
      safety.ledger.isTainted(uid, "restored", "looksNew")
    ? undefined
    : `the Secret ${left.metadata.name} was not deleted`;
}

function hasMoved({ transfers }: PlannedWorld, id: string): boolean {
  return transfers?.storage.find(id)?.ledger?.move?.stage === "retired";
}

function taggedWith({ cloud }: PlannedWorld, uid: string | undefined): CloudRecord[] {
  return cloud.databases(ACCOUNT).filter((d) => d.tags[TAG.uid] === uid);
}

/**
 * Returns whether the resource is right to report Conflict: databases are tagged with its UID, but the
 * operator cannot determine which of them is the original.
 */
function isAmbiguous(world: PlannedWorld, object: ExternalDatabase): boolean {
  if (object.status?.providerId !== undefined || condition(object, "Synced") !== "False/Conflict") {
    return false;
  }
  const tagged = taggedWith(world, object.metadata.uid);
  const originals = tagged.filter((d) =>
    !world.clones.has(d.id) && d.tags[TAG.retained] === undefined &&
    !world.transfers?.needsAdministrator(d.id)
  );
  const [original] = originals;
  if (original === undefined || originals.length > 1) return tagged.length > 0;
  const superseded = Number(original.tags[TAG.incarnation]) < (object.status?.incarnation ?? 1);
  return !world.cloud.settings.clientTokens && (tagged.length > 1 || superseded);
}

/** Returns whether the resource reports a Conflict for this database, and that refusal is justified. */
function isRefused(
  world: PlannedWorld,
  safety: SafetyOracle,
  object: ExternalDatabase,
  { id, tags }: CloudRecord,
): boolean {
  if (condition(object, "Synced") !== "False/Conflict") return false;
  // The data that a move has left behind is outdated.
  if (hasMoved(world, id)) return true;
  const owned = world.store.all().some(({ metadata, status }) =>
    metadata.uid !== object.metadata.uid &&
    (status?.providerId === undefined
      ? metadata.uid === tags[TAG.uid]
      : status.providerId === id && !status.internal?.observeOnly || status.internal?.repointingTo === id)
  );
  // A server's backup has brought back the database from before a move, and its resource still exists.
  const ownerId = world.store.byUid(tags[TAG.uid] ?? "")?.status?.providerId;
  const isRevived = ownerId !== id && isOneDatabase(ownerId, id);
  if (owned || isRevived || !safety.provenance.isEntitled(object, id)) return true;
  // The namespace may adopt the database. Even so, the operator may refuse if the database could be a copy
  // with the original's tags, unless an administrator has allowed the adoption.
  return !world.isGranted(object.metadata.namespace, id) && tags[TAG.original] !== id &&
    (tags[TAG.uid] === undefined ||
      (world.cloud.settings.clientTokens && !world.cloud.get(id)?.clientToken) ||
      !world.cloud.settings.clientTokens &&
        (taggedWith(world, tags[TAG.uid]).length > 1 ||
          world.store.byUid(tags[TAG.uid] ?? "") !== undefined));
}

/**
 * Checks a resource that requests database `id` but has not adopted it. That is acceptable only if the
 * database is missing or unusable, or if the resource is not allowed to adopt it.
 */
function adoptionProblem(
  world: PlannedWorld,
  safety: SafetyOracle,
  object: ExternalDatabase,
  id: string,
): string | undefined {
  const record = world.cloud.get(id);
  const rejected = expectReason(object, "CreateFailed", "UpdateFailed");
  // An import's manifest still names its database after someone has dropped that.
  if (record === undefined && awaitsDroppedData(world, object)) return undefined;
  if (record?.account !== ACCOUNT) return hidesAbsence(world, object) ? undefined : rejected;
  if (isRefused(world, safety, object, record)) return undefined;
  const repoints = (object.status?.providerId ?? id) !== id;
  if (repoints && record.engine.toLowerCase() !== object.spec.engine) return rejected;
  if (record.state === "Failed") return undefined; // A failed database rejects tag changes.
  // If a resource is removed during a copy, its database has only part of the data. The operator is right
  // not to adopt it, because applications must never get incomplete data (oracle S9).
  const isRefusedAsIncomplete = object.spec.providerId === id && world.transfers?.isIncomplete(id) &&
    condition(object, "Synced") === "False/Pending";
  if (isRefusedAsIncomplete) return undefined;
  return `does not adopt ${record.id} (${record.state}): ${condition(object, "Synced")}`;
}

/**
 * Acts as an administrator who confirms that missing databases are really gone. When many databases disappear
 * at once, their resources report MassAbsence and wait for the annotation that this function sets.
 */
export function confirmAbsences(world: PlannedWorld, value: string): void {
  for (const object of world.store.all()) {
    if (!condition(object, "Synced").endsWith("/MassAbsence")) continue;
    world.store.annotate(object.metadata, { [ANNOTATION.confirmAbsence]: value });
  }
}

function expectReason(object: ExternalDatabase, ...reasons: readonly string[]): string | undefined {
  const synced = condition(object, "Synced");
  return reasons.some((r) => synced.endsWith(`/${r}`))
    ? undefined
    : `reports ${synced}, not ${reasons.join(" or ")}`;
}

/**
 * Returns whether a condition reports that the credentials point to the wrong cloud account. This function
 * searches the message, because the reason Conflict has other causes too.
 */
function isAccountMismatch({ status }: ExternalDatabase): boolean {
  return status?.conditions?.some((c) => c.message.includes(`"${OTHER_ACCOUNT}"`)) ?? false;
}

function condition(object: ExternalDatabase, type: "Ready" | "Synced"): string {
  const c = object.status?.conditions?.find((c) => c.type === type);
  return c === undefined ? "none" : `${c.status}/${c.reason}`;
}

/** Returns whether a database is smaller or older than the spec requests. */
export function isBehind(spec: ExternalDatabaseSpec, record: CloudRecord): boolean {
  return compare(spec.version, record) === "behind" || record.sizeGb < spec.sizeGb;
}

/** Compares a database's version with the requested one. "beyond" means a higher major version. */
function compare(wanted: string, { engine, version }: CloudRecord): "in sync" | "behind" | "beyond" {
  if (version === wanted || version.startsWith(`${wanted}.`)) return "in sync";
  const [major = 0, minor = 0] = wanted.split(".").map(Number);
  const [seenMajor = 0, seenMinor = 0] = version.split(".").map(Number);
  if (seenMajor !== major) return seenMajor > major ? "beyond" : "behind";
  if (engine.toLowerCase() === "mysql" && seenMinor > minor) return "beyond";
  return seenMinor >= minor ? "in sync" : "behind";
}

/** Returns whether `Ready` just became Unknown because the database is in an account that cannot be read. */
export function readinessExpired(before: ExternalDatabase | undefined, after: ExternalDatabase): boolean {
  const cause = ({ status }: ExternalDatabase) =>
    status?.conditions?.find((c) => c.type === "Ready")?.message;
  return before !== undefined && cause(before) !== cause(after) &&
    condition(after, "Ready") === "Unknown/ProviderUnavailable" && isAccountMismatch(after);
}

/** Returns whether a write removed the time of a purge from the conditions, as the operator does once it has passed. */
export function purgeTimePassed(before: ExternalDatabase | undefined, after: ExternalDatabase): boolean {
  const says = (text: string, object?: ExternalDatabase) =>
    object?.status?.conditions?.some(({ message }) => message.includes(text)) ?? false;
  return says("The purge is due at", before) && says("The purge waits", after);
}

/** Returns whether the periodic check of a refused adoption has just found that its database has moved. */
export function learnedOfMove(before: ExternalDatabase | undefined, after: ExternalDatabase): boolean {
  const saysMoved = ({ status }: ExternalDatabase) =>
    status?.conditions?.some(({ message }) => message.includes("because it has moved")) ?? false;
  return before !== undefined && condition(before, "Ready") === "False/Conflict" && !saysMoved(before) &&
    saysMoved(after);
}
