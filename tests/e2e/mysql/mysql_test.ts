/** Loads all tests of the mysql provider as one test file, so that each server starts only once. */
import "./contract.ts";
import "./faults.ts";
import "./isolation.ts";
import "./names.ts";
import "./logins.ts";
import "./authentication.ts";
import "./definers.ts";
import "./dumps.ts";
import "./undelete.ts";
import "./ownership.ts";
import "./servers.ts";
import "./blocked_hosts.ts";
import "./managed.ts";
import "./operator.ts";
