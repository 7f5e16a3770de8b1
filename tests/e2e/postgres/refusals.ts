/** The refusals that only the postgres provider has. */
import { TAG } from "../../../src/api/constants.ts";
import {
  adopt,
  after,
  due,
  edited,
  type Given,
  modify,
  named,
  ofAnother,
  recover,
  refusals,
  remove,
  type Send,
  unmanaged,
} from "../../contract/provider/sql/refusals.ts";
import {
  copyLogin,
  create,
  filledTarget,
  lock,
  purge,
  sourceDetails,
} from "../../contract/provider/sql/subject.ts";
import { CALL } from "../../support/provider_calls.ts";
import { OPERATOR } from "./support.ts";

let source: { connection: object };
const target: Given = async (f) => await filledTarget(f, source ??= await sourceDetails(f) as typeof source);
const lockedTarget: Given = async (f) => await lock(f, await target(f));
const complete = (attempt: number): Send => (f, { id }) =>
  f.provider.copier!.complete(id, copyLogin(attempt), CALL);
const completed: Given = async (f) =>
  await f.provider.copier!.complete((await target(f)).id, copyLogin(1), CALL);
const read: Send = (f, { id }) => f.provider.copier!.openSource(id, copyLogin(1), CALL);
const refill = (attempt: number, connection = {}): Send => (f, { id }) =>
  f.provider.copier!.openTarget(id, copyLogin(attempt), {
    ...source,
    connection: { ...source.connection, ...connection },
  }, CALL);

const reowned = (given: Given) => after(given, `ALTER DATABASE $db OWNER TO "${OPERATOR.user}"`);
const legacy = after(
  unmanaged,
  `CREATE ROLE legacy ADMIN "${OPERATOR.user}"`,
  "ALTER DATABASE $db OWNER TO legacy",
);
const otherRole = "CREATE ROLE db_other_aaaaaaaaaaaaaaaaaaaa LOGIN";

export const POSTGRES_REFUSAL_TESTS = refusals({
  "to lock a database with another owner role": [reowned(create), lock, "Conflict"],
  "to delete a database that was open before it was ready": [
    edited(create, '"ready":true', '"ready":false'),
    remove,
    "DatabaseNotEmpty",
  ],
  "to purge a database with another owner role": [reowned(due), purge, "Replaced"],
  "to purge a database that was created again": [
    after(
      due,
      "DROP DATABASE $db",
      "CREATE DATABASE $db OWNER $user",
      "REVOKE ALL ON DATABASE $db FROM PUBLIC",
    ),
    purge,
    "Replaced",
  ],
  "to purge a database that is open to all": [
    after(due, "GRANT CONNECT ON DATABASE $db TO PUBLIC"),
    purge,
    "Unlocked",
  ],
  "to purge a database whose login is enabled": [
    after(due, "ALTER ROLE $user LOGIN", "REVOKE ALL ON DATABASE $db FROM $user"),
    purge,
    "Unlocked",
  ],
  "to purge a database that another tenant can reach": [
    after(due, otherRole, "GRANT CONNECT ON DATABASE $db TO db_other_aaaaaaaaaaaaaaaaaaaa"),
    purge,
    "Unlocked",
  ],
  "to recover a database with another owner role": [reowned(due), recover, "Conflict"],
  "to adopt a database whose owner role was not granted": [unmanaged, adopt, "42501"],
  "to adopt the database that the operator connects to": [named("postgres"), adopt, "InvalidParameter"],
  "to adopt the operator's own database": [named("externaldatabase"), adopt, "NotFound"],
  "to adopt a template": [after(legacy, "ALTER DATABASE $db IS_TEMPLATE true"), adopt, "NotFound"],
  "to adopt a database under a made-up key": [
    async (f) => ({ ...await legacy(f), id: (await named("db_legacy/other")(f)).id }),
    adopt,
    "NotFound",
  ],
  "to adopt a managed database by its name alone": [
    (f) => create(f, { databaseName: "db_shop" }).then(() => named("db_shop")(f)),
    modify({ tags: { [TAG.uid]: "other" } }),
    "NotFound",
  ],
  "to copy another resource's database": [ofAnother(create), read, "OwnerChanged"],
  "to copy a locked database": [due, read, "InvalidState"],
  "to copy an incomplete copy": [target, read, "InvalidState"],
  "to empty another resource's copy": [ofAnother(target), refill(2), "OwnerChanged"],
  "to empty a copy for an attempt that it has seen": [target, refill(1), "InvalidState"],
  "to empty a complete copy": [completed, refill(2), "InvalidState"],
  "to empty a locked copy": [lockedTarget, refill(2), "InvalidState"],
  "to copy from a later version": [target, refill(2, { major: 99 }), "CannotCopy"],
  "to complete another resource's copy": [ofAnother(target), complete(1), "OwnerChanged"],
  "to complete another attempt": [target, complete(2), "InvalidState"],
  "to complete an attempt that is being discarded": [
    edited(target, '"opened"', '"discarding"'),
    complete(1),
    "InvalidState",
  ],
  "to complete a locked copy": [lockedTarget, complete(1), "InvalidState"],
});
