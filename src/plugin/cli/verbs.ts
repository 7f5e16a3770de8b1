/**
 * The plugin's verbs. The parser, the help, the completion and the reference page all come from these definitions.
 *
 * @module
 */

/** The description of each flag, by its syntax, such as `--from <POINT>`. */
type Flags = Readonly<Record<string, string>>;

/** A verb's command line. */
export interface VerbDefinition {
  readonly summary: string;
  /** Such as `<NAME>`, or `[COPY]` for an optional one. */
  readonly operands: readonly string[];
  readonly flags?: Flags;
  /** The default of `--timeout`, if it is not two minutes. */
  readonly timeout?: string;
  /** The role that the user needs in the namespace, or a cluster administrator. */
  readonly role: "view" | "edit" | "administrator";
  /** The arguments after the verb, by their purpose. */
  readonly examples: Readonly<Record<string, string>>;
}

/** Verbs that move data can take hours. */
const LONG = "12h";

const OUTPUT = { "-o, --output <FORMAT>": "print the result as json" };
const WITHOUT_ROLE = {
  "--without-role <ROLE>": "skip the backup's grants to this role, which the server lacks (repeatable)",
};
const OWNER_CHANGE = {
  "--allow-owner-change":
    "give all views and routines to the database's owner, even if they then bypass row-level security",
};
const SWITCH_FLAGS = {
  "--restart": "afterward, restart the workloads that use the Secrets",
  "-y, --yes": "do not ask for confirmation",
};
const MOVE_FLAGS = { "--version <MAJOR>": "upgrade to this major version", ...SWITCH_FLAGS };

const DEFINITIONS = {
  "status": {
    summary: "Show a database's health, users and restore points",
    operands: ["<NAME>"],
    flags: { "--verbose": "show all restore points, transfers and Events", ...OUTPUT },
    role: "view",
    examples: { "Find out what is wrong": "orders", "Show everything": "orders --verbose" },
  },
  "connect": {
    summary: "Run psql or mysql with a database's credentials",
    operands: ["<NAME>"],
    flags: { "--db-user <USER>": "connect as this entry of spec.users" },
    role: "edit",
    examples: {
      "Open a session as another user": "orders --db-user reports",
      "Pass options to the client, after --": "orders -- --file=schema.sql",
    },
  },
  "rotate": {
    summary: "Change the passwords of all of a database's users",
    operands: ["<NAME>"],
    role: "edit",
    examples: { "Wait until the Secrets have new passwords": "orders" },
  },
  "reconcile": {
    summary: "Retry now, and wait until a database is ready and synced",
    operands: ["<NAME>"],
    role: "edit",
    examples: { "Retry after you have fixed a problem": "orders" },
  },
  "backup": {
    summary: "Back up a database to the bucket of its class",
    operands: ["<NAME>"],
    flags: OUTPUT,
    timeout: LONG,
    role: "edit",
    examples: {
      "Back up before a migration": "orders",
      "Get the restore point in a script": "orders -o json",
    },
  },
  "copy": {
    summary: "Copy a PostgreSQL database to a new resource",
    operands: ["<NAME>", "[COPY]"],
    flags: {
      "--from <POINT>": "copy this backup, or restore point on an earlier server",
      "--class <CLASS>": "put the copy in this class",
    },
    timeout: LONG,
    role: "edit",
    examples: {
      "Copy the current data": "orders before-migration",
      "Look into the newest backup": "orders last-night --from backup/latest",
    },
  },
  "restore": {
    summary: "Replace a database's data with a restore point",
    operands: ["<NAME>"],
    flags: {
      "--from <POINT>": "a restore point, backup/latest, or another resource",
      "--undo": "go back to the data that the last restore replaced",
      "--version <MAJOR>": "if the server is lost, recover to this major version",
      ...WITHOUT_ROLE,
      ...OWNER_CHANGE,
      ...SWITCH_FLAGS,
    },
    timeout: LONG,
    role: "edit",
    examples: {
      "List the restore points": "orders",
      "Restore the newest backup, also if the server is lost": "orders --from backup/latest",
      "Undo the last restore": "orders --undo",
    },
  },
  "move": {
    summary: "Move a database to another server, with downtime",
    operands: ["<NAME>"],
    flags: { ...MOVE_FLAGS, ...OWNER_CHANGE },
    timeout: LONG,
    role: "edit",
    examples: { "Upgrade, and restart the applications": "orders --version 18 --restart" },
  },
  "cancel": {
    summary: "Cancel a restore, move, recovery or requested backup",
    operands: ["<NAME>"],
    role: "edit",
    examples: { "Cancel, and wait for the result": "orders" },
  },
  "drain": {
    summary: "Move all databases off a cordoned server, one at a time",
    operands: ["<CLASS>", "<SERVER>"],
    flags: MOVE_FLAGS,
    timeout: LONG,
    role: "administrator",
    examples: { "Empty a server, and restart the applications": "postgres db1.example.com --restart" },
  },
  "recover": {
    summary: "Recover all databases of a class whose server is lost",
    operands: ["<CLASS>"],
    flags: {
      "--version <MAJOR>": "recover to this major version",
      "--ignore-cluster <ID>":
        "choose backups without those of this other Kubernetes cluster, even if its data is newer (repeatable)",
      ...WITHOUT_ROLE,
      ...SWITCH_FLAGS,
    },
    timeout: LONG,
    role: "administrator",
    examples: { "Review the plan, recover, and restart the applications": "postgres --restart" },
  },
  "import": {
    summary: "Grant an existing database to the namespace",
    operands: ["<CLASS>", "<DATABASE>", "[SERVER]"],
    role: "administrator",
    examples: { "Grant a database, and print its SQL and its manifest": "postgres legacy -n shop" },
  },
  "server list": {
    summary: "Show the servers of a class, and their problems",
    operands: ["<CLASS>"],
    flags: OUTPUT,
    role: "administrator",
    examples: { "Show the servers": "postgres" },
  },
  "server add": {
    summary: "Add the server whose URL is on the standard input",
    operands: ["<CLASS>"],
    flags: { "--replace": "change the login or the options of a listed server" },
    role: "administrator",
    examples: { "Enter the URL at a hidden prompt": "postgres" },
  },
  "server cordon": {
    summary: "Give a server no new databases",
    operands: ["<CLASS>", "<SERVER>"],
    role: "administrator",
    examples: { "Prepare for a drain": "postgres db1.example.com" },
  },
  "server uncordon": {
    summary: "Give a server new databases again",
    operands: ["<CLASS>", "<SERVER>"],
    role: "administrator",
    examples: { "Undo a cordon": "postgres db1.example.com" },
  },
  "server remove": {
    summary: "Remove a server on which the operator keeps no data",
    operands: ["<CLASS>", "<SERVER>"],
    flags: {
      "--lost": "remove the server even if it has data, or cannot be read",
      "--confirm <ADDRESS>": "with --lost, remove a server that still responds",
    },
    role: "administrator",
    examples: {
      "Remove a drained server": "postgres db1.example.com",
      "Give up a server, so that its databases can be recovered": "postgres db1.example.com --lost",
    },
  },
} as const;

/** The words that select a command, such as `server add`. */
export type Verb = keyof typeof DEFINITIONS;

/** The verbs, in the order of the help. */
export const VERBS: Readonly<Record<Verb, VerbDefinition>> = DEFINITIONS;
