/**
 * The set-up of the scenarios that follow one transfer of any kind.
 *
 * @module
 */
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { databaseOf, MINUTE, provision } from "../../support/fleet.ts";
import { type Origin, originTests, prepareImport } from "../../support/origins.ts";
import { requestTransfer, restoreOf, undoOf } from "../../support/transfers/requests.ts";
import { inWorld, type World } from "../../support/world.ts";
import { FROM_SOURCE, setUp } from "./copy_rig.ts";

/** The kinds that commit on a server. `../backups/` has the others. */
export const SERVER_KINDS = ["Copy", "Restore", "Undo", "Move"] as const;
export type ServerKind = (typeof SERVER_KINDS)[number];

/** Prepares a transfer for the resource `orders`, which `begin` starts. */
export async function setUpTransfer(world: World, kind: ServerKind, origin: Origin = "created") {
  const rig = await setUp(world);
  const { transfers, jobs, copy } = rig;
  const transfer = () => world.get("orders")?.status?.transfer;
  /** Waits for a phase. The steps are short enough to see each one. */
  const reach = (phase: string) => world.until(phase, () => transfer()?.phase === phase, 15 * MINUTE, 10);
  jobs.fate = () => ["succeeds", 4_000];
  jobs.pendingMs = 1_000;
  const spec = origin === "imported" ? prepareImport(world.cloud, rig.classes) : {};
  if (kind !== "Copy") await provision(world, "orders", { connectionSecretRef: {}, ...spec });
  if (kind === "Undo") {
    requestTransfer(transfers, "orders", restoreOf(transfers, "source"));
    await reach("Complete");
  }
  // A step then lasts long enough for a change to arrive during it.
  world.cloud.configure({ latencyMs: 200 });
  const earlierCommits = transfers.oracle.commits.length;
  return {
    ...rig,
    transfer,
    reach,
    begin(): void {
      if (kind === "Copy") return void copy("orders", FROM_SOURCE);
      const intents = {
        Restore: restoreOf(transfers, "source"),
        Undo: undoOf(transfers, "orders"),
        Move: { kind: "Move" },
      } as const;
      requestTransfer(transfers, "orders", intents[kind]);
    },
    edit: (spec: Partial<ExternalDatabaseSpec>) => world.cluster.edit("default", "orders", spec),
    id: () => databaseOf(world, "orders").id,
    /** How often a transfer for `orders` has committed since the set-up. */
    commits: () => transfers.oracle.commits.slice(earlierCommits).filter((each) => each.kind === kind).length,
    /** The servers on which applications can write to `orders`. */
    writable: () =>
      transfers.storage.all()
        .filter((stored) => stored.cloud.name === "orders" && transfers.storage.acceptsWrites(stored))
        .map(({ cloud }) => transfers.servers.of(cloud.id)!.identity),
  };
}

export type TransferRig = Awaited<ReturnType<typeof setUpTransfer>>;

/** Defines a test of one kind of transfer. */
export function transferTest(
  kind: ServerKind,
  name: string,
  body: (rig: TransferRig) => Promise<void>,
  origins: readonly Origin[] = ["created"],
): void {
  originTests(
    name,
    origins,
    (origin) =>
      inWorld({ undelete: true }, async (world) => await body(await setUpTransfer(world, kind, origin))),
  );
}
