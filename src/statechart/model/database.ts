/**
 * A database as the provider reports it.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Database, Logins, ParameterDrift } from "../../providers/provider.ts";

/** A database. Structurally the same as the provider interface's `Database`. */
export interface ExternalState {
  readonly id: string;
  /** The database's name at the provider. Unlike the ID, it can change or pass to another database. */
  readonly identifier?: string | undefined;
  /**
   * True if the operator created this database, false for a copy that inherited its tags. Absent if unknown.
   */
  readonly original?: boolean | undefined;
  /**
   * Set if the provider cannot rule out that the database holds data, even if the database has no endpoint.
   */
  readonly mayHoldData?: true | undefined;
  /** The database's name on its SQL server. */
  readonly databaseName?: string | undefined;
  /** The extensions that are known to be installed. Absent if the provider does not track them. */
  readonly extensions?: readonly string[] | undefined;
  readonly engine: string;
  readonly version: string;
  readonly sizeGb: number;
  /** Storage in use, in GiB rounded up. Set only if `sizeGb` is an unenforced quota. */
  readonly usedGb?: number | undefined;
  readonly state: "Provisioning" | "Available" | "Modifying" | "Deleting" | "Failed";
  readonly providerState: string;
  /** The operator does not recognize `providerState`. */
  readonly unknownState?: true | undefined;
  readonly endpoint?: string | undefined;
  readonly tags: Readonly<Record<string, string>>;
  readonly createdAt: string;
  readonly instanceClass?: string | undefined;
  /** The entries of `tags` that came from the resource and its class. */
  readonly userTags?: Readonly<Record<string, string>> | undefined;
  /** The class parameters whose value differs on the database, by parameter name. */
  readonly parameterDrift?: Readonly<Record<string, ParameterDrift>> | undefined;
  readonly pending?: Database["pending"];
  /** The login details other than the endpoint and password. */
  readonly access?:
    | {
      readonly type: string;
      readonly database?: string | undefined;
      readonly username: string;
      readonly sslmode?: string | undefined;
      readonly caCert?: string | undefined;
      readonly logins?: Logins | undefined;
    }
    | undefined;
  /**
   * Whether the provider manages this database's password itself. If set, overrides `ProviderInfo.passwords`.
   */
  readonly managedPassword?: boolean | undefined;
  /** Whether the provider refuses deletes. Absent if it has no such feature. */
  readonly deletionProtection?: boolean | undefined;
}

/** The result of a read by ID. `sentAt` is the time of the request, in monotonic milliseconds. */
export type Observation =
  | {
    readonly kind: "present";
    readonly database: ExternalState;
    readonly sentAt: number;
    /** Set if the database was read for an ObserveOnly resource that is authorized to observe it. */
    readonly onlyObserved?: true;
  }
  | { readonly kind: "absent"; readonly id: string; readonly sentAt: number };

/** The result of searching for the databases that are tagged with the resource's UID. */
export interface Lookup {
  readonly sentAt: number;
  readonly found: readonly ExternalState[];
}

/** Returns the ID of the database that was read, whether or not it was found. */
export function idOf(observation: Observation): string {
  return observation.kind === "present" ? observation.database.id : observation.id;
}

/**
 * Returns whether the database is tagged as retained, which means that its resource stopped using it but did
 * not delete it. The tag counts only if it holds the UID in the database's owner tag, because the provider
 * can apply a previous owner's tag request late.
 */
export function isRetained({ tags }: Pick<ExternalState, "tags">): boolean {
  return tags[TAG.retained] !== undefined && tags[TAG.retained] === tags[TAG.uid];
}

/** Returns whether the resource's database now has a different name than `status.identifier`. */
export function isRenamed(
  { metadata, status }: ExternalDatabase,
  { id, identifier, tags }: ExternalState,
): boolean {
  return id === status?.providerId && tags[TAG.uid] === metadata.uid &&
    (status.identifier ?? identifier) !== identifier;
}
