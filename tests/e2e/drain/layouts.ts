/** Common ways in which teams make PostgreSQL databases by hand, or with other tools. @module */
import { LONG } from "../../support/long.ts";
import { sql } from "../postgres/support.ts";
import type { PostgresServer } from "../support/postgres.ts";

export const OLD_PASSWORD = "old";
const LOGIN = `LOGIN PASSWORD '${OLD_PASSWORD}'`;

/** In each text, `$` stands for the database's name. Unless it says otherwise, the login `$` does everything. */
interface Layout {
  /** How many databases have it in the long run. */
  readonly count: number;
  readonly roles?: string;
  readonly owner?: string;
  /** What the administrator runs in the new database. */
  readonly setUp?: string;
  readonly migrator?: string;
  readonly writer?: string;
}

const LAYOUTS: Readonly<Record<string, Layout>> = {
  owned: { count: 4 },
  createdb: { count: 2, roles: `CREATE ROLE $ ${LOGIN} CREATEDB` },
  granted: {
    count: 4,
    owner: "admin",
    setUp: "GRANT ALL ON DATABASE $ TO $; GRANT ALL ON SCHEMA public TO $",
  },
  grouped: {
    count: 3,
    roles:
      `CREATE ROLE $_group; CREATE ROLE $_readers; CREATE ROLE $_writers; CREATE ROLE $ ${LOGIN} IN ROLE $_group;
      ALTER ROLE $ SET role = $_group; CREATE ROLE $_web ${LOGIN} IN ROLE $_writers`,
    owner: "$_group",
    setUp: `SET ROLE $_group; CREATE SCHEMA archive; GRANT USAGE ON SCHEMA archive TO $_readers, $_writers;
      ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO $_readers;
      ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT ON TABLES TO $_writers;
      ALTER DEFAULT PRIVILEGES GRANT USAGE ON SEQUENCES TO $_writers; CREATE TABLE archive.orders ()`,
    writer: "$_web",
  },
  migrated: {
    count: 3,
    roles: `CREATE ROLE $ ${LOGIN}; CREATE ROLE $_web ${LOGIN}`,
    setUp: `REVOKE ALL ON DATABASE $ FROM PUBLIC; GRANT CONNECT ON DATABASE $ TO $_web, analyst; SET ROLE $;
      ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO analyst;
      ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT ON TABLES TO $_web;
      ALTER DEFAULT PRIVILEGES GRANT USAGE ON SEQUENCES TO $_web`,
    writer: "$_web",
  },
  first_of_two: { count: 1, roles: `CREATE ROLE twice ${LOGIN}`, owner: "twice", migrator: "twice" },
  second_of_two: { count: 1, roles: "", owner: "twice", migrator: "twice" },
  superuser: { count: 1, roles: "", owner: "admin", migrator: "admin" },
  MixedCase: { count: 1, setUp: "CREATE EXTENSION citext; CREATE EXTENSION pg_stat_statements" },
};

const SCHEMA = `CREATE TYPE mood AS ENUM ('new'); CREATE TABLE customers (id serial PRIMARY KEY);
  CREATE TABLE orders (id serial PRIMARY KEY, customer int REFERENCES customers, mood mood);
  CREATE VIEW totals AS SELECT count(*) FROM orders; CREATE FUNCTION price() RETURNS int RETURN 1`;

type Login = NonNullable<Parameters<PostgresServer["urlOf"]>[0]>;

/** An application, and the logins that it uses now. */
export interface Handmade {
  readonly database: string;
  migrator: Login;
  writer: Login;
}

/** Makes a database of each layout, or 20 in the long run, and the logins `analyst` and `monitor`. */
export async function makeLayouts(server: PostgresServer): Promise<Handmade[]> {
  await sql(server, `CREATE ROLE analyst ${LOGIN}; CREATE ROLE monitor ${LOGIN} IN ROLE pg_monitor`);
  const made = [];
  for (const [name, layout] of Object.entries(LAYOUTS)) {
    const { roles = `CREATE ROLE "$" ${LOGIN}`, owner = "$", setUp = "", migrator = "$", writer = migrator } =
      layout;
    for (let n = 0; n < (LONG ? layout.count : 1); n++) {
      const database = `${name}${n}`;
      const fill = (text: string) => text.replaceAll("$", database);
      const login = (user: string) =>
        user === "admin" ? { database } : { database, user: fill(user), password: OLD_PASSWORD };
      await sql(server, fill(roles));
      await sql(server, fill(`CREATE DATABASE "$" OWNER "${owner}"`));
      await sql(server, fill(setUp), { database });
      await sql(server, SCHEMA, login(migrator));
      made.push({ database, migrator: login(migrator), writer: login(writer) });
    }
  }
  return made;
}
