/**
 * Validates names, labels, annotations and finalizers.
 *
 * @module
 */
import { type FieldError, invalidValue } from "../errors.ts";
import type { KubeObject } from "../types.ts";

const DNS_LABEL = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
const SUBDOMAIN = `${DNS_LABEL}(\\.${DNS_LABEL})*`;
const WORD = "([A-Za-z0-9][-\\w.]{0,61})?[A-Za-z0-9]";
const WORD_HINT = "at most 63 letters, digits, '-', '_' or '.', starting and ending with a letter or digit";
const MAX_ANNOTATION_BYTES = 262_144;

const FORMATS = {
  name: {
    pattern: new RegExp(`^(?=.{1,253}$)${SUBDOMAIN}$`),
    hint: "a lowercase RFC 1123 subdomain of at most 253 characters, such as 'my-name'",
  },
  namespace: {
    pattern: new RegExp(`^(?=.{1,63}$)${DNS_LABEL}$`),
    hint: "a lowercase RFC 1123 label of at most 63 characters, such as 'my-name'",
  },
  key: {
    pattern: new RegExp(`^(${SUBDOMAIN}/)?${WORD}$`),
    hint: `an optional 'domain/' prefix and ${WORD_HINT}`,
  },
  labelValue: { pattern: new RegExp(`^(${WORD})?$`), hint: WORD_HINT },
};

/** Returns an error for each value that does not have the given format. */
function validateFormat(field: string, format: keyof typeof FORMATS, values: string[]): FieldError[] {
  const { pattern, hint } = FORMATS[format];
  return values.filter((value) => !pattern.test(value)).map((value) =>
    invalidValue(field, value, `must be ${hint}`)
  );
}

/** Returns the errors in an object's metadata. `old` is the stored object, if this is an update. */
export function validateMetadata({ kind, metadata }: KubeObject, old: KubeObject | undefined): FieldError[] {
  const { name, labels = {}, annotations = {}, finalizers = [] } = metadata;
  const errors = [
    ...validateFormat("metadata.name", kind === "Namespace" ? "namespace" : "name", [name]),
    ...validateFormat("metadata.labels", "key", Object.keys(labels)),
    ...validateFormat("metadata.labels", "labelValue", Object.values(labels)),
    ...validateFormat(
      "metadata.annotations",
      "key",
      Object.keys(annotations).map((key) => key.toLowerCase()),
    ),
    ...validateFormat("metadata.finalizers", "key", finalizers),
  ];
  if (new TextEncoder().encode(Object.entries(annotations).flat().join("")).length > MAX_ANNOTATION_BYTES) {
    const message = `Too long: may not be more than ${MAX_ANNOTATION_BYTES} bytes`;
    errors.push({ field: "metadata.annotations", message });
  }
  if (
    old?.metadata.deletionTimestamp && finalizers.some((item) => !old.metadata.finalizers?.includes(item))
  ) {
    const message = "Forbidden: no new finalizers can be added if the object is being deleted";
    errors.push({ field: "metadata.finalizers", message });
  }
  return errors;
}
