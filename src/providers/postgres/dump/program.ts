/**
 * The program that copies a database: `pg_dump` piped into `pg_restore`, with a watchdog on the source.
 * A backup runs only the first half, and its load only the second. The Job's streamer then stands in for the other.
 *
 * The script is a constant. Names reach libpq only in environment variables, which it never parses as
 * connection strings.
 *
 * @module
 */
import { rootCertificates } from "node:tls";
import type { TrialKind } from "../../../api/backups.ts";
import type { ServerAddress } from "../../../api/server_list.ts";
import { UNANALYZED } from "../../capabilities/transfers.ts";
import type { LoginCredentials, TransferProgram } from "../../provider.ts";
import { effectiveMode, isVerified } from "../../sql/tls.ts";
import { identifier } from "../statements.ts";
import { HAS_DATA } from "./fidelity.ts";
import { encodeGrantees, LIST_GRANTS, REPEAT_GRANTS } from "./grants.ts";
import { LIST_REVOKES, REPEAT_REVOKES } from "./revokes.ts";
import { FORCE_AGAIN, type Forcing, REQUIRE_SAFE_BYPASS } from "./row_security.ts";
import { STREAM_FUNCTIONS } from "./stream.ts";
import { LIST_VIEWS, REFRESH_ENTRIES, REFRESH_VIEWS } from "./views.ts";

/** How long the program waits for {@linkcode CopyPlan.mayStart}. */
const START_TIMEOUT = "10 minutes";
/** How long the dump may block another session. */
const BLOCKING_SECONDS = 5;
/** Linux limits an environment variable to 128 KiB, and a CA bundle can be larger. */
const CA_PART = /[^]{1,65536}/g;

/** Stands for the Job's streamer as the source of a dump. */
export const STREAM = "stream";

/** The address and login that the copy Job uses for the source or the target. */
export interface Connection extends LoginCredentials {
  readonly database: string;
  readonly major: number;
  readonly host: string;
  readonly port: number;
  readonly sslmode: string;
  readonly ca: string;
}

/** Returns the operator's own route to a server, which is known not to lead through a pooler. */
export function routeTo(address: ServerAddress): Pick<Connection, "host" | "port" | "sslmode" | "ca"> {
  // The official image has no public CA certificates.
  const ca = isVerified(address) ? address.caCert ?? rootCertificates.join("\n") : "";
  return { host: address.host, port: address.port, sslmode: effectiveMode(address), ca };
}

/** With these, both ends of a connection give up on a silent peer after a minute. */
const KEEPALIVES = ["keepalives_idle=10", "keepalives_interval=10", "keepalives_count=5"];
const TCP_TIMEOUT = "tcp_user_timeout=60000";
/** While its bucket is down, a backup stops reading, and Linux counts that as silence. */
const BACKUP_TCP_TIMEOUT = "tcp_user_timeout=300000";

/** These override `ALTER DATABASE … SET` and `ALTER ROLE … SET`. `pg_dump` sets the output formats itself. */
const SETTINGS = [
  ...KEEPALIVES.map((setting) => `tcp_${setting}`),
  TCP_TIMEOUT,
  "search_path=pg_catalog",
  "role=none",
  "statement_timeout=0",
  "lock_timeout=0",
  "idle_session_timeout=0",
  "idle_in_transaction_session_timeout=0",
  "client_connection_check_interval=0", // The watchdog must outlive its connection.
  "default_transaction_read_only=off",
  "default_transaction_deferrable=off",
  "client_min_messages=error",
  "local_preload_libraries=",
  "jit=off", // Compiling the catalog queries would take longer than running them.
  "lc_monetary=C", // The text of a money value depends on it.
];

/**
 * Runs on the source for as long as the dump has a session, so it also works if the pod is cut off or frozen.
 *
 * A migration with a short `lock_timeout` never waits for long, but tries again. With `givesWay`, the watchdog
 * therefore ends the dump during the second wait that it sees, and prints `gave_way`.
 */
const watchdog = (givesWay: boolean) =>
  `SET copy.outcome = '';
DO $$ DECLARE dump int[]; waits timestamptz[]; first_wait timestamptz; BEGIN LOOP
  PERFORM pg_stat_clear_snapshot();
  dump := array(SELECT pid FROM pg_stat_activity WHERE usename = session_user AND application_name = 'pg_dump');
  EXIT WHEN dump = '{}';
  waits := array(SELECT waitstart FROM pg_locks
    WHERE CASE WHEN waitstart IS NOT NULL THEN pg_blocking_pids(pid) && dump END);
  first_wait := coalesce(first_wait, waits[1]);
  IF ${givesWay} AND first_wait <> ANY(waits) THEN
    PERFORM pg_terminate_backend(pid), set_config('copy.outcome', 'gave_way', false) FROM unnest(dump) pid;
    EXIT;
  ELSIF clock_timestamp() - interval '${BLOCKING_SECONDS} s' > ANY(waits) THEN
    PERFORM pg_terminate_backend(pid) FROM unnest(dump) pid;
    RAISE 'The dump was ended because it blocked another session of the source for ${BLOCKING_SECONDS} seconds. '
      'Run migrations and other statements that lock whole tables at another time, or replace TRUNCATE with DELETE.';
  END IF;
  PERFORM pg_sleep(0.1);
END LOOP; END $$;
SHOW copy.outcome`;

/**
 * Input for a `psql` that has logged in to the source. Each try is a transaction of its own, so it sees the current
 * catalogs and statistics under any isolation level.
 */
const AWAIT_START = `SET copy.may_start = :'may_start';
\\! touch "$READY_FILE"
DO $$ DECLARE deadline timestamptz := clock_timestamp() + interval '${START_TIMEOUT}'; may_start boolean; BEGIN LOOP
  EXECUTE format('SELECT (%s)', current_setting('copy.may_start')) INTO may_start;
  EXIT WHEN may_start;
  IF clock_timestamp() > deadline THEN
    RAISE 'The operator did not allow the dump to start within ${START_TIMEOUT}.';
  END IF;
  PERFORM pg_sleep(0.02);
  COMMIT;
END LOOP; END $$;`;

// Local Jobs also run this on macOS, which has Bash 3.2 and the BSD utilities.
const SCRIPT = `set -u -o pipefail
export LC_ALL=C PGCONNECT_TIMEOUT=20 PGGSSENCMODE=disable
HOME=$(mktemp -d "\${TMPDIR:-/tmp}/copy.XXXXXX") && cd "$HOME" || exit
trap '[ $MODE = copy -o -e succeeded ] || : > "$STREAM_DIR/failed"; rm -rf "$HOME"' EXIT
link='--dbname=${[...KEEPALIVES, TCP_TIMEOUT].join(" ")}'

use() {
  for name in HOST PORT DATABASE USER PASSWORD SSLMODE OPTIONS; do
    from=$1_$name; export "PG$name=\${!from}"
  done
  export PGSSLROOTCERT=$HOME/$1.crt
}
for part in \${!SOURCE_CA_@} \${!TARGET_CA_@}; do printf %s "\${!part}" >> "\${part%%_*}.crt"; unset "$part"; done

# A program that is killed cannot report that itself. SIGPIPE (141) only follows from another failure.
ended() {
  [ $2 -le 128 ] || [ $2 = 141 ] || echo "ERROR: $1 was ended by SIG$(kill -l $2) with exit code $2." >> signal.log
  return $2
}
sql() { use $1; shift; psql "$link" --no-password -XqAt "$@"; ended psql $?; }

await_start() {
  printf '%s\\n' "$AWAIT_START" | sql SOURCE -v ON_ERROR_STOP=1 -v may_start="\${MAY_START:-true}" 2> dump.log
}

# The list is taken on both sides of the dump's snapshot, so that it covers what a migration adds or drops meanwhile.
inspect() { sql SOURCE -v ON_ERROR_STOP=1 -c "$CHECK_SOURCE" -c "$LIST_KEYS" >> keys 2> dump.log; }

gave_way() { grep -qs gave_way watchdog.out; }

# pg_dump checks its options before it connects. Each version takes a bare number as the level of gzip.
compression() {
  [ $MODE = backup ] || { echo 0; return; }
  case $([ "$MAY_USE_ZSTD" = true ] && pg_dump --format=custom --compress=zstd:1 --host=/no-server 2>&1) in
    */no-server*) echo zstd:1;;
    *) echo 1;;
  esac
}
# pg_restore only warns of this until it needs the rows.
lacks_compression() { grep -aqE '^pg_restore: (warning: archive is compressed|error: cannot restore from compressed)' restore.log; }

dump() {
  use SOURCE
  inspect || return
  # pg_dump takes its snapshot as soon as it has connected, before it waits for any lock.
  echo "\${EPOCHREALTIME:-$(date +%s)}" > outcome
  pg_dump "$link" --no-password --format=custom --compress=$(compression) --encoding="$ENCODING" --lock-wait-timeout=30s \\
    --no-acl --no-subscriptions --no-security-labels 2> dump.log &
  pid=$!
  while kill -0 $pid 2> /dev/null; do
    sql SOURCE -v VERBOSITY=terse -c "$WATCHDOG" > watchdog.out 2> watchdog.log && ! gave_way ||
      { kill $pid 2> /dev/null; return 1; }
    sleep 0.1
  done
  wait $pid
  ended pg_dump $? && inspect
}

restore() {
  use TARGET
  # Read the table of contents from the start of the stream. tee saves each block before it passes it on.
  tee /dev/fd/3 3>&1 > start 2> /dev/null | pg_restore --list > contents
  ended pg_restore "\${PIPESTATUS[1]}" && ! lacks_compression && grep -avE "$SKIP" contents > wanted || return
  # A single transaction would lock every table and index, and could fill the lock table that all tenants share.
  pg_restore "$link" --no-password --role="$OWNER" --use-list=wanted --no-owner --no-acl --no-tablespaces \\
    $SCHEMA_ONLY --exit-on-error < <(cat start - 2> /dev/null)
  ended pg_restore $?
}

# The source's code can let someone in by changing the login's password or the database's privileges. It can undo
# neither unnoticed: it does not know the password, and each change gives the database's row a new xmin.
seal() { sql TARGET -c 'SELECT xmin FROM pg_database WHERE datname = current_database()'; }
is_sealed() { [ "$(seal 2> seal.log)" = "$before" ]; }
finish() {
  printf '%s\\n' '\\set keys \`cat keys\`' "$FINISH_TARGET" |
    sql TARGET -v ON_ERROR_STOP=1 -v owner="$OWNER" -v grantees="$GRANTEES"
}
complete_target() {
  finish 2> restore.log || return
  # Autovacuum makes up for a failed ANALYZE. After a lost connection, the source's code could still be running.
  [ -z "$ANALYZE" ] || sql TARGET -c 'SET statement_timeout = 60000' -c "$ANALYZE"
  analyzed=$?
  [ $analyzed = 0 ] || printf '\\n%s\\n' ${UNANALYZED} >> outcome
  [ $analyzed -le 1 ] && is_sealed && return
  echo "ERROR: The access to the new database changed or was lost during the restore." \\
    "Remove any code from the source that alters roles or the database." | cat - seal.log > restore.log
  return 1
}

${STREAM_FUNCTIONS}

: > restore.log > outcome
case $MODE in
  copy) before=$(seal 2> restore.log) && await_start && dump | restore 2> restore.log && complete_target;;
  backup) open_stream && await_start && back_up;;
  load) open_stream && before=$(seal 2> restore.log) && touch "$READY_FILE" && download && complete_target;;
esac && { cat outcome > "$RESULT_FILE"; : > succeeded; exit 0; }

# A failed dump also fails the restore, so its error comes first. DETAIL and CONTEXT can quote rows.
cause=$(grep -ahE '^(ERROR|FATAL|psql|pg_dump: (error|detail: Error)|pg_restore: error)' \\
  signal.log watchdog.log dump.log restore.log 2> /dev/null | grep -av 'output file: Broken pipe' | head -n 2 | cut -c 1-400)
if grep -aq '^pg_restore: error.* does not exist' restore.log && grep -aq '^CONTEXT: .* function ' restore.log; then
  cause="$cause. A function that uses a name without its schema needs its own search_path when a dump is loaded."
  cause="$cause In the source, run this with that function's name: ALTER FUNCTION name SET search_path FROM CURRENT;"
fi
code=1
if gave_way; then
  code=69 # EX_UNAVAILABLE
elif lacks_compression; then
  cause="This pg_restore was built without the backup's compression. Ask an administrator for client programs with zstd"
  cause="$cause and gzip, such as those of the official image."
elif streamer_failed; then
  code=75 cause="The program that reaches the bucket ended early or did not start." # EX_TEMPFAIL
elif filled_disk; then
  code=74 # EX_IOERR
elif is_bad_backup; then
  code=65 # EX_DATAERR
fi
echo "\${cause:=pg_dump or pg_restore was ended without an error message.}" >&2
echo "$cause" > "$RESULT_FILE"
exit $code`;

/** What {@linkcode copyProgram} needs. */
export interface CopyPlan {
  readonly source: Connection | typeof STREAM;
  readonly target: Connection;
  /** Set if the target is dropped afterward, and so needs no statistics. */
  readonly trial?: TrialKind;
  /**
   * An SQL boolean expression. After it has logged in, the program reads nothing until this is true on the source.
   * It fails after {@linkcode START_TIMEOUT}, or if its session is ended. The search path is `pg_catalog`.
   */
  readonly mayStart?: string | undefined;
  /** The encoding of the dump. */
  readonly encoding: string;
  /** The role that gets the restored objects. */
  readonly owner: string;
  readonly forcing: Forcing;
  /** What is not restored besides event triggers, as `pg_restore --list` prints it between OIDs and owner. */
  readonly skip: readonly string[];
  /** Without this, the target gets no grants and no publications. */
  readonly sharing: {
    /** The target's role for each role of the source whose grants are kept. */
    readonly grantees: ReadonlyMap<string, string>;
    /** The publications that the owner cannot create. */
    readonly omitted: readonly string[];
  } | undefined;
}

type DumpPlan = Pick<CopyPlan, "encoding" | "forcing" | "mayStart"> & {
  readonly source: Connection;
  /** See {@linkcode watchdog}. */
  readonly givesWay?: boolean | undefined;
};

const COMMAND = ["bash", "-c", SCRIPT];

/** Returns the program that fills a target. It needs the client programs of the target's version. */
export function copyProgram(plan: CopyPlan, image?: string): TransferProgram {
  const { source, target: { major } } = plan;
  const input: Record<string, string> = source === STREAM
    ? { MODE: "load" }
    : { MODE: "copy", ...dumpVariables({ ...plan, source }) };
  return { major, image, command: COMMAND, env: { ...input, ...loadVariables(plan) } };
}

/** Returns the program that gives a dump to the streamer. It uses zstd where it can, and otherwise gzip. */
export function backupProgram(plan: DumpPlan, image?: string): TransferProgram {
  const dump = dumpVariables(plan);
  const env = {
    ...dump,
    MODE: "backup",
    HAS_DATA,
    MAY_USE_ZSTD: String(plan.source.major >= 16),
    SOURCE_OPTIONS: `${dump.SOURCE_OPTIONS} -c ${BACKUP_TCP_TIMEOUT}`,
  };
  return { major: plan.source.major, image, command: COMMAND, env };
}

function dumpVariables(
  { source, encoding, forcing, mayStart = "", givesWay = false }: DumpPlan,
): Record<string, string> {
  return {
    ...variables("SOURCE", source),
    ENCODING: encoding,
    MAY_START: mayStart,
    AWAIT_START,
    WATCHDOG: watchdog(givesWay),
    CHECK_SOURCE: REQUIRE_SAFE_BYPASS,
    LIST_KEYS: [LIST_REVOKES, LIST_GRANTS, ...(forcing === "none" ? [] : [LIST_VIEWS])].join(" UNION ALL "),
  };
}

function loadVariables(plan: CopyPlan): Record<string, string> {
  const { grantees = new Map(), omitted = [] } = plan.sharing ?? {};
  const kinds = `EVENT TRIGGER|${plan.sharing ? "PUBLICATION TABLES IN SCHEMA" : "PUBLICATION"}`;
  const publications = omitted.flatMap((name) => [
    `PUBLICATION - ${name}`,
    `COMMENT - PUBLICATION ${name}`,
    `COMMENT - PUBLICATION ${identifier(name)}`,
  ]);
  const entries = [...plan.skip, ...publications].map((entry) =>
    entry.replace(/[\r\n]/g, " ").replace(/[$()*+.?[\\^{|]/g, "\\$&")
  );
  const skip = [`^[0-9]+; [0-9]+ [0-9]+ ((COMMENT - )?(${kinds}) |(${entries.join("|")}) [^ ]*$)`];
  const finish = [REPEAT_GRANTS, REPEAT_REVOKES, `${FORCE_AGAIN};`];
  if (plan.trial === "Schema") {
    // A view can compute rows even if no table has any.
    skip.push(REFRESH_ENTRIES);
  } else if (plan.forcing !== "none") {
    // A view that is refreshed before the policies apply would show the owner every row.
    skip.push(REFRESH_ENTRIES);
    finish.push(REFRESH_VIEWS);
  }
  return {
    ...variables("TARGET", plan.target),
    OWNER: plan.owner,
    SKIP: skip.join("|"),
    GRANTEES: encodeGrantees(grantees),
    FINISH_TARGET: finish.join("\n"),
    SCHEMA_ONLY: plan.trial === "Schema" ? "--schema-only" : "",
    ANALYZE: plan.trial ? "" : "ANALYZE",
  };
}

function variables(side: string, { major, ca, ...connection }: Connection): Record<string, string> {
  const options = [...SETTINGS, ...(major >= 17 ? ["transaction_timeout=0"] : [])]
    .map((setting) => `-c ${setting}`).join(" ");
  // Bash lists variables in alphabetical order, so the numbers have equal lengths.
  const parts = (ca.match(CA_PART) ?? []).map((part, n) => [`ca_${100 + n}`, part] as const);
  return Object.fromEntries(
    [...Object.entries({ ...connection, options }), ...parts]
      .map(([name, value]) => [`${side}_${name.toUpperCase()}`, String(value)]),
  );
}
