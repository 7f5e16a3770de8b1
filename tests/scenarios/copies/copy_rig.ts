/**
 * The set-up of the scenarios that copy a database.
 *
 * @module
 */
import { assert } from "@std/assert";
import type { ExternalDatabaseSpec, ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import type { AcceptedTransfer } from "../../../src/api/transfer.ts";
import { noBuckets } from "../../../src/backups/open_bucket.ts";
import type { OperatorDeps } from "../../../src/controller/deps.ts";
import type { ClassRequest } from "../../../src/providers/definition.ts";
import type { CallOptions, Database, DatabaseProvider } from "../../../src/providers/provider.ts";
import { seededRandom } from "../../../src/util/random.ts";
import type { CrashPoint } from "../../simulation/harness/plans/plan.ts";
import { GOLD, OWN_NAMESPACE } from "../../support/accounts.ts";
import { provision } from "../../support/fleet.ts";
import { FakeClasses } from "../../support/kube/classes.ts";
import { withFields } from "../../support/overlay.ts";
import { SimulatedTransfers } from "../../support/transfers/transfers.ts";
import { type World } from "../../support/world.ts";

export const FROM_SOURCE = { restoreFrom: { database: { name: "source", namespace: "default" } } };

/** Returns the transfer in a status, which must have been accepted. */
export function accepted({ transfer }: ExternalDatabaseStatus = {}): AcceptedTransfer {
  assert(
    transfer !== undefined && "attempt" in transfer,
    `No transfer was accepted: ${JSON.stringify(transfer)}`,
  );
  return transfer;
}

/** Starts an operator with the servers `a` and `b`, and provisions the source on `a`. */
export async function setUp(world: World) {
  const transfers = new SimulatedTransfers(world, {
    random: seededRandom(1),
    fail: world.fail,
    servers: ["a", "b"],
  });
  const { jobs } = transfers;
  const classes = new FakeClasses(world.clock);
  classes.apply("gold", GOLD, { isDefault: true });
  const fields = new Map<string, Partial<Database>>();
  /** A class's parameters can override the provider's `name` and `account`, and say that the servers rebuild records. */
  const createProvider = (
    { parameters: { name = "simulated", account, rebuilds } }: ClassRequest,
  ): DatabaseProvider => {
    const inner = withFields(transfers.wrap(world.provider()), fields);
    const rebuilding = () =>
      transfers.servers.all.map(({ status }) => ({ ...status, rebuildsRecords: true }));
    const info = async (call: CallOptions) => ({
      ...await inner.info(call),
      ...(account !== undefined && { account: String(account) }),
      ...(rebuilds !== undefined && { servers: rebuilding() }),
    });
    return { ...inner, name: String(name), info };
  };
  const deps = {
    provider: undefined,
    classes: { port: classes, ownNamespace: OWN_NAMESPACE, openBucket: noBuckets, createProvider },
  };
  const start = (crashPoint?: CrashPoint, runner: Pick<OperatorDeps, "jobs"> = { jobs }) =>
    world.start({ ...deps, ...runner }, crashPoint);
  const process = start();
  await provision(world, "source");
  const copy = (name = "copy", spec: Partial<ExternalDatabaseSpec> = {}, namespace = "default") =>
    world.cluster.create(namespace, name, { connectionSecretRef: {}, ...FROM_SOURCE, ...spec });
  const untilRunning = () => world.waitFor(() => world.get("copy")?.status?.transfer?.phase === "Filling");
  return { world, transfers, jobs, classes, fields, start, process, copy, untilRunning };
}
