/**
 * The test files that the gate, `.ci/run`, leaves out. `.ci/run full` and `.ci/run GROUP` run them.
 *
 * Each is a long walk over a route that the gate also takes, and its comment says where. A test that alone guards data
 * or access does not belong here, however slow it is.
 *
 * @module
 */

/** Paths below `tests/e2e/`. */
export const FULL_ONLY: readonly string[] = [
  // The gate takes and loads backups in backups/postgres_test.ts, backups/role_test.ts and recovery/drill_test.ts.
  // tests/scenarios/backups/ checks their schedule, expiry and tenancy.
  "backups/guides_test.ts",
  "backups/neighbors_test.ts",
  "backups/operator_test.ts",
  "backups/real_databases_test.ts",

  // The gate follows the guides in docs/routes_test.ts and docs/setup_test.ts. The provider contracts and
  // tests/scenarios/undelete/ check how data comes back.
  "docs/cloudnativepg_test.ts",
  "docs/get_data_back_test.ts",
  "docs/gitops_test.ts",
  "docs/guides_test.ts",

  // The gate has the other drains, and tests/scenarios/copies/ interrupts each step of a move.
  "drain/interruptions_test.ts",

  // The gate has move/move_test.ts, and each check of a move in transfers/.
  "move/checkpoint_test.ts",
  "move/shared_test.ts",
  "move/start_test.ts",

  // The gate restores with the plugin in plugin/cancel_test.ts and recovery/access_test.ts, and has each check of a
  // restore in transfers/restore_test.ts.
  "plugin/restart_test.ts",
  "plugin/restore_test.ts",

  // The gate runs the operator and its Jobs in real pods in node/route_test.ts.
  "node/copy_test.ts",
  // The gate runs the refresh in plugin/refresh_test.ts, and the plugin's image in node/image_test.ts.
  "node/pipelines_test.ts",

  // The gate runs the same demo as root.
  "demo/other_user_test.ts",
];
