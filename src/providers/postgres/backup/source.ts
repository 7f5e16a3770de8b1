/**
 * The database as the source of its backup, and a backup as the source of a copy, a restore or a trial.
 *
 * @module
 */
import type { Source, TransferRef } from "../../provider.ts";
import type { Description } from "../dump/description.ts";
import { type Connection, STREAM } from "../dump/program.ts";
import { type Blueprint, readBlueprint } from "../move/source.ts";
import { restoreWarnings } from "../transfer/checks.ts";
import { closeSource, type OpenedDatabase } from "../transfer/source.ts";
import { requireState, type Step, type Steps } from "../transfer/step.ts";
import { admit } from "../transfer/temporary_login.ts";
import { regainRoles } from "../users/altered_users.ts";
import { requireConfinedIfNew } from "../users/users.ts";
import { parseDescription } from "./description.ts";

/** A database that has a temporary login for its backup. */
export interface OpenedForBackup {
  readonly description: Blueprint;
  readonly connection: Connection;
  readonly restoreWarnings: readonly string[];
}

/** Returns the source that reads the resource's own database, whoever else uses that. */
export function ownDatabase(
  { change }: Steps,
  { source: { id }, owner }: TransferRef,
): Source<Blueprint, OpenedForBackup> {
  const inspect = async ({ session, readRecord }: Step) => {
    const found = await readRecord();
    requireState(found, owner, found.database.state === "Available");
    await regainRoles(session, found);
    await requireConfinedIfNew(session, found);
    // A description that a restore would refuse must fail the backup instead.
    const description = parseDescription(await readBlueprint(session, found, "restored database"));
    return { found, description };
  };
  return {
    describe: (options) =>
      change(id, options, async (step) => {
        const { description } = await inspect(step);
        return { bytes: description.contents.bytes, details: description };
      }),
    open: (login, options) =>
      change(id, options, async (step) => {
        await closeSource(step, owner);
        const { found, description } = await inspect(step);
        const { contents, forcing } = description;
        const { template } = step.server.parameters;
        const details = {
          description,
          restoreWarnings: await restoreWarnings(step.session, found, contents, template),
          connection: await admit(step, found, owner, { ...login, forcing }),
        };
        return { bytes: contents.bytes, details };
      }),
    close: (options) => change(id, options, (step) => closeSource(step, owner)),
  };
}

/** Implements `Transfers.backupSource`. */
export function backupSource(description: unknown): Source<Description, OpenedDatabase> {
  const open = () =>
    Promise.resolve(description).then(parseDescription).then(({ locale, ...described }) => ({
      bytes: described.contents.bytes,
      details: { ...described, backup: { locale }, connection: STREAM, restoreWarnings: [] } as const,
    }));
  return { describe: open, open, close: () => Promise.resolve() };
}
