/** The refusals that only the mysql provider has. */
import { adopt, after, due, edited, named, refusals, remove } from "../../contract/provider/sql/refusals.ts";
import { create, lock, purge } from "../../contract/provider/sql/subject.ts";

const unfinished = edited(create, '"ownsData":true', '"ownsData":false');

export const MYSQL_REFUSAL_TESTS = refusals({
  "to lock content that may be someone else's": [unfinished, lock, "DatabaseNotEmpty"],
  "to delete content that may be someone else's": [unfinished, remove, "DatabaseNotEmpty"],
  "to purge a database whose tables changed": [after(due, "DROP TABLE $db.t"), purge, "Replaced"],
  "to resume the purge of a database with newer tables": [
    edited(due, '"newestTable":"2', '"deleting":true,"newestTable":"1'),
    purge,
    "Replaced",
  ],
  "to purge a database whose user is unlocked": [
    after(due, "ALTER USER $user ACCOUNT UNLOCK"),
    purge,
    "Unlocked",
  ],
  "to adopt the operator's own database": [named("externaldatabase"), adopt, "NotFound"],
});
