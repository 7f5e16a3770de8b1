/**
 * The class parameters that a resource can override for its own instance.
 *
 * @module
 */
import * as z from "zod";
import type { Settings } from "../../api/settings.ts";
import type { CreateRequest } from "../provider.ts";
import { type RdsParameters, rdsParametersSchema } from "./parameters.ts";

const { shape } = rdsParametersSchema;

/** The parameters that `allowed.parameters` can list. Each also needs a row in `drift.ts`. */
export const PER_DATABASE = {
  instanceClass: { schema: shape.instanceClass },
  multiAz: { schema: shape.multiAz },
  backupRetentionDays: { schema: shape.backupRetentionDays },
  storageType: { schema: shape.storageType },
  maxAllocatedStorage: {
    schema: shape.maxAllocatedStorage,
    conflict: (limit, { sizeGb }) =>
      Number(limit) < Math.ceil(sizeGb * 11 / 10)
        ? "the limit must be at least 10% above spec.sizeGb"
        : undefined,
  },
  // RDS reports names in lowercase. A name for one database needs no placeholders.
  parameterGroup: { schema: z.string().regex(/^[a-z][a-z0-9.-]*$/, "must be a name in lowercase") },
} satisfies Settings;

/** Returns the class's parameters with a resource's settings applied. */
export function withSettings(
  parameters: RdsParameters,
  settings: CreateRequest["settings"] = {},
): RdsParameters {
  const merged: RdsParameters = { ...parameters };
  for (const [name, value] of Object.entries(settings)) {
    Object.assign(merged, { [name]: shape[name as keyof RdsParameters].parse(value) });
  }
  // RDS chooses the zones of a Multi-AZ instance.
  if (merged.multiAz) merged.availabilityZone = undefined;
  return merged;
}
