/**
 * Helpers for the RDS provider's tests.
 *
 * @module
 */
import { createRdsProvider, type RdsProviderOptions } from "../../../src/providers/aws-rds/provider.ts";
import type { DatabaseProvider } from "../../../src/providers/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { type RdsServer, startRds } from "../support/rds.ts";
import { parseRdsParameters } from "../../unit/providers/aws_rds_stub.ts";

export const KEYS = { AWS_ACCESS_KEY_ID: "AKIATEST", AWS_SECRET_ACCESS_KEY: "test-secret-access-key" };

/** Default operation times in seconds. */
export const DEFAULT_TIMING = { create: 0.3, begin: 0.08, modify: 0.3, optimize: 0.1, delete: 0.3 };

let server: Promise<RdsServer> | undefined;

/** Clears and returns a server shared by the tests of one file. It stops when the test process exits. */
export async function emptyRds(): Promise<RdsServer> {
  const running = await (server ??= startRds(DEFAULT_TIMING));
  await running.clear();
  return running;
}

/** The default region. Concurrent tests use other regions for isolation. */
export const REGION = "eu-west-1";

/** Creates a provider. `extra` holds additional class parameters. */
export function providerAt(
  endpointUrl: string,
  options: Partial<RdsProviderOptions> & { readonly extra?: Readonly<Record<string, unknown>> } = {},
): DatabaseProvider {
  const { extra, ...rest } = options;
  return createRdsProvider({
    clock: systemClock,
    parameters: parseRdsParameters({ region: REGION, endpointUrl, ...extra }),
    credentials: () => Promise.resolve(KEYS),
    timeoutMs: 20_000,
    ...rest,
  });
}
