/**
 * The set-up of the scenarios with backups.
 *
 * @module
 */
import { recordedFirstId } from "../../../src/api/provider_id.ts";
import { ActorHistory } from "../../../src/actor/history/history.ts";
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { parseDuration } from "../../../src/api/duration.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { isOpen, type ScheduledKind } from "../../../src/api/transfer.ts";
import type { TransferIntent, TransferRequest } from "../../../src/api/transfer_request.ts";
import { FILES } from "../../../src/backups/layout.ts";
import { isUnanswered } from "../../../src/resource/model/transfer.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { type CrashPoint, keyOf } from "../../simulation/harness/plans/plan.ts";
import { OWN_NAMESPACE } from "../../support/accounts.ts";
import { HOUR, MINUTE } from "../../support/fleet.ts";
import { FakeClasses } from "../../support/kube/classes.ts";
import { backupsIn } from "../../support/points.ts";
import { requestTransfer } from "../../support/transfers/requests.ts";
import { SimulatedTransfers } from "../../support/transfers/transfers.ts";
import { inWorld, type World } from "../../support/world.ts";

type Settings = Partial<NonNullable<ClassSpec["backups"]>>;

/** A little more than the poll interval, in which the bucket is swept once. */
export const SWEEP = 6 * MINUTE;
/** The time in which the whole bucket is listed and swept, so that the operator sees what others have changed. */
export const LIST = HOUR + 2 * SWEEP;
export const DAY = 24 * HOUR;

/** Starts an operator whose class "gold" has these servers, and backups. Names default to `orders`. */
export function setUpBackups(world: World, initial: Settings = {}, servers = ["a", "b"]) {
  const transfers = new SimulatedTransfers(world, {
    random: seededRandom(1),
    fail: world.fail,
    servers,
  });
  const { jobs, bucket, backupOracle } = transfers;
  jobs.fate = () => ["succeeds", 2_000];
  const classes = new FakeClasses(world.clock);
  const configure = (settings: Settings, more: Partial<ClassSpec> = {}) => {
    const backups = { url: "s3://bucket/prefix", secretRef: { name: "bucket" }, ...initial, ...settings };
    backupOracle.keepMs = parseDuration(backups.monthlyAfter ?? backups.keep ?? "14d");
    classes.apply("gold", { provider: "postgres", backups, ...more }, { isDefault: true });
  };
  const setKeys = (ageIdentity: string) => classes.writeSecret(OWN_NAMESPACE, "bucket", { ageIdentity });
  configure({});
  setKeys("first");
  const createProvider = () => transfers.wrap(world.provider());
  const history = new ActorHistory(world.clock);
  const deps = {
    history,
    jobs,
    provider: undefined,
    classes: { port: classes, ownNamespace: OWN_NAMESPACE, createProvider, openBucket: bucket.open },
  };
  const start = (crashPoint?: CrashPoint) => world.start(deps, crashPoint);
  const status = (name = "orders") => world.get(name)?.status ?? {};
  const create = (name = "orders", spec: Partial<ExternalDatabaseSpec> = {}) =>
    world.cluster.create(keyOf(name).namespace, keyOf(name).name, { connectionSecretRef: {}, ...spec });
  /** Waits until the newest backup is verified, and returns its ID. */
  const verified = async (name = "orders") => {
    const newest = () =>
      backupsIn(status(name))?.findLast(({ providerId }) => providerId === recordedFirstId(world.get(name)!));
    await world.waitFor(
      () => !!newest()?.verifiedAt && !status(name).internal?.scheduledTransfer,
      2 * SWEEP,
      1_000,
    );
    return newest()!.id;
  };
  return {
    world,
    transfers,
    jobs,
    bucket,
    classes,
    process: start(),
    start,
    /** Starts an operator that watches only these namespaces. */
    startIn: (...namespaces: string[]) => world.start({ ...deps, namespaces }),
    configure,
    setKeys,
    history,
    status,
    create,
    verified,
    /** Creates a resource, and returns the ID of its first backup once that is verified. */
    createWithBackup(name = "orders", spec: Partial<ExternalDatabaseSpec> = {}): Promise<string> {
      create(name, spec);
      return verified(name);
    },
    /** Empties every database. Clients then write nothing until `emptyMs` is changed. */
    dropTables(): void {
      transfers.oracle.emptyMs = Infinity;
      for (const stored of transfers.storage.all()) {
        stored.data.rows = [];
        transfers.oracle.setBack(stored);
      }
    },
    /** Makes a request, and returns the phase in which it ends. */
    async runTransfer(intent: TransferIntent, name = "orders", change: Partial<TransferRequest> = {}) {
      requestTransfer(transfers, name, intent, change);
      await world.waitFor(
        () => !isUnanswered(world.get(name)!) && !isOpen(status(name).transfer),
        3 * SWEEP,
        1_000,
      );
      return status(name).transfer!.phase;
    },
    /** Moves the wall clock, and waits for what becomes due and for the sweep after that. */
    passTime(ms: number): Promise<void> {
      world.clock.jumpWall(ms);
      return world.run(2 * SWEEP);
    },
    /** Waits until scheduled work of this kind is in a phase. */
    reach: (kind: ScheduledKind, phase = "Filling") =>
      world.waitFor(
        () =>
          status().internal?.scheduledTransfer?.kind === kind &&
          status().internal?.scheduledTransfer?.phase === phase,
        SWEEP,
        10,
      ),
    /** Returns the key of one of a backup's files. */
    fileOf: (id: string, file: keyof typeof FILES) =>
      [...bucket.objects.keys()].find((key) => key.endsWith(`${id}/${FILES[file]}`))!,
    edit: (spec: Partial<ExternalDatabaseSpec>) => world.cluster.edit("default", "orders", spec),
    /** The IDs of the backups in the status. */
    backupsInStatus: (name = "orders") => backupsIn(status(name))?.map(({ id }) => id) ?? [],
    /** The IDs of the backups that have a manifest, oldest first. */
    backupsInBucket: () => bucket.having(FILES.manifest).map((folder) => folder.split("/").at(-1)!),
    backupsReady: () => classes.condition("gold", "BackupsReady"),
  };
}

export type BackupRig = ReturnType<typeof setUpBackups>;

/** Defines a test whose class has these settings. */
export function backupTest(name: string, settings: Settings, body: (rig: BackupRig) => Promise<void>): void {
  Deno.test(
    name,
    () =>
      inWorld(
        { undelete: true, provisionMs: 100, modifyMs: 100 },
        (world) => body(setUpBackups(world, settings)),
      ),
  );
}
