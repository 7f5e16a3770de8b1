/**
 * Known differences between Kubernetes 1.34 and 1.37, the version that the embedded API imitates. Comparisons with a
 * real API server ignore them. The embedded API must still match its recordings exactly.
 *
 * @module
 */

/** Returns a message without the wording that differs between versions. */
export function portableText(text: string): string {
  return text
    .replace(/Invalid value: (?:(?:\\?"[^"]*"|\d+): )?/g, "Invalid value: ")
    .replace(/(no more than \d+) characters/g, "$1 bytes")
    .replaceAll("a qualified name", "a valid label key")
    .replace("error decoding patch: unexpected end of JSON input", "invalid JSON patch");
}

/** Steps whose responses differ in structure, by contract subject. */
const DIFFERENT: Readonly<Record<string, readonly string[]>> = {
  deletion: ["no JSON"],
  tables: ["definition"],
  // 1.37 reports more causes.
  validation: [
    '{"size":1.5}',
    '{"size":3000000000}',
    '{"replicas":1.5}',
    "an integer beyond 64 bits",
    "owner",
  ],
  // 1.34 lists metadata that a status patch could not change in managedFields.
  patches: [
    "status, and more that is not taken",
    "a foreign UID on status is not looked at",
    "status null",
    "what only the server sets",
  ],
};

/** Returns a transcript without the steps and the wording that differ between versions. */
export function portableTranscript(subject: string, transcript: unknown): unknown {
  const steps = (transcript as { step: string }[]).filter(({ step }) => !DIFFERENT[subject]?.includes(step));
  return JSON.parse(
    JSON.stringify(steps),
    (_, value) => typeof value === "string" ? portableText(value) : value,
  );
}

/** Tests of streaming lists, which are disabled in the test cluster. */
export const STREAMING_LIST_TESTS: readonly string[] = [
  "Initial events end with a bookmark when asked for",
  "Tables name their columns with the first event alone",
];
