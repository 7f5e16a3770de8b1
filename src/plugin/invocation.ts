/**
 * What every command receives.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../api/class_schema.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { Clock } from "../util/clock.ts";
import type { Verb } from "./cli/verbs.ts";
import type { ClusterAccess } from "./cluster/kubectl.ts";
import type { Watch } from "./cluster/watch.ts";
import type { VisibleWorkloads } from "./cluster/workloads.ts";
import type { Reporter, Screen } from "./terminal/screen.ts";

/** A parsed command line. */
export interface Command {
  readonly verb: Verb;
  /** The name of the resource or, for an administrator's command, of the class. */
  readonly name: string;
  /** The name or ID of the database to import. */
  readonly database: string | undefined;
  /** The address, host name or identity of a server. */
  readonly server: string | undefined;
  /** The major version to move to. */
  readonly version: string | undefined;
  /** A name in `spec.users`. */
  readonly user: string | undefined;
  /** The name of the copy to make. */
  readonly copy: string | undefined;
  /** The point to restore, or the backup to copy. */
  readonly from: string | undefined;
  /** The class of the copy to make. */
  readonly className: string | undefined;
  /** The roles that a backup names, and that it is to be loaded without. */
  readonly withoutRoles: readonly string[];
  /** The clusters whose later or missing backups do not stop this run of `recover`. */
  readonly ignoredClusters: readonly string[];
  /** The value of `--confirm`: the address of a server to remove although it responds. */
  readonly confirmedAddress: string | undefined;
  readonly output: "json" | undefined;
  readonly verbose: boolean;
  readonly undo: boolean;
  readonly yes: boolean;
  /** Whether to load the data even if views or routines then bypass row-level security. */
  readonly allowOwnerChange: boolean;
  /** Whether to restart the workloads that use the Secrets. */
  readonly restart: boolean;
  /** Whether an added server replaces the listed one with its address. */
  readonly replace: boolean;
  /** Whether to remove a server that may have data. */
  readonly lost: boolean;
  readonly timeoutMs: number;
  readonly kubectlFlags: readonly string[];
  /** The arguments after `--`. */
  readonly clientArgs: readonly string[];
}

/** A command line and the means to carry it out. */
export interface Invocation extends Command, Reporter {
  readonly kubectl: ClusterAccess;
  readonly clock: Clock;
  readonly screen: Screen;
  readonly databases: Watch<ExternalDatabase>;
  readonly classes: Watch<ExternalDatabaseClass>;
  /** The workloads that the command has listed, by namespace. */
  readonly workloads: Map<string, Promise<VisibleWorkloads>>;
  /** Runs `work` when the command returns or throws. */
  readonly atEnd: (work: () => Promise<void>) => void;
}
