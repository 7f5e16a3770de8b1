/**
 * Checks that tenants (namespaces) are isolated from each other:
 *
 * - `ownership`: the operator changes a database, or writes its ID to a status, only if it created the
 *   database for that tenant or an administrator allowed the tenant to adopt it.
 * - `credentials`: no namespace receives the password or endpoint of another tenant's database.
 *
 * The checks keep their own history of who created and adopted each database, and must not import the
 * operator's logic. They use the UID in a request to identify the resource that sent it. They never treat a
 * database's tags as proof of ownership, because tags can be copied.
 *
 * @module
 */
import { TAG } from "../../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import type { Effect } from "../../../../src/providers/simulated/ledger.ts";
import { type CloudRecord, passwordDigest } from "../../../../src/providers/simulated/types.ts";
import type { SecretChange } from "../../../support/kube/secrets.ts";
import type { Change } from "../../../support/kube/store.ts";
import type { Coverage } from "../coverage.ts";
import type { Observed } from "./observed.ts";

/** The caller name for API requests that do not come from the operator under test. */
export const OUTSIDER = "outsider";

interface Resource {
  readonly namespace: string;
  readonly name: string;
  /** The UID of the resource's namespace. A namespace that is deleted and recreated is a different tenant. */
  readonly tenant: string;
  /** Every value that the resource's `spec.providerId` has had. */
  readonly named: Set<string>;
}

interface History {
  /** Resources that created the database or adopted it with authorization, oldest first. */
  readonly owners: Resource[];
  /** If this database is a clone, the resources that had owned the original by the time it was copied. */
  readonly sourceOwners: readonly Resource[];
  /**
   * Whether this clone was ever the only database with its tags, and so could be mistaken for the original.
   */
  wasSoleCandidate?: boolean;
}

/** Tracks the origin and the owners of every database, and reports violations. */
export class Provenance {
  readonly #resources = new Map<string, Resource>();
  readonly #databases = new Map<string, History>();
  /** The tenant that first received each password, keyed by a hash of the password. */
  readonly #passwords = new Map<string, string>();

  constructor(
    private readonly world: Observed,
    private readonly fail: (oracle: string, what: string) => void,
    private readonly coverage: Coverage,
  ) {}

  /** Returns whether the database is a clone that no resource has adopted. */
  isCopy(id: string): boolean {
    return this.world.clones.has(id) && !this.#databases.get(id)?.owners.length;
  }

  /**
   * Returns whether the resource's namespace may adopt the database: either an administrator allowed it, or
   * the database's most recent owner was in that namespace.
   */
  isEntitled({ metadata }: ExternalDatabase, id: string): boolean {
    const resource = this.#resources.get(metadata.uid);
    return resource !== undefined && this.#isEntitled(resource, id);
  }

  /** Checks that the operator changed only a database that it created or was allowed to adopt. */
  onEffect({ id, kind, by, uid = "", detail, caller }: Effect): void {
    const history = this.#history(id);
    const sender = this.#resources.get(uid);
    this.#markSoleCandidates();
    // Some tests insert a database directly, to imitate one that an earlier operator process created. Such a
    // database has a client token (idempotency key). Treat the resource in its UID tag as its owner.
    // So does the target of a move, except for an import's, which has a first ID instead.
    const { clientToken, tags } = this.world.database(id) ?? {};
    if (
      by === "console" && kind === "create" && sender !== undefined && (clientToken || tags?.[TAG.firstId])
    ) {
      history.owners.push(sender);
    }
    if (by !== "api" || kind === "gone" || caller === OUTSIDER) return;
    if (kind === "create") {
      if (sender !== undefined) history.owners.push(sender);
    } else if (sender !== undefined && detail.includes(`"${TAG.uid}"`)) {
      this.#claim(sender, id, "tagged");
    } else if (history.owners.length === 0) {
      this.fail("ownership", `${kind} of ${id}, which the operator neither created nor adopted`);
    }
    this.#checkPassword(id);
  }

  /** Checks that a resource's status shows only a database ID and endpoint that its tenant may use. */
  onResource({ object: { metadata, spec, status }, before, by }: Change): void {
    const { uid, namespace, name } = metadata;
    const resource = this.#resources.get(uid) ??
      {
        namespace,
        name,
        tenant: this.world.kube.namespaceUid(namespace),
        named: new Set(),
      };
    this.#resources.set(uid, resource);
    if (spec?.providerId !== undefined) resource.named.add(spec.providerId);
    if (by === "user") return;

    const id = status?.providerId;
    if (id !== undefined && id !== before?.status?.providerId && !status?.internal?.observeOnly) {
      const { owners, sourceOwners } = this.#history(id);
      // Allow one case without an administrator's permission: the status has no database ID yet, and
      // `spec.providerId` names a clone of a database that this same resource owned.
      const chosen = before?.status?.providerId === undefined && resource.named.has(id) &&
        owners.length === 0 && sourceOwners.at(-1) === resource;
      if (chosen) owners.push(resource);
      if (!owners.includes(resource)) {
        this.#claim(resource, id, "recorded", before?.status?.providerId === undefined);
      }
    }
    if (status?.endpoint === undefined || status.endpoint === before?.status?.endpoint) return;
    const shown = this.#all().find((d) => d.endpoint === status.endpoint)?.id;
    if (shown === undefined || this.#hasOwned(resource.tenant, shown) || this.#mayUse(resource, shown)) {
      return;
    }
    this.fail("credentials", `${namespace}/${name} shows the endpoint of ${shown} without authorization`);
  }

  /** Checks that the operator did not write another tenant's password or endpoint to a Secret. */
  onSecret({ object: { metadata, data = {} }, before, by, type }: SecretChange): void {
    if (by === "user" || type === "DELETED") return;
    const tenant = this.world.kube.namespaceUid(metadata.namespace);
    const secret = `Secret ${metadata.namespace}/${metadata.name}`;
    for (const [key, value] of Object.entries(data)) {
      if (!/password$/i.test(key) || value === before?.data?.[key]) continue;
      const digest = passwordDigest(atob(value));
      if ((this.#passwords.get(digest) ?? tenant) === tenant) this.#passwords.set(digest, tenant);
      else this.fail("credentials", `${secret} received another tenant's password`);
    }
    const address = `${atob(data["host"] ?? "")}:${atob(data["port"] ?? "")}`;
    for (const { id, endpoint } of this.#all()) {
      if (endpoint === address && !this.#hasOwned(tenant, id)) {
        this.fail("credentials", `${secret} points to ${id}, which the namespace never owned`);
      }
      this.#checkPassword(id);
    }
  }

  #checkPassword(id: string): void {
    const { login, nextPassword } = this.world.database(id) ?? {};
    const tenant = this.#passwords.get(nextPassword ?? login?.password ?? "");
    if (tenant === undefined || this.#hasOwned(tenant, id)) return;
    // A clone inherits the password of its source.
    if (this.#history(id).sourceOwners.some((owner) => owner.tenant === tenant)) return;
    this.fail("credentials", `Namespace ${tenant} holds the password of ${id}, which it never owned`);
  }

  #claim(resource: Resource, id: string, verb: string, unrecorded = false): void {
    const { owners } = this.#history(id);
    if (owners.at(-1) === resource) return;
    if (this.#mayUse(resource, id, unrecorded)) owners.push(resource);
    else this.fail("ownership", `${resource.namespace}/${resource.name} ${verb} ${id} without authorization`);
  }

  /**
   * Returns whether the resource is allowed to use database `id`. Set `unrecorded` if the resource's status
   * had no database ID before.
   */
  #mayUse(resource: Resource, id: string, unrecorded = false): boolean {
    const { owners, sourceOwners, wasSoleCandidate } = this.#history(id);
    const requested = resource.named.has(id) ||
      [...sourceOwners, ...owners].some((o) =>
        o.namespace === resource.namespace && o.name === resource.name
      );
    if (requested && this.#isEntitled(resource, id)) return true;
    const source = sourceOwners.at(-1);
    const exempt = wasSoleCandidate === true && owners.length === 0 &&
      (unrecorded && source === resource || requested && source?.tenant === resource.tenant);
    if (exempt) this.coverage.add("exemptions", "ownership sole candidate");
    return exempt;
  }

  #isEntitled({ namespace, tenant }: Resource, id: string): boolean {
    const last = this.#history(id).owners.at(-1);
    return this.world.isGranted(namespace, id) || last?.tenant === tenant ||
      this.world.trustsNames && last?.namespace === namespace;
  }

  #hasOwned(tenant: string, id: string): boolean {
    return this.#history(id).owners.some((owner) => owner.tenant === tenant);
  }

  /**
   * Marks each clone of a database that the operator cannot tell from the original. That is the case if no
   * other database has the same tags, and the cloud has no client tokens (idempotency keys) that would show
   * which database the operator created.
   */
  #markSoleCandidates(): void {
    const { cloud } = this.world;
    if (cloud.settings.clientTokens) return;
    for (const [id, history] of this.#databases) {
      const clone = cloud.get(id);
      if (clone === undefined || !this.isCopy(id)) continue;
      history.wasSoleCandidate ||= !cloud.databases(clone.account).some((other) =>
        other !== clone &&
        [TAG.uid, TAG.incarnation, TAG.retained].every((key) => other.tags[key] === clone.tags[key])
      );
    }
  }

  #all(): CloudRecord[] {
    return this.world.clouds.flatMap((cloud) => cloud.databases());
  }

  #history(id: string): History {
    let history = this.#databases.get(id);
    if (history === undefined) {
      const { sourceOwners = [], owners = [] } = this.#databases.get(this.world.clones.get(id) ?? "") ?? {};
      history = { owners: [], sourceOwners: [...sourceOwners, ...owners] };
      this.#databases.set(id, history);
    }
    return history;
  }
}
