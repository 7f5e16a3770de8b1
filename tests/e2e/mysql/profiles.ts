/** Imitations of managed and hardened MySQL and MariaDB servers. All of them require TLS. @module */
import { documentedSql } from "../support/managed.ts";
import { connect, type Engine, OPERATOR_PASSWORD, startMysql } from "../support/mysql.ts";

/** The privileges that AWS and Azure publish for the administrator. */
const COMMON = `SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, RELOAD, PROCESS, REFERENCES, INDEX, ALTER,
  SHOW DATABASES, CREATE TEMPORARY TABLES, LOCK TABLES, EXECUTE, REPLICATION SLAVE, REPLICATION CLIENT,
  CREATE VIEW, SHOW VIEW, CREATE ROUTINE, ALTER ROUTINE, CREATE USER, EVENT, TRIGGER`;
const MYSQL_8 = `${COMMON}, CREATE ROLE, DROP ROLE, APPLICATION_PASSWORD_ADMIN, ROLE_ADMIN, XA_RECOVER_ADMIN`;

interface Profile {
  readonly engine: Engine;
  /** Gives the user `master` its privileges. */
  readonly sql: string;
  readonly flags?: readonly string[];
  /** The section of the documentation that sets up the operator. Without one, it uses the administrator. */
  readonly section?: string;
  /** The variable that the class must warn about, and the error with which it fails a migration. */
  readonly warning?: { readonly variable: string; readonly error: RegExp };
  readonly otherLogins?: readonly string[];
}

const direct = (privileges: string) => `GRANT ${privileges} ON *.* TO master WITH GRANT OPTION;`;
const throughRole = (role: string, privileges: string) =>
  `CREATE ROLE ${role}; GRANT ${privileges} ON *.* TO ${role} WITH GRANT OPTION;
  GRANT ${role} TO master; SET DEFAULT ROLE ${role} TO master;`;
const killer = (name: string) => `CREATE PROCEDURE mysql.${name}(thread BIGINT) KILL thread;`;

const BINARY_LOG = {
  flags: ["--log-bin=binlog"],
  warning: { variable: "log_bin_trust_function_creators", error: /^ER_BINLOG_CREATE_ROUTINE_NEED_SUPER:/ },
};
const RDS_SECTION = "RDS for MySQL, RDS for MariaDB and Aurora MySQL";
const RDS_MARIADB = { ...BINARY_LOG, engine: "mariadb", sql: direct(COMMON) + killer("rds_kill") } as const;
const RDS_MYSQL = {
  ...BINARY_LOG,
  engine: "mysql",
  sql: throughRole("rds_superuser_role", MYSQL_8) + killer("rds_kill"),
} as const;

/** The first two run in CI. */
export const PROFILES: Record<string, Profile> = {
  "RDS for MariaDB as the master user": RDS_MARIADB,
  "RDS for MySQL as the master user": RDS_MYSQL,
  "RDS for MariaDB": { ...RDS_MARIADB, section: RDS_SECTION, otherLogins: ["master"] },
  "RDS and Aurora MySQL": { ...RDS_MYSQL, section: RDS_SECTION, otherLogins: ["rds_superuser_role"] },
  "Cloud SQL": {
    ...BINARY_LOG,
    engine: "mysql",
    flags: [...BINARY_LOG.flags, "--partial-revokes=ON"],
    sql: throughRole("cloudsqlsuperuser", `${MYSQL_8}, CONNECTION_ADMIN`) +
      "REVOKE INSERT, UPDATE, DELETE, CREATE, DROP, ALTER ON mysql.* FROM cloudsqlsuperuser;",
    section: "Cloud SQL for MySQL",
    otherLogins: ["cloudsqlsuperuser"],
  },
  "Azure": {
    engine: "mysql",
    flags: [
      ...BINARY_LOG.flags,
      "--sql-generate-invisible-primary-key=ON",
      "--log-bin-trust-function-creators",
    ],
    sql: direct(COMMON) + killer("az_kill"),
    section: "Azure Database for MySQL",
    otherLogins: ["master"],
    warning: { variable: "sql_generate_invisible_primary_key", error: /^ER_MULTIPLE_PRI_KEY:/ },
  },
  "a password policy": {
    engine: "mysql",
    sql: direct(`${COMMON}, CONNECTION_ADMIN`) + `INSTALL COMPONENT 'file://component_validate_password';
      SET GLOBAL validate_password.policy = STRONG, GLOBAL password_history = 5, GLOBAL password_require_current = ON;`,
  },
};

/** Starts a server. `operatorUrl` verifies its certificate. */
export async function startProfile({ engine, sql, flags = [], section }: Profile) {
  const server = await startMysql(engine, ["--require-secure-transport=ON", ...flags]);
  // Undo the set-up guide, which does not apply to a managed server.
  const trusts = flags.includes("--log-bin-trust-function-creators");
  await server.sql(`DROP USER edb_operator; SET GLOBAL log_bin_trust_function_creators = ${trusts}`);
  await server.sql(`CREATE USER master IDENTIFIED BY '${OPERATOR_PASSWORD}'; ${sql}`);
  const url = server.url(`sslmode=verify-full&sslrootcert=${server.caFile}`);
  if (section === undefined) return { ...server, operatorUrl: url.replace("edb_operator", "master") };
  const setup = await documentedSql(["MySQL and MariaDB", section], OPERATOR_PASSWORD);
  using master = await connect({
    socketPath: `${server.dir}/socket`,
    user: "master",
    password: OPERATOR_PASSWORD,
    multipleStatements: true,
  });
  await master.sql(flags.includes("--partial-revokes=ON") ? setup.replace("`db\\_%`", "*") : setup);
  return { ...server, operatorUrl: url };
}
