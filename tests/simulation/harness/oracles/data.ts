/**
 * Follows the data through transfers. Clients write a numbered row to every database that lets them, before and after
 * each step of a transfer, so no opening is too short for them.
 *
 * - `lost-rows`: a database that accepts writes has every acknowledged row, unless a confirmed restore replaced it.
 * - `one-writer`: at most one side of a move accepts writes, and in the end one does. If a server's backup brings back an
 *   old database, that is locked in the end, but never while it is the only one.
 * - `commit-once`: a request commits at most once, and never if it was aborted or reported as failed or canceled.
 * - `last-copy`: replaced data and a move's old database stay for their window, and while the live database is lost,
 *   unreachable or recreated. After a deletion, they stay until that database is purged.
 * - `start-empty`: a new resource gets no empty database while an old one has the last data of its name.
 * - `incomplete-copy`: incomplete data is never committed or published.
 * - `copy-access`: another namespace's database is read only with a grant.
 *
 * @module
 */
import { isPending, summarizeSecret } from "../../../../src/actor/connection_secret/secret.ts";
import { ANNOTATION, TAG } from "../../../../src/api/constants.ts";
import { isImportId } from "../../../../src/api/provider_id.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import { isOpen, requestIdOf } from "../../../../src/api/transfer.ts";
import { parseTransferRequest } from "../../../../src/api/transfer_request.ts";
import type { ReplacedDatabase, TransferRef } from "../../../../src/providers/provider.ts";
import type { Change } from "../../../support/kube/store.ts";
import {
  type Data,
  isInService,
  isUp,
  leftOf,
  SOURCE_BYTES,
  type Storage,
  type Stored,
} from "../../../support/transfers/storage.ts";
import type { Servers } from "../../../support/transfers/servers.ts";
import type { Coverage } from "../coverage.ts";
import type { Observed } from "./observed.ts";
import { names } from "./skips.ts";

/** Returns what the IDs of a database have in common before and after its moves. */
const nameOf = (id: string) => id.slice(id.indexOf("/") + 1);

const generationOf = ({ ledger }: Stored) => ledger?.generation ?? 0;

function isSameName({ metadata }: ExternalDatabase, { cloud: { tags } }: Stored): boolean {
  return tags[TAG.namespace] === metadata.namespace && tags[TAG.crName] === metadata.name;
}

export class DataOracle {
  /** How long clients leave a new database empty, in milliseconds. */
  emptyMs = 0;
  /** The namespaces that a class lets copy the databases of others. */
  readonly granted = new Set<string>();
  /** The transfers that have committed, in order. */
  readonly commits: TransferRef[] = [];
  /** The IDs of the databases that a fault has ever replaced with an earlier or an empty one. */
  readonly everSetBack = new Set<string>();
  /** The rows that each database must have, by {@linkcode nameOf}. */
  readonly #acknowledged = new Map<string, number[]>();
  readonly #confirmed = new Set<string>();
  /** The requests that must never commit. */
  readonly #ended = new Set<string>();
  /** The requests whose commit a server's backup may have undone. */
  readonly #forgotten = new Set<string>();
  /** The databases that have lost rows to a fault since their last write, by {@linkcode nameOf}. */
  readonly #setBack = new Set<string>();
  /** The old databases that a server's backup has put into service again, or that a recovery has replaced. No client finds them. */
  readonly #revived = new Set<Stored>();
  /** When clients first found each database, by {@linkcode nameOf}. */
  readonly #foundAt = new Map<string, number>();
  #rows = 0;

  constructor(
    private readonly world: Observed,
    private readonly storage: Storage,
    private readonly servers: Servers,
    private readonly fail: (oracle: string, what: string) => void,
    private readonly coverage?: Coverage,
  ) {
    world.store.listen((change) => this.#onResource(change));
    world.kube.secrets.listen(({ type, object, before, by }) => {
      if (type === "DELETED" || by === "user" || isPending(object)) return;
      const { providerId = "" } = summarizeSecret(object);
      if (before !== undefined && summarizeSecret(before).providerId === providerId) return;
      if (storage.find(providerId)?.copy === undefined) return;
      fail("incomplete-copy", `Secret ${object.metadata.name} was published for ${providerId}`);
    });
  }

  /** Lets the clients write, and checks each database that accepts their rows. */
  write(): void {
    const open = this.storage.all().filter((each) =>
      this.storage.acceptsWrites(each) && !this.#revived.has(each)
    );
    for (const [name, sides] of Map.groupBy(open, ({ cloud }) => nameOf(cloud.id))) {
      if (sides.length > 1) {
        return this.fail("one-writer", `${sides.map(({ cloud }) => cloud.id).join(" and ")} accept writes`);
      }
      const { cloud, data: { rows } } = sides[0]!;
      if (this.#setBack.delete(name)) this.#acknowledged.set(name, [...rows]);
      const acknowledged = this.#acknowledged.get(name) ?? [];
      const lost = acknowledged.find((row, index) => rows[index] !== row);
      if (lost !== undefined) return this.fail("lost-rows", `${cloud.id} lacks the acknowledged row ${lost}`);
      const now = this.world.clock.monotonic();
      if (!this.#foundAt.has(name)) this.#foundAt.set(name, now);
      if (rows.length === 0 && now < this.#foundAt.get(name)! + this.emptyMs) continue;
      rows.push(++this.#rows);
      acknowledged.push(this.#rows);
      this.#acknowledged.set(name, acknowledged);
    }
  }

  /** Notes that a fault has replaced a database or its record with an earlier or an empty one. */
  setBack(stored: Stored): void {
    const { id } = stored.cloud;
    this.everSetBack.add(id);
    const isSuperseded = this.#sidesOf(id).some((each) =>
      each.ledger?.completedMoves?.some(({ from }) => from === id) &&
      generationOf(each) >= generationOf(stored)
    );
    if (isSuperseded) this.#revived.add(stored);
    else this.#setBack.add(nameOf(id));
    // A server cannot refuse a request that it has forgotten.
    const isForgotten = ({ target, source, kind }: TransferRef) =>
      (kind === "Move" ? source.id : target) === id;
    for (const { request } of this.commits.filter(isForgotten)) this.#forgotten.add(request);
  }

  /** Notes that a recovery has replaced a database. */
  superseded(old: Stored): void {
    this.#revived.add(old);
    this.world.sidelined.add(old.cloud.id);
  }

  /** Returns whether another database has replaced this one, which has not been locked for that. */
  isSuperseded(stored: Stored): boolean {
    return this.#revived.has(stored);
  }

  /** Lists the old databases that are still open, although their resource is in sync with the new one. */
  stillOpen(): string[] {
    return [...this.#revived].flatMap((old) => {
      const live = this.#liveSideOf(old);
      const { spec, status } = this.world.store.all().find(({ status }) =>
        status?.providerId === live?.cloud.id
      ) ?? {};
      const isReady = status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True");
      if (!live || !isReady || spec?.paused || spec?.managementPolicy === "ObserveOnly") return [];
      // An administrator can grant an old database that has forgotten its move. The operator then only warns.
      if (
        this.world.store.all().some(({ status }) => status?.adopted && status.providerId === old.cloud.id)
      ) return [];
      const isReachable = this.storage.acceptsWrites(old) && !this.servers.isGone(old.cloud.id);
      return isReachable ? `${old.cloud.id} is open beside ${live.cloud.id}` : [];
    });
  }

  /** Lists the databases that a move keeps closed, although their resource exists and nobody has dropped a side. */
  closed(): string[] {
    const { storage, world } = this;
    return storage.all().flatMap((old) => {
      const { cloud: { id, tags }, ledger } = old;
      if (
        this.#revived.has(old) || ledger?.move === undefined ||
        !["stopped", "switched"].includes(ledger.move.stage)
      ) return [];
      const live = storage.find(ledger.move.stage === "stopped" ? id : ledger.move.to);
      if (!live || !storage.exists(live) || !isUp(live.cloud) || !world.store.byUid(tags[TAG.uid] ?? "")) {
        return [];
      }
      return storage.acceptsWrites(live) ? [] : `neither ${id} nor ${ledger.move.to} accepts writes`;
    });
  }

  /** Lists the replaced data that is due within ten minutes, and whose resource is in sync and lets it go. */
  unpurged(): string[] {
    return this.world.store.all().flatMap(({ spec, status }) => {
      const stored = this.storage.find(status?.providerId ?? "");
      const isInSync = status?.conditions?.every((each) =>
        each.type === "BackedUp" || each.status === "True"
      );
      const isKept = status?.policies?.deletionPolicy !== "Delete" || spec.deletionProtection;
      if (stored === undefined || !isInSync || isKept || stored.ledger?.recreatedAt) return [];
      return this.storage.replacedOf(stored)
        .filter(({ ageSeconds, windowSeconds = Infinity }) => ageSeconds + 600 > windowSeconds)
        .map(({ name }) => `${name} of ${stored.cloud.id} is not purged`);
    });
  }

  reading({ owner, source }: TransferRef): void {
    const [from, to] = [source.owner, owner].map((uid) => this.world.store.byUid(uid)?.metadata);
    if (from && to && from.namespace !== to.namespace && !this.granted.has(to.namespace)) {
      this.fail(
        "copy-access",
        `${to.namespace}/${to.name} reads ${source.id} of namespace ${from.namespace}`,
      );
    }
  }

  /** Checks a commit, which has made `data` the live data. */
  committed(transfer: TransferRef, data: Data | undefined): void {
    const { kind, request, target } = transfer;
    this.coverage?.add("transfers", `${kind} committed`);
    if (kind === "Move" && isImportId(target)) {
      const isBack = this.commits.some(({ kind, source }) => kind === "Move" && source.id === target);
      this.coverage?.add("transfers", isBack ? "import moved back" : "import moved");
    }
    if (this.#hasCommitted(request)) this.fail("commit-once", `the ${kind} of ${target} committed twice`);
    if (this.#ended.has(request)) {
      this.fail("commit-once", `the ${kind} of ${target} committed after it had ended`);
    }
    this.commits.push(transfer);
    // A move must arrive with every row, which `write` checks as soon as its target opens.
    if (kind === "Move" || data === undefined) return;
    if (data.bytes !== SOURCE_BYTES) this.fail("incomplete-copy", `${target} got incomplete data`);
    if (kind === "Copy" || this.#confirmed.has(request)) {
      this.#acknowledged.set(nameOf(target), [...data.rows]);
    }
  }

  /** Notes a cluster restore. Only the status records that a copy has failed, so that can make it try again. */
  clusterRestored(): void {
    for (const { status: { transfer } = {} } of this.world.store.all()) {
      if (transfer?.kind === "Copy" && isOpen(transfer)) this.#ended.delete(transfer.request);
    }
  }

  aborted(request: string): void {
    this.#ended.add(request);
  }

  /** Checks the operator's request to purge replaced data, which the server would refuse if it were early. */
  purgingReplaced(
    id: string,
    { name, ageSeconds, windowSeconds = Infinity, replacedAt }: ReplacedDatabase,
  ): void {
    this.coverage?.add("transfers", "replaced data purged");
    if (ageSeconds < windowSeconds) this.fail("last-copy", `${name} of ${id} is purged within its window`);
    const { recreatedAt = "" } = this.storage.read(id).ledger ?? {};
    const wasRecreated = recreatedAt >= replacedAt &&
      this.isNoticed(this.world.clock.now() - Date.parse(recreatedAt));
    if (wasRecreated || this.isLost(id)) {
      this.fail("last-copy", `${name} of ${id} is purged, although that is lost`);
    }
  }

  /** Checks the operator's request to purge a database at the end of its own window. */
  purging(id: string): void {
    this.#requireCreated(id);
    const old = this.storage.find(id);
    if (old?.ledger?.move?.stage !== "retired" || !this.storage.exists(old)) return;
    this.coverage?.add("transfers", "old database purged");
    const live = this.#liveSideOf(old);
    const problem = live === undefined ? this.#whoWants(old) : this.#doubtAbout(live, old);
    if (problem !== undefined) this.fail("last-copy", `${id} is purged, although ${problem}`);
  }

  /** Checks the operator's request to drop an old database together with its successor. */
  erasing(old: Stored): void {
    this.#requireCreated(old.cloud.id);
    this.coverage?.add("transfers", "old database erased");
    const { id, purgeAt = Infinity } = this.#liveSideOf(old)?.cloud ?? {};
    if (id === undefined || purgeAt <= this.world.clock.now()) return;
    const user = this.world.store.all().find(({ status }) => status?.providerId === id);
    if (user?.metadata.deletionTimestamp !== undefined) return;
    this.fail("last-copy", `${old.cloud.id} is erased, although ${id} is not`);
  }

  /** Checks the operator's request to lock an old database that is open again. */
  retiring(old: Stored): void {
    this.coverage?.add("transfers", "old database locked again");
    const next = this.#sidesOf(old.cloud.id).filter((each) => each !== old);
    if (
      next.some(({ cloud }) => !this.isLost(cloud.id)) &&
      (this.#revived.delete(old) || old.ledger?.move?.switched)
    ) {
      return;
    }
    this.fail("one-writer", `${old.cloud.id} is locked, although no other database has taken its place`);
  }

  /** Checks the operator's request to create a database for the resource with this UID. */
  creating(uid: string): void {
    const object = this.world.store.byUid(uid);
    const old = object && this.storage.all().find((each) => this.isWaitedFor(each, object));
    if (old === undefined || !this.isLost(old.ledger!.move!.to)) return;
    this.fail("start-empty", `${object!.metadata.name} starts empty beside ${old.cloud.id}`);
  }

  /** Returns whether a new resource must wait, because only this old database has the data of its name. */
  isWaitedFor(old: Stored, object: ExternalDatabase): boolean {
    const { metadata, spec, status } = object;
    const isNew = status?.providerId === undefined && metadata.uid !== old.cloud.tags[TAG.uid];
    if (!isNew || names(object, old.cloud.id) || spec.providerId !== undefined) return false;
    const isLast = leftOf(old) !== undefined && this.storage.exists(old) &&
      this.#liveSideOf(old) === undefined;
    return isLast && isSameName(object, old);
  }

  /** Returns whether a move's old database may outlast its window, because of its successor or as an import. */
  mayStay(id: string): boolean {
    if (this.world.database(id)?.tags[TAG.dropReported] !== undefined) return isImportId(id);
    const old = this.storage.find(id);
    if (old === undefined || leftOf(old) === undefined) return false;
    const live = this.#liveSideOf(old);
    if (live === undefined) {
      // The database that replaced the lost one can still be undeleted, together with its restore points.
      const hasSuccessor = this.storage.all().some((each) =>
        this.storage.exists(each) && !leftOf(each) && each.cloud.name === old.cloud.name
      );
      return hasSuccessor ||
        this.world.store.all().some((object) => isSameName(object, old) || this.#wants(object, old));
    }
    const { tags } = live.cloud;
    return !isInService(live) || tags[TAG.retained] !== undefined || live.ledger?.recreatedAt !== undefined;
  }

  /** Returns whether a database has been gone for so long that the operator must know. */
  isLost(id: string): boolean {
    if (this.world.database(id) !== undefined) return false;
    const lostAt = this.world.cloud.ledger.effects({ kind: "gone" }).findLast((each) => each.id === id)?.at;
    return this.isNoticed(this.world.clock.monotonic() - (lostAt ?? 0));
  }

  /** The operator learns of a change from its polls. */
  isNoticed(ageMs: number): boolean {
    return ageMs >= 2 * this.world.plan.pollMs + 70_000;
  }

  #requireCreated(id: string): void {
    if (isImportId(id) && this.world.database(id)) this.fail("last-copy", `the import ${id} is dropped`);
  }

  #sidesOf(id: string): Stored[] {
    return this.storage.all().filter(({ cloud }) => nameOf(cloud.id) === nameOf(id));
  }

  /** Returns the existing database that has taken an old one's place, after any number of moves. */
  #liveSideOf(old: Stored): Stored | undefined {
    return this.#sidesOf(old.cloud.id).find((each) =>
      each !== old && this.storage.exists(each) && !leftOf(each) && !this.isSuperseded(each) &&
      generationOf(each) >= generationOf(old)
    );
  }

  #wants(object: ExternalDatabase, old: Stored): boolean {
    const { metadata, status } = object;
    const hadIt = metadata.uid === old.cloud.tags[TAG.uid] ||
      nameOf(status?.providerId ?? "") === nameOf(old.cloud.id);
    return hadIt || this.isWaitedFor(old, object);
  }

  /** Says which resource needs an old database whose successor is lost. */
  #whoWants(old: Stored): string | undefined {
    const { to } = old.ledger!.move!;
    const user = this.world.store.all().find((each) =>
      !each.metadata.deletionTimestamp && this.#wants(each, old)
    );
    return user && this.isLost(to) ? `${to} is lost, and ${user.metadata.name} needs its data` : undefined;
  }

  /** Says why a successor does not make the old database needless. */
  #doubtAbout({ cloud: { id }, ledger }: Stored, old: Stored): string | undefined {
    const { downSince } = this.servers.of(id) ?? {};
    const { clock, cloud } = this.world;
    if (downSince !== undefined && this.isNoticed(clock.monotonic() - downSince)) {
      return `${id} is unreachable`;
    }
    if ((ledger?.recreatedAt ?? "") >= leftOf(old)!.time) return `${id} was recreated`;
    const lock = cloud.ledger.effects({ kind: "lock" }).findLast((each) => each.id === id);
    const isDeleted = cloud.get(id)?.state === "Locked" && lock &&
      this.isNoticed(clock.monotonic() - lock.at);
    return isDeleted ? `${id} can still be undeleted` : undefined;
  }

  /** Checks the removal of a move's unopened target. */
  discarding(target: Stored): void {
    const { cloud, copy } = target;
    // A recovery has reopened the old database, which has the same rows.
    const old = this.storage.find(copy?.move?.from ?? "");
    if (old && generationOf(old) > generationOf(target)) return;
    if (
      !this.commits.some(({ request, attempt }) =>
        request === copy?.move?.request && attempt === copy.attempt
      )
    ) return;
    this.fail("last-copy", `${cloud.id} is discarded, although its move has committed`);
  }

  #hasCommitted(request: string | undefined): boolean {
    return !this.#forgotten.has(request ?? "") && this.commits.some((each) => each.request === request);
  }

  #onResource({ object: { metadata, status }, before, by }: Change): void {
    const annotation = metadata.annotations?.[ANNOTATION.transfer];
    if (parseTransferRequest(annotation)?.generation !== undefined) {
      this.#confirmed.add(requestIdOf(annotation!));
    }
    const transfer = status?.transfer;
    if (by === "user" || transfer === undefined || transfer.phase === before?.status?.transfer?.phase) return;
    this.coverage?.add("transfers", `${transfer.kind} ${transfer.phase}`);
    if (transfer.phase === "Complete" && transfer.source.backup) {
      this.coverage?.add("transfers", "backup restored");
    }
    if (transfer.phase !== "Failed" && transfer.phase !== "Canceled") return;
    const { kind, phase, request } = transfer;
    const decidingDatabase = this.storage.find(
      kind === "Move" ? transfer.source.providerId : transfer.target,
    );
    // The record knows only the last request, and an abandoned resource does not wait for its server.
    const isKnown = kind === "Copy"
      ? decidingDatabase !== undefined
      : decidingDatabase?.ledger?.last.request === request;
    if (
      !isKnown || this.servers.isGone(decidingDatabase!.cloud.id) ||
      metadata.annotations?.[ANNOTATION.abandon] === metadata.uid
    ) return;
    this.#ended.add(request);
    if (this.#hasCommitted(request)) {
      this.fail("commit-once", `the ${kind} of ${metadata.name} committed, but is ${phase}`);
    }
  }
}
