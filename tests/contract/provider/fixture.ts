/** What the contract tests need from a provider, and the helpers that they share. */
import type { CreateRequest, Database, DatabaseProvider } from "../../../src/providers/provider.ts";
import { CALL, classOf, createRequest, listAll, waitFor } from "../../support/provider_calls.ts";

/** How to test each setting that a provider declares, by name. */
export type SettingExamples = Readonly<Record<string, SettingExample>>;

interface SettingExample {
  /** Two valid values. The first must not be the default. */
  readonly values: readonly [string, string];
  /** Reads the value in effect from the backend, without the provider. */
  readonly read: (database: Database) => Promise<unknown>;
}

/**
 * A provider under test, with hooks into its backend. Checks that need a missing optional hook are skipped.
 */
export interface ContractFixture {
  readonly provider: DatabaseProvider;
  /** Counts the mutations that reached the backend. */
  mutations(): number;
  /** Withholds all further responses. */
  stall?(): void;
  /** Advances the backend's virtual clock while a test waits for an operation. Defaults to a real delay. */
  readonly advance?: () => Promise<unknown>;
  /** Registers a function to call whenever a mutation is sent. */
  readonly onSend?: ((fn: () => void) => void) | undefined;
  /** @default "postgres" */
  readonly engine?: string | undefined;
  /** A supported version and, if upgrades are supported, a version to upgrade to. @default 14.2 and 15.1 */
  readonly versions?: { readonly first: string; readonly next?: string } | undefined;
  /** Whether all operations finish before the call returns. @default false */
  readonly instant?: boolean | undefined;
  /** Checks a password directly against the backend. */
  readonly logsIn?: ((database: Database, password: string) => boolean | Promise<boolean>) | undefined;
  /** Returns the names of the final snapshots. */
  readonly snapshots?: (() => readonly string[]) | undefined;
  /** Makes the next final snapshot fail. */
  readonly failSnapshot?: (() => void) | undefined;
  /** A tag value with special characters, to use if the backend rejects the suite's default value. */
  readonly oddTag?: string | undefined;
  /** Two passwords to use if the backend rejects the suite's default passwords. */
  readonly passwords?: readonly [string, string] | undefined;
  /** The administrators who keep their access to a locked database. @default none */
  readonly otherLogins?: readonly string[] | undefined;
  /** Required if the provider declares settings. */
  readonly settings?: SettingExamples;
  close(): Promise<void>;
}

export type Contract = Awaited<ReturnType<typeof contractOf>>;

/** Creates the shared database, and returns it with the helpers. */
export async function contractOf(fixture: ContractFixture) {
  const { provider, versions = { first: "14.2", next: "15.1" } } = fixture;
  const request = (change: Partial<CreateRequest> = {}) =>
    createRequest({ engine: fixture.engine ?? "postgres", version: versions.first, ...change });
  const eventually = <T>(what: string, read: () => Promise<T | undefined | false>) =>
    waitFor(what, read, fixture.advance);
  const available = (id: string) =>
    eventually(`${id} to be available`, async () => {
      const database = await provider.get(id, CALL);
      return database.state === "Available" && database;
    });
  const created = async (change: Partial<CreateRequest> = {}) =>
    await available((await provider.create(request(change), CALL)).id);
  const untilAbsent = (id: string) =>
    eventually("absence", async () => await classOf(provider.get(id, CALL)) === "absent");
  const idsByTags = async (tags: Record<string, string>, limit = 100) =>
    (await listAll(provider, tags, limit)).items.map(({ id }) => id);

  // Real databases are slow to create, so test steps share this one unless they resize or delete it.
  const shared = await created();

  return { fixture, versions, request, eventually, available, created, untilAbsent, idsByTags, shared };
}
