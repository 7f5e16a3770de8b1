/**
 * The statements with which a server's administrator lets the operator manage an existing database.
 * They follow the same rule as those of `askToRun`: CONTRIBUTING.md#sql-in-messages.
 *
 * @module
 */
import { asciiSql, pinnedBlock } from "../../util/pasted_sql.ts";

/** Returns the lines for PostgreSQL. They look up the owner, which the plugin cannot see. */
export function postgresImportSql(database: string, operator: string): string[] {
  const literal = (text: string) => `${text.includes("\\") ? "E" : ""}'${text.replace(/['\\]/g, "$&$&")}'`;
  const identifier = (text: string) => `"${text.replaceAll('"', '""')}"`;
  const name = literal(database);
  // The operator would refuse such an owner anyway, and must not gain its privileges.
  const grantOwner = pinnedBlock(`DECLARE o pg_catalog.pg_roles; BEGIN
  SELECT r.* INTO STRICT o FROM pg_roles r JOIN pg_database ON datdba = r.oid WHERE datname = ${name};
  IF o.oid < 16384 OR o.rolsuper OR o.rolcreatedb OR o.rolcreaterole OR o.rolreplication OR o.rolbypassrls
    OR o.oid IN (SELECT member FROM pg_auth_members) OR (SELECT count(*) FROM pg_database WHERE datdba = o.oid) > 1
  THEN RAISE WARNING 'The owner % has another database or other privileges, so this database needs a new owner.', o.rolname
    USING HINT = 'Create the resource. Its message has the statements.';
  ELSE EXECUTE format('GRANT %I TO %I WITH ADMIN OPTION', o.rolname, ${literal(operator)});
  END IF;
END`);
  const grantConnect = `GRANT CONNECT ON DATABASE ${identifier(database)} TO ${identifier(operator)}`;
  return asciiSql(`${grantConnect};\n${grantOwner};`).split("\n");
}

/** Returns the lines for MySQL and MariaDB, where the name in a grant is a pattern. */
export function mysqlImportSql(database: string, operator: string): string[] {
  const identifier = (text: string) => `\`${text.replaceAll("`", "``")}\``;
  const pattern = database.replace(/[\\_%]/g, "\\$&");
  return [`GRANT ALL ON ${identifier(pattern)}.* TO ${identifier(operator)} WITH GRANT OPTION;`];
}
