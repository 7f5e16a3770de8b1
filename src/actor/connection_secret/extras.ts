/**
 * Tracks the optional entries ("extras") of a connection Secret: the TLS keys, `jdbc-uri`, and the keys,
 * labels and annotations that the spec adds.
 *
 * Users and other controllers can add entries too, such as their own `ca.crt`. An annotation therefore lists
 * the entries that the operator wrote, and the operator removes only those.
 *
 * @module
 */
import * as z from "zod";
import { SECRET_ANNOTATION } from "../../api/constants.ts";
import type { StoredSecret } from "../../kube/secrets_port.ts";
import { checksum } from "../../util/checksum.ts";
import { tryParseJson } from "../../util/json.ts";

/** Entries of a Secret. Data is base64-encoded. */
export type Sections = Record<"data" | "labels" | "annotations", Readonly<Record<string, string>>>;

const names = z.array(z.string());
const recordSchema = z.object({
  data: names,
  labels: names,
  annotations: names,
  /** Identifies the spec and TLS settings from which the extras were built. */
  version: z.string().max(64),
  checksum: z.string(),
});

type ExtrasRecord = z.infer<typeof recordSchema>;
type Names = Pick<ExtrasRecord, keyof Sections>;

/**
 * Returns the annotation value that lists the extras (the optional entries that the operator writes to a
 * Secret).
 */
export function recordExtras(extras: Sections, version: string): string {
  const keys = (section: keyof Sections) => Object.keys(extras[section]).sort();
  const written = { data: keys("data"), labels: keys("labels"), annotations: keys("annotations") };
  return JSON.stringify({ ...written, version, checksum: checksumOf(written, extras) });
}

/**
 * Parses the annotation that lists the Secret's optional entries. Returns `undefined` if it is missing or
 * damaged.
 */
export function recordedExtras({ metadata }: StoredSecret): ExtrasRecord | undefined {
  return recordSchema.safeParse(tryParseJson(metadata.annotations?.[SECRET_ANNOTATION.extras] ?? "")).data;
}

/**
 * Returns the version of the optional entries that the operator wrote to a Secret, such as the TLS keys.
 * Returns `undefined` if they are missing or were edited.
 */
export function storedExtrasVersion(secret: StoredSecret): string | undefined {
  const { data = {}, metadata: { labels = {}, annotations = {} } } = secret;
  const record = recordedExtras(secret);
  return record && record.checksum === checksumOf(record, { data, labels, annotations })
    ? record.version
    : undefined;
}

function checksumOf(written: Names, sections: Sections): string {
  // Remove duplicate keys. Anyone who can edit the Secret could repeat the key of a large value many times in
  // the annotation. Serializing the value once per repeat would exhaust the operator's memory.
  const entries = (section: keyof Sections) =>
    [...new Set(written[section])].map((key) => [key, sections[section][key]]);
  return checksum(JSON.stringify([entries("data"), entries("labels"), entries("annotations")]));
}
