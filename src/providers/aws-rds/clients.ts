/**
 * Creates AWS SDK clients with retries and implicit configuration disabled.
 *
 * @module
 */
import { RDSClient } from "@aws-sdk/client-rds";
import { STSClient } from "@aws-sdk/client-sts";
import { SDK_SETTINGS } from "../aws/sdk_settings.ts";
import { ProviderError } from "../provider.ts";
import type { Transport } from "../transport.ts";
import type { AwsKeys, Call } from "../aws/call.ts";
import { CredentialCache, type CredentialOptions } from "./credentials.ts";
import { createHandler, type OnRequest, type SendOptions } from "../aws/handler.ts";

/** Options for {@linkcode AwsClients}. */
export interface AwsClientsOptions extends CredentialOptions {
  readonly transport: Transport;
  readonly onRequest?: OnRequest | undefined;
  /** Identifies this process in CloudTrail. */
  readonly caller?: string | undefined;
}

/** Supplies RDS and STS clients that sign with the current credentials. */
export class AwsClients {
  readonly credentials: CredentialCache;
  readonly #clients = new WeakMap<AwsKeys, { rds: RDSClient; sts: STSClient }>();

  constructor(private readonly options: AwsClientsOptions) {
    this.credentials = new CredentialCache(options, (call) => this.#config(this.#stsEndpoint(), call));
  }

  /** The configured region. Throws if there is none. */
  get region(): string {
    const { parameters, env } = this.options;
    const region = parameters.region ?? (env("AWS_REGION") || env("AWS_DEFAULT_REGION"));
    if (region) return region;
    const message = "No AWS region is configured. Set the class's parameters.region";
    throw new ProviderError("rejected", message, { code: "NoRegion" });
  }

  async rds<T>(call: Call, send: (client: RDSClient, options: SendOptions) => Promise<T>): Promise<T> {
    return await send((await this.#clientsFor(call)).rds, { abortSignal: call.signal, call });
  }

  async sts<T>(call: Call, send: (client: STSClient, options: SendOptions) => Promise<T>): Promise<T> {
    return await send((await this.#clientsFor(call)).sts, { abortSignal: call.signal, call });
  }

  async #clientsFor(call: Call) {
    const credentials = await this.credentials.get(call.signal);
    call.keys = credentials;
    const clients = this.#clients.get(credentials) ?? {
      rds: new RDSClient({ ...this.#config(this.options.parameters.endpointUrl), credentials }),
      sts: new STSClient({ ...this.#config(this.#stsEndpoint()), credentials }),
    };
    this.#clients.set(credentials, clients);
    return clients;
  }

  /**
   * Returns the URL to use for STS, or `undefined` for the AWS default. If only the RDS URL is configured and
   * it points outside AWS, it is assumed to be an emulator that serves STS too.
   */
  #stsEndpoint(): string | undefined {
    const { endpointUrl, stsEndpointUrl } = this.options.parameters;
    const isEmulator = endpointUrl && !/\.amazonaws\.com(\.cn)?$/.test(new URL(endpointUrl).hostname);
    return stsEndpointUrl ?? (isEmulator ? endpointUrl : undefined);
  }

  #config(endpoint: string | undefined, call?: Call) {
    const { transport, onRequest, caller } = this.options;
    const agent: [string, string][] = [["externaldatabase-operator", "1"]];
    if (caller !== undefined) agent.push(["caller", caller.replace(/[^A-Za-z0-9._-]/g, "-").slice(0, 50)]);
    return {
      ...SDK_SETTINGS,
      ...(endpoint === undefined ? {} : { endpoint }),
      region: this.region,
      requestHandler: createHandler(transport, onRequest, call) as never,
      defaultUserAgentProvider: () => Promise.resolve(agent),
    };
  }
}
