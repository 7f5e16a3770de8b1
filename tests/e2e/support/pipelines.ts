/** What the examples in examples/pipelines/ expect of production. @module */
import { blockWith } from "../../docs/support.ts";
import { parseManifests } from "./helm.ts";

export const PIPELINES = "docs/tasks/developer/pipelines.md";

/** The guide's addition to the class. */
export const GRANT = parseManifests(await blockWith(PIPELINES, "copyGrants"))[0]!;

/** Creates the tables that the example scrubs. A restore, but not a copy, waits while its server has the role `hold`. */
export const CUSTOMERS = `CREATE FUNCTION gate() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
  WHILE current_database() ^@ 'db_staging__' AND EXISTS (SELECT 1 FROM pg_roles WHERE rolname = 'hold') LOOP
    PERFORM pg_sleep(0.1);
  END LOOP; RETURN true; END $$;
CREATE TABLE customers (id int PRIMARY KEY CHECK (gate()), name text, email text);
INSERT INTO customers VALUES (1, 'Ada Lovelace', 'ada@example.com');
CREATE TABLE sessions AS SELECT 'secret' AS token`;

/** The table `customers` after the scrub, as `psql -At` prints it. */
export const SCRUBBED = "1|Customer 1|customer-1@example.invalid";
