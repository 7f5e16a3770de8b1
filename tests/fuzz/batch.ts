/**
 * Checks a batch of arbitrary resources. Each must become available or report why not. Nothing may crash,
 * print control characters or leak a database.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { FINALIZER, TAG } from "../../src/api/constants.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import { eventually } from "../support/eventually.ts";
import type { Engines, FuzzRig } from "./rig.ts";

const MERGE = "application/merge-patch+json";
/** Time limit for a batch to settle or be deleted, in milliseconds. */
const SETTLE_MS = 10_000;

/** Control characters other than line feed, line separators and direction marks. Output must escape them. */
// deno-lint-ignore no-control-regex
const UNSAFE = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/;

/** A restrictive engine catalog, which makes the cloud reject most specs. */
export const OFFERED: Engines = { postgres: ["14", "15"], a: ["1"] };

/** Acceptable failure reasons, with the field that each message must mention. */
const FAILURE_REASONS: Readonly<Record<string, RegExp>> = {
  Paused: /spec\.paused/,
  InvalidSpec: /\bspec\b/,
  CreateFailed: /\w/,
  UpdateFailed: /\w/,
  Conflict: /\w/,
  ImmutableFieldChanged: /engine|version|providerId/,
  DriftNotRepairable: /version|sizeGb|engine/,
  DriftReported: /version|sizeGb|engine/,
  ClassMissing: /class/i,
  SecretConflict: /Secret/,
  DatabaseFailed: /\w/,
  ExternalMissing: /\w/,
};

function conditions(object: ExternalDatabase) {
  return object.status?.conditions?.filter(({ type }) => type === "Ready" || type === "Synced") ?? [];
}

/** Returns whether a resource is available or reports why it is not. */
function isSettled(object: ExternalDatabase): boolean {
  if (object.status?.observedGeneration !== object.metadata.generation) return false;
  return conditions(object).length === 2 &&
    conditions(object).every(({ status, reason, message }) =>
      status === "True" || FAILURE_REASONS[reason]?.test(message) === true ||
      (reason === "SecretPending" && object.spec.paused === true)
    );
}

function describe(objects: readonly ExternalDatabase[]): string {
  return objects.slice(0, 3).map(({ metadata, spec, status }) => JSON.stringify({ metadata, spec, status }))
    .join("\n");
}

async function waitUntilNone(
  rig: FuzzRig,
  what: string,
  isPending: (object: ExternalDatabase) => boolean,
): Promise<void> {
  let left: ExternalDatabase[] = [];
  const poll = async () => (left = (await rig.resources()).filter(isPending)).length === 0;
  await eventually(what, poll, SETTLE_MS, 50).catch((error) => {
    const bad = rig.lines.filter((line) => line.startsWith("{")).slice(-5).join("");
    throw new Error(`${error.message}; ${left.length} remaining:\n${describe(left)}\n${bad}`);
  });
}

/** Asserts that text is safe to display. */
function assertPrintable(what: string, text: string): void {
  const at = text.search(UNSAFE);
  assert(
    at < 0,
    `${what} carries U+${text.codePointAt(at)?.toString(16)}: ${
      JSON.stringify(text.slice(at - 80, at + 40))
    }`,
  );
}

async function assertSafeOutput(rig: FuzzRig): Promise<void> {
  const { json, notes } = await rig.output();

  assertPrintable("the dashboard's JSON", json);
  for (const note of notes) assertPrintable("an Event", note);
  for (const object of await rig.resources()) {
    for (const { message, reason } of conditions(object)) {
      assertPrintable("a condition", message);
      assert(
        /^[A-Za-z]+$/.test(reason) && reason !== "ActorFailed",
        `${object.metadata.name}: ${reason}: ${message}`,
      );
    }
  }
  for (const line of rig.lines) {
    assert(line.endsWith("\n") && !line.slice(0, -1).includes("\n"), `not one line: ${JSON.stringify(line)}`);
    assertPrintable("a line of the log", line.slice(0, -1));
    assert(!line.includes("hunter2"), `a password in the log: ${line}`);
    if (line.startsWith("{")) JSON.parse(line);
    assert(!/"level":"error"|ActorCrashed/.test(line), line);
  }
}

/** Deletes all resources and asserts that only retained databases remain. */
async function removeAll(rig: FuzzRig): Promise<void> {
  for (const { metadata } of await rig.resources()) {
    const path = `${rig.path}/${encodeURIComponent(metadata.name)}`;
    const all = metadata.finalizers ?? [];
    const left = all.filter((f) => f === FINALIZER);
    if (left.length < all.length) await rig.request("PATCH", path, { metadata: { finalizers: left } }, MERGE);
    await rig.request("PATCH", path, { spec: { paused: false, deletionProtection: false } }, MERGE);
    const gone = await rig.request("DELETE", path);
    assert([200, 202, 404].includes(gone.status), JSON.stringify(gone.body));
  }
  await waitUntilNone(rig, "all resources are gone", () => true);
  const left = rig.cloud.databases().filter((d) => d.tags[TAG.retained] === undefined);
  assertEquals(left, [], "databases that were left behind");
  for (const { id } of rig.cloud.databases()) rig.cloud.remove(id);
  await eventually("no actor is left", () => [...rig.operator.supervisor.runners].length === 0, SETTLE_MS);
}

/** Creates, patches and deletes a batch, and checks it after each step. */
export async function checkBatch(
  rig: FuzzRig,
  objects: readonly object[],
  patches: readonly object[],
): Promise<void> {
  await Promise.all(objects.map((object) => rig.request("POST", rig.path, object)));
  const isPending = (object: ExternalDatabase) => !isSettled(object);
  await waitUntilNone(rig, "all resources to settle", isPending);
  await assertSafeOutput(rig);
  const names = (await rig.resources()).map((o) => o.metadata.name);
  await Promise.all(patches.map((patch, i) => {
    const name = names[i % Math.max(1, names.length)];
    return name === undefined
      ? undefined
      : rig.request("PATCH", `${rig.path}/${encodeURIComponent(name)}`, patch, MERGE);
  }));
  await waitUntilNone(rig, "all patched resources to settle", isPending);
  await assertSafeOutput(rig);
  await removeAll(rig);
}
