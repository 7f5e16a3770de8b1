/**
 * Says what an administrator must still do for an imported database. The operator repairs nothing here, because the
 * database's earlier applications may depend on its grants and owners.
 *
 * @module
 */
import type { ImportFindings, LoginCredentials } from "../../../provider.ts";
import type { Call } from "../../../sql/call.ts";
import type { DatabaseId } from "../../../sql/names.ts";
import { asTenantError } from "../../errors.ts";
import type { Server } from "../../server/server.ts";
import type { Session } from "../../session.ts";
import { closing } from "./guests.ts";
import { keptObjects, reassignmentAdvice } from "./reassignment.ts";
import { obstacleWarning } from "./obstacles.ts";
import { describeRemedies } from "./remedy.ts";
import { surveyImport } from "./survey.ts";

/** Connects as the database's main user, because the operator's own role must not run a tenant's code. */
export function inspectImport(
  { pool, address }: Server,
  { name: database }: DatabaseId,
  call: Call,
  credentials: LoginCredentials,
): Promise<ImportFindings> {
  const inspect = async (inner: Session) => {
    const survey = await surveyImport(inner, address.user);
    const remedies = [...await closing(inner, survey), ...reassignmentAdvice(survey, survey.owner)];
    // With no SQL left to run, the import is complete, and an obstacle is only worth a warning.
    if (remedies.length === 0) return { warning: obstacleWarning(survey) };
    return { problem: describeRemedies([...remedies, keptObjects(survey, survey.owner)], survey.database) };
  };
  return pool.runAs(call, { ...credentials, database }, undefined, inspect)
    .catch((error: unknown) => Promise.reject(asTenantError(call, error)));
}
