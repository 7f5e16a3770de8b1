/**
 * Describes the database that a recovery makes: the source's contents, with the resource's present owner and users.
 *
 * A move reads its blueprint from the old database, but a recovery has lost that database. Its own backup includes a
 * blueprint. For any other source, such as a copy, this file makes one up.
 *
 * @module
 */
import { TAG } from "../../../api/constants.ts";
import { shortChecksum } from "../../../util/checksum.ts";
import type { RecoveryPlan, TransferRef } from "../../capabilities/transfers.ts";
import { loginName } from "../../sql/names.ts";
import { checkUsername } from "../../sql/usernames.ts";
import { GROUPS, isCreatedByOperator, keyOf } from "../catalog/rows.ts";
import { type Description, settingsFor } from "../dump/description.ts";
import { LOGINS_GUIDE } from "../move/needed_roles.ts";
import { type Blueprint, withOwnerRole } from "../move/source.ts";
import { cannotRestore } from "../transfer/checks.ts";
import { Step } from "../transfer/step.ts";
import { planOf, presentUsers } from "./plan.ts";

/** Returns what to make on the step's server. Throws `rejected` if the source does not fit there. */
export function blueprintFor(step: Step, transfer: TransferRef, source: Description): Blueprint {
  const { request, attempt } = transfer;
  const [plan, key] = [planOf(transfer), keyOf(step.id)];
  if (source.namespace !== plan.tags[TAG.namespace]) {
    throw cannotRestore("The restore point belongs to another namespace. Choose another.");
  }
  if (source.major > step.server.info!.version.major) {
    throw cannotRestore(
      `The data is from PostgreSQL ${source.major}, and needs a server with at least that version.`,
    );
  }

  const base = isOwnBackup(source, key) ? source : withNewRoles(step, plan, source);
  return {
    ...withOwnerRole(base),
    record: {
      ...base.record,
      ...presentUsers(key, base.record, plan),
      // No ID matches this tag, so the database counts as a clone until it is opened.
      tags: { ...plan.tags, [TAG.original]: "none" },
      transfers: { generation: plan.generation, last: { request, outcome: "open", attempt } },
    },
  };
}

/** The name of a group follows from its database's key, so it shows which database a backup was taken of. */
function isOwnBackup(source: Description, key: string): source is Blueprint {
  return source.backup === true && source.sharing.groups[0] === loginName(key, GROUPS.ReadWrite);
}

/** Returns a blueprint for a source that lacks the lost database's roles. They follow from the key and the spec. */
function withNewRoles(
  { id, server }: Step,
  { username, sizeGb, tags }: RecoveryPlan,
  source: Description,
): Blueprint {
  const key = keyOf(id);
  // The main user of an import has a separate login, so `spec.username` does not name the import's owner role.
  const chosen = isCreatedByOperator(key) ? username : undefined;
  if (chosen !== undefined) checkUsername({ username: chosen }, server.parameters);
  // The name of an import's owner role was lost with its server, so the import gets a generated name.
  const owner = chosen ?? (isCreatedByOperator(key) ? key : `edb_${shortChecksum(key)}_owner`);
  const roles = [
    { name: owner, limit: -1, chosen: chosen === undefined ? undefined : 0 },
    ...Object.values(GROUPS).map((label) => ({ name: loginName(key, label), limit: -1 })),
  ];
  const createdAt = new Date(0).toISOString(); // It is unknown, as for an import.
  const settings = settingsFor(source, owner);
  // The same entries as `INVENTORY` in globals.ts selects, so that a notice names the settings that the server refuses.
  const inventory = [
    ...Object.keys(settings.wanted.database).map((name) => `the setting ${name} of the database`),
    ...Object.keys(settings.wanted.owner).map((name) => `the setting ${name} of role ${owner}`),
  ];
  return {
    ...source,
    owner,
    settings,
    globals: { roles, grants: [], roleSettings: [], limit: -1, inventory },
    otherLogins: [],
    notices: [
      ...source.notices,
      "The restore point lacks the settings of the users' roles, and all logins that the operator did not create. " +
      `If an application uses such a login, ask an administrator to follow ${LOGINS_GUIDE}.`,
    ],
    record: {
      name: tags[TAG.crName] ?? "",
      sizeGb,
      tags,
      createdAt,
      ready: true,
      grantedUsers: source.users,
      knownUsers: source.knownUsers,
    },
  };
}
