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
  /** CEL; true means accepted. */
  readonly rule: string;
  /** What the user reads when `messageExpression` is absent. */
  readonly message: string;
  readonly fieldPath: string;
  readonly reason: "FieldValueInvalid" | "FieldValueForbidden" | "FieldValueRequired";
  /** When true, `oldSelf` is an optional and the rule is checked at creation too. */
  readonly optionalOldSelf?: boolean;
}

/** `a || b || …`, one alternative a line. */
const anyOf = (...alternatives: readonly string[]): string => alternatives.join(" ||\n");

/** Rules at the root of the resource. */
export const RULES: readonly ValidationRule[] = [
  {
    // Not by `required`: that would refuse every patch of an object stored without a spec, the status patch that
    // reports it included. The original design's CRD did not require one.
    rule: anyOf("has(self.spec)", "(oldSelf.hasValue() && !has(oldSelf.value().spec))"),
    message: "spec is required: give at least engine, version and sizeGb",
    fieldPath: ".spec",
    reason: "FieldValueRequired",
    optionalOldSelf: true,
  },
];

/** Rules of `spec`. They apply only when a resource is created. */
export const SPEC_RULES: readonly ValidationRule[] = [
  {
    // Nothing is created under ObserveOnly, so that without an id there is nothing to look at.
    rule: anyOf(
      "oldSelf.hasValue()",
      "!has(self.managementPolicy)",
      "self.managementPolicy != 'ObserveOnly'",
      "has(self.providerId)",
    ),
    message:
      "spec.providerId is required where managementPolicy is ObserveOnly: it names the database to look at",
    fieldPath: ".providerId",
    optionalOldSelf: true,
    reason: "FieldValueRequired",
  },
];
