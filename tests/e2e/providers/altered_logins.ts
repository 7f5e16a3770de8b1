/** What the tests of logins that someone else has altered share on every SQL engine. */
import { assert, assertEquals } from "@std/assert";
import type { Login } from "../../../src/providers/provider.ts";
import { handOver, type Send } from "../../contract/provider/sql/refusals.ts";
import { create, lock, logsIn, NEW, OLD, type Subject } from "../../contract/provider/sql/subject.ts";
import { removal, usernameIn } from "../../support/logins.ts";
import { CALL, failure } from "../../support/provider_calls.ts";

/** Expects a call to fail, runs the statements in its message, and sends it again. */
export async function afterFix<T>(f: Subject, send: () => Promise<T>): Promise<T> {
  await f.follow((await failure(send())).message);
  return await send();
}

/** Asserts that after `alteration` of `$user`, each way to end a password fails until its fix has been run. */
export async function assertEndsAfterFix(
  f: Subject,
  login: Login,
  alteration: string,
  { username, renamed }: { username?: string; renamed?: string } = {},
): Promise<void> {
  const logins = f.provider.logins!;
  const endings: Record<string, Send> = {
    removal: (_, { id }) => logins.disable!(id, removal(login), CALL),
    overlap: (_, { id }) => logins.disable!(id, { logins: [login] }, CALL),
    rotation: (_, { id }) => logins.setPassword(id, { login, username, password: NEW }, CALL),
    lock,
    handOver,
  };
  for (const [name, end] of Object.entries(endings)) {
    const { id, databaseName } = await create(f);
    if (f.spec.engine === "postgres") {
      await f.admin("REVOKE CREATE ON SCHEMA public FROM PUBLIC", databaseName);
    }
    const database = await logins.setPassword(id, { login, username, password: OLD }, CALL);
    const user = usernameIn(database, login)!;
    await f.admin(alteration.replaceAll("$user", user));
    const opens = () => logsIn(f, databaseName!, renamed ?? user, OLD);
    assert(await opens(), name);
    await afterFix(f, () => end(f, database));
    assertEquals(await opens(), false, name);
    await f.clear();
  }
}
