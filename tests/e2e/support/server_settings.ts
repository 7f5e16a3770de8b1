/**
 * The unusual defaults of the tests' servers. The operator must not depend on a server's settings, so every feature
 * meets these. The tests' own sessions set the usual values, or two unreadable times would compare as equal.
 *
 * @module
 */

/** Asks for a server with its package's defaults, as a guide's reader, a driver or a benchmark has. */
export const STOCK = { isStock: true };

const POSTGRES = Object.entries({
  DateStyle: { usual: "ISO,MDY", unusual: "SQL,DMY" },
  IntervalStyle: { usual: "postgres", unusual: "sql_standard" },
  array_nulls: { usual: "on", unusual: "off" },
  bytea_output: { usual: "hex", unusual: "escape" },
  extra_float_digits: { usual: "1", unusual: "0" },
  xmloption: { usual: "content", unusual: "document" },
});

/** Lines for postgresql.conf. */
export const UNUSUAL_POSTGRES = POSTGRES.map(([name, { unusual }]) => `${name} = '${unusual}'\n`).join("");

/** SQL for a new session, because a pooler refuses startup options. It also overrides what a role or a database has set. */
export const USUAL_POSTGRES = POSTGRES.map(([name, { usual }]) => `SET ${name} = '${usual}'`).join("; ");

/** SQL for each start of a server. While a user has an active role, MySQL checks its privileges in another way. */
export const UNUSUAL_MYSQL = `SET GLOBAL sql_quote_show_create = 0
  /*!80000 , GLOBAL activate_all_roles_on_login = 1, GLOBAL mandatory_roles = 'everyone' */`;

export const USUAL_MYSQL = "SET sql_quote_show_create = 1";
