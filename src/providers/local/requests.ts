/**
 * Validates requests to the local provider and applies them to a database's stored settings (its record).
 *
 * @module
 */
import { createHash } from "node:crypto";
import { ACTIONS, type CallVerb, printable } from "../classify.ts";
import type { CreateRequest, Database, ModifyRequest } from "../provider.ts";
import { ProviderError, type ProviderErrorClass } from "../provider.ts";
import { isUsablePassword, UNUSABLE_PASSWORD } from "../postgres/scram.ts";
import { formatVersion, satisfies } from "../postgres/versions.ts";
import { type Build, buildOf } from "./binaries.ts";
import type { LocalRecord } from "./record.ts";

/** Throws a {@linkcode ProviderError} for a call. */
export function fail(verb: CallVerb, errorClass: ProviderErrorClass, what: string, code: string): never {
  throw new ProviderError(errorClass, `${ACTIONS[verb]}: ${what}`, { code });
}

const ALPHABET = "abcdefghijklmnopqrstuvwxyz234567";

/** Derives a database id from 100 bits of the idempotency token's SHA-256 hash. */
export function idOf(clientToken: string): string {
  const bytes = createHash("sha256").update(clientToken).digest();
  return `local-${[...bytes.subarray(0, 20)].map((byte) => ALPHABET[byte & 31]).join("")}`;
}

/** Validates a create request and returns the PostgreSQL build for the requested version. */
export function validateCreate(request: CreateRequest, builds: readonly Build[]): Build {
  const { engine, version, sizeGb, name, clientToken, password } = request;
  const refuse = (what: string) => fail("create", "rejected", what, "InvalidParameter");
  if (!/^postgres(ql)?$/i.test(engine)) {
    refuse(`engine "${printable(engine, 63)}" is not supported by this provider. Use postgres`);
  }
  if (!Number.isInteger(sizeGb) || sizeGb < 1 || sizeGb > 65_536) {
    refuse(`sizeGb must be an integer from 1 to 65536, not ${sizeGb}`);
  }
  if (clientToken === "" || name === "") refuse("a name and a client token are required");
  if (password !== undefined && !isUsablePassword(password)) refuse(UNUSABLE_PASSWORD);
  const build = buildOf(version, builds);
  const have = builds.map((known) => formatVersion(known.version)).join(", ");
  return build ?? refuse(`version "${printable(version, 63)}" is not available. Use one of: ${have}`);
}

/**
 * Validates a modify request and returns the database's new stored settings, or `undefined` if they are
 * unchanged.
 */
export function applyChange(
  database: Database,
  record: LocalRecord,
  { version, sizeGb, tags = {}, password, deletionProtection }: ModifyRequest,
  verifier: string | undefined,
): LocalRecord | undefined {
  if (record.phase === "deleting") fail("modify", "busy", "the database is being deleted", "InvalidState");
  const work = version !== undefined || sizeGb !== undefined || password !== undefined;
  if (work && database.state !== "Available") {
    fail("modify", "busy", `the database is in state ${database.providerState}`, "InvalidState");
  }
  const [major = 0, minor = 0] = record.version.split(".").map(Number);
  if (version !== undefined && !satisfies({ major, minor }, version)) {
    fail(
      "modify",
      "rejected",
      `cannot change version ${record.version}. Create a resource with version "${
        printable(version, 63)
      }" and move the data`,
      "InvalidParameter",
    );
  }
  if (sizeGb !== undefined && (!Number.isInteger(sizeGb) || sizeGb < record.sizeGb)) {
    fail(
      "modify",
      "rejected",
      `cannot reduce sizeGb from ${record.sizeGb} to ${sizeGb}`,
      "InvalidParameter",
    );
  }
  const next = new Map(Object.entries(record.tags));
  for (const [key, value] of Object.entries(tags)) {
    if (value === null) next.delete(key);
    else next.set(key, value);
  }
  const after: LocalRecord = {
    ...record,
    sizeGb: sizeGb ?? record.sizeGb, // The size is recorded but not enforced.
    tags: Object.fromEntries(next),
    protected: deletionProtection ?? record.protected,
    ...(verifier === undefined ? {} : { verifier, stale: true }),
  };
  return JSON.stringify(after) === JSON.stringify(record) ? undefined : after;
}

/**
 * Validates a delete and returns the database's record marked as deleting, or `undefined` if it already is.
 */
export function applyDelete(
  database: Database,
  record: LocalRecord,
  finalSnapshot: string | undefined,
): LocalRecord | undefined {
  if (record.phase === "deleting") return undefined;
  if (finalSnapshot !== undefined) {
    fail(
      "delete",
      "rejected",
      "this provider does not support snapshots. Back up with pg_dump, then change deletionPolicy",
      "SnapshotUnsupported",
    );
  }
  if (database.state !== "Available" && database.state !== "Failed") {
    fail("delete", "busy", `the database is in state ${database.providerState}`, "InvalidState");
  }
  if (record.protected) fail("delete", "rejected", "deletion protection is enabled", "DeletionProtected");
  return { ...record, phase: "deleting" };
}
