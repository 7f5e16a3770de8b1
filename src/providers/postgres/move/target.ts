/**
 * The target of a move: a database on another server, with the same key and therefore the same names of roles.
 *
 * Until it is opened, the new database is an incomplete copy whose record names the old server. The rest of the
 * operator therefore takes it for a clone, and leaves it alone.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { isLeftBehind, movedTo, type Target, type TemporaryLogin, type TransferRef } from "../../provider.ts";
import { enabledIn } from "../../sql/logins.ts";
import { loginName } from "../../sql/names.ts";
import { askToRun } from "../../sql/servers.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { keyOf, NAME_IN_USE, usernameOf } from "../catalog/rows.ts";
import { allSiblings } from "../catalog/siblings.ts";
import { raiseStamp, STEP } from "../catalog/stamp.ts";
import { dropLogin } from "../dump/access.ts";
import { copyProgram } from "../dump/program.ts";
import { setSettings } from "../dump/settings.ts";
import { readExtensions } from "../lifecycle/extensions.ts";
import { destroy } from "../lifecycle/remove.ts";
import type { DatabaseRecord } from "../record.ts";
import { completed } from "../transfer/completion.ts";
import { accept, generationOf, outcomeOf } from "../transfer/request.ts";
import { makeStaging } from "../transfer/staging.ts";
import { hasRecord, type Recorded, sizeOf, type Step, type Steps } from "../transfer/step.ts";
import { admit, FILLER } from "../transfer/temporary_login.ts";
import { identifier, reopenDatabase, retireRole, saveRecord, setPassword } from "../statements.ts";
import { force } from "../users/access.ts";
import { regainRoles } from "../users/altered_users.ts";
import { admitRoles } from "../connect_roles.ts";
import { copyLoginName, creatorGrants, isNameInUse, ownerLogins, ownRoles } from "../users/users.ts";
import { visit } from "../users/visit.ts";
import { cannotMove } from "./errors.ts";
import { applyGlobals, createRoles, lostGlobals } from "./globals.ts";
import { giveUpName, release } from "./old_database.ts";
import { abort, type Blueprint, type OpenedBlueprint, switchOver } from "./source.ts";

/** How many earlier servers a record remembers, in case one of them is restored from a backup. */
const MAX_ARRIVALS = 8;

/** A target that no application has used. */
interface Unopened extends Recorded {
  readonly record: DatabaseRecord & { readonly copy: Copy & { readonly move: NonNullable<Copy["move"]> } };
}

type Copy = NonNullable<DatabaseRecord["copy"]>;

/** Returns the target of a move. Whether it may commit is recorded on the old server. */
export function moveTarget(
  { read, change }: Steps,
  transfer: TransferRef,
): Target<Blueprint, OpenedBlueprint> {
  const { source: { id: oldId }, target: newId } = transfer;
  return {
    check: (source, options) =>
      change(newId, options, (step) => check(step, { ...transfer, attempt: 0 }, source)),
    accept: (generation, options) => change(oldId, options, (step) => accept(step, transfer, generation)),
    prepare: (source, login, options) =>
      change(newId, options, (step) => prepare(step, transfer, login, source)),
    size: (options) => read(newId, options, (step) => sizeOf(step, [step.id.name])),
    async commit(_, options) {
      const address = await change(newId, options, async (step) => {
        await complete(step, transfer);
        return step.server.label;
      });
      await change(oldId, options, (step) => switchOver(step, transfer, address));
    },
    abort: (mayRetry, options) => change(oldId, options, (step) => abort(step, transfer, mayRetry)),
    // The new database opens before the old one is released, so that a resource without a status always finds one.
    async finish(windowSeconds, options) {
      const old = await read(oldId, options, (step) => step.readRecord());
      if (movedTo(old.database) !== newId) throw cannotMove("The old server has no record of the switch.");
      if (isLeftBehind(old.database)) return;
      await change(newId, options, (step) => open(step, old));
      await change(oldId, options, (step) => release(step, windowSeconds));
    },
    async discard(options) {
      const target = await read(newId, options, (step) => readUnopened(step, transfer));
      if (target === undefined) return;
      const isTrial = target.record.copy.attempt === 0;
      if (!isTrial && !isAbandoned(target, await read(oldId, options, (step) => step.readAny()), transfer)) {
        return;
      }
      await change(
        newId,
        options,
        (step) => discard(step, { ...transfer, attempt: target.record.copy.attempt }),
      );
    },
  };
}

/**
 * Returns whether the old server's record proves that the target never becomes live. Without that record, or with
 * one from before the move, the target may be the only database that has the latest data.
 */
function isAbandoned({ record }: Unopened, old: CatalogEntry | undefined, transfer: TransferRef): boolean {
  if (!hasRecord(old) || !old.exists || old.record.transfers === undefined) return false;
  const { last, move, generation } = old.record.transfers;
  if (last.request !== transfer.request) return generation > generationOf(record);
  const outcome = outcomeOf(old.record, transfer);
  if (outcome !== "open") return outcome === "aborted";
  return last.attempt > record.copy.attempt ||
    (last.attempt === record.copy.attempt && move?.digest === undefined);
}

/** Only making the database shows what the server accepts. */
async function check(step: Step, transfer: TransferRef, source: Blueprint) {
  try {
    const { found, notices } = await makeEmpty(step, transfer, source);
    await step.session.mutate(setSettings(found, found.record.copy?.settings));
    return { generation: generationOf(source.record), notices };
  } finally {
    await discard(step, transfer);
  }
}

async function prepare(step: Step, transfer: TransferRef, login: TemporaryLogin, source: OpenedBlueprint) {
  const { found, plan, notices } = await makeEmpty(step, transfer, source);
  const [record, grants] = admitRoles(found, found.record, found.row.connect_roles);
  const save = saveRecord(found, { ...record, instance: found.row.instance! });
  const target = await admit(step, found, FILLER, login, ...grants, save);
  const { connection, mayStart } = source;
  return {
    program: copyProgram({ ...plan, source: connection, target, mayStart }, step.server.parameters.copyImage),
    notices,
  };
}

async function makeEmpty(step: Step, transfer: TransferRef, source: Blueprint) {
  const { server, session, id, readRecord } = step;
  await clearNames(step, transfer, source);
  const names = { key: keyOf(id), name: id.name, owner: source.owner };
  const roles = createRoles(source.globals, names.key, server.info!.version.major);
  await session.mutate([...roles, saveRecord(names, firstRecord(step, transfer, source))].join("; "));
  const { notices, ...plan } = await makeStaging(step, await readRecord(), id.name, source, source.locale);
  requireAllRows(source, plan.skip);
  await session.mutate(reopenDatabase(id.name, source.owner, null));
  const found = await readRecord();
  await applyGlobals(session, found, source.globals);
  const lost = await lostGlobals(session, found, source.globals);
  return { found, plan, notices: [...source.notices, ...notices, ...lost] };
}

/** Returns the old record, without what is true only of the old server. Replaced data stays there. */
function firstRecord(
  { server }: Step,
  { source, request, attempt }: TransferRef,
  { record, settings }: Blueprint,
): DatabaseRecord {
  const { transfers } = record;
  return {
    ...record,
    address: server.label,
    instance: undefined,
    stamp: undefined,
    connectRoles: undefined,
    transfers: transfers &&
      {
        generation: transfers.generation,
        last: transfers.last,
        arrivals: transfers.arrivals,
        recreatedAt: transfers.recreatedAt,
      },
    copy: {
      attempt,
      stage: "opened",
      move: { from: source.id, request, boot: server.info!.boot! },
      settings: { database: settings.wanted.database, owner: {} },
    },
  };
}

/** Removes what earlier moves have left without any data of value. Throws `rejected` if a name is still taken. */
async function clearNames(step: Step, transfer: TransferRef, source: Blueprint): Promise<void> {
  const { session, id } = step;
  const earlier = await step.readAny();
  if (earlier !== undefined && isLeftBehind(earlier.database)) {
    const kept = await giveUpName(session, earlier) ?? allSiblings(earlier)[0]?.name;
    if (kept !== undefined) {
      throw cannotMove(
        `The server still keeps a restore point from before an earlier move of this database. ${
          askToDrop(step, kept)
        }`,
      );
    }
    // A database that someone else has put in its place keeps the name.
    if (!earlier.exists) await remove(step, earlier);
  } else if (isUnopened(earlier)) {
    const { attempt, move } = earlier.record.copy;
    const isLate = move.request === transfer.request
      ? attempt > 0 && attempt >= transfer.attempt
      : generationOf(earlier.record) > generationOf(source.record);
    // After the old server was restored from a backup, this database may have the latest data.
    if (isLate && earlier.exists) {
      throw cannotMove(
        `The server has the database of a later move than the old server knows of, which may hold newer data. ${
          askToDrop(step, earlier.name)
        }`,
      );
    }
    await remove(step, earlier);
  }
  const taken = (what: string) =>
    cannotMove(`The ${what} is taken on the server. Ask an administrator to add another server.`);
  if ((await session.query(NAME_IN_USE, [id.name])).length > 0) throw taken(`database name ${id.name}`);
  // Any tenant can keep a role from being dropped, by granting it something.
  for (const { name, canLogIn, owns } of await ownRoles(session, keyOf(id))) {
    if (canLogIn || owns.length > 0) throw taken(`username ${name}`);
    await force(session, [name], retireRole(name, loginName(randomUUID(), "old")));
  }
  for (const { name } of source.globals.roles) {
    if (await isNameInUse(session, name)) throw taken(`username ${name}`);
  }
}

function askToDrop({ server }: Step, name: string): string {
  return askToRun(`DROP DATABASE ${identifier(name)}`, `on ${server.label} only, to discard it for good`);
}

/**
 * Throws `rejected` if the move would lose rows of an extension's tables. The owner cannot write to those tables if
 * the extension comes from the class's template, so the Job skips them.
 */
function requireAllRows({ contents }: Blueprint, skip: readonly string[]): void {
  const extension = contents.extensions.find(({ hasRows, tables }) =>
    hasRows && tables.some((table) => skip.includes(`TABLE DATA ${table}`))
  );
  if (extension === undefined) return;
  throw cannotMove(
    `Only an administrator can copy the rows that were added to the tables of the extension ${extension.name}.`,
  );
}

/**
 * Checks the filled database, and gives it its default privileges and settings. These steps run before the switch,
 * because a failure can then still reopen the old database.
 */
async function complete(step: Step, transfer: TransferRef): Promise<void> {
  const { session } = step;
  const found = await readUnopened(step, transfer);
  if (found?.record.copy.attempt !== transfer.attempt || found.record.instance !== found.row.instance) {
    throw cannotMove("Someone dropped or changed the new database during the move. Move again.");
  }
  const { record } = found;
  // A crash empties unlogged tables, and a failover can lose the last transactions.
  if (record.copy.move.boot !== found.row.boot) {
    throw cannotMove("The new server restarted during the move. Move again.");
  }
  await regainRoles(session, found);
  // Unlike a copy for another tenant, this one keeps the access of its users.
  const shared = { ...found, database: { ...found.database, copy: undefined } };
  await dropLogin(session, shared, copyLoginName(found.key, FILLER));
  const roles = await ownRoles(session, found.key);
  const extensions = await visit(session, found, async (inner) => {
    if (record.users !== undefined) await inner.mutate(creatorGrants(found, record, roles).join("; "));
    return await readExtensions(inner);
  }, { others: ownerLogins(found, roles).map(({ name }) => name) });
  await session.mutate(
    `${setSettings(found, record.copy.settings)}; ${saveRecord(found, { ...record, extensions })}`,
  );
}

/** Makes the database the resource's own, and gives its logins their passwords. */
async function open({ session, read }: Step, old: Recorded): Promise<void> {
  const found = await read();
  if (found.conflict !== undefined) throw cannotMove(found.conflict);
  const record = found.record!;
  if (record.copy?.move === undefined) return;
  const roles = (await ownRoles(session, found.key)).map(({ name }) => name);
  const verifierOf = (n: number) => n === 0 ? record.verifier : record.verifiers?.[n];
  // A rebuilt record has no verifiers. Such a login gets its password from its Secret in a moment.
  const logins = enabledIn(record).filter((n) =>
    verifierOf(n) !== undefined && roles.includes(usernameOf(found.row, n))
  );
  const [stamp, stamping] = raiseStamp(found, STEP.newOwner);
  const transfers = record.transfers!;
  const { generation, last, arrivals = [] } = transfers;
  const time = old.record.transfers?.move?.switchedAt ?? found.row.now.toISOString();
  const arrival = { from: old.database.id, request: last.request, generation, time };
  const save = saveRecord(found, {
    ...completed(found, { ...record, tags: old.record.tags }),
    transfers: {
      ...transfers,
      last: { ...last, outcome: "committed" },
      arrivals: [...arrivals.filter(({ from }) => from !== arrival.from), arrival].slice(-MAX_ARRIVALS),
    },
    logins,
    stamp,
  });
  const passwords = logins.map((n) => setPassword(usernameOf(found.row, n), verifierOf(n)!));
  await force(session, roles, [save, ...stamping, ...passwords].join("; "));
}

/** Drops the database and its roles, if this attempt or an earlier one made them and no application has used them. */
async function discard(step: Step, transfer: TransferRef): Promise<void> {
  const found = await readUnopened(step, transfer);
  if (found !== undefined) await remove(step, found);
}

/** Returns the unopened database of this attempt or an earlier one of the same request, if there is one. */
async function readUnopened(
  { readAny }: Step,
  { request, attempt }: TransferRef,
): Promise<Unopened | undefined> {
  const found = await readAny();
  if (!isUnopened(found)) return undefined;
  const { copy } = found.record;
  return copy.move.request === request && copy.attempt <= attempt ? found : undefined;
}

/** A record from an older backup could call a live database unopened, but that is a conflict. */
function isUnopened(found: CatalogEntry | undefined): found is Unopened {
  return found?.record?.copy?.move !== undefined && found.conflict === undefined;
}

async function remove({ session }: Step, found: CatalogEntry): Promise<void> {
  await regainRoles(session, found);
  await destroy(session, found, found.record!, await ownRoles(session, found.key));
}
