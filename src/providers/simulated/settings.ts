/**
 * The settings of the simulated cloud.
 *
 * @module
 */
import * as z from "zod";

const milliseconds = z.number().min(0);
const fraction = z.number().min(0).max(1);

const schema = z.strictObject({
  /** The cloud account that API calls act on. Changing it simulates credentials for a different account. */
  account: z.string().min(1).default("simulated"),
  /** Whether a repeated create with the same client token (idempotency key) returns the existing database. */
  clientTokens: z.boolean().default(true),
  /**
   * How long the cloud remembers a client token after the last create that used it. 0 means forever. Any
   * other value below `effectBoundMs` is treated as `effectBoundMs`.
   */
  tokenMemoryMs: milliseconds.default(0),
  /** The longest time that a new database can be missing from lists. */
  readLagMs: milliseconds.default(1_000),
  /** Maximum time between sending a mutation and the mutation taking effect. */
  effectBoundMs: milliseconds.default(10_000),
  /** Round-trip time of a call. The call is applied halfway through. */
  latencyMs: milliseconds.default(20),
  provisionMs: milliseconds.default(5_000),
  modifyMs: milliseconds.default(2_000),
  deleteMs: milliseconds.default(2_000),
  /** Random variation of latency and operation times, as a fraction. */
  jitter: fraction.default(0.1),
  /** Calls per second above which the cloud returns 429. 0 means no limit. */
  ratePerSecond: z.number().min(0).default(0),
  burst: z.int().min(1).default(10),
  /** Probability that a call is applied but its response is lost. */
  loseAnswers: fraction.default(0),
  /** Probability that a call returns 503 without being applied. */
  failBefore: fraction.default(0),
  /** Probability that a call is applied but returns 500. */
  failAfter: fraction.default(0),
  /** Probability that a mutation's response is lost and the mutation is applied late. */
  lateEffects: fraction.default(0),
  provisionFailures: fraction.default(0),
  /**
   * Simulates storage autoscaling: a database grows by 75% once, this long after provisioning. 0 disables it.
   */
  autogrowAfterMs: milliseconds.default(0),
  /** Time after provisioning at which the minor version is upgraded, once. 0 disables it. */
  minorUpgradeAfterMs: milliseconds.default(0),
  engineCase: z.enum(["as-is", "lower", "upper", "title"]).default("as-is"),
  /** The minor version appended to a bare major version, so that `14` becomes `14.2`. Null disables it. */
  minorVersion: z.int().min(0).nullable().default(null),
  /** The supported engines and their version prefixes. Null accepts any. */
  engines: z.record(z.string(), z.array(z.string())).nullable().default(null),
  /** The `passwords` capability that `GET /v1` reports. The cloud accepts passwords even with `never`. */
  passwords: z.enum(["always", "asked", "never"]).default("asked"),
  snapshots: z.boolean().default(true),
  snapshotFailures: fraction.default(0),
  /** Whether the API exposes deletion protection. If false, only manual edits can change it. */
  protectable: z.boolean().default(false),
  deletionProtection: z.boolean().default(false),
  /** Whether databases can be locked, undeleted and purged. Only the `simulated` provider can use this. */
  undelete: z.boolean().default(false),
  /** The fields that a modify call fails to change, even though the call reports success. */
  stubborn: z.array(z.enum(["sizeGb", "version"])).default([]),
  /** Whether responses report accepted changes in `pending`. */
  showPending: z.boolean().default(false),
  /**
   * Whether page tokens are offsets into the list. If so, deleting a database between two page requests
   * shifts the list, and the client misses another database.
   */
  shiftingPages: z.boolean().default(false),
});

/** Settings that can be changed at run time, also with `PATCH /admin/settings`. */
export type CloudSettings = z.infer<typeof schema>;

/** Validates settings and fills in the defaults. Throws an error that names each invalid setting. */
export function parseSettings(settings: unknown): CloudSettings {
  const { data, error } = schema.safeParse(settings);
  if (error) throw new Error(`Invalid settings for the simulated cloud:\n${z.prettifyError(error)}`);
  return data;
}
