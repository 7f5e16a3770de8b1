/** Moves a tenant's PostgreSQL database to the other server of its class, and updates the model. @module */
import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { siblingPrefix } from "../../../src/providers/postgres/catalog/siblings.ts";
import { advisedSql } from "../move/rig.ts";
import { ask, complete, send } from "./requests.ts";
import { endWindow, skipReplacedWindow } from "./restores.ts";
import { MAIN, NAME, type Tenant } from "./tenant.ts";

const MOVE = { kind: "Move" } as const;

/** Moves the database while `meanwhile` runs. */
export function move(tenant: Tenant, meanwhile: () => Promise<unknown>): Promise<void> {
  return expectMove(tenant, () => Promise.all([complete(tenant, MOVE), meanwhile()]));
}

/** Deletes the resource during a move, and applies it again. If that came before the switch, moves again. */
export function deleteDuringMove(tenant: Tenant, afterMs: number): Promise<void> {
  return expectMove(tenant, async (oldPort) => {
    const answer = await ask(tenant, MOVE);
    if (answer.phase === "Checked") await send(tenant, MOVE, answer.generation);
    await delay(afterMs);
    await tenant.delete();
    await tenant.apply();
    if ((await tenant.published()).get(MAIN)!.port === oldPort) await complete(tenant, MOVE);
  });
}

/** Checks that `work` moves the database. One client reconnects for each write, and another keeps its session. */
async function expectMove(tenant: Tenant, work: (oldPort: number) => Promise<unknown>): Promise<void> {
  await tenant.write(MAIN);
  const old = (await tenant.published()).get(MAIN)!;
  await dropLeftBehind(tenant);
  const server = tenant.serverOf(old);
  const leftBehind = { server, database: old.database, replaced: await tenant.replacedNames() };
  await using session = await tenant.retry(() => server.connect(old));

  let isMoving = true;
  const writers = [undefined, session].map(async (through) => {
    while (isMoving) await tenant.write(MAIN, through).then(() => delay(100));
  });
  await Promise.all([work(old.port).finally(() => isMoving = false), ...writers]);

  Object.assign(tenant, { leftBehind, replaced: [] });
  for (const [user, { port, database }] of await tenant.published()) {
    assert(port !== old.port, `the Secret of ${user} names the old server`);
    assertEquals(database, old.database);
  }
  await tenant.check();
}

/** Clears the way back with the statements that the refusals advise. */
async function dropLeftBehind(tenant: Tenant): Promise<void> {
  if (tenant.leftBehind === undefined) return;
  const { server, database, replaced } = tenant.leftBehind;
  const kept = [database, ...replaced].map((name) => `database ${name}`);
  const key = (await tenant.ns.get(NAME))!.status!.providerId!.split("/").at(-1)!;
  const renamed = `database ${siblingPrefix(key, "moved")}`; // The first refusal renames the old database.
  const remaining = async () =>
    (await server.objects()).filter((object) => kept.includes(object) || object.startsWith(renamed)).sort();
  assertEquals(await tenant.retry(remaining), kept.toSorted(), "kept on the old server");
  await tenant.retry(async () => {
    while ((await remaining()).length > 0) await server.admin(advisedSql((await ask(tenant, MOVE)).message!));
  });
  tenant.leftBehind = undefined;
}

/** Skips the window of the database that the last move left behind, if there is one, and waits for its purge. */
export async function purgeLeftBehind(tenant: Tenant): Promise<void> {
  if (tenant.leftBehind === undefined) return;
  const { server, database } = tenant.leftBehind;
  await skipReplacedWindow(tenant, server, database);
  await tenant.retry(async () => {
    await endWindow(server, database); // A new cluster extends the window once.
    assert(!(await server.objects()).includes(`record ${database}`), "the old database was not purged");
  });
  tenant.leftBehind = undefined;
}
