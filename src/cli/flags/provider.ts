/**
 * `--provider` and its flags, which define the shorthand class.
 *
 * @module
 */
import type { ProviderOptions } from "../../providers/definition.ts";
import { createHttpProvider } from "../../providers/http/provider.ts";
import { readTokenFile } from "../../providers/http/token.ts";
import { createProvider, PROVIDERS } from "../../providers/index.ts";
import type { DatabaseProvider } from "../../providers/provider.ts";
import { envName, type Flag } from "./flag.ts";
import { httpUrl } from "./values.ts";

/** The values of {@linkcode PROVIDER_FLAGS}. */
export interface ProviderFlags {
  readonly provider: ProviderSelection["provider"];
  readonly cloudUrl: string | undefined;
  readonly cloudTokenFile: string | undefined;
}

/** The provider of the shorthand class, and its settings. */
export type ProviderSelection =
  | { readonly provider: "none" | "simulated" }
  | { readonly provider: "http"; readonly url: string; readonly tokenFile: string | undefined };

const CHOICES = ["simulated", "http", "none"];

/** The flags of `start` that define the shorthand class. */
export const PROVIDER_FLAGS: readonly Flag[] = [
  {
    name: "provider",
    value: "name",
    choices: CHOICES,
    default: "none",
    parse: providerName,
    description:
      "where to create databases if the cluster has no default class: simulated keeps mock databases in memory, and http calls the API at --cloud-url",
  },
  {
    name: "cloud-url",
    value: "url",
    parse: httpUrl,
    description: "http provider: base URL of the cloud API",
  },
  {
    name: "cloud-token-file",
    value: "file",
    description: "http provider: file with the bearer token; reloaded when it changes",
  },
];

function providerName(text: string): string {
  if (CHOICES.includes(text)) return text;
  throw new Error(
    PROVIDERS.some(({ name }) => name === text)
      ? `Only a class can configure this provider. Omit --provider, and create an ExternalDatabaseClass with spec.provider: ${text}`
      : `Allowed choices are ${CHOICES.join(", ")}`,
  );
}

/** Throws if `--cloud-url` is missing, or if a flag of the `http` provider is set for another. */
export function toProviderSelection(flags: ProviderFlags): ProviderSelection {
  const { provider, cloudUrl: url, cloudTokenFile: tokenFile } = flags;
  if (provider === "http") {
    if (url === undefined) {
      throw new Error(`--provider http requires --cloud-url (or ${envName("cloud-url")})`);
    }
    return { provider, url, tokenFile };
  }
  if (url !== undefined) throw new Error("--cloud-url requires --provider http");
  if (tokenFile !== undefined) throw new Error("--cloud-token-file requires --provider http");
  return { provider };
}

/**
 * Creates the provider of the shorthand class, if there is one. Rejects if the token file is unusable, which would
 * later look like an outage.
 */
export async function createShorthandProvider(
  selection: ProviderSelection,
  options: ProviderOptions,
): Promise<DatabaseProvider | undefined> {
  if (selection.provider === "none") return undefined;
  if (selection.provider !== "http") return createProvider({ ...selection, parameters: {} }, options);
  if (selection.tokenFile !== undefined) {
    await readTokenFile(selection.tokenFile, options).catch((cause: unknown) => {
      throw new Error("Invalid --cloud-token-file", { cause });
    });
  }
  return createHttpProvider({ ...options, ...selection });
}
