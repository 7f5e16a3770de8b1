/**
 * Judges what the operator does about lost servers. `one-writer` in `data.ts` has a returning database locked.
 *
 * - `await-recovery`: no empty database is created while a lost server has one with that name and with backups.
 * - `recover-asked`: a recovery commits only for a confirmed request.
 * - `recover-once`: a recovery never commits while a listed server has the database.
 * - `recovered-rows`: a recovered database has the rows of the restore point that the request names.
 * - `returned-kept`: the database that a recovery has replaced is purged only together with the recovered one.
 *
 * @module
 */
import { ANNOTATION, TAG } from "../../../../src/api/constants.ts";
import { backupIdOf } from "../../../../src/api/point_names.ts";
import { requestIdOf } from "../../../../src/api/transfer.ts";
import { parseTransferRequest, type TransferRequest } from "../../../../src/api/transfer_request.ts";
import { FILES } from "../../../../src/backups/layout.ts";
import type { TransferRef } from "../../../../src/providers/provider.ts";
import { leftBehindIn } from "../../../support/points.ts";
import type { Backend } from "../../../support/transfers/backend.ts";
import {
  type Data,
  isOneDatabase,
  leftOf,
  pointIn,
  type Stored,
} from "../../../support/transfers/storage.ts";
import type { Coverage } from "../coverage.ts";
import { SkipHistory } from "./skips.ts";

export class LossOracle {
  /** Without its bucket, a class cannot know of backups. */
  hasBucket = true;
  /** For each confirmed recovery, the rows that its point had at that time. */
  readonly #requested = new Map<string, readonly number[]>();
  /** The databases that recoveries have replaced. */
  readonly #replaced = new Set<Stored>();
  readonly #skips = new SkipHistory();

  constructor(
    private readonly backend: Omit<Backend, "lossOracle">,
    private readonly fail: (oracle: string, what: string) => void,
    private readonly coverage?: Coverage,
  ) {
    backend.world.store.listen(({ object, by }) => {
      const { metadata } = object;
      this.#skips.add(object);
      const annotation = by === "user" ? metadata.annotations?.[ANNOTATION.transfer] : undefined;
      const request = parseTransferRequest(annotation);
      if (request?.kind !== "Recovery" || request.generation === undefined) return;
      const id = requestIdOf(annotation!);
      if (!this.#requested.has(id)) this.#requested.set(id, [...this.#pointOf(request)?.rows ?? []]);
    });
  }

  /** Checks the operator's request to create a database for the resource with this UID. */
  creating(uid: string): void {
    const { world, storage, servers, backupOracle } = this.backend;
    const object = world.store.byUid(uid);
    if (object === undefined || !this.hasBucket) return;
    const { metadata } = object;
    const lost = storage.all().find(({ cloud: { id, tags } }) =>
      servers.isGone(id) && tags[TAG.namespace] === metadata.namespace &&
      tags[TAG.crName] === metadata.name &&
      backupOracle.unended(id) !== undefined && !this.#skips.allowsCreate(object, id)
    );
    if (lost) this.fail("await-recovery", `${metadata.name} starts empty, but ${lost.cloud.id} has backups`);
  }

  /** Checks the commit of a recovery. */
  recovered({ request, target, source, owner }: TransferRef, stored: Stored): void {
    const { world, servers, oracle } = this.backend;
    if (source.replaced !== undefined) this.coverage?.add("transfers", "old database reopened");
    if (!world.store.byUid(owner)?.status?.providerId) {
      this.coverage?.add("transfers", "new resource recovered");
    }
    const rows = this.#requested.get(request);
    if (rows === undefined) this.fail("recover-asked", `${target} is recovered without a confirmed request`);
    const missing = rows?.find((row, index) => stored.data.rows[index] !== row);
    if (missing !== undefined) this.fail("recovered-rows", `${target} lacks the row ${missing} of its point`);
    this.#replaced.delete(stored);
    for (const other of this.#otherSides(stored)) {
      const { id } = other.cloud;
      const { returnedAt } = servers.of(id)!;
      if (!servers.isGone(id) && oracle.isNoticed(world.clock.monotonic() - returnedAt)) {
        this.fail("recover-once", `${target} is recovered beside ${id}`);
      }
      this.#replaced.add(other);
      oracle.superseded(other);
    }
  }

  /** Checks the operator's request to purge a database at the end of its own window. */
  purging(id: string): void {
    const old = this.backend.storage.find(id);
    if (old === undefined || !this.#replaced.has(old)) return;
    const successor = this.#otherSides(old).find((each) => !this.#replaced.has(each));
    if (successor) this.fail("returned-kept", `${id} is purged before ${successor.cloud.id}`);
  }

  /** Returns the same database on other servers, unless a move has left it behind or has not opened it. */
  #otherSides(stored: Stored): Stored[] {
    const { storage } = this.backend;
    return storage.all().filter((each) =>
      each !== stored && isOneDatabase(each.cloud.id, stored.cloud.id) && storage.exists(each) &&
      !leftOf(each) && !each.copy
    );
  }

  #pointOf(request: TransferRequest & { kind: "Recovery" }): Data | undefined {
    const { world: { store }, storage, bucket } = this.backend;
    if ("copy" in request) return storage.find(store.byUid(request.copy.uid)?.status?.providerId ?? "")?.data;
    const backup = backupIdOf(request.point);
    if (backup === undefined) {
      const point = leftBehindIn(store.byUid(request.uid)?.status)?.find(({ name }) =>
        name === request.point
      );
      const old = storage.find(point?.providerId ?? "");
      return old && pointIn(old, request.point);
    }
    const folder = bucket.having(FILES.dump).find((each) => each.endsWith(backup));
    return (bucket.objects.get(`${folder}/${FILES.dump}`)?.value as { data?: Data } | undefined)?.data;
  }
}
