/**
 * What tenants do, and what goes wrong meanwhile.
 *
 * Most actions return without waiting for the operator, so that the next one races with it. An action waits first
 * only if its outcome would otherwise be ambiguous. Choices depend only on the seed and the model, never on timing.
 *
 * @module
 */
import { assert } from "@std/assert";
import { delay } from "@std/async";
import { ANNOTATION, IS_DEFAULT_CLASS } from "../../../src/api/constants.ts";
import { MAX_REPLACED } from "../../../src/providers/postgres/transfer/checks.ts";
import type { Kube } from "../support/kube.ts";
import type { OperatorJobs } from "../support/local_jobs.ts";
import { CLASSES, request } from "../support/namespace.ts";
import { deleteDuringMove, move, purgeLeftBehind } from "./moves.ts";
import type { Replicas } from "./replicas.ts";
import { copy, deleteCopy, restore, skipReplacedWindow } from "./restores.ts";
import type { Server } from "./servers.ts";
import { MAIN, NAME, type Tenant } from "./tenant.ts";

/** Picks one of `choices` with the run's seed, and records it in the steps that a failure prints. */
export type Pick = <const T>(choices: readonly T[]) => T;

/** Something that a tenant does. */
export interface Action {
  readonly from: readonly Tenant["state"][];
  /** What else must hold for the action to be possible. */
  readonly needs?: (tenant: Tenant) => boolean;
  /** How likely the action is, relative to the others that are possible. */
  readonly weight: number;
  run(tenant: Tenant, pick: Pick): Promise<unknown>;
}

/** Requests a rotation. A resource with chosen usernames cannot have an overlap. */
async function rotate(tenant: Tenant, overlap?: string): Promise<void> {
  await tenant.retire();
  tenant.spec.rotation = overlap && !tenant.spec.username ? { overlap } : undefined;
  await tenant.apply();
  await tenant.ns.annotate(NAME, ANNOTATION.rotatePassword, crypto.randomUUID());
}

/** Picks when to rotate during a restore or a move, if at all. */
function racingRotation(tenant: Tenant, pick: Pick): () => Promise<void> {
  const [afterMs, overlap] = [pick([undefined, 300, 1_000, 2_500]), pick([undefined, "1s"])];
  return async () => {
    if (afterMs === undefined) return;
    await delay(afterMs);
    await rotate(tenant, overlap);
  };
}

function isOnPostgres({ servers }: Tenant): boolean {
  return servers[0].engine === "postgres";
}

/** The actions of a tenant, and the states in which each is possible. */
export const ACTIONS = {
  "create": {
    from: ["absent"],
    weight: 1,
    run(tenant, pick) {
      tenant.spec.databaseName = pick([undefined, `db_${tenant.ns.name}`]);
      tenant.spec.username = pick([undefined, `db_${tenant.ns.name}`]);
      return tenant.apply();
    },
  },
  "check": { from: ["live", "deleted"], weight: 3, run: (tenant) => tenant.check() },
  "write a row": {
    from: ["live"],
    weight: 4,
    run: (tenant, pick) =>
      tenant.write(pick([...tenant.access].flatMap(([user, access]) => access === "ReadOnly" ? [] : user))),
  },
  "set a user's access": {
    from: ["live"],
    weight: 4,
    async run(tenant, pick) {
      const user = pick(["ann", "bob", "eve"]);
      const levels = [undefined, "ReadOnly", "ReadWrite", "Owner"] as const;
      const access = pick(levels.filter((level) => level !== tenant.users.get(user)));
      // The operator need not notice an edit that the next one reverts.
      await tenant.published();
      await tenant.retire([user]);
      if (access === undefined) tenant.users.delete(user);
      else tenant.users.set(user, access);
      await tenant.apply();
    },
  },
  "rotate": { from: ["live"], weight: 3, run: (tenant, pick) => rotate(tenant, pick([undefined, "1s"])) },
  "rotate, and use the old passwords during the overlap": {
    from: ["live"],
    weight: 1,
    async run(tenant) {
      if (tenant.spec.username) return await rotate(tenant);
      // An overlap that outlasts the run would extend an earlier one, so a rotation without one comes first.
      await rotate(tenant);
      const before = await tenant.published();
      await rotate(tenant, "1d");
      await tenant.published();
      for (const [user, old] of before) {
        assert(await tenant.retry(() => tenant.logsIn(old)), `${user} was locked out during the overlap`);
      }
      await rotate(tenant, "1s");
      await tenant.published();
    },
  },
  "delete a Secret": {
    from: ["live"],
    weight: 2,
    async run(tenant, pick) {
      const user = pick([...tenant.access.keys()]);
      await tenant.retry(async () => {
        await tenant.retire([user]);
        const path = `/api/v1/namespaces/${tenant.ns.name}/secrets/${NAME}-${user}`;
        assert((await request(tenant.ns.kube, "DELETE", path)).status === 200, `${user} has no Secret`);
      });
    },
  },
  "copy": { from: ["live"], needs: isOnPostgres, weight: 3, run: copy },
  "restore": {
    from: ["live"],
    needs: ({ copied, replaced }) => copied !== undefined && replaced.length < MAX_REPLACED,
    weight: 8,
    run: (tenant, pick) => restore(tenant, "copy", racingRotation(tenant, pick)),
  },
  "undo the restore": {
    from: ["live"],
    needs: ({ replaced }) => replaced.length > 0,
    weight: 4,
    run: (tenant, pick) => restore(tenant, "replaced", racingRotation(tenant, pick)),
  },
  "move": {
    from: ["live"],
    needs: isOnPostgres,
    weight: 5,
    run: (tenant, pick) => move(tenant, racingRotation(tenant, pick)),
  },
  "delete during a move, and undo that": {
    from: ["live"],
    needs: isOnPostgres,
    weight: 2,
    run: (tenant, pick) => deleteDuringMove(tenant, pick([100, 500, 1_000, 1_500, 2_500])),
  },
  "let the old database's window expire": {
    from: ["live"],
    needs: ({ leftBehind }) => leftBehind !== undefined,
    weight: 1,
    run: purgeLeftBehind,
  },
  // The default recovery window outlasts the run, so an undo never races with a purge.
  "delete": { from: ["live"], weight: 2, run: (tenant) => tenant.delete() },
  "delete the namespace": {
    from: ["live"],
    weight: 1,
    run: (tenant) => tenant.published().then(() => tenant.recreateNamespace()),
  },
  "lose the objects, and restore a cluster backup": {
    from: ["live"],
    weight: 2,
    async run(tenant, pick) {
      const [lost, withStatus] = [pick(["resource", "namespace"]), pick([false, true])];
      await tenant.published();
      const saved = (await tenant.ns.get(NAME))!;
      await (lost === "resource" ? tenant.delete() : tenant.recreateNamespace());
      await tenant.ns.applyFromBackup(saved, withStatus);
      tenant.state = "live";
      // Until the resource has its database back, it only repeats what the backup says.
      await tenant.published();
    },
  },
  "undo the deletion": { from: ["deleted"], weight: 3, run: (tenant) => tenant.apply() },
  "delete, and let the window expire": {
    from: ["live"],
    weight: 1,
    async run(tenant, pick) {
      tenant.spec.recoveryWindow = pick(["0s", "1s", "3s"]);
      // Until an undo is complete, the database keeps the window of the earlier deletion.
      const secret = (await tenant.published()).get(MAIN)!;
      const { database } = secret;
      await tenant.apply();
      await tenant.delete();
      await deleteCopy(tenant);
      // What a move has left behind goes with the database, which waits for the replaced data on both servers.
      const promisedOn = tenant.leftBehind?.replaced.length ? tenant.leftBehind.server : undefined;
      if (promisedOn) await skipReplacedWindow(tenant, promisedOn, database);
      if (promisedOn || tenant.replaced.length > 0) {
        await skipReplacedWindow(tenant, tenant.serverOf(secret), database);
      }
      await tenant.purged(database);
    },
  },
} satisfies Record<string, Action>;

/** What a fault can act on. */
export interface System {
  readonly kube: Kube;
  readonly jobs: OperatorJobs;
  readonly replicas: Replicas;
  readonly postgres: readonly [Server, Server];
  readonly mariadb: Server;
}

/** A fault is repeated until it does not throw, for example until there is a leader. */
export const FAULTS: Record<string, (system: System) => Promise<void>> = {
  "kill the leader": ({ replicas }) => replicas.stopLeader("SIGKILL"),
  "terminate the leader": ({ replicas }) => replicas.stopLeader("SIGTERM"),
  "crash the first PostgreSQL server": ({ postgres }) => postgres[0].crash(),
  "crash the second PostgreSQL server": ({ postgres }) => postgres[1].crash(),
  "crash MariaDB": ({ mariadb }) => mariadb.crash(),
  async "change the default class"({ kube }) {
    const { body } = await request(kube, "GET", `${CLASSES}/postgres`);
    const wasDefault = body.metadata.annotations?.[IS_DEFAULT_CLASS] === "true";
    for (const [name, isDefault] of [["postgres", !wasDefault], ["mariadb", wasDefault]]) {
      const annotations = { [IS_DEFAULT_CLASS]: `${isDefault}` };
      await request(kube, "PATCH", `${CLASSES}/${name}`, { metadata: { annotations } });
    }
  },
};
