/**
 * One planted bug for each safety mechanism. `planted_bugs.ts` checks that the tests catch them.
 *
 * @module
 */

/** A small edit that disables a safety mechanism. */
export interface Bug {
  /** The file to edit. */
  readonly file: string;
  /** Every occurrence of `before` is replaced. */
  readonly edit: readonly [before: string, after: string];
  /** The test file that must fail. */
  readonly test: string;
}

/** The planted bugs by name. */
export const BUGS: Readonly<Record<string, Bug>> = {
  "create does not wait for the consistency window": {
    file: "src/statechart/view.ts",
    edit: ["(view.provider?.readLagMs ?? 0) + (view.provider?.effectBoundMs ?? 0)", "0"],
    test: "tests/scenarios/creating_rules_test.ts",
  },
  "a create with an unknown outcome counts as refused": {
    file: "src/actor/operations/create.ts",
    edit: ['error.errorClass === "unknown"', "false"],
    test: "tests/scenarios/creating_rules_test.ts",
  },
  "a retried create uses a new client token": {
    file: "src/statechart/facts.ts",
    edit: ["`${object.metadata.uid}-${incarnationOf(object)}`", "crypto.randomUUID()"],
    test: "tests/scenarios/token_test.ts",
  },
  "any read error counts as a missing database": {
    file: "src/actor/operations/env.ts",
    edit: ['error.errorClass === "absent"', "true"],
    test: "tests/simulation/scenarios/provider_outage.ts",
  },
  "the mass absence circuit breaker never opens": {
    file: "src/account/circuit_breaker.ts",
    edit: ["!this.active && together <= this.#limit()", "true"],
    test: "tests/scenarios/absence_held_test.ts",
  },
  "a changed cloud account is not detected": {
    file: "src/statechart/facts.ts",
    edit: ["stored !== seen", "false"],
    test: "tests/scenarios/account_test.ts",
  },
  "the cluster tag is ignored": {
    file: "src/statechart/facts.ts",
    edit: ['return "otherCluster";', "{}"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "deleting the CRD deletes the databases": {
    file: "src/kube/crd_state_cache.ts",
    edit: ["await this.cluster.crdState({ signal })", '"established"'],
    test: "tests/scenarios/deleting_release_test.ts",
  },
  "a former leader keeps calling the cloud": {
    file: "src/account/client.ts",
    edit: ["this.#o.fence();", ""],
    test: "tests/simulation/scenarios/leader_election.ts",
  },
  "spec.paused is ignored": {
    file: "src/statechart/decide.ts",
    edit: ["specOf(object).paused", "false"],
    test: "tests/simulation/scenarios/blocked_deletion.ts",
  },
  "ObserveOnly is ignored": {
    file: "src/statechart/decide.ts",
    edit: ["isObserveOnly(object)", "false"],
    test: "tests/scenarios/observe_only_test.ts",
  },
  "deletion protection does not hold a deletion": {
    file: "src/statechart/decide_removal.ts",
    edit: ["specOf(k.object).deletionProtection === true", "false"],
    test: "tests/simulation/scenarios/blocked_deletion.ts",
  },
  "the final snapshot is skipped": {
    file: "src/statechart/model/snapshot.ts",
    edit: ['database.state === "Failed" && !used', "true"],
    test: "tests/simulation/scenarios/final_snapshot.ts",
  },
  "an adopted database is deleted by default": {
    file: "src/statechart/facts.ts",
    edit: ['adopted ? "Retain"', 'adopted ? "Delete"'],
    test: "tests/scenarios/adopted_test.ts",
  },
  "a copy counts as the original": {
    file: "src/statechart/model/ownership.ts",
    edit: ["tag === undefined ? database.original : tag === originalTag(database)", "true"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "one of several ambiguous databases is selected": {
    file: "src/statechart/model/ownership.ts",
    edit: ["found.length === 1 ? found[0] : undefined", "found[0]"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "repointing does not retain the previous database": {
    file: "src/actor/operations/repoint.ts",
    edit: ["await setRetained(writer, await writer.read(from), true);", ""],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "adoption needs no grant": {
    file: "src/actor/operations/authorize.ts",
    edit: ["!byGrant && !(local && sameClass)", "false"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "a copy is adopted without a grant": {
    file: "src/actor/operations/authorize.ts",
    edit: ["if (!original)", "if (false)"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "a grant overrides a live owner": {
    file: "src/actor/operations/authorize.ts",
    edit: ["owner.metadata.uid !== uid", "false"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "the namespace selector of a class is ignored": {
    file: "src/actor/operations/authorize.ts",
    edit: ["allowed?.namespaceSelector ?? {}", "{}"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "the grace period for a missing database is skipped": {
    file: "src/statechart/decide_missing.ts",
    edit: ["view.missingGraceMs", "0"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "ifExists is ignored": {
    file: "src/statechart/decide_creation.ts",
    edit: ['ifExistsOf(object) === "Create"', "true"],
    test: "tests/scenarios/data_safety_test.ts",
  },
  "passwords are not redacted from errors": {
    file: "src/account/redact.ts",
    edit: ["!error.message.includes(password)", "true"],
    test: "tests/unit/actor/history_password_test.ts",
  },
  "a Secret with another owner is overwritten": {
    file: "src/actor/connection_secret/operations.ts",
    edit: ["!await mayUse(context, existing)", "false"],
    test: "tests/scenarios/binding_test.ts",
  },
  "a password is published before it is applied": {
    file: "src/actor/connection_secret/operations.ts",
    edit: ["pending ??= fresh(env, k.object);", "published = fresh(env, k.object);"],
    test: "tests/scenarios/credentials_test.ts",
  },
  "replaced credentials are not archived": {
    file: "src/actor/connection_secret/operations.ts",
    edit: ["await archive(", "void ("],
    test: "tests/scenarios/credentials_test.ts",
  },
  "a deletion trusts the watch cache": {
    file: "src/actor/operations/remove.ts",
    edit: ["await readObject(env, knowledge.object, signal)", "knowledge.object"],
    test: "tests/simulation/scenarios/blocked_deletion.ts",
  },
};
