/**
 * The rules that relate several fields of an ExternalDatabase.
 *
 * The API server applies them only when a resource is created. When it refuses an update as invalid,
 * `kubectl apply --force` deletes and recreates the resource, which would delete the database. For the same
 * reason, no rule makes a field immutable. The operator reports both kinds of problem instead.
 *
 * @module
 */
import { specRequired } from "./rules.ts";
import type { ExternalDatabaseSpec } from "./schema.ts";
import { chosenNames, defaultSecretName } from "./users.ts";

/** A requirement on a whole resource. */
interface CreationRule {
  /** The field of the spec at which the API server reports a violation. */
  readonly field: keyof ExternalDatabaseSpec;
  /** CEL expressions, of which one must be true. `self` is the resource, and has a spec. */
  readonly anyOf: readonly string[];
  /** The operator's check, unless it reports the problem elsewhere. `resource` is the resource's name. */
  readonly holds?: (spec: ExternalDatabaseSpec, resource: string) => boolean;
  readonly message: string;
  /** Returns a more specific message, which only the operator can compute. */
  readonly explain?: (spec: ExternalDatabaseSpec, resource: string) => string | undefined;
}

/** Returns a CEL expression for the name of the Secret that `ref` configures. See {@linkcode defaultSecretName}. */
function celSecretName(ref: string, user: string): string {
  return `(has(${ref}) && has(${ref}.name) ? ${ref}.name : self.metadata.name + '-' + ${user})`;
}

const MAIN_SECRET = celSecretName("self.spec.connectionSecretRef", "'connection'");
const [SECRET_A, SECRET_B] = ["a", "b"].map((user) => celSecretName(`${user}.secretRef`, `${user}.name`));

/** Describes the first user whose Secret already belongs to another, if there is one. */
function sharedSecret(
  { connectionSecretRef, users = [] }: ExternalDatabaseSpec,
  resource: string,
): string | undefined {
  const taken = [connectionSecretRef?.name ?? defaultSecretName(resource)];
  for (const [n, { name, secretRef }] of users.entries()) {
    const secret = secretRef?.name ?? defaultSecretName(resource, name);
    if (taken.includes(secret)) {
      return `spec.users[${n}] would share Secret "${secret}" with another user. Set another name in spec.users[${n}].secretRef.name`;
    }
    taken.push(secret);
  }
  return undefined;
}

/** The rules, in the order in which the operator checks them. */
export const CREATION_RULES: readonly CreationRule[] = [{
  field: "providerId",
  anyOf: [
    "!has(self.spec.managementPolicy)",
    "self.spec.managementPolicy != 'ObserveOnly'",
    "has(self.spec.providerId)",
  ],
  holds: ({ managementPolicy, providerId }) => managementPolicy !== "ObserveOnly" || providerId !== undefined,
  message:
    "spec.providerId is required when managementPolicy is ObserveOnly; set it to the ID of the database to observe",
}, {
  field: "restoreFrom",
  anyOf: [
    "!has(self.spec.restoreFrom)",
    "has(self.spec.restoreFrom.database) != has(self.spec.restoreFrom.snapshot)",
  ],
  holds: ({ restoreFrom: from }) => !from || (from.database === undefined) !== (from.snapshot === undefined),
  message: "spec.restoreFrom must have either database or snapshot, such as database: {name: orders}",
}, {
  field: "restoreFrom",
  anyOf: [
    "!has(self.spec.restoreFrom)",
    "!has(self.spec.restoreFrom.time)",
    "has(self.spec.restoreFrom.database)",
  ],
  holds: ({ restoreFrom: from }) => from?.time === undefined || from.database !== undefined,
  message: "spec.restoreFrom.time requires spec.restoreFrom.database",
}, {
  field: "restoreFrom",
  anyOf: [
    "!has(self.spec.restoreFrom)",
    "!has(self.spec.restoreFrom.point)",
    "has(self.spec.restoreFrom.database)",
  ],
  holds: ({ restoreFrom: from }) => from?.point === undefined || from.database !== undefined,
  message: "spec.restoreFrom.point requires spec.restoreFrom.database",
}, {
  field: "users",
  anyOf: [
    "!has(self.spec.users)",
    `self.spec.users.all(a, ${SECRET_A} != ${MAIN_SECRET} && ` +
    `self.spec.users.all(b, a.name == b.name || ${SECRET_A} != ${SECRET_B}))`,
  ],
  holds: (spec, resource) => sharedSecret(spec, resource) === undefined,
  explain: sharedSecret,
  message:
    "spec.users and spec.connectionSecretRef must each use a different Secret. The default names are the resource's name followed by -USER or -connection. Set another name in secretRef.name",
}, {
  field: "users",
  anyOf: [
    "!has(self.spec.users)",
    "self.spec.users.all(a, !has(a.username) || " +
    "(!has(self.spec.username) || a.username != self.spec.username) && " +
    "self.spec.users.exists_one(b, has(b.username) && b.username == a.username))",
  ],
  holds: (spec) => new Set(chosenNames(spec).map((each) => each.username)).size === chosenNames(spec).length,
  message: "spec.users and spec.username must each use a different username",
}, {
  field: "rotation",
  anyOf: ["!has(self.spec.rotation)", "has(self.spec.rotation.interval)", "has(self.spec.rotation.overlap)"],
  holds: ({ rotation }) => !rotation || rotation.interval !== undefined || rotation.overlap !== undefined,
  message: "spec.rotation must have interval or overlap, such as interval: 30d",
}, {
  field: "rotation",
  anyOf: [
    "!has(self.spec.rotation)",
    "!has(self.spec.rotation.overlap)",
    "!has(self.spec.username) && (!has(self.spec.users) || self.spec.users.all(a, !has(a.username)))",
  ],
  holds: (spec) => spec.rotation?.overlap === undefined || chosenNames(spec).length === 0,
  message:
    "spec.rotation.overlap changes the username with each rotation, so it cannot be combined with spec.username or spec.users[].username. Remove one of them",
}, {
  field: "rotation",
  anyOf: [
    "!has(self.spec.rotation)",
    "!has(self.spec.passwordSecretRef) && " +
    "(!has(self.spec.users) || self.spec.users.all(a, !has(a.passwordSecretRef)))",
  ],
  holds: ({ rotation, passwordSecretRef, users = [] }) =>
    rotation === undefined ||
    (passwordSecretRef === undefined && users.every((each) => !each.passwordSecretRef)),
  message:
    "spec.rotation generates passwords, so it cannot be combined with spec.passwordSecretRef or spec.users[].passwordSecretRef. Remove one of them",
}, {
  field: "connectionSecretRef",
  anyOf: ["!has(self.spec.connectionSecretRef)", `size(${MAIN_SECRET}) <= 253`],
  message: "spec.connectionSecretRef.name is required, because the default name would exceed 253 characters",
}, {
  field: "users",
  anyOf: ["!has(self.spec.users)", `self.spec.users.all(a, size(${SECRET_A}) <= 253)`],
  message: "spec.users need a secretRef.name, because a default name would exceed 253 characters",
}];

/** The `x-kubernetes-validations` at the root of the resource. */
export const ROOT_VALIDATIONS = [
  specRequired("engine, version and sizeGb"),
  ...CREATION_RULES.map(({ field, anyOf, message }) => ({
    rule: ["oldSelf.hasValue()", "!has(self.spec)", ...anyOf].join(" ||\n"),
    message,
    fieldPath: `.spec.${field}`,
    optionalOldSelf: true,
  })),
];
