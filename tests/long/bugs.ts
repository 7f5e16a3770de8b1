/**
 * One planted bug for each safety mechanism. `planted_bugs.ts` checks that the tests catch them.
 *
 * @module
 */

/** A small edit that disables a safety mechanism. */
export interface Bug {
  /** The file to edit, relative to `src/`. */
  readonly file: string;
  /** Every occurrence of `before` is replaced. */
  readonly edit: readonly [before: string, after: string];
  /** The test file that must fail, relative to `tests/`. */
  readonly test: string;
}

/** The planted bugs by name. */
export const BUGS: Readonly<Record<string, Bug>> = {
  "create does not wait for the consistency window": {
    file: "statechart/view.ts",
    edit: ["(view.provider?.readLagMs ?? 0) + (view.provider?.effectBoundMs ?? 0)", "0"],
    test: "operator/creating_rules_test.ts",
  },
  "a create with an unknown outcome counts as refused": {
    file: "operator/effects/create.ts",
    edit: ['error.errorClass === "unknown"', "false"],
    test: "operator/creating_rules_test.ts",
  },
  "a retried create uses a new client token": {
    file: "statechart/facts.ts",
    edit: ["`${object.metadata.uid}-${incarnationOf(object)}`", "crypto.randomUUID()"],
    test: "operator/token_test.ts",
  },
  "any read error counts as a missing database": {
    file: "operator/effects/env.ts",
    edit: ['error.errorClass === "absent"', "true"],
    test: "simulation/behaviours/c5_outage_test.ts",
  },
  "the mass absence circuit breaker never opens": {
    file: "operator/absences.ts",
    edit: ["!this.active && together <= this.#limit()", "true"],
    test: "operator/absence_held_test.ts",
  },
  "a changed cloud account is not detected": {
    file: "statechart/facts.ts",
    edit: ["stored !== seen", "false"],
    test: "operator/account_test.ts",
  },
  "the cluster tag is ignored": {
    file: "statechart/facts.ts",
    edit: ['return "otherCluster";', "{}"],
    test: "operator/data_safety_test.ts",
  },
  "deleting the CRD deletes the databases": {
    file: "operator/crd_word.ts",
    edit: ["await this.cluster.crdState({ signal })", '"established"'],
    test: "operator/deleting_release_test.ts",
  },
  "a former leader keeps calling the cloud": {
    file: "operator/gateway.ts",
    edit: ["this.#o.fence();", ""],
    test: "simulation/behaviours/h1_frozen_leader_test.ts",
  },
  "spec.paused is ignored": {
    file: "statechart/decide.ts",
    edit: ["specOf(object).paused", "false"],
    test: "simulation/behaviours/d4_paused_test.ts",
  },
  "ObserveOnly is ignored": {
    file: "statechart/decide.ts",
    edit: ["isObserveOnly(object)", "false"],
    test: "operator/observe_only_test.ts",
  },
  "deletion protection does not hold a deletion": {
    file: "statechart/decide_removal.ts",
    edit: ["specOf(k.object).deletionProtection === true", "false"],
    test: "simulation/behaviours/d5_protection_test.ts",
  },
  "the final snapshot is skipped": {
    file: "statechart/snapshot.ts",
    edit: ['database.state === "Failed" && !used', "true"],
    test: "simulation/behaviours/d7_snapshot_test.ts",
  },
  "an adopted database is deleted by default": {
    file: "statechart/facts.ts",
    edit: ['adopted ? "Retain"', 'adopted ? "Delete"'],
    test: "operator/adopted_test.ts",
  },
  "a copy counts as the original": {
    file: "statechart/ownership.ts",
    edit: ["tag === undefined ? database.original : tag === originalTag(database)", "true"],
    test: "operator/data_safety_test.ts",
  },
  "one of several ambiguous databases is selected": {
    file: "statechart/ownership.ts",
    edit: ["found.length === 1 ? found[0] : undefined", "found[0]"],
    test: "operator/data_safety_test.ts",
  },
  "repointing does not retain the previous database": {
    file: "operator/effects/repoint.ts",
    edit: ["await setRetained(writer, await writer.read(from), true);", ""],
    test: "operator/data_safety_test.ts",
  },
  "adoption needs no grant": {
    file: "operator/effects/authorize.ts",
    edit: ["!byGrant && !(local && sameClass)", "false"],
    test: "operator/data_safety_test.ts",
  },
  "a copy is adopted without a grant": {
    file: "operator/effects/authorize.ts",
    edit: ["if (!original)", "if (false)"],
    test: "operator/data_safety_test.ts",
  },
  "a grant overrides a live owner": {
    file: "operator/effects/authorize.ts",
    edit: ["owner.metadata.uid !== uid", "false"],
    test: "operator/data_safety_test.ts",
  },
  "the namespace selector of a class is ignored": {
    file: "operator/effects/authorize.ts",
    edit: ["allowed?.namespaceSelector ?? {}", "{}"],
    test: "operator/data_safety_test.ts",
  },
  "the grace period for a missing database is skipped": {
    file: "statechart/decide_missing.ts",
    edit: ["view.missingGraceMs", "0"],
    test: "operator/data_safety_test.ts",
  },
  "ifExists is ignored": {
    file: "statechart/decide_creation.ts",
    edit: ['ifExistsOf(object) === "Create"', "true"],
    test: "operator/data_safety_test.ts",
  },
  "passwords are not redacted from errors": {
    file: "operator/without_password.ts",
    edit: ["!error.message.includes(password)", "true"],
    test: "operator/history_password_test.ts",
  },
  "a Secret with another owner is overwritten": {
    file: "operator/effects/bind.ts",
    edit: ["!await mayUse(context, existing)", "false"],
    test: "operator/binding_test.ts",
  },
  "a password is published before it is applied": {
    file: "operator/effects/bind.ts",
    edit: ["pending ??= fresh(env, k.object);", "published = fresh(env, k.object);"],
    test: "operator/credentials_test.ts",
  },
  "replaced credentials are not archived": {
    file: "operator/effects/bind.ts",
    edit: ["await archive(", "void ("],
    test: "operator/credentials_test.ts",
  },
  "a deletion trusts the watch cache": {
    file: "operator/effects/remove.ts",
    edit: ["await readObject(env, knowledge.object, signal)", "knowledge.object"],
    test: "simulation/behaviours/d5_protection_test.ts",
  },
};
