/**
 * The interface to the Jobs that transfer data. They run in one dedicated namespace, or as local processes.
 *
 * @module
 */
import * as z from "zod";
import type { ObjectKey } from "../api/schema.ts";
import type { RequestOptions } from "./port.ts";

const labelMap = z.record(z.string(), z.string());

/** What an administrator can set on the Jobs' pods. The API server validates the nested fields. */
export const podSettingsSchema = z.strictObject({
  /** The image of a Job that names none. `{major}` stands for {@linkcode JobRequest.major}. */
  image: z.string().min(1),
  /** The operator's own image, which runs the streamer. Backups need it. */
  streamerImage: z.string().min(1),
  streamerPullPolicy: z.enum(["Always", "IfNotPresent", "Never"]),
  /** Names of Secrets in the Jobs' namespace. Those that do not exist are left out. */
  pullSecrets: z.array(z.string()),
  podLabels: labelMap,
  podAnnotations: labelMap,
  nodeSelector: labelMap,
  tolerations: z.array(z.looseObject({})),
  affinity: z.looseObject({}),
  priorityClassName: z.string(),
  resources: z.looseObject({}),
  /** Also the group ID. With `null`, the cluster must assign both, as OpenShift does. */
  runAsUser: z.int().min(1).nullable(),
}).partial();

/** The values of {@linkcode podSettingsSchema}. */
export type PodSettings = z.infer<typeof podSettingsSchema>;

/** The exit code of a program whose input is damaged or cannot be loaded: `EX_DATAERR` of sysexits.h. */
export const EXIT_BAD_DATA = 65;

/** The exit code of a dump that ended itself to let other sessions have their locks: `EX_UNAVAILABLE`. */
export const EXIT_GAVE_WAY = 69;

/** The exit code of a program whose load has filled the server's disk, or may have: `EX_IOERR`. */
export const EXIT_DISK_FULL = 74;

/** The exit code of a program that failed only because the Job's other program did: `EX_TEMPFAIL`. */
export const EXIT_PEER_FAILED = 75;

/** How long a finished Job is kept if nobody deletes it. */
export const FINISHED_JOB_SECONDS = 3_600;

/**
 * A program to run once. It is never restarted or replaced.
 *
 * It can write to `$TMPDIR`, or to `/tmp` if that is unset. Two more variables name files: the program creates
 * `READY_FILE` when it has logged in to its servers, and writes its result or the cause of its failure to
 * `RESULT_FILE`.
 */
export interface JobRequest {
  /** The name of the Job and of its Secret: a DNS label. */
  readonly name: string;
  /** The resource that the Job works for, which an annotation shows to administrators. */
  readonly resource: ObjectKey;
  /** The major version of the PostgreSQL client programs that the command needs. */
  readonly major: number;
  /** Replaces the default image of a pod. `{major}` stands for `major`. */
  readonly image?: string | undefined;
  readonly command: readonly string[];
  /** Environment variables. They are stored only in a Secret that the Job owns, or in memory. */
  readonly env: Readonly<Record<string, string>>;
  /**
   * The environment of a second program, the *streamer*, which carries a dump to or from a bucket. The two share only
   * the folder `STREAM_DIR`, and neither has the other's variables. The Job succeeds only if both do.
   */
  readonly streamerEnv?: Readonly<Record<string, string>> | undefined;
  /** Whether the program waits for the operator after it has created `READY_FILE`. */
  readonly waitsWhenReady?: boolean | undefined;
  /** The Job fails after this time. */
  readonly deadlineSeconds: number;
}

/**
 * See {@linkcode EXIT_GAVE_WAY}, {@linkcode EXIT_BAD_DATA} and {@linkcode EXIT_DISK_FULL}. `disrupted` means that the
 * pod was deleted, preempted or shut down with its node, and shows no failure of its own.
 */
export type JobFailure = "gaveWay" | "badData" | "diskFull" | "disrupted";

/** The progress of a Job. */
export interface JobState {
  /**
   * `Pending` lasts at least until the programs have started and, with `waitsWhenReady`, until `READY_FILE` exists.
   * A Job whose pod was deleted or lost has `Failed`.
   */
  readonly phase: "Pending" | "Running" | "Succeeded" | "Failed";
  /** Why the Job is pending or has failed, or the `RESULT_FILE` of one that succeeded. Untrusted text. */
  readonly message?: string | undefined;
  /** Set if something keeps a pending Job from starting, such as a quota or a missing image. */
  readonly isBlocked?: boolean | undefined;
  /** Set if the cause of a Job's failure decides what happens next. */
  readonly failure?: JobFailure | undefined;
  /** The `RESULT_FILE` of the streamer of a Job that succeeded. */
  readonly streamerResult?: string | undefined;
}

/** Requests reject like those of a `Cluster`. */
export interface Jobs {
  /** Creates the Job and then a Secret for each program. Rejects with `conflict` if the Job exists. */
  start(request: JobRequest, options: RequestOptions): Promise<void>;
  /** Returns `undefined` if the Job does not exist. A local Job does not survive a restart of the operator. */
  get(name: string, options: RequestOptions): Promise<JobState | undefined>;
  /** Deletes the Job, its pod and its Secrets, without waiting for the pod. Succeeds if they are already gone. */
  delete(name: string, options: RequestOptions): Promise<void>;
}
