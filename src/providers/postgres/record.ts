/**
 * A database's record: the operator's JSON metadata, such as tags. Records are rows in the operator's own
 * database, so a record is committed together with the changes to roles and privileges that it describes.
 *
 * @module
 */
import * as z from "zod";
import { LOGIN_FIELDS } from "../sql/logins.ts";
import { lockSchema } from "../sql/undelete.ts";
import { localeSchema } from "./settings.ts";

const settingsSchema = z.record(z.string(), z.string());

/** The schema of a record. */
export const recordSchema = z.looseObject({
  /** The `name` field of the create request. It is not the database's name on the server. */
  name: z.string(),
  /** The requested size in GiB. The operator compares disk usage with it, but does not enforce it. */
  sizeGb: z.int32().min(0),
  tags: z.record(z.string(), z.string()),
  /** The creation time in RFC 3339 format, from the server's clock. */
  createdAt: z.string().refine((text) => !Number.isNaN(Date.parse(text)), "is not a time"),
  /** Hash of the create request, to detect a retry with different parameters. Absent if adopted. */
  request: z.string().optional(),
  /** ID of the server that the database was created on. A mismatch reveals a dump restored elsewhere. */
  server: z.string().optional(),
  /**
   * The server's `host:port` when this metadata was written. A mismatch suggests that the server is a clone.
   */
  address: z.string().optional(),
  /** Whether creation finished, so the database may hold data. */
  ready: z.boolean(),
  /** The template to create the database from. Default: template0. */
  template: z.string().optional(),
  /** The encoding and locale to create the database with. */
  locale: localeSchema.loose().optional(),
  /**
   * True until the operator has verified that the owner can create tables and has installed the extensions.
   * The owner cannot log in while this is true.
   */
  unchecked: z.boolean().optional(),
  /** Why the create cannot finish, with the fix that an administrator must apply. */
  obstacle: z.string().optional(),
  /** The extensions that must still be installed to finish creating the database. */
  pendingExtensions: z.array(z.string()).readonly().optional(),
  /**
   * The OIDs of the database's extensions by name, as of the operator's last attempt to install extensions.
   */
  extensions: z.record(z.string(), z.number()).optional(),
  /**
   * Set until the database is a complete copy. Without a `stage`, it holds nothing from its source. It is `opened`
   * once `attempt` can write to it, `aborted` if that attempt must not complete it, and `discarding` while `attempt`
   * drops it to start again. It gets the `settings` when it is complete.
   */
  copy: z.looseObject({
    attempt: z.int().min(0),
    stage: z.enum(["opened", "aborted", "discarding"]).optional(),
    /** Whether the source is in the copy's namespace, so that the copy keeps its grants. */
    sameNamespace: z.boolean().optional(),
    /**
     * Set if this is the target of a move `from` that ID or, with `attempt` 0, of its check. `boot` is the server's
     * start time, to detect a restart meanwhile. It `isFilled` once it has all the data.
     */
    move: z.looseObject({
      from: z.string(),
      request: z.string(),
      boot: z.string(),
      isFilled: z.boolean().optional(),
      isRecovery: z.boolean().optional(),
    }).optional(),
    settings: z.looseObject({ database: settingsSchema, owner: settingsSchema }).optional(),
  }).optional(),
  /** The state of the requests that replace the database's data. See `transfer/request.ts`. */
  transfers: z.looseObject({
    generation: z.int().min(0),
    /** The generation of the last commit before `last` was accepted. */
    earlierCommit: z.int().min(0).optional(),
    last: z.looseObject({
      request: z.string(),
      outcome: z.enum(["open", "committed", "aborted"]),
      attempt: z.int().min(0),
      /** What the commit could not check. It is saved with the swap, because a repeated commit does nothing. */
      notice: z.string().optional(),
    }),
    /** It has an `instance` once it can be filled. It gets the source's `settings` only if the live ones are gone. */
    staging: z.looseObject({
      name: z.string(),
      instance: z.string().optional(),
      settings: z.looseObject({ database: settingsSchema, owner: settingsSchema }).optional(),
    }).optional(),
    /**
     * A move to the ID `to`. Until an attempt is aborted, `digest` is a checksum of what the attempt's target was made
     * from. The move has stopped the roles in `logins`, when the database had seen this many `writes`. The
     * switch adds its time and the new server's `address`.
     */
    move: z.looseObject({
      to: z.string(),
      stage: z.enum(["accepted", "stopped", "switched", "retired"]),
      digest: z.string().optional(),
      logins: z.array(z.string()).optional(),
      writes: z.string().optional(),
      switchedAt: z.iso.datetime().optional(),
      address: z.string().optional(),
      /** Set if it was a recovery that replaced the database. */
      hasReturned: z.boolean().optional(),
      /** The attempt of a recovery that may reopen the database, and what that changes in this record. */
      reopening: z.looseObject({
        request: z.string(),
        attempt: z.int(),
        from: z.string(),
        generation: z.int(),
        fields: z.looseObject({
          ...LOGIN_FIELDS,
          tags: z.record(z.string(), z.string()),
          grantedUsers: z.array(z.string()).readonly(),
        }),
      }).optional(),
    }).optional(),
    completedMoves: z.array(
      z.looseObject({
        from: z.string(),
        request: z.string(),
        generation: z.int(),
        time: z.iso.datetime(),
        isRecovery: z.boolean().optional(),
      }),
    ).optional(),
    recreatedAt: z.iso.datetime().optional(),
    /** The live database's `instance`, if the operator created that. It tells an import's original from the rest. */
    created: z.string().optional(),
    /** If a restore filled the live database: since when it has been in service, as if without a break. */
    servingSince: z.iso.datetime().optional(),
    /** The replaced databases that the operator created. It drops no others. */
    replaced: z.array(
      z.looseObject({
        name: z.string(),
        instance: z.string(),
        windowSeconds: z.number().optional(),
        servedMs: z.number().optional(),
      }),
    ).optional(),
  }).optional(),
  ...LOGIN_FIELDS,
  /** The SCRAM verifier of the owner role's password. An `Owner` user can change that password. */
  verifier: z.string().optional(),
  /** The verifiers of the other logins, by number. A move needs them, and only a superuser can read the server's. */
  verifiers: z.record(z.string(), z.string()).optional(),
  /** The class's `connectRoles` that were granted `CONNECT`, in order. */
  connectRoles: z.array(z.string()).readonly().optional(),
  /**
   * The users, as `name/access`, that were granted the existing objects. Unlike a user's slot, this outlasts an
   * undone deletion.
   */
  grantedUsers: z.array(z.string()).readonly().optional(),
  /** See `catalog/stamp.ts`. */
  stamp: z.number().optional(),
  /** A delete has begun. */
  deleting: z.boolean().optional(),
  lock: lockSchema.optional(),
  /** The database's OIDs when it was created, adopted, restored or locked, or when its delete began. See `isRecreated`. */
  instance: z.string().optional(),
});

/** The metadata stored for a database. */
export type DatabaseRecord = Readonly<z.output<typeof recordSchema>>;

/** Returns whether the database still awaits the commit of the copy, move or recovery that fills it. */
export function isIncomplete(record: DatabaseRecord): boolean {
  return record.copy !== undefined;
}

/** Returns a tag as it appears in the JSON metadata, so that SQL can filter by substring. */
export function tagFragment(key: string, value: string): string {
  return `${JSON.stringify(key)}:${JSON.stringify(value)}`;
}

/**
 * Stored in place of the OID of an extension that a built-in role owns. `pg_shdepend` does not list such
 * extensions, so the operator assumes that they are still installed.
 */
export const UNTRACKED = 0;

/** Returns the extensions that the operator's metadata lists and that have not been dropped since. */
export function installedExtensions({ extensions = {} }: DatabaseRecord, oids: readonly number[]): string[] {
  return Object.entries(extensions).filter(([, oid]) => oid === UNTRACKED || oids.includes(oid))
    .map(([name]) => name);
}
