/** Removes an imported database, which the operator never drops by itself. @module */
import { TAG } from "../../../src/api/constants.ts";
import type { DatabaseProvider } from "../../../src/providers/provider.ts";
import { CALL } from "../../support/provider_calls.ts";
import { cureFor } from "./managed.ts";

/** Locks the database, runs the guide's statement through `admin`, and purges the logins and the record. */
export async function dropImport(
  provider: DatabaseProvider,
  id: string,
  admin: (statement: string) => Promise<unknown>,
): Promise<void> {
  const owner = "last-owner";
  await provider.tag(id, { [TAG.uid]: owner }, CALL);
  const { dropAdvice, databaseName, engine } = await provider.undelete!.lock(
    id,
    { owner, windowSeconds: 0 },
    CALL,
  );
  const quote = engine === "postgres" ? '"' : "`";
  const orders = quote + databaseName!.replaceAll(quote, quote + quote) + quote;
  await admin(await cureFor(dropAdvice, "DROP", { orders }));
  await provider.undelete!.purge(id, { owner }, CALL);
}
