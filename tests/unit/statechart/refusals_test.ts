/**
 * Each fact that keeps a guard from deleting, releasing or taking a database does so by itself. Scenarios cannot
 * show this for every fact, because several usually hold at once.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { ANNOTATION, FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { Database } from "../../../src/providers/provider.ts";
import type { Context } from "../../../src/resource/context.ts";
import { foundOwned, mayAdopt, mayUndelete } from "../../../src/statechart/guards/creation.ts";
import * as deletion from "../../../src/statechart/guards/deletion.ts";
import { mayRecreate, mayRetag } from "../../../src/statechart/guards/drift.ts";
import { mayStartCopy } from "../../../src/statechart/guards/transfer.ts";
import { classifyTransfer } from "../../../src/statechart/transfer/events.ts";
import { isSuccessor } from "../../../src/resource/model/ownership.ts";
import { lostByTag } from "../../../src/resource/model/tenancy.ts";
import { secretName } from "../../../src/resource/model/users.ts";
import { isAbsenceConfirmed } from "../../../src/resource/queries/absence.ts";
import { databaseOf, successorOf } from "../../../src/resource/queries/observation.ts";
import { canUndelete } from "../../../src/resource/queries/undelete.ts";
import type { LogEntry } from "../../../src/resource/stores/operation_log.ts";
import {
  MAX_ACCOUNT_CHECK_GAP_MS,
  type Predecessor,
  type ServerView,
  type View,
} from "../../../src/resource/view.ts";
import { shortChecksum } from "../../../src/util/checksum.ts";
import {
  availableStatus,
  buildContext,
  buildDatabase,
  buildResource,
  RESOURCE_UID,
  type ResourceOverrides,
} from "../../support/builders.ts";
import { skipping } from "../../support/skips.ts";

const { now: NOW, provider } = buildContext().view;

/** What an actor knows. Databases are changes to `buildDatabase()`, and their tags are merged. */
interface Facts extends ResourceOverrides {
  readonly view?: Partial<View>;
  readonly resource?: Partial<Context["resource"]>;
  /** The last read by ID. */
  readonly read?: Partial<Database> | "absent" | undefined;
  readonly readAt?: number;
  readonly invalidatedAt?: number;
  /** The last search by tag. */
  readonly found?: readonly Partial<Database>[];
  /** How often writing `deletingProviderId` has failed. */
  readonly failedIntents?: number;
  /** The mutations so far, oldest first. By default, they are for `db-1` and ended long ago. */
  readonly sent?: readonly (readonly [LogEntry["kind"], LogEntry["outcome"], Partial<LogEntry>?])[];
}

function database({ tags, ...fields }: Partial<Database>): Database {
  return buildDatabase({
    ...fields,
    tags: { ...buildDatabase().tags, [TAG.className]: "simulated", ...tags },
  });
}

function contextOf(base: Facts, change: Facts): Context {
  const merged = <K extends keyof Facts>(key: K) => Object.assign({}, base[key], change[key]);
  const { read, readAt: sentAt = NOW, invalidatedAt, found = [], sent = [] } = { ...base, ...change };
  const object = buildResource({ meta: merged("meta"), spec: merged("spec"), status: merged("status") });
  const ctx = buildContext(object, merged("view"));
  if (read === "absent") ctx.cache.put({ kind: "absent", id: "db-1", sentAt }, NOW);
  else if (read) ctx.cache.put({ kind: "present", database: database(read), sentAt }, NOW);
  ctx.cache.putLookup({ found: found.map(database), sentAt: NOW }, NOW);
  for (const [kind, outcome, more] of sent) {
    ctx.log.append({ kind, outcome, id: "db-1", at: 0, incarnation: 1, ...more });
  }
  Object.assign(ctx.resource, merged("resource"));
  Object.assign(ctx.backoff.failures, { recordIntent: { attempt: change.failedIntents } });
  if (invalidatedAt) ctx.cache.invalidate(invalidatedAt);
  return ctx;
}

/** Checks that `allows` holds for `base`, and no longer after any one of the `changes`. */
function refuses(
  what: string,
  allows: (ctx: Context) => unknown,
  base: Facts,
  changes: Record<string, Facts>,
) {
  Deno.test(`each single obstacle prevents ${what}`, () => {
    const allowed = Object.entries({ none: {}, ...changes }).filter(([, each]) =>
      allows(contextOf(base, each))
    );
    assertEquals(allowed.map(([name]) => name), ["none"]);
  });
}

const RECORDED = { status: availableStatus(), read: {} } as const;
const DELETED = { ...RECORDED, meta: { deletionTimestamp: "2026-01-01T00:00:00Z" } } as const;
const INTENDED = {
  ...DELETED,
  status: availableStatus({ internal: { deletingProviderId: "db-1" } }),
} as const;
const UNDELETE = { provider: { ...provider!, fields: ["recoveryWindow"] } } as const;
const SNAPSHOTS = { provider: { ...provider!, snapshots: true } };
const FOREIGN = { tags: { [TAG.uid]: "another" } };
const LOCKED = { ...FOREIGN, state: "Locked" } as const;
const OBSERVER = { spec: { managementPolicy: "ObserveOnly" } } as const;
const OVER_LIMIT = { view: { class: { name: "simulated", allowed: { sizeGb: { max: 10 } } } } };
const REPOINTING = { status: { internal: { observeOnly: true, repointingTo: "db-2" } } } as const;
const JUST_NOW = { at: NOW };

const KEEPS: Record<string, Facts> = {
  live: { meta: { deletionTimestamp: undefined } },
  missing: { read: "absent" },
  retained: { spec: { deletionPolicy: "Retain" } },
  crdDeleted: { resource: { crdTerminating: true } },
  abandoned: { meta: { annotations: { [ANNOTATION.abandon]: RESOURCE_UID } } },
  protected: { spec: { deletionProtection: true } },
};

refuses("a delete", deletion.mayDelete, INTENDED, {
  ...KEEPS,
  recoveryWindow: { view: UNDELETE },
  failedWithRecoveryWindow: {
    view: UNDELETE,
    read: { state: "Failed" },
    resource: { inheritedIntent: undefined },
  },
  intentUnrecorded: { status: { internal: {} } },
  snapshotUnrecorded: { spec: { deletionPolicy: "Snapshot" }, view: SNAPSHOTS },
});

refuses("the delete of a live resource's failed database", deletion.isIntentRecorded, {
  status: INTENDED.status,
  read: { state: "Failed" },
}, { intentUnrecorded: { status: { internal: {} }, failedIntents: 3 } });

refuses("a lock", deletion.mayLock, { ...DELETED, view: UNDELETE }, {
  ...KEEPS,
  partlyDropped: { read: { state: "Failed" }, sent: [["delete", "unknown"]] },
});

refuses("any cleanup", (ctx) => !deletion.isCleanupSuspended(ctx), DELETED, {
  otherAccount: { status: { account: "another" } },
  unknownManagement: { spec: { managementPolicy: "Newer" as never } },
  unsettledSwitch: { ...REPOINTING, sent: [["tag", "unknown", JUST_NOW]] },
});

refuses("a release after a lock", deletion.isLocked, {
  ...DELETED,
  read: { state: "Locked" },
  sent: [["lock", "accepted"], ["tag", "refused"]],
}, {
  unlocked: { read: {} },
  unconfirmed: { sent: [["lock", "unknown"]] },
  unlockSent: { sent: [["lock", "accepted"], ["tag", "unknown"]] },
});

refuses("a release after retention", deletion.isDatabaseRetained, {
  ...DELETED,
  spec: { deletionPolicy: "Retain" },
  sent: [["retain", "accepted"]],
}, { policyChanged: { spec: { deletionPolicy: "Delete" } } });

refuses("a release without a database", deletion.nothingToCleanUp, {
  meta: DELETED.meta,
  resource: { seenSinceNew: true },
}, {
  idPublished: { resource: { idPublished: true } },
  created: { sent: [["create", "accepted"]] },
  read: { read: {} },
});

refuses("a release after a failed adoption", deletion.nothingToCleanUp, {
  ...DELETED,
  status: availableStatus({ internal: { observeOnly: true } }),
  read: FOREIGN,
}, {
  adopted: { read: {} },
  missing: { read: "absent" },
  mayStillApply: { sent: [["adopt", "unknown", JUST_NOW]] },
  invalidated: { invalidatedAt: NOW + 1 },
  otherAccount: { status: { account: "another" } },
  repointing: REPOINTING,
});

const MISSING = { ...RECORDED, read: "absent" } as const;

refuses("a confirmed absence", isAbsenceConfirmed, MISSING, {
  present: { read: {} },
  invalidated: { invalidatedAt: NOW + 1 },
  readBeforeAccountChange: { view: { accountSince: NOW + 1 }, sent: [["delete", "accepted"]] },
  readBeforeBreakerClosed: { view: { breakerClosedAt: NOW + 1 } },
  searchedBeforeRead: { readAt: NOW + 1, view: { polledAt: NOW + 1, accountCheckedAt: NOW + 1 } },
  listed: { found: [{}] },
  deletedOtherListed: {
    found: [{ id: "db-0" }],
    sent: [["delete", "unknown", { id: "db-0", at: NOW - 11_000 }]],
  },
  notPolled: { view: { polledAt: NOW - 1 } },
  heldByBreaker: { view: { heldByBreaker: true } },
  deletedWhileBreakerOpen: { meta: DELETED.meta, view: { breakerOpen: true } },
  otherAccount: { status: { account: "another" } },
  accountUncheckedSinceRead: { view: { accountCheckedAt: NOW - 1 } },
  accountUncheckedBeforeRead: { readAt: NOW - 1, sent: [["delete", "accepted"]] },
  accountUncheckedSinceSearch: {
    readAt: NOW - 1,
    sent: [["delete", "accepted"]],
    view: { accountCheckedAt: NOW - 1, accountCheckTimes: [NOW - 1] },
  },
  accountCheckedLongBefore: { view: { accountCheckTimes: [NOW - MAX_ACCOUNT_CHECK_GAP_MS - 1] } },
});

refuses("a replacement", mayRecreate, MISSING, {
  reported: { spec: { onMissing: "Report" } },
  oldSearch: { view: { now: NOW + 61_000 } },
});

for (const [whose, base] of Object.entries({ live: MISSING, deleted: { ...DELETED, ...MISSING } })) {
  refuses(`the purge of a ${whose} resource's logins`, deletion.hasLeftovers, {
    ...base,
    view: UNDELETE,
    sent: [["update", "accepted"], ["purge", "unknown"], ["purge", "accepted", { id: "db-0" }]],
  }, { unconfirmed: { found: [{}] } });
}

function predecessor(fields: Partial<Database> = {}, more: Partial<Predecessor> = {}): Predecessor {
  const found = database({
    ...LOCKED,
    ...fields,
    tags: { ...LOCKED.tags, [TAG.namespaceUid]: "ours", ...fields.tags },
  });
  const { id, tags } = found;
  return {
    id,
    tags,
    database: found,
    className: "simulated",
    recovery: {},
    inAccount: true,
    hasResource: false,
    ...more,
  };
}
const among = (...predecessors: Predecessor[]): Facts => ({ view: { predecessors } });
const SECOND = { id: "db-2" };
const OTHER_CLUSTER = { tags: { [TAG.cluster]: "another" } };
const UNDELETE_OBSTACLES: Record<string, Facts> = {
  observer: OBSERVER,
  overLimit: OVER_LIMIT,
  otherVersion: { spec: { version: "15" } },
  otherEngine: { spec: { engine: "oracle" } },
};

refuses("the undelete of a predecessor", mayUndelete, {
  // A replica, another tenant's database and one that only had the Secret name do not make the choice ambiguous.
  ...among(
    predecessor(),
    predecessor({ id: "replica", original: false }),
    predecessor({ ...SECOND, ...OTHER_CLUSTER }),
    predecessor({ id: "left-in-use", tags: { [TAG.namespaceUid]: "earlier" } }, {
      recovery: { namespaceMatch: "Name" },
    }),
    predecessor({
      id: "renamed",
      tags: {
        [TAG.crName]: "another",
        [TAG.policies]: `secrets=${shortChecksum(secretName(buildResource())!)}`,
      },
    }),
  ),
  resource: { namespaceUid: "ours" },
}, {
  ...UNDELETE_OBSTACLES,
  startsEmpty: { meta: skipping("db-1") },
  oneOfTwo: among(predecessor(), predecessor(SECOND)),
  besideAnUnreadableOne: among(predecessor(), predecessor(SECOND, { database: undefined })),
  outOfReach: among(predecessor({}, { inAccount: false })),
  namesAnother: { spec: { providerId: "db-2" } },
  restores: { spec: { restoreFrom: { snapshot: "nightly" } } },
  replacesItsOwn: { status: { incarnation: 2 } },
  mayHaveCreated: { sent: [["create", "unknown", JUST_NOW]] },
  hasCreated: { found: [{ id: "db-2" }] },
});

refuses("the undelete of a recorded database", mayUndelete, { ...RECORDED, read: LOCKED }, {
  ...UNDELETE_OBSTACLES,
  ...Object.fromEntries(
    [TAG.namespace, TAG.crName, TAG.cluster, TAG.className, TAG.original].map((
      key,
    ) => [key, { read: { ...LOCKED, tags: { [key]: "another" } } }]),
  ),
});

const { [TAG.uid]: _uid, ...OWNERLESS } = database(LOCKED).tags;

Deno.test("a fresh read rules out a database that is skipped, or that no resource had", () => {
  assertEquals([
    canUndelete(contextOf({}, {}), database(LOCKED)),
    canUndelete(contextOf({}, { meta: skipping("db-1") }), database(LOCKED)),
    canUndelete(contextOf({}, {}), { ...database(LOCKED), tags: OWNERLESS }),
  ], [true, false, false]);
});

refuses("an adoption", mayAdopt, { spec: { providerId: "server/db-1" } }, {
  overLimit: OVER_LIMIT,
  hasCreated: { found: [{ id: "db-2" }] },
  closedServer: { view: { servers: [{ identity: "server", closed: "It is closed" } as ServerView] } },
});

refuses("retagging", mayRetag, {
  ...RECORDED,
  spec: { providerId: "db-1" },
  status: availableStatus({ internal: { resourceUid: "before-a-restore" } }),
  read: FOREIGN,
}, {
  laterOwner: { status: { internal: {} } },
  otherCluster: { read: { tags: { [TAG.cluster]: "another" } } },
  overLimit: OVER_LIMIT,
});

refuses("recording a database for deletion", foundOwned, {
  meta: DELETED.meta,
  status: { account: "acct" },
  found: [{}],
}, { accountUnverified: { view: { accountCheckedAt: NOW - 1 } } });

refuses("recording a database as owned", foundOwned, { found: [{}] }, { observer: OBSERVER });

const GREEN = { id: "db-2", identifier: "orders" };

refuses("following a switchover", successorOf, {
  status: availableStatus({ identifier: "shop", internal: { previousIdentifier: "orders" } }),
  read: { identifier: "shop" },
  found: [GREEN],
}, {
  otherName: { found: [{ ...GREEN, identifier: "replica" }] },
  deleting: { found: [{ ...GREEN, state: "Deleting" }] },
  retained: { found: [{ ...GREEN, tags: { [TAG.retained]: RESOURCE_UID } }] },
});

refuses("recording a successor", (ctx) => isSuccessor(ctx.object, ctx.cache.lookup!.found[0]!), {
  status: availableStatus({ identifier: "orders" }),
  found: [GREEN],
}, { foreign: { found: [{ ...GREEN, ...FOREIGN }] } });

const inheriting = (recovery: object) => ({ view: { class: { name: "simulated", recovery } } });
const WEST = { [TAG.cluster]: "west", [TAG.namespaceUid]: "earlier" };

refuses("a return from a previous cluster", (ctx) => canUndelete(ctx, databaseOf(ctx)), {
  ...RECORDED,
  ...inheriting({ previousClusters: ["west"] }),
  read: { tags: WEST },
}, {
  otherCluster: inheriting({ previousClusters: ["east"] }),
  onlyNames: inheriting({ namespaceMatch: "Name" }),
  otherNamespace: { read: { tags: { ...WEST, [TAG.namespace]: "another" } } },
  otherClass: { read: { tags: { ...WEST, [TAG.className]: "another" } } },
  copy: { read: { tags: WEST, original: false } },
  lost: { read: { tags: { ...WEST, ...lostByTag(buildDatabase().tags, "west", true) } } },
});

const source = { name: "default/source", uid: "source", providerId: "db-0", className: "simulated" };
const COPYING = {
  meta: { finalizers: [FINALIZER] },
  spec: { restoreFrom: { database: { name: "source" } } },
  status: { providerId: "db-1" },
  view: { provider: { ...provider!, fields: ["restoreFrom.database"] } },
} as const;
const USED = { status: { endpoint: "db:5432" } };

refuses("starting a copy", mayStartCopy, COPYING, { observer: OBSERVER, used: USED });

const filled = {
  kind: "Copy",
  request: "1",
  time: "",
  source,
  target: "db-1",
  attempt: 1,
  failures: 0,
} as const;

refuses("completing a copy", (ctx) => classifyTransfer(ctx) === "target.filled", {
  ...COPYING,
  status: { providerId: "db-1", transfer: { ...filled, phase: "Committing" } },
}, {
  observer: OBSERVER,
  used: USED,
  paused: { spec: { paused: true } },
  noDatabase: { status: { providerId: undefined } },
});
