/**
 * The settings that all clients of the AWS SDK have.
 *
 * @module
 */
import { OPERATOR_NAME } from "../../api/constants.ts";

/**
 * Turns off the SDK's retries and its implicit configuration. The SDK would otherwise read these settings from the
 * environment, config files and system information, which the operator's container has no permission to access.
 */
export const SDK_SETTINGS = {
  maxAttempts: 1,
  retryMode: "standard",
  defaultsMode: "standard" as const,
  useDualstackEndpoint: false,
  useFipsEndpoint: false,
  disableClockSkewCorrection: false,
  authSchemePreference: [],
  ignoreConfiguredEndpointUrls: true,
  defaultUserAgentProvider: (): Promise<[string, string][]> => Promise.resolve([[OPERATOR_NAME, "1"]]),
  userAgentAppId: OPERATOR_NAME,
};
