/**
 * The definition of the `aws-rds` provider.
 *
 * @module
 */
import type { ProviderDefinition } from "../definition.ts";
import { createLazyProvider } from "../lazy.ts";
import { ENGINE_NAMES } from "./engines.ts";
import { type RdsParameters, rdsParametersSchema } from "./parameters.ts";
import { PER_DATABASE } from "./settings.ts";

/** Amazon RDS instances. */
export const awsRds: ProviderDefinition<RdsParameters> = {
  name: "aws-rds",
  parameters: rdsParametersSchema,
  settings: PER_DATABASE,
  engines: ENGINE_NAMES,
  secretKeys: "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN",
  classTags: true,
  open(request, options) {
    const load = async () => (await import("./provider.ts")).createRdsProvider({ ...options, ...request });
    return createLazyProvider("aws-rds", load, ["logins", "snapshots"]);
  },
};
