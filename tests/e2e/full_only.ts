/**
 * The tests that the gate, `.ci/run`, leaves out. `.ci/run full` and `.ci/run GROUP` run them.
 *
 * Each is a long walk over a route that the gate also takes, and its comment says where. A test that alone guards data
 * or access does not belong here, however slow it is.
 *
 * @module
 */

/** For each file below `tests/e2e/`, either `all` of its tests, or their names. */
export const FULL_ONLY: Readonly<Record<string, "all" | readonly string[]>> = {
  // The gate takes and loads backups in backups/postgres_test.ts, backups/role_test.ts and recovery/drill_test.ts.
  // tests/scenarios/backups/ checks their schedule, expiry and tenancy.
  "backups/guides_test.ts": "all",
  "backups/neighbors_test.ts": "all",
  "backups/operator_test.ts": "all",
  "backups/real_databases_test.ts": "all",

  // The gate follows the guides in docs/routes_test.ts and docs/setup_test.ts. The provider contracts and
  // tests/scenarios/undelete/ check how data comes back.
  "docs/cloudnativepg_test.ts": "all",
  "docs/get_data_back_test.ts": "all",
  "docs/gitops_test.ts": "all",
  "docs/guides_test.ts": "all",

  // The gate has the other drains, and tests/scenarios/copies/ interrupts each step of a move.
  "drain/drain_test.ts": [
    "a drain loses no row if the operator is killed at each step",
    "a move that is requested before the operator's first poll waits for it",
    "a move goes on if the spec is edited while the new server is prepared",
  ],

  // The gate has the rest of move/move_test.ts, and each check of a move in transfers/.
  "move/move_test.ts": ["a move outlasts a checkpoint of the new server that makes its check time out"],
  "move/shared_test.ts": "all",
  "move/start_test.ts": "all",

  // The gate restores with the plugin in plugin/cancel_test.ts and recovery/access_test.ts, and has each check of a
  // restore in transfers/restore_test.ts.
  "plugin/restart_test.ts": "all",
  "plugin/restore_test.ts": "all",

  // The gate runs the operator and its Jobs in real pods in node/route_test.ts.
  "node/copy_test.ts": "all",
  // The gate runs the refresh in plugin/refresh_test.ts, and the plugin's image in node/image_test.ts.
  "node/pipelines_test.ts": "all",

  // The gate runs the same demo as root.
  "demo/terminal_test.ts": ["the demo works in a terminal with empty caches for a user other than root"],
};

/** Returns whether the gate runs this test of a file below `tests/e2e/`. */
export function isInGate(file: string, name: string): boolean {
  const listed = FULL_ONLY[file] ?? [];
  return listed !== "all" && !listed.includes(name);
}
