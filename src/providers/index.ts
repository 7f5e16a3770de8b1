/**
 * The only list of providers.
 *
 * @module
 */
import { awsRds } from "./aws-rds/definition.ts";
import {
  ClassError,
  type ClassRequest,
  parseParameters,
  type ProviderDefinition,
  type ProviderOptions,
} from "./definition.ts";
import { http } from "./http/definition.ts";
import { mysql } from "./mysql/definition.ts";
import { postgres } from "./postgres/definition.ts";
import type { DatabaseProvider } from "./provider.ts";
import { simulated } from "./simulated/definition.ts";

/** The providers, in the order in which the CRD lists them. */
export const PROVIDERS: readonly ProviderDefinition[] = [simulated, http, postgres, mysql, awsRds];

/** Creates the provider for a class, without I/O. Throws a {@linkcode ClassError} if the class is invalid. */
export function createProvider(request: ClassRequest, options: ProviderOptions): DatabaseProvider {
  const definition = PROVIDERS.find(({ name }) => name === request.provider);
  if (definition === undefined) throw new ClassError(`provider "${request.provider}" is not supported`);
  const parameters = parseParameters(definition.parameters, request.parameters);
  const provider = definition.open({ ...request, parameters }, options);
  const { engines, settings } = definition;
  return { ...provider, info: async (call) => ({ ...await provider.info(call), engines, settings }) };
}
