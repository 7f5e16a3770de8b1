/**
 * The schemas of the status fields that describe transfers.
 *
 * @module
 */
import * as z from "zod";
import { trialKindSchema } from "./backup_schema.ts";
import {
  OPEN_PHASES,
  type OpenTransfer,
  RESULTS,
  TRANSFER_KINDS,
  type TransferHistoryEntry,
  type TransferStatus,
} from "./transfer.ts";

/** The limits of `status.transfer`. A text can hold SQL statements. */
export const TRANSFER_LIMITS = { text: 4_096, notices: 16, fixes: 32, history: 5 } as const;

const time = z.string().meta({ format: "date-time" });
const text = z.string().max(TRANSFER_LIMITS.text);

/** Schema of the database that a transfer reads. */
export const sourceSchema = z.object({
  name: z.string().max(317).describe("The source's resource, as namespace/name."),
  uid: z.string().max(253).describe("UID of that resource."),
  providerId: z.string().max(253).describe("ID of its database."),
  className: z.string().max(253).describe("Class of that resource."),
  replaced: z.string().max(63).optional().describe(
    "Name of the restore point on a server that is read instead of the database in service.",
  ),
  backup: z.string().max(32).optional().describe("ID of the backup that is read instead of the database."),
});

const fields = {
  kind: z.enum(TRANSFER_KINDS).optional().describe(
    "What the transfer does. Unset if the request is invalid.",
  ),
  request: z.string().max(32).describe("ID of the request: a checksum of the annotation that this answers."),
  time: time.describe("When the phase began."),
  source: sourceSchema.optional().describe("The database that is read."),
  target: z.string().max(253).optional().describe(
    "ID of the database that gets the data. For a move or a recovery, its ID on the new server.",
  ),
  attempt: z.int32().min(0).optional().describe("Number of the last attempt."),
  failures: z.int32().min(0).optional().describe(
    "Number of attempts that failed. The operator stops at five.",
  ),
  message: text.optional().describe("What the transfer waits for, or its result."),
  sourceBytes: z.int().min(0).optional().describe("Size of the source."),
  dataTime: time.optional().describe("The moment that the data is from, which is the dump's snapshot."),
  backup: z.string().max(32).optional().describe("ID of the backup that the last attempt writes."),
  notices: z.array(text).max(TRANSFER_LIMITS.notices).optional().describe(
    "What is lost or differs afterward, besides the data.",
  ),
};

const next = z.enum(["Queued", ...RESULTS]).optional().describe(
  "In the phases Aborting and CleaningUp, the phase that follows the cleanup.",
);

/** Schema of `status.transfer`. A CRD cannot have a union, so it has the fields of all phases. */
export const transferSchema = z.object({
  phase: z.enum(["Checked", "Refused", ...OPEN_PHASES, ...RESULTS]).describe(
    "Progress of the transfer. Checked and Refused answer a request without changing anything. Finishing follows the commit, which cannot be canceled. After Failed and Canceled, the data is unchanged.",
  ),
  ...fields,
  generation: z.int32().min(0).optional().describe(
    "In the phase Checked, the counter that the request must name. Each accepted request raises it, so that an old one cannot run again.",
  ),
  changedTypes: z.array(z.string().max(253)).max(3).optional().describe(
    "In the phase Checked, the first few types that can have other OIDs after the restore. Some drivers then need a restart.",
  ),
  fixes: z.array(z.object({
    server: text.describe("Address of the server to run the SQL on."),
    effect: text.describe("What the SQL does."),
    sql: text.describe("The statements."),
  })).max(TRANSFER_LIMITS.fixes).optional().describe(
    "In the phase Refused, the SQL that an imported database needs before it can move.",
  ),
  copiedBytes: z.int().min(0).optional().describe("In the phase Filling, the size of the target so far."),
  next,
}) as z.ZodType as z.ZodType<TransferStatus>;

/** Schema of `status.internal.scheduledTransfer`. */
export const scheduledTransferSchema = z.object({
  phase: z.enum(OPEN_PHASES).describe("Progress of the transfer."),
  ...fields,
  source: sourceSchema.omit({ replaced: true }).optional().describe("The database that is read."),
  trial: trialKindSchema.optional(),
  finding: text.optional().describe("For a trial, what a restore would lack."),
  next,
}).omit({ notices: true }) as z.ZodType as z.ZodType<OpenTransfer>;

/** Schema of an entry of `status.transferHistory`. */
export const transferHistoryEntrySchema = z.object({
  phase: z.enum(RESULTS).describe("The result."),
  ...fields,
  time: time.describe("When the transfer ended."),
  generation: z.int().min(0).optional().describe(
    "The generation of the data after a restore or an undo. A server that reports a lower one has lost that transfer.",
  ),
  source: sourceSchema.omit({ uid: true, className: true }).optional().describe(
    "The database that was read.",
  ),
}).omit({ attempt: true, sourceBytes: true }) as z.ZodType as z.ZodType<TransferHistoryEntry>;

/** Schema of `status.copiedFrom`. */
export const copiedFromSchema = z.object({
  time: time.optional().describe(
    "The moment that the data is from. Set once the copy is complete, except on RDS.",
  ),
});
