/**
 * `--provider` and the flags of each provider, which together form an in-memory class.
 *
 * @module
 */
import { type ClassRequest, parseParameters, type ProviderOptions } from "../../providers/definition.ts";
import { readConfigFile } from "../../providers/files.ts";
import { createProvider, PROVIDERS } from "../../providers/index.ts";
import { createNoProvider, NO_PROVIDER } from "../../providers/none.ts";
import type { DatabaseProvider } from "../../providers/provider.ts";
import type { Clock } from "../../util/clock.ts";
import { envName, type Flag, type FlagValues } from "./flag.ts";
import { httpUrl } from "./values.ts";

/** The value of `--provider`, and the values of that provider's flags by flag name. */
export interface ProviderSelection {
  readonly provider: string;
  readonly providerFlags: Readonly<Record<string, string>>;
}

const OWN_FLAGS = PROVIDERS.flatMap(({ name, flags = [] }) =>
  flags.map((flag) => ({ ...flag, owner: name }))
);

/** The flags that `start` takes to select and configure a provider. */
export const PROVIDER_FLAGS: readonly Flag[] = [
  {
    name: "provider",
    value: "name",
    choices: [...PROVIDERS.map(({ name }) => name), NO_PROVIDER],
    default: NO_PROVIDER,
    description: "provider for resources that have no class; none uses ExternalDatabaseClasses only",
  },
  ...OWN_FLAGS.map(({ name, value, description, owner }) => ({
    name,
    value,
    description: `${owner} provider: ${description}`,
    ...(value === "url" && { parse: httpUrl }),
  })),
];

/** Throws if a required flag is missing, or if a flag belongs to another provider. */
export function toProviderSelection(values: FlagValues): ProviderSelection {
  const provider = values["provider"] as string;
  const providerFlags: Record<string, string> = {};
  for (const { name, owner, required } of OWN_FLAGS) {
    if (values[name] !== undefined) {
      if (owner !== provider) throw new Error(`--${name} requires --provider ${owner}`);
      providerFlags[name] = values[name] as string;
    } else if (required && owner === provider) {
      throw new Error(`--provider ${owner} requires --${name} (or ${envName(name)})`);
    }
  }
  return { provider, providerFlags };
}

/** Creates the provider for resources that have no class. Rejects if its parameters are invalid. */
export async function createFlagProvider(
  selection: ProviderSelection,
  options: ProviderOptions,
): Promise<DatabaseProvider> {
  return selection.provider === NO_PROVIDER
    ? createNoProvider("No default provider is configured. Use an ExternalDatabaseClass or set --provider")
    : createProvider(await classOf(selection, options.clock), options);
}

/** Rejects if the provider could not work with its flags, which would later look like an outage. */
export async function checkProviderFlags(selection: ProviderSelection, clock: Clock): Promise<void> {
  const definition = PROVIDERS.find(({ name }) => name === selection.provider);
  const { parameters, credentialsFile } = await classOf(selection, clock);
  definition?.checkFlags?.(parseParameters(definition.parameters, parameters));
  if (credentialsFile === undefined) return;
  await definition?.checkCredentialsFile?.(credentialsFile, clock).catch((cause: unknown) => {
    const flag = definition.flags?.find(({ sets }) => sets === "credentialsFile");
    throw new Error(`Invalid --${flag?.name}`, { cause });
  });
}

async function classOf({ provider, providerFlags }: ProviderSelection, clock: Clock): Promise<ClassRequest> {
  let parameters = {};
  let credentialsFile: string | undefined;
  for (const { name, sets } of OWN_FLAGS) {
    const value = providerFlags[name];
    if (value === undefined) continue;
    if (sets === "credentialsFile") credentialsFile = value;
    else if (sets === "parametersFile") parameters = { ...await readObject(value, clock), ...parameters };
    else parameters = { ...parameters, [sets.parameter]: value };
  }
  return { provider, parameters, credentialsFile };
}

async function readObject(path: string, clock: Clock): Promise<object> {
  const action = `Reading the parameters file "${path}"`;
  const text = await readConfigFile(path, action, { clock });
  try {
    const json: unknown = JSON.parse(text);
    if (typeof json === "object" && json !== null && !Array.isArray(json)) return json;
    throw new Error("the file must contain a JSON object");
  } catch (cause) {
    throw new Error(action, { cause });
  }
}
