/**
 * A database as the provider reports it.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";

/** A database. Structurally the same as the provider interface's `Database`. */
export interface ExternalState {
  readonly id: string;
  /** A unique name that can move to another database. */
  readonly identifier?: string | undefined;
  /** Whether the create request described by the tags made this database. Absent if the provider offers no proof. */
  readonly original?: boolean | undefined;
  /** The database may hold data even if it has no endpoint. */
  readonly mayHoldData?: true | undefined;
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
  readonly pending?: { readonly version?: string; readonly sizeGb?: number } | undefined;
  /** The login details other than the endpoint and password. */
  readonly access?:
    | { readonly type: string; readonly database?: string | undefined; readonly username: string }
    | undefined;
  /** Whether the provider manages this database's password itself. If set, overrides the account's `passwords`. */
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
    /** The read was authorized for an ObserveOnly resource. It does not make that resource the owner. */
    readonly onlyObserved?: true;
  }
  | { readonly kind: "absent"; readonly id: string; readonly sentAt: number };

/** The result of a lookup by UID tag. */
export interface Lookup {
  readonly sentAt: number;
  readonly found: readonly ExternalState[];
}

/** Returns the ID that was read. */
export function idOf(observation: Observation): string {
  return observation.kind === "present" ? observation.database.id : observation.id;
}

/**
 * Returns whether the database's current owner retained it. A retained tag with another UID is a delayed
 * write from a previous owner and is ignored.
 */
export function isRetained({ tags }: Pick<ExternalState, "tags">): boolean {
  return tags[TAG.retained] !== undefined && tags[TAG.retained] === tags[TAG.uid];
}

/** Returns whether the recorded database no longer has the recorded identifier. */
export function isRenamed(
  { metadata, status }: ExternalDatabase,
  { id, identifier, tags }: ExternalState,
): boolean {
  return id === status?.providerId && tags[TAG.uid] === metadata.uid &&
    (status.identifier ?? identifier) !== identifier;
}
