/** Removes an imported database, which the operator never drops by itself. @module */
import { TAG } from "../../../src/api/constants.ts";
import type { DatabaseProvider } from "../../../src/providers/provider.ts";
import { CALL } from "../../support/provider_calls.ts";

/** Locks the database, runs the reported statement through `admin`, and purges the logins and the record. */
export async function dropImport(
  provider: DatabaseProvider,
  id: string,
  admin: (statement: string) => Promise<unknown>,
): Promise<void> {
  const owner = "last-owner";
  await provider.tag(id, { [TAG.uid]: owner }, CALL);
  const { dropStatement } = await provider.undelete!.lock(id, { owner, windowSeconds: 0 }, CALL);
  await admin(dropStatement!);
  await provider.undelete!.purge(id, { owner }, CALL);
}
