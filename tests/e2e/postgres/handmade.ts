/** Makes a database by hand, and imports it through the provider. @module */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { CALL } from "../../support/provider_calls.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { pasteAdvice } from "./paste.ts";
import { type providerOn, sql } from "./support.ts";
import { PASSWORD } from "./tenants.ts";

type Provider = ReturnType<typeof providerOn>;

/** Makes the database `name`, and a login of that name with all rights on it. */
export async function handmake(
  server: PostgresServer,
  provider: Provider,
  name: string,
  attributes = "",
  owner = "admin",
) {
  const as = (user: string) => ({ user, password: PASSWORD, database: name });
  const admin = (text: string) => sql(server, text, { database: name });
  const addLogin = async (user: string, options = "") => {
    await sql(server, `CREATE ROLE ${user} LOGIN PASSWORD '${PASSWORD}' ${options}`);
    return as(user);
  };
  const app = await addLogin(name, attributes);
  await sql(server, `CREATE DATABASE ${name} OWNER ${owner}`);
  await admin(`GRANT ALL ON DATABASE ${name} TO ${name}; GRANT ALL ON SCHEMA public TO ${name}`);
  const { id } = await provider.get(name, CALL);
  const secret = as("");
  async function advice(): Promise<string | undefined> {
    try {
      await provider.tag(id, { [TAG.uid]: name }, CALL);
    } catch (error) {
      if (error instanceof ProviderError) return error.message;
      throw error;
    }
    secret.user = (await provider.logins.setPassword(id, { password: PASSWORD }, CALL)).access!.username;
    return (await provider.logins.inspectImport(id, secret, CALL)).problem;
  }
  /** Runs the SQL as a terminal does, which goes on after an error. */
  const paste = (message: string | undefined, database = name) =>
    pasteAdvice(server, message, { database, ignoresErrors: true });
  /** Runs one round of advice, which must be the last, and returns its message. */
  async function complete(): Promise<string> {
    const message = await advice();
    await pasteAdvice(server, message, { database: name });
    assertEquals(await advice(), undefined);
    return message!;
  }
  return { id, app, secret, as, admin, addLogin, advice, paste, complete };
}
