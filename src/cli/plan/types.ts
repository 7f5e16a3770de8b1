/**
 * The output format of `plan -o json`. Scripts depend on it, so changes must be backward compatible.
 *
 * @module
 */

/** One field that would change. */
export interface FieldChange {
  readonly field: string;
  /** The current value, or `null` if the provider reports none. */
  readonly from: unknown;
  readonly to: unknown;
}

/**
 * An action that the operator would take. `id` is `null` for a database that does not exist yet.
 *
 * `secret` writes the connection Secret, `password` sets the database's password, `disable` disables database
 * users, and `release` removes the finalizer.
 */
export type PlannedAction =
  | {
    readonly action: "create";
    readonly id: null;
    readonly engine: string;
    readonly version: string;
    readonly sizeGb: number;
    readonly databaseName?: string;
    readonly extensions?: readonly string[];
    readonly instanceClass?: string;
    readonly parameters?: Readonly<Record<string, string>>;
    /** The name of the snapshot to restore. */
    readonly snapshot?: string;
    /** The resource to copy, as `namespace/name`, followed by `@time` if the spec names one. */
    readonly copyOf?: string;
    /** The tags of the resource and its class. */
    readonly tags?: Readonly<Record<string, string>>;
    readonly why: string;
  }
  | {
    readonly action: "adopt" | "recover" | "retain" | "password";
    readonly id: string | null;
    readonly why: string;
  }
  | {
    readonly action: "modify";
    readonly id: string | null;
    readonly changes: readonly FieldChange[];
    readonly why: string;
  }
  | {
    readonly action: "delete";
    readonly id: string | null;
    /** The name of the snapshot taken before deletion. */
    readonly finalSnapshot: string | null;
    readonly why: string;
  }
  | {
    readonly action: "lock";
    readonly id: string | null;
    /** How long the deletion can be undone. */
    readonly windowSeconds: number;
    readonly why: string;
  }
  | { readonly action: "secret" | "removeSecret"; readonly name: string; readonly why: string }
  | {
    readonly action: "disable";
    readonly id: string | null;
    readonly usernames: readonly string[];
    readonly why: string;
  }
  | { readonly action: "release"; readonly why: string };

/** The plan for one resource. */
export interface PlannedResource {
  readonly namespace: string;
  readonly name: string;
  /** `null` for a manifest that is not in the cluster. */
  readonly uid: string | null;
  /** The class name, or `null` if the resource uses the provider account that `--provider` configures. */
  readonly class: string | null;
  /** The source of the spec: `cluster` or a file name. */
  readonly from: string;
  /**
   * - `change`: The operator would perform `actions`.
   * - `nothing`: The database matches the spec, or the operator is waiting for a change to finish.
   * - `cannot`: The operator cannot reconcile the resource. `reason` and `message` explain why.
   * - `invalid`: The API server would reject the manifest.
   */
  readonly outcome: "change" | "nothing" | "cannot" | "invalid";
  readonly actions: readonly PlannedAction[];
  /** The reason and message that the Synced condition would have. */
  readonly reason: string;
  readonly message: string;
}

/** The plan for all resources. */
export interface Plan {
  readonly formatVersion: 1;
  /** The provider account that `--provider` selects. Resources without a class use it. */
  readonly provider: {
    readonly name: string;
    readonly account: string | null;
    readonly error: string | null;
  };
  /** The source of the cluster configuration, or `null` when planning without a cluster. */
  readonly cluster: string | null;
  /** The number of input documents that are not ExternalDatabases. */
  readonly skipped: number;
  readonly resources: readonly PlannedResource[];
}
