/**
 * The annotation with which a command requests a transfer: a restore, an undo, a move, a recovery or a backup. A copy
 * needs no request, because `spec.restoreFrom.database` asks for it.
 *
 * @module
 */
import { POINT_NAME } from "./point_names.ts";
import * as z from "zod";

const common = {
  /** The UID of the resource. An object that Git or a backup creates again has another, and ignores the request. */
  uid: z.string(),
  /** The ID of the resource's database. */
  providerId: z.string(),
  /**
   * The generation of the data to replace, from the answer to a check. Without it, the request is that check: it
   * only asks whether the transfer would work, and what would differ.
   */
  generation: z.int32().min(0).optional(),
  /** Whether a load may change the owners of views and routines that row-level security limits. */
  allowOwnerChange: z.boolean().optional(),
  /** When the request was made. */
  time: z.iso.datetime({ offset: true }),
};

/** The resource whose data is restored, in the same namespace. */
const copy = z.strictObject({ name: z.string().max(253).regex(/^[a-z0-9][a-z0-9.-]*$/), uid: z.string() });

/** A name in `status.restorePoints`, or that of an older backup. */
const point = z.string().regex(POINT_NAME);

const destination = {
  /** The major version of the new server. Default: the one that the database runs. */
  version: z.string().regex(/^[1-9]\d{0,2}$/).optional(),
  /** The `target` in the answer to the check. */
  target: z.string().max(253).optional(),
};

const restore = z.strictObject({ ...common, kind: z.literal("Restore") });

const recovery = z.strictObject({
  ...common,
  ...destination,
  kind: z.literal("Recovery"),
  /** In a new cluster, the resource has no database. */
  providerId: common.providerId.optional(),
  /** The roles whose grants may be lost if the new server lacks them. */
  withoutRoles: z.array(z.string().max(63)).max(1_000).optional(),
});

const requestSchema = z.union([
  restore.extend({ copy }),
  restore.extend({ point }),
  recovery.extend({ copy }),
  recovery.extend({ point }),
  // A backup replaces no data, so it has no check and ignores `generation`.
  z.strictObject({ ...common, kind: z.literal("Backup") }),
  // Replaced data on the database's own server is swapped back in, without a Job.
  z.strictObject({ ...common, kind: z.literal("Undo"), point }),
  z.strictObject({ ...common, ...destination, kind: z.literal("Move") }),
]);

/** The value of the transfer annotation, as JSON. */
export type TransferRequest = z.infer<typeof requestSchema>;

/** What a request asks for, without the fields that all kinds have. */
export type TransferIntent = WithoutCommon<TransferRequest>;

/** The intents of certain kinds. */
export type IntentOf<Kind extends TransferIntent["kind"]> = Extract<TransferIntent, { kind: Kind }>;

type WithoutCommon<Request> = Request extends unknown ? Omit<Request, keyof typeof common> : never;

/** Returns the request in an annotation, or `undefined` if it is invalid. */
export function parseTransferRequest(annotation: string | undefined): TransferRequest | undefined {
  if (annotation === undefined) return undefined;
  try {
    return requestSchema.safeParse(JSON.parse(annotation)).data;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
