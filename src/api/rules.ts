/**
 * CEL validation rules of the ExternalDatabase CRD.
 *
 * No rule refuses a change to a field. When an update is refused as invalid, `kubectl apply --force` deletes and
 * recreates the resource, which would delete the database. The operator reports unsupported changes instead.
 *
 * @module
 */

/** One entry of `x-kubernetes-validations`. */
export interface ValidationRule {
  /** A CEL expression that is true for valid objects. */
  readonly rule: string;
  /** The error message shown to the user. */
  readonly message: string;
  readonly fieldPath: string;
  readonly reason: "FieldValueInvalid" | "FieldValueForbidden" | "FieldValueRequired";
  /** When true, `oldSelf` is an optional and the rule is checked at creation too. */
  readonly optionalOldSelf?: boolean;
}

/** Joins CEL expressions with `||`, one per line. */
const anyOf = (...alternatives: readonly string[]): string => alternatives.join(" ||\n");

/** Rules at the root of the resource. */
export const RULES: readonly ValidationRule[] = [
  {
    // Use a CEL rule instead of marking `spec` as required. If a stored resource has no spec, `required`
    // would reject every patch to it, including the status patch that reports the problem.
    rule: anyOf("has(self.spec)", "(oldSelf.hasValue() && !has(oldSelf.value().spec))"),
    message: "spec is required; set at least engine, version and sizeGb",
    fieldPath: ".spec",
    reason: "FieldValueRequired",
    optionalOldSelf: true,
  },
];

/** Rules of `spec`. They apply only when a resource is created. */
export const SPEC_RULES: readonly ValidationRule[] = [
  {
    // ObserveOnly never creates a database, so it needs the ID of an existing one.
    rule: anyOf(
      "oldSelf.hasValue()",
      "!has(self.managementPolicy)",
      "self.managementPolicy != 'ObserveOnly'",
      "has(self.providerId)",
    ),
    message:
      "spec.providerId is required when managementPolicy is ObserveOnly; set it to the ID of the database to observe",
    fieldPath: ".providerId",
    optionalOldSelf: true,
    reason: "FieldValueRequired",
  },
];
