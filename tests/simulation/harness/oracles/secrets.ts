/**
 * Checks connection Secrets: the operator never changes a Secret it does not own, it publishes only
 * complete data, a Ready resource has working credentials, and no password appears in a status, Event or log.
 *
 * @module
 */
import { isPending, ownerUid, passwordOf } from "../../../../src/actor/connection_secret/secret.ts";
import { uriOf } from "../../../../src/actor/connection_secret/uri.ts";
import { PASSWORD_LABEL, TAG } from "../../../../src/api/constants.ts";
import type { Condition, ExternalDatabase } from "../../../../src/api/schema.ts";
import type { StoredSecret } from "../../../../src/kube/secrets_port.ts";
import { accessOf } from "../../../../src/providers/access.ts";
import {
  type ConnectionDetails,
  connectionDetails,
} from "../../../../src/resource/model/connection_secret.ts";
import { equal } from "../../../../src/util/equal.ts";
import type { SecretChange } from "../../../support/kube/secrets.ts";
import type { Change } from "../../../support/kube/store.ts";
import type { Observed } from "./observed.ts";
import { isAdopted } from "../../../../src/resource/model/policies.ts";
import { isObserveOnly } from "../../../../src/resource/model/spec.ts";
import { secretName } from "../../../../src/resource/model/users.ts";
import { loginWorks } from "../../../support/cloud_queries.ts";

/** Returns whether a resource should have a connection Secret. */
export function requestsSecret(world: Observed, object: ExternalDatabase): boolean {
  if (isObserveOnly(object)) return false;
  if ((object.spec.connectionSecretRef ?? object.spec.passwordSecretRef) !== undefined) return true;
  const { binding, providerId = "" } = object.status ?? {};
  const cloud = world.cloudOf(providerId);
  const managed = !isAdopted(object) || binding?.id !== undefined ||
    cloud.get(providerId)?.tags[TAG.provisioned] !== undefined;
  return managed && cloud.settings.passwords === "always";
}

/** Returns the valid password in the resource's `passwordSecretRef`, if there is one. */
export function chosenPassword({ kube }: Observed, { metadata, spec }: ExternalDatabase): string | undefined {
  const source = kube.secrets.find({
    namespace: metadata.namespace,
    name: spec.passwordSecretRef?.name ?? "",
  });
  const value = source?.metadata.labels?.[PASSWORD_LABEL] ? text(source).password : undefined;
  return value?.endsWith("\n") ? undefined : value;
}

/** Returns why the resource's connection Secret does not work, if it does not. */
export function secretProblem(world: Observed, object: ExternalDatabase): string | undefined {
  const { namespace, uid } = object.metadata;
  const name = secretName(object) ?? "";
  const secret = world.kube.secrets.find({ namespace, name });
  if (secret === undefined) return `there is no Secret ${name}`;
  if (ownerUid(secret) !== uid) return `the Secret ${name} has another owner`;
  const held = passwordOf(secret);
  if (held === undefined) return `the password in the Secret ${name} is damaged`;
  const record = world.database(object.status?.providerId);
  if (record === undefined) return undefined; // liveness.ts reports missing databases.
  const facts: ConnectionDetails = connectionDetails("simulated", record.engine, {
    access: accessOf(record.engine, record.name),
    endpoint: record.endpoint ?? undefined,
  });
  const actual = text(secret);
  const wanted = { ...facts, password: held.password, uri: uriOf(facts, held.password) };
  for (const [key, value] of Object.entries(wanted)) {
    if (actual[key] !== value) return `the Secret ${name} has the wrong ${key}`;
  }
  return loginWorks(world.cloudOf(record.id), record.id, held.password)
    ? undefined
    : `the password in the Secret ${name} does not work`;
}

function text({ data = {} }: StoredSecret): Record<string, string> {
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
}

/** The keys without which an application cannot connect. */
const REQUIRED_KEYS = ["type", "host", "port", "username", "password", "uri"];

/** How long a stalled or forbidden watch can hide a change to a Secret. */
const STALLED_WATCH_MS = 600_000;

export class SecretOracle {
  /** Every password that a Secret ever held. */
  readonly #passwords = new Set<string>();
  /** When a user or a cluster restore last changed each Secret, by name. */
  readonly #tamperedAt = new Map<string, number>();

  constructor(
    private readonly world: Observed,
    private readonly fail: (oracle: string, what: string) => void,
    /** Returns whether the resource or its database changed too recently for the operator to notice. */
    private readonly changedRecently: (object: ExternalDatabase) => boolean,
    private readonly noticeMs: number,
  ) {
    world.kube.secrets.listen((change) => this.#onSecret(change));
    world.store.listen((change) => this.#onResource(change));
  }

  /** Records that a cluster restore rolled back these Secrets. */
  restored(names: readonly string[]): void {
    for (const name of names) this.#tamperedAt.set(name, this.world.clock.monotonic());
  }

  /** Fails if user-visible text contains a password. */
  checkForPasswords(what: string, render: () => string): void {
    if (this.#passwords.size === 0) return;
    const content = render();
    for (const password of this.#passwords) {
      if (content.includes(password)) return this.fail("password-leak", `${what} contains a password`);
    }
  }

  #onSecret({ object, before, by, type }: SecretChange): void {
    const { name } = object.metadata;
    if (by === "user" || by === "collector") {
      this.#tamperedAt.set(name, this.world.clock.monotonic());
      return;
    }
    for (const key of ["password", "pending-password"]) {
      const password = object.data?.[key];
      if (password === undefined) continue;
      this.#passwords.add(atob(password));
      if (atob(password).endsWith("\n")) this.fail("secret-complete", `${by} stored an invalid password`);
    }
    if (before !== undefined && ownerUid(before) === "archived") {
      this.fail("secret-ownership", `${by} changed the archive ${name}`);
    }
    if (before !== undefined && ownerUid(before) === undefined) {
      this.fail(
        "secret-ownership",
        `${by} ${type === "DELETED" ? "deleted" : "overwrote"} the Secret ${name}, which it does not own`,
      );
    }
    const owner = before && this.world.store.all().find(({ metadata }) => metadata.uid === ownerUid(before));
    if (owner !== undefined && owner.metadata.uid !== ownerUid(object)) {
      this.fail("secret-ownership", `${by} took the Secret ${name} from another resource`);
    }
    if (ownerUid(object) === undefined) {
      this.fail("secret-ownership", `${by} wrote the Secret ${name} without an owner`);
    }
    const publishes = type !== "DELETED" && !isPending(object) && ownerUid(object) !== "archived" &&
      !equal(object.data, before?.data);
    const missing = publishes ? REQUIRED_KEYS.find((key) => !object.data?.[key]) : undefined;
    if (missing !== undefined) {
      this.fail("secret-complete", `${by} wrote the Secret ${name} without ${missing}`);
    }
  }

  #onResource({ object, before, by, type }: Change): void {
    if (by === "user" || type === "DELETED") return;
    this.checkForPasswords(`the status of ${object.metadata.name}`, () => JSON.stringify(object));
    const ready = readyOf(object);
    if (ready === undefined || (before !== undefined && readyOf(before) !== undefined)) return;
    // Skip a Ready condition from an older generation, whose spec may not have requested a Secret.
    if (ready.observedGeneration !== object.metadata.generation) return;
    if (!requestsSecret(this.world, object) || this.changedRecently(object)) return;
    const tamperedAt = this.#tamperedAt.get(secretName(object) ?? "") ?? Number.NEGATIVE_INFINITY;
    if (this.world.clock.monotonic() - tamperedAt < this.noticeMs + STALLED_WATCH_MS) return;
    // Skip a database in a state such as storage-full. The provider reports that state instead of
    // "modifying", so the operator cannot see that a password change is still pending.
    if (this.world.database(object.status?.providerId)?.word !== undefined) return;
    const problem = secretProblem(this.world, object);
    if (problem !== undefined) {
      this.fail("ready-credentials", `${by} reports ${object.metadata.name} as Ready, but ${problem}`);
    }
  }
}

/** Returns the Ready condition if it is True. */
function readyOf({ status }: ExternalDatabase): Condition | undefined {
  return status?.conditions?.find((c) => c.type === "Ready" && c.status === "True");
}
