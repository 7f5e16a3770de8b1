/**
 * Drives the provider's copies as the operator does, with the program as a local process.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { PostgresProvider } from "../../../src/providers/postgres/provider.ts";
import type { CreateRequest, Source, Target, TransferRef } from "../../../src/providers/provider.ts";
import { CALL, retryUntil } from "../../support/provider_calls.ts";
import { runJob } from "../support/local_jobs.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { requestFor } from "./support.ts";
import { PASSWORD } from "./tenants.ts";

/** The password of the copy's logins, which needs quoting in a shell and in a connection string. */
export const COPY_PASSWORD = "c0py '$(x)\\ host=y";

export const LOGIN = { password: COPY_PASSWORD, seconds: 600 };

/** Opens both ends of an attempt, and returns its program with the notices. */
export async function openEnds(source: Source, target: Target) {
  const { details } = await source.open(LOGIN, CALL);
  const { program, notices } = await target.prepare(details, LOGIN, CALL);
  return { ...program!, notices };
}

/** Creates an empty target on `server`. `from` is the provider of the source. */
export async function newCopy(
  server: PostgresServer,
  provider: PostgresProvider,
  source: { readonly id: string; readonly owner: string },
  { from = provider, ...change }: Partial<CreateRequest> & { from?: PostgresProvider } = {},
) {
  const request = requestFor(server, { name: "copy", copyFrom: await from.get(source.id, CALL), ...change });
  const created = await provider.create(request, CALL);
  const { id, access } = created;
  const copy = request.tags[TAG.uid]!;
  const refOf = (attempt: number): TransferRef => ({
    kind: "Copy",
    request: copy,
    attempt,
    owner: copy,
    source: { id: source.id, owner: source.owner },
    target: id,
  });
  const target = (attempt = 1, via = provider) => via.transfers.target(refOf(attempt));
  const steps = {
    id,
    created,
    owner: copy,
    login: { user: access!.username, password: PASSWORD, database: access!.database! },
    target,
    open: (attempt = 1, via = provider) =>
      openEnds(from.transfers.source(refOf(attempt)), target(attempt, via)),
    async close() {
      await from.transfers.source(refOf(1)).close(CALL);
      await target().discard(CALL);
    },
    complete: (attempt = 1) => target(attempt).commit(undefined, CALL),
    /** Runs an attempt that must succeed, and returns its program. */
    async fill(attempt = 1) {
      const program = await steps.open(attempt);
      const { phase, message } = await runJob(program);
      assertEquals(phase, "Succeeded", message);
      return program;
    },
    /** Closes and completes the copy, and gives its main user a password. */
    async finish(attempt = 1) {
      await steps.close();
      await steps.complete(attempt);
      return await provider.logins.setPassword(id, { password: PASSWORD }, CALL);
    },
    /** Closes the copy, and deletes the target. */
    async [Symbol.asyncDispose]() {
      await steps.close();
      await deleteLarge(provider, id);
    },
  };
  return steps;
}

/** Removing the files of thousands of tables can outlast a statement's timeout. Like the operator, this then tries again. */
export async function deleteLarge(provider: PostgresProvider, id: string): Promise<void> {
  await retryUntil(() => provider.delete(id, CALL), () => true);
}
