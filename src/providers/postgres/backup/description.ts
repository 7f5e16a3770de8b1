/**
 * What a backup keeps beside its dump. It comes back from a bucket, so it is validated as untrusted input.
 *
 * @module
 */
import * as z from "zod";
import { printable } from "../../classify.ts";
import { ProviderError } from "../../provider.ts";
import { OPTIONAL_EXTENSIONS } from "../dump/fidelity.ts";
import { MAX_LIMITED_OBJECTS } from "../dump/limited_objects.ts";
import { fitsRecord } from "../dump/settings.ts";
import { type Blueprint, MAX_OTHER_LOGINS } from "../move/source.ts";
import { recordSchema } from "../record.ts";
import { NEVER_CARRIED } from "../server/tenant_settings.ts";
import { PER_DATABASE } from "../settings.ts";

/** The most characters of JSON in a description. */
const MAX_LENGTH = 1_000_000;

const text = z.string().max(16_384).refine((value) => !value.includes("\0"));
const name = text.min(1).max(63);
const list = <T extends z.ZodType>(item: T, max = 10_000) => z.array(item).max(max);
const encoding = PER_DATABASE.encoding.schema;
const limit = z.int32().min(-1);
const mentions = list(z.object({ role: name, objects: list(text, 4), isManaged: z.boolean() }));
/** A forged description must not bring in a setting that chooses a role or loads a library. */
const settings = z.record(text.min(1).refine((key) => !new RegExp(NEVER_CARRIED, "i").test(`${key}=`)), text);

const extension = z.object({
  name,
  version: text,
  schema: name,
  requires: list(name, 100),
  tables: list(text),
  hasRows: z.boolean(),
  checksum: text.nullish(),
  isFillable: z.boolean().optional(),
  isOwn: z.boolean().optional(),
  isOptional: z.boolean(),
}).refine(({ name, isOptional }) => !isOptional || OPTIONAL_EXTENSIONS.includes(name));

const contents = z.object({
  bytes: z.int().min(0),
  encoding,
  locale: text,
  empty: z.boolean(),
  extensions: list(extension, 500),
  hasOwnerSchema: z.boolean(),
  schemas: list(z.object({ name, owned: z.boolean(), open: z.boolean(), comment: text.nullable() })),
  trusted: z.record(name, text),
});

/** The keys become options of CREATE DATABASE. */
const locale = z.strictObject({
  encoding,
  lc_ctype: text,
  lc_collate: text,
  locale_provider: z.enum(["libc", "icu", "builtin"]).nullable(),
  icu_locale: text.nullable(),
  builtin_locale: text.nullable(),
  icu_rules: text.nullable(),
});

const globals = z.object({
  roles: list(z.object({ name, limit, chosen: z.int32().min(0).optional(), group: name.optional() })),
  grants: list(
    z.object({ role: name, privilege: z.enum(["CONNECT", "CREATE", "TEMPORARY"]), grantable: z.boolean() }),
  ),
  roleSettings: list(z.tuple([z.object({ role: name, database: name.optional() }), settings])),
  limit,
  inventory: list(text),
});

/** It lists what is kept, so that neither a verifier nor a future secret of the record reaches the bucket. */
const record = z.object(recordSchema.shape).pick({
  name: true,
  sizeGb: true,
  tags: true,
  createdAt: true,
  server: true,
  ready: true,
  template: true,
  locale: true,
  users: true,
  logins: true,
  connectionLimit: true,
  shares: true,
  knownUsers: true,
  grantedUsers: true,
});

/** Schema of the `details` in a backup's description. */
export const detailsSchema = z.object({
  major: z.int().min(1).max(999),
  namespace: name.optional(),
  owner: name,
  contents,
  sharing: z.object({
    groups: z.tuple([name, name]),
    grants: mentions,
    policies: mentions,
    publications: list(z.object({ name, all: z.boolean(), schemas: list(name) }), 100),
  }),
  privileged: list(text, 4),
  limitedObjects: list(z.object({ name: text, owner: text }), MAX_LIMITED_OBJECTS).default([]),
  types: list(text, 3),
  users: list(text, 100),
  settings: z.object({
    wanted: z.object({ database: settings, owner: settings }).refine(fitsRecord),
    names: list(text),
  }),
  forcing: z.enum(["none", "forced", "suspended"]),
  notices: list(text, 20),
  loadNotices: list(text, 20),
  locale,
  globals,
  otherLogins: list(name, MAX_OTHER_LOGINS),
  record,
});

/** Returns the parts of a value that describe a backup, and no others. Throws `rejected` if they are invalid. */
export function parseDescription(value: unknown): Blueprint {
  const invalid = (why: string) =>
    new ProviderError("rejected", `The backup's description ${why}.`, { code: "InvalidBackup" });
  if (JSON.stringify(value ?? null).length > MAX_LENGTH) throw invalid(`has over ${MAX_LENGTH} characters`);
  const { data, error } = detailsSchema.safeParse(value);
  if (error === undefined) return data;
  // The value itself can be a secret setting.
  throw invalid(`is invalid at .${printable(error.issues[0]!.path.join("."))}`);
}
